//! The kinds of runs with mutable keys and TTL sessions.

use super::{API, CYCLES, Dice, EVERYTHING, FORGETTING, KINDS, LATE_ANSWERS, LEASES, Plan, RESIZES};

/// How clients use mutable keys. Chances are in thousandths.
#[derive(Clone, Copy, Debug)]
pub struct Swaps {
    /// The chance that an operation other than a get is a swap.
    pub share: u64,
    /// The chance that a put is mutable.
    pub mutable: u64,
    /// The chance that a swap expects an old version, and the chance that it guesses a future one.
    pub wrong_version: u64,
    /// The chance that a swap is a conditional erase.
    pub erase: u64,
    /// The number of TTL sessions.
    pub ttl_sessions: usize,
}

impl Swaps {
    fn random(dice: &mut Dice) -> Self {
        Self {
            share: dice.one_of([500, 800, 950]),
            mutable: dice.one_of([700, 1_000, 1_000]),
            wrong_version: dice.one_of([0, 50, 200]),
            erase: dice.one_of([0, 100, 400]),
            ttl_sessions: 0,
        }
    }
}

impl Plan {
    fn with_swaps(seed: u64, kind: u64, dice: &mut Dice) -> Self {
        let plan = Self::new(kind + dice.below(1 << 40));
        Self { seed, swaps: Some(Swaps::random(dice)), ..plan }
    }

    /// A run of any kind of write-once keys, with swaps added.
    pub(super) fn any_with_swaps(seed: u64, dice: &mut Dice) -> Self {
        let kinds: Vec<u64> = KINDS.iter().map(|(first, _)| *first).filter(|first| *first < API).collect();
        Self::with_swaps(seed, dice.pick(&kinds).unwrap_or(0), dice)
    }

    pub(super) fn hot_keys(seed: u64, dice: &mut Dice) -> Self {
        let kind = dice.one_of([0, LATE_ANSWERS, LEASES, RESIZES, EVERYTHING, CYCLES]);
        let mut plan = Self::with_swaps(seed, kind, dice);
        plan.swarm.always_erasable = true;
        plan.swarm.watchers = dice.one_of([0, 2]);
        Self {
            keys: dice.one_of([1, 1, 2]),
            fresh_keys: false,
            lockers: false,
            observers: dice.one_of([0, 1, 2]),
            clients: dice.one_of([3, 6, 10]),
            operations: 150,
            gets: dice.one_of([10, 40]),
            erases: 30,
            pause: dice.one_of([2_000, 30_000, 150_000]),
            ..plan
        }
    }

    pub(super) fn ttl_sessions(seed: u64, dice: &mut Dice) -> Self {
        let plan = Self::with_swaps(seed, dice.one_of([0, LEASES, RESIZES, FORGETTING, EVERYTHING]), dice);
        Self {
            swaps: plan.swaps.map(|swaps| Swaps { ttl_sessions: 6, ..swaps }),
            double_seat: false,
            keys: 3,
            fresh_keys: false,
            clients: 3,
            operations: 40,
            pause: 1_000_000,
            faulty: 8_000_000,
            fault_every: dice.one_of([200_000, 1_000_000]),
            ..plan
        }
    }
}
