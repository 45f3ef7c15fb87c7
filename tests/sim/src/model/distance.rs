//! Small worlds of distant seats, in which a seat that has forwarded an entry counts the votes itself.

use super::plan::Before::{Call, Pass, Settled};
use super::plan::Goal::{End, Get, Put, PutLeased, PutMutable, Swap};
use super::plan::Plan;
use super::worlds::{A, PLAIN};

/// Seat 2 forwards to seat 1, and shares only itself with the quorums of seat 3.
const DISTANT: Plan =
    Plan { is_distant: true, forwards: true, home: 1, apart: Some([1, 3]), rounds: 2, whole: true, ..PLAIN };

/// Worlds in which all rules are kept, and nothing may be found.
pub const WORLDS: &[Plan] = &[
    Plan {
        name: "shared votes: rival puts",
        clients: [&[], &[Put(A, 1)], &[Put(A, 2)]],
        tries: [0, 0, 1],
        ..DISTANT
    },
    Plan {
        name: "shared votes: a leased put and an end",
        clients: [&[], &[PutLeased(A, 1)], &[End]],
        ..DISTANT
    },
    Plan {
        name: "shared votes: two swaps in a row",
        clients: [&[], &[Swap(0, 2), Swap(1, 3)], &[]],
        before: &[Settled(PutMutable(A, 1))],
        ..DISTANT
    },
    Plan {
        name: "shared votes: a put, a crash of the home seat and a get there",
        clients: [&[Get(A)], &[Put(A, 1)], &[]],
        after: &[(1, 0, 2, 1)],
        before: &[Call(2), Pass(2, 1)],
        crashes: [1, 0, 0],
        apart: None,
        whole: false,
        ..DISTANT
    },
    Plan {
        name: "shared votes: a leased put that is forwarded again after its end",
        clients: [&[Get(A), End, Put(A, 2)], &[PutLeased(A, 1)], &[]],
        before: &[Call(2), Pass(2, 1)],
        home_of_end: 1,
        tries: [0, 1, 0],
        apart: Some([2, 3]),
        whole: false,
        ..DISTANT
    },
];
