//! The learned decisions about seats: the bootstrap, filled seats, and rosters.

use super::table::Records;
use crate::sorted::Gather;
use crate::types::{Bootstrap, Entry, Epoch, Generation, KeyId, NextRoster, Register, Seat, StoreId};

/// A learned decision about seats.
pub(crate) type SeatDecision = (Register, Entry);

/// All decisions from `epoch` on, in the order in which they apply.
pub(crate) fn decisions(records: &Records, epoch: Epoch) -> Vec<SeatDecision> {
    first_decisions(records, epoch, usize::MAX)
}

/// The first `limit` of the [`decisions`]. Later ones are not read: older releases kept every roster.
pub(crate) fn first_decisions(records: &Records, mut epoch: Epoch, limit: usize) -> Vec<SeatDecision> {
    let decision = |id: KeyId| {
        let entry = records.learned_once(&id)?.clone();
        Some((Register { id, generation: Generation(0) }, entry))
    };
    let first = (epoch == Epoch(0)).then(|| decision(Bootstrap::register())).flatten();
    let size = match &first {
        Some((_, entry)) => Bootstrap::from_value(&entry.value).map(|first| first.cluster_size),
        None => decision(NextRoster::register(epoch.before()))
            .filter(|_| epoch > Epoch(0))
            .and_then(|(_, entry)| Some(NextRoster::from_value(&entry.value)?.cluster_size)),
    };
    let mut size = size.and_then(|size| u8::try_from(size).ok()).unwrap_or(Seat::MAX);
    let mut all: Vec<SeatDecision> = first.into_iter().gather();
    while all.len() < limit {
        let seats = Seat::all(size).map(|seat| Bootstrap::seat_register(epoch, seat));
        all.extend(seats.filter_map(decision));
        let Some(next) = decision(NextRoster::register(epoch)) else {
            let Some((later, _)) = records.covering_roster(&NextRoster::register(epoch)) else { break };
            // It comes first, because the seats that were filled in its epoch apply only after the jump.
            all.extend(decision(NextRoster::register(later)));
            epoch = later;
            continue;
        };
        size = NextRoster::read(&next.1.value).map_or(Seat::MAX, |next| next.size());
        all.push(next);
        epoch = epoch.next();
    }
    all.truncate(limit);
    all
}

/// The seat that a store was last given.
pub(crate) fn seat_given_to(records: &Records, store: StoreId) -> Option<Seat> {
    let given = |(register, entry): &SeatDecision| {
        if Bootstrap::ends_epoch(&register.id).is_some() {
            return NextRoster::from_value(&entry.value)?.seat_of(store);
        }
        let (_, seat, holder) = Bootstrap::read_seat(&register.id, &entry.value).ok()?;
        (holder == store).then_some(seat)
    };
    decisions(records, Epoch(0)).iter().rev().find_map(given)
}
