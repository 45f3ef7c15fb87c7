//! Shows an attempt's requests to the [queue](crate::replica::policy::queue), and sends its announcements.

use super::attempt::{Attempt, Stage};
use super::attempts::Attempts;
use super::pending::{Goal, Pending};
use super::swap::Fate;
use crate::replica::peers::Electorate;
use crate::replica::policy::queue::{KeyState, Occupancy, Place, Queues, Request, Standing, Wish};
use crate::replica::registers::stored::table::{KeyRecord, Records};
use crate::replica::runtime::{Context, Event, Origin};
use crate::types::{Entry, KeyId, KeyVersion};
use crate::wire::SwapKind;

/// Decides which of an attempt's requests are held. Call this before proposing any, and before answering a swap.
pub(in super::super) fn review(
    cx: &mut Context,
    electorate: &Electorate,
    queues: &mut Queues,
    record: &KeyRecord,
    attempt: &mut Attempt,
) {
    let (generation, learned) = (attempt.generation, record.held().learned(attempt.generation));
    let version = KeyVersion { generation, revision: learned.map_or(0, Entry::revision) };
    let key = KeyState { id: record.id(), version, learned };
    if matches!(attempt.stage, Stage::Yielding) {
        attempt.stage = Stage::Idle;
    }
    attempt.line.admit(cx, electorate, queues, key, &mut attempt.pending);
    if attempt.line.is_active() {
        attempt.take_oldest_waiter();
        for news in
            attempt.line.review(cx, electorate, queues, key, &mut attempt.pending).into_iter().flatten()
        {
            cx.outbox.send(electorate.voter_links(), &news.about(record.id()));
        }
        if attempt.line.take_notice(cx) && electorate.may_vote() {
            report_held(cx, &attempt.pending);
        }
    }
}

/// Keeps observers from taking the wait for a failure of this seat. They already expect a lock request to wait.
fn report_held(cx: &mut Context, requests: &[Pending]) {
    for request in requests.iter().filter(|request| request.place.is_held() && !request.waits()) {
        if let Origin::Observer(link, number) = request.origin {
            cx.emit(Event::Held(link, number));
        }
    }
}

/// The state of a key that has no attempt.
pub(in super::super) fn idle_state(
    records: &Records,
    attempts: &Attempts,
    id: &KeyId,
) -> Option<(KeyVersion, Occupancy)> {
    let Some(slot) = records.find(id) else {
        return Some((KeyVersion { generation: records.floor_of(id), revision: 0 }, Occupancy::Vacant));
    };
    let (version, entry) = records.state(slot);
    let version = KeyVersion { generation: version.generation, revision: entry.map_or(0, Entry::revision) };
    let occupancy = if entry.is_some() { Occupancy::Taken } else { Occupancy::Vacant };
    attempts.get(slot).is_none().then_some((version, occupancy))
}

impl Request for Pending {
    fn origin(&self) -> Origin {
        self.origin
    }

    #[inline]
    fn wish(&self, key: KeyState<'_>) -> Wish {
        let KeyVersion { generation, revision } = key.version;
        match &self.goal {
            Goal::Get | Goal::Finish(_) => Wish::Read,
            _ if self.is_in_doubt(generation) => Wish::Read,
            Goal::Put { entry, turn, .. } if self.candidate(generation).is_some() => {
                Wish::Put { request: entry.request, turn: *turn }
            }
            Goal::End(entry) => Wish::Put { request: entry.request, turn: None },
            // Renewals start no queue, because one that loses takes no place. They wait only for a change of the TTL.
            Goal::Swap(swap)
                if key.id.is_system() && swap.kind == SwapKind::Plain && swap.expected != key.version =>
            {
                Wish::Read
            }
            _ if key.learned.is_some_and(|entry| entry.stamp().is_none()) => Wish::Read,
            Goal::Keepalive(id) => Wish::Swap {
                id: *id,
                kind: SwapKind::Keepalive,
                expected: key.version,
                standing: Standing::Replaced,
            },
            Goal::Swap(swap) if swap.fate != Fate::Chosen => {
                let standing = match swap.expected {
                    expected if expected > key.version => Standing::Ahead,
                    expected if expected == key.version && key.learned.is_none() => Standing::Ahead,
                    expected if expected == key.version => Standing::Current,
                    _ if swap.value.is_none() && swap.fate == Fate::Unknown => return Wish::Read,
                    _ if swap.fate == Fate::Unknown => Standing::Uncertain,
                    expected if expected.generation == generation && expected.revision < revision => {
                        Standing::Replaced
                    }
                    _ if swap.value.is_none() => return Wish::Read,
                    _ => Standing::Ended,
                };
                Wish::Swap { id: swap.request.into(), kind: swap.kind, expected: swap.expected, standing }
            }
            Goal::Put { .. } | Goal::Swap(_) => Wish::Read,
        }
    }

    fn place(&self) -> &Place {
        &self.place
    }

    fn place_mut(&mut self) -> &mut Place {
        &mut self.place
    }
}

impl Attempt {
    /// Makes sure that the oldest waiting put is pending.
    fn take_oldest_waiter(&mut self) {
        let Some(next) = self.queued.last().map(|next| next.place.arrival()) else { return };
        if self.pending.iter().filter(|pending| pending.waits()).all(|other| next < other.place.arrival()) {
            if self.pending.is_empty() && !self.has_proposed() {
                self.stage = Stage::Idle;
            }
            self.pending.insert(0, self.queued.remove(self.queued.len() - 1));
        }
    }

    /// Sets all pending puts but the oldest aside. All must be waiting for the current entry to end.
    pub(in super::super) fn queue(&mut self) {
        debug_assert!(self.pending.iter().all(Pending::waits), "only puts that wait their turn are queued");
        for pending in std::mem::take(&mut self.pending) {
            let index = self.queued.partition_point(|other| other.place.arrival() >= pending.place.arrival());
            self.queued.insert(index, pending);
        }
        debug_assert!(
            self.queued
                .last_chunk()
                .is_none_or(|[next, oldest]| oldest.place.arrival() <= next.place.arrival()),
            "the oldest is last"
        );
        self.pending.push(self.queued.remove(self.queued.len() - 1));
    }
}
