//! Small worlds with turns at a busy key or lock.

use super::plan::Before::{Call, Pass, Settled};
use super::plan::Goal::{End, Get, PutLeased, Retry, Set, SharedSet, Swap, Wait};
use super::plan::Plan;
use super::swaps::{CREATED, MUTABLE};
use super::worlds::A;

const UPDATES: Plan = Plan {
    name: "turns: updates that lose and retry",
    clients: [&[Set(0, 2), Set(1, 4)], &[Set(0, 3), Set(1, 5)], &[]],
    has_turns: true,
    forwards: true,
    whole: false,
    ..MUTABLE
};

const WAITERS: Plan = Plan {
    name: "turns: two waiters and an end",
    clients: [&[Wait(A, 2)], &[Wait(A, 3)], &[End]],
    before: &[Settled(PutLeased(A, 1))],
    apart: Some([1, 3]),
    decisions_to_all: true,
    give_up: &[1, 2],
    ..UPDATES
};

/// Two sets at seat 2 have lost to the home seat's swap, and the first has an offer to carry the second.
pub(super) const SHARED_SETS: Plan = Plan {
    name: "sets that share a swap, a late set and a get",
    clients: [
        &[Swap(0, 2), Get(A)],
        &[SharedSet(0, 4, 0), SharedSet(0, 6, 0), SharedSet(1, 5, 2), SharedSet(0, 8, 0)],
        &[],
    ],
    before: &[CREATED, Call(1), Call(2), Call(2), Pass(1, 2), Pass(2, 1), Pass(1, 2)],
    apart: Some([2, 3]),
    ..UPDATES
};

/// Worlds in which all rules are kept, and nothing may be found.
pub const WORLDS: &[Plan] = &[
    Plan { apart: Some([1, 3]), ..UPDATES },
    WAITERS,
    Plan {
        name: "an update at the home seat, an end and a get",
        clients: [&[Set(0, 2)], &[Get(A)], &[End]],
        whole: false,
        ..MUTABLE
    },
    Plan {
        name: "an update, an end and a retry",
        clients: [&[Set(0, 2)], &[End], &[Retry(&Set(0, 2))]],
        whole: false,
        ..MUTABLE
    },
    SHARED_SETS,
    Plan {
        name: "sets that share a swap, a rival and an end",
        clients: [
            &[Swap(0, 2), Swap(1, 3)],
            &[SharedSet(0, 4, 0), SharedSet(0, 6, 0), SharedSet(1, 5, 1)],
            &[End],
        ],
        has_turns: false,
        ..SHARED_SETS
    },
];
