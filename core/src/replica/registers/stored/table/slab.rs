//! Storage by slot. Items lie side by side in chunks, so they need no allocation of their own and growth moves few.

use crate::replica::runtime::Slot;

#[derive(Clone)]
pub(super) struct Slab<T> {
    /// All but the last are full.
    chunks: Vec<Vec<Option<T>>>,
    free: Vec<Slot>,
    capacity: usize,
}

impl<T> Slab<T> {
    /// The number of slots in a chunk. mimalloc packs blocks of 64 KiB without gaps, which huge pages would make
    /// resident.
    const CHUNK: usize = (64 << 10) / size_of::<Option<T>>();

    pub(super) fn new() -> Self {
        Self { chunks: Vec::new(), free: Vec::new(), capacity: 0 }
    }

    pub(super) fn insert(&mut self, item: T) -> Slot {
        if let Some(slot) = self.free.pop() {
            self.chunks[slot.place() / Self::CHUNK][slot.place() % Self::CHUNK] = Some(item);
            return slot;
        }
        let at = self.capacity;
        if at.is_multiple_of(Self::CHUNK) {
            // The first chunk grows on demand, so that a small table stays small.
            self.chunks.push(Vec::with_capacity(at.min(Self::CHUNK)));
        }
        self.chunks[at / Self::CHUNK].push(Some(item));
        self.capacity += 1;
        Slot::new(at)
    }

    pub(super) fn remove(&mut self, slot: Slot) -> Option<T> {
        self.cell(slot)?.take().inspect(|_| self.free.push(slot))
    }

    #[inline]
    pub(super) fn get(&self, slot: Slot) -> Option<&T> {
        self.chunks.get(slot.place() / Self::CHUNK)?.get(slot.place() % Self::CHUNK)?.as_ref()
    }

    pub(super) fn get_mut(&mut self, slot: Slot) -> Option<&mut T> {
        self.cell(slot)?.as_mut()
    }

    fn cell(&mut self, slot: Slot) -> Option<&mut Option<T>> {
        self.chunks.get_mut(slot.place() / Self::CHUNK)?.get_mut(slot.place() % Self::CHUNK)
    }

    pub(super) fn len(&self) -> usize {
        self.capacity - self.free.len()
    }

    /// The number of slots, including free ones.
    pub(super) fn capacity(&self) -> usize {
        self.capacity
    }
}
