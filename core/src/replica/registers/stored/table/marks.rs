//! A set of slots with one bit for each, which can be listed without reading any record.

use crate::replica::runtime::Slot;

const BITS: usize = u64::BITS as usize;

#[derive(Clone, Default)]
pub(super) struct Marks(Vec<u64>);

impl Marks {
    pub(super) fn set(&mut self, slot: Slot, is_marked: bool) {
        let (word, bit) = (slot.place() / BITS, slot.place() % BITS);
        match self.0.get_mut(word) {
            Some(bits) => *bits = *bits & !(1 << bit) | u64::from(is_marked) << bit,
            None if is_marked => self.grow(word, 1 << bit),
            None => {}
        }
    }

    #[cold]
    fn grow(&mut self, word: usize, bits: u64) {
        while self.0.len() < word {
            self.0.push(0);
        }
        self.0.push(bits);
    }

    pub(super) fn contains(&self, slot: Slot) -> bool {
        self.0.get(slot.place() / BITS).is_some_and(|word| word >> (slot.place() % BITS) & 1 == 1)
    }

    pub(super) fn list(&self) -> Vec<Slot> {
        let mut slots = Vec::new();
        for (word, mut bits) in self.0.iter().copied().enumerate() {
            while bits != 0 {
                slots.push(Slot::new(word * BITS + bits.trailing_zeros() as usize));
                bits &= bits - 1;
            }
        }
        slots
    }
}
