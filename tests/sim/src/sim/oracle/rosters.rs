//! The stores that vote in each epoch, derived from the choices that the oracle has counted.

use paxoskv_core::codec::Reader;
use paxoskv_core::{Bootstrap, Entry, Epoch, Generation, KeyId, NextRoster, Seat, Seated, StoreId};

use crate::sim::disk::Disk;

/// The roster of one epoch.
pub(super) struct Members {
    size: u32,
    seats: Vec<Seated>,
    floor: Generation,
}

impl Members {
    pub(super) fn seat_of(&self, disk: &Disk) -> Option<Seat> {
        self.seats.iter().find(|seated| Some(seated.store) == disk.store).map(|seated| seated.seat)
    }

    pub(super) fn quorum(&self) -> usize {
        self.size as usize / 2 + 1
    }

    /// Whether the members' disks that satisfy `test` are a quorum.
    pub(super) fn is_quorum(&self, disks: &[Disk], test: impl Fn(&Disk) -> bool) -> bool {
        disks.iter().filter(|disk| self.seat_of(disk).is_some() && test(disk)).count() >= self.quorum()
    }
}

/// The roster of one epoch, with each store named by the number of its disk.
pub(crate) struct Roster {
    pub(crate) stores: Vec<usize>,
    pub(crate) quorum: usize,
    pub(crate) floor: Generation,
}

/// All rosters of a cluster, indexed by epoch.
pub(super) struct Rosters(Vec<Members>);

impl Rosters {
    pub(super) fn new(bootstrap: &Bootstrap) -> Self {
        let (size, seats) = (bootstrap.cluster_size, bootstrap.seats.clone());
        Self(vec![Members { size, seats, floor: Generation(0) }])
    }

    pub(super) fn of(&self, epoch: Epoch) -> Option<&Members> {
        self.0.get(usize::try_from(epoch.0).ok()?)
    }

    /// The latest first.
    pub(super) fn all(&self) -> impl Iterator<Item = (Epoch, &Members)> {
        self.0.iter().enumerate().rev().map(|(epoch, members)| (Epoch(epoch as u64), members))
    }

    pub(super) fn by_disks(&self, disks: &[Disk]) -> Vec<Roster> {
        let roster = |members: &Members| Roster {
            stores: (0..disks.len()).filter(|disk| members.seat_of(&disks[*disk]).is_some()).collect(),
            quorum: members.quorum(),
            floor: members.floor,
        };
        self.0.iter().map(roster).collect()
    }

    pub(super) fn is_floor(&self, generation: Generation) -> bool {
        self.0.iter().any(|members| members.floor == generation)
    }

    /// Applies a chosen entry, if it is the next roster or fills an empty seat.
    pub(super) fn record(&mut self, id: &KeyId, entry: &Entry) -> Result<(), String> {
        if let Some(epoch) = Bootstrap::ends_epoch(id) {
            let next = NextRoster::from_value(&entry.value).filter(|_| epoch.0 + 1 == self.0.len() as u64);
            let next = next.ok_or_else(|| format!("{id:?} has no roster, or is chosen out of order"))?;
            self.0.push(Members { size: next.cluster_size, seats: next.seats, floor: next.floor });
        } else if id.bucket() == "$seat" {
            let (epoch, seated) =
                read_filled_seat(id, entry).ok_or_else(|| format!("{id:?} names no store"))?;
            let members = self.0.get_mut(epoch).ok_or_else(|| format!("{id:?} is of a future epoch"))?;
            if members.seats.iter().all(|held| held.seat != seated.seat) {
                members.seats.push(seated);
            }
        }
        Ok(())
    }
}

/// The key is `seat` in epoch 0 and `[epoch, seat]` later; the value is the store's id.
fn read_filled_seat(id: &KeyId, entry: &Entry) -> Option<(usize, Seated)> {
    let mut key = Reader::new(id.key());
    let epoch = if key.clone().array().is_ok() { key.array().and_then(|_| key.uint()).ok()? } else { 0 };
    let seat = Seat::new(u8::try_from(key.uint().ok()?).ok()?)?;
    let store = StoreId(*entry.value.cbor().last_chunk()?);
    Some((usize::try_from(epoch).ok()?, Seated { seat, store }))
}
