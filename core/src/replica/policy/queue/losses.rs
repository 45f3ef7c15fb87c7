//! The last loss of each lane, by which a seat recognises the next try of the same call.
//!
//! A record delays nobody. It only gives that try the call's place, and a turn that fits the time that the client takes.

use std::time::Duration;

use super::round_trips;
use crate::replica::runtime::Context;
use crate::replica::time::constants::losses::{COMPUTE_WITHIN, DAY, KEEPALIVE, RETRY_WITHIN, UNCONFIRMED};
use crate::sorted::Map;
use crate::types::{KeyId, KeyVersion, SwapId};
use crate::wire::{Arrival, SwapKind};

/// After this many losses in a row, a broken link is the likely cause.
const MAX_LOSSES: u8 = 3;

const MAX_LANES: usize = 4_096;

/// The earlier tries of a call.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Tries {
    lost: u8,
    /// The time from the last loss to the next try, in milliseconds, and the same for the loss before.
    took: [u32; 2],
    /// Whether the last try has been sent a second time.
    is_repeated: bool,
    /// How long a loop of plain swaps has had the turn without a break, in milliseconds.
    spent: u32,
    /// Whether it went to the back of the queue when its turn last ran short.
    has_given_way: bool,
}

impl Tries {
    pub(super) fn has_retried(self) -> bool {
        self.lost > 0
    }

    /// Whether its place is passed around broken links, and outlasts them. A function that blocks its node's only thread
    /// breaks them in every try.
    pub(super) fn outlasts_links(self) -> bool {
        self.lost >= MAX_LOSSES
    }

    pub(super) fn last_took(self) -> Duration {
        Duration::from_millis(self.took[0].into())
    }

    /// Gives the next turn its full length.
    pub(super) fn renew_turn(&mut self) {
        self.spent = 0;
    }

    fn turn_left(self) -> Duration {
        COMPUTE_WITHIN.saturating_sub(Duration::from_millis(self.spent.into()))
    }

    /// Decides whether a plain swap that has lost goes to the back of the queue, because another try does not fit into
    /// its turn. It never does so twice in a row: a waiter that this seat hears of late could spoil each new turn.
    pub(super) fn gives_way(&mut self) -> bool {
        if self.spent == 0 || self.last_took() < self.turn_left() {
            return false;
        }
        self.renew_turn();
        self.has_given_way = !self.has_given_way;
        self.has_given_way
    }

    /// The time that its client gets for its own work, during a turn.
    pub(super) fn allowance(self, kind: SwapKind) -> Duration {
        let [last, before] = self.took.map(|took| Duration::from_millis(took.into()));
        let needed = 2 * last.min(before.max(UNCONFIRMED));
        match kind {
            // Its client may have given up, and come back with other work.
            SwapKind::Plain => (2 * last.min(before)).min(self.turn_left()),
            SwapKind::Keepalive => needed.max(KEEPALIVE),
            SwapKind::Update | SwapKind::Set { .. } => needed,
        }
    }
}

#[derive(Clone)]
pub(super) struct Loss {
    pub(super) key: KeyId,
    pub(super) swap: SwapId,
    pub(super) kind: SwapKind,
    pub(super) expected: KeyVersion,
    /// The version in the answer.
    pub(super) told: KeyVersion,
    pub(super) at: Duration,
    pub(super) arrival: Arrival,
    pub(super) tries: Tries,
}

/// By the first ID of the lane.
#[derive(Clone, Default)]
pub(super) struct Losses(Map<SwapId, Loss>);

impl Losses {
    pub(super) fn record(&mut self, loss: Loss) {
        if self.0.len() >= MAX_LANES {
            self.0.retain(|_, old| loss.at.saturating_sub(old.at) < COMPUTE_WITHIN);
            if self.0.len() > MAX_LANES / 2 {
                self.0.clear();
            }
        }
        self.0.insert(loss.swap.first_of_lane(), loss);
        debug_assert!(self.0.len() <= MAX_LANES, "clients that never return must not fill the memory");
    }

    pub(super) fn forget(&mut self, swap: SwapId) {
        self.0.remove(&swap.first_of_lane());
    }

    /// The place and the earlier tries of a new swap's call, if it has lost before.
    pub(super) fn resume(
        &mut self,
        cx: &Context,
        key: &KeyId,
        swap: SwapId,
        kind: SwapKind,
        expected: KeyVersion,
    ) -> Option<(Arrival, Tries)> {
        let loss = self.0.remove(&swap.first_of_lane()).filter(|loss| loss.key == *key)?;
        let Tries { lost, took, is_repeated, spent, .. } = loss.tries;
        let time = cx.now.saturating_sub(loss.at);
        let time_ms = u32::try_from(time.as_millis()).ok()?;
        let spent = if loss.kind == SwapKind::Plain { spent.saturating_add(time_ms) } else { 0 };
        if swap <= loss.swap {
            // A swap whose ID the caller chose confirms its loss with one repeat. More would keep the turn for ever.
            let is_prompt = time < RETRY_WITHIN.saturating_add(round_trips(cx));
            let confirms = swap == loss.swap && kind == SwapKind::Plain && is_prompt && !is_repeated;
            return confirms.then_some((loss.arrival, Tries { is_repeated: true, spent, ..loss.tries }));
        }
        if kind == SwapKind::Keepalive {
            return (loss.swap.next() == swap).then_some((loss.arrival, loss.tries));
        }
        let limit = match loss.kind {
            // A client that repeats a version which is over can never use a turn.
            SwapKind::Plain | SwapKind::Update | SwapKind::Set { .. } if expected <= loss.expected => {
                return None;
            }
            _ if expected > loss.told => RETRY_WITHIN,
            SwapKind::Plain => COMPUTE_WITHIN,
            // A gap in the lane's numbers marks a new call, whose idle time is no computation.
            _ if loss.swap.next() != swap => RETRY_WITHIN,
            _ => DAY,
        };
        let (lost, took) = (lost.saturating_add(1), [time_ms, took[0]]);
        (time < limit.saturating_add(round_trips(cx)))
            .then_some((loss.arrival, Tries { lost, took, is_repeated: false, spent, ..loss.tries }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Bucket, Generation, Key};

    /// The tries of a swap that has lost and is sent again after `pause`, if it keeps its place.
    fn repeat(tries: Tries, pause: Duration) -> Option<Tries> {
        let (mut cx, mut losses) = (Context::for_tests(), Losses::default());
        let key = KeyId::new(Bucket::default(), Key::new("key").unwrap());
        let (swap, kind, expected) = (SwapId::first([1; 16]), SwapKind::Plain, KeyVersion::default());
        let (told, arrival) = (expected.next(), Arrival { before: Generation(1), time: 1 });
        losses.record(Loss { key: key.clone(), swap, kind, expected, told, at: cx.now, arrival, tries });
        cx.now += pause;
        losses.resume(&cx, &key, swap, kind, expected).map(|(_, tries)| tries)
    }

    #[test]
    fn only_the_first_repeat_of_a_swap_keeps_its_place() {
        let tries = repeat(Tries::default(), Duration::ZERO).unwrap();
        assert!(repeat(tries, Duration::ZERO).is_none());
    }

    #[test]
    fn a_late_repeat_of_a_swap_loses_its_place() {
        assert!(repeat(Tries::default(), Duration::from_secs(10)).is_none());
    }
}
