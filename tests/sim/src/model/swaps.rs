//! Small worlds with mutable keys, conditional erases and TTL sessions.

use super::plan::Before::{self, Ask, Call, Lose, Pass, Settled};
use super::plan::Goal::{End, Erase, Get, Put, PutErasable, PutMutable, Retry, Swap, Update};
use super::plan::Plan;
use super::worlds::{A, PLAIN};

pub(super) const CREATED: Before = Settled(PutMutable(A, 1));

/// All seats have learned revision 0 of a key whose home is seat 1.
pub(super) const MUTABLE: Plan = Plan { before: &[CREATED], home: 1, rounds: 2, whole: true, ..PLAIN };

const SWAP_AND_GET: Plan =
    Plan { name: "a swap and a get", clients: [&[Swap(0, 2)], &[Get(A)], &[]], ..MUTABLE };

const SWAP_AND_END: Plan =
    Plan { name: "a swap and an end", clients: [&[Swap(0, 2)], &[], &[End]], ..MUTABLE };

const RIVALS: Plan = Plan { name: "rival swaps", clients: [&[Swap(0, 2)], &[Swap(0, 3)], &[]], ..MUTABLE };

const COMBINED: Plan =
    Plan { name: "a combined swap and a rival", clients: [&[Update(0, 2)], &[Swap(0, 3)], &[]], ..MUTABLE };

/// Seat 3 has missed the first try, and may skip its revision.
const OVERTAKEN_RETRY: Plan = Plan {
    name: "the retry of a swap that has won, and the next swap",
    clients: [&[Swap(0, 2), Swap(1, 3)], &[], &[Retry(&Swap(0, 2))]],
    before: &[CREATED, Ask(1, 2), Lose],
    ..MUTABLE
};

const LAGGING: Plan = Plan {
    name: "a swap at a seat that has missed a revision",
    clients: [&[Swap(0, 2)], &[], &[Swap(1, 3)]],
    before: &[CREATED, Ask(1, 2), Lose],
    ..MUTABLE
};

/// Only seat 1 has learned the tombstone.
const RETRIED_ERASE: Plan = Plan {
    name: "the retry of an erase whose tombstone is chosen",
    clients: [&[Erase(0, 2)], &[], &[Retry(&Erase(0, 2))]],
    before: &[CREATED, Call(1), Pass(1, 2), Pass(2, 1)],
    home_of_end: 1,
    ..MUTABLE
};

/// The home seat's Accept has reached seat 2, and its own vote is not durable yet.
const HOME_CRASHES: Plan = Plan {
    name: "a swap, a crash of the home seat and another swap there",
    clients: [&[Swap(0, 2), Swap(0, 3)], &[], &[]],
    before: &[CREATED, Call(1), Pass(1, 2)],
    crashes: [1, 0, 0],
    ..MUTABLE
};

const ERASERS: Plan =
    Plan { name: "two erasers", clients: [&[Erase(0, 2)], &[Erase(0, 3)], &[]], home_of_end: 1, ..MUTABLE };

const EXPIRY: Plan = Plan {
    name: "an expiry and a renewal",
    clients: [&[Erase(0, 2)], &[Swap(0, 3)], &[]],
    has_ttl: true,
    ..ERASERS
};

/// The same world, with retries, in which seat 1 and another seat cannot reach each other.
const fn apart(name: &'static str, other: u8, plan: Plan) -> Plan {
    Plan { name, apart: Some([1, other]), tries: [1; 3], rounds: 4, ..plan }
}

/// Worlds in which all rules are kept, and nothing may be found.
pub const WORLDS: &[Plan] = &[
    SWAP_AND_GET,
    RIVALS,
    LAGGING,
    COMBINED,
    Plan { name: "a combined swap and a get", clients: [&[Update(0, 2)], &[Get(A)], &[]], ..MUTABLE },
    Plan {
        name: "a combined swap and its retry",
        clients: [&[Update(0, 2)], &[Retry(&Update(0, 2))], &[]],
        ..MUTABLE
    },
    Plan { name: "rival swaps, one forwarded", forwards: true, ..RIVALS },
    Plan { name: "a swap and its retry", clients: [&[Swap(0, 2)], &[Retry(&Swap(0, 2))], &[]], ..MUTABLE },
    Plan {
        name: "a retried swap of a future revision, whose first try is late",
        clients: [&[Swap(0, 2), Swap(1, 3), Get(A)], &[Retry(&Swap(1, 3))], &[]],
        after: &[(1, 0, 2, 1)],
        ..MUTABLE
    },
    apart("a swap and an end, apart", 3, SWAP_AND_END),
    apart("a swap, its retry and the next swap, apart", 3, Plan { before: &[CREATED], ..OVERTAKEN_RETRY }),
    apart("two erasers, apart", 2, ERASERS),
    apart("an erase and its retry, apart", 3, Plan { before: &[CREATED], ..RETRIED_ERASE }),
    apart("an expiry and a renewal, apart", 2, EXPIRY),
    apart("a renewal at home and an expiry elsewhere, apart", 2, Plan { home: 2, ..EXPIRY }),
    Plan { name: "two swaps at a home seat that crashes, apart", apart: Some([1, 3]), ..HOME_CRASHES },
    Plan {
        name: "a swap, a get and an end",
        clients: [&[Swap(0, 2)], &[Get(A)], &[End]],
        whole: false,
        ..MUTABLE
    },
    Plan { whole: false, ..HOME_CRASHES },
    Plan { whole: false, ..ERASERS },
    Plan { whole: false, ..EXPIRY },
];

/// Worlds that only the long tier explores exhaustively.
pub const LONG: &[Plan] = &[
    SWAP_AND_END,
    OVERTAKEN_RETRY,
    apart(
        "two erasers of a write-once key, apart",
        2,
        Plan { before: &[Settled(PutErasable(A, 1))], ..ERASERS },
    ),
    apart("an erase and a put, apart", 2, Plan { clients: [&[Erase(0, 2)], &[Put(A, 3)], &[]], ..ERASERS }),
    RETRIED_ERASE,
    Plan {
        name: "a swap, a crash of the home seat and a retry",
        clients: [&[Swap(0, 2)], &[], &[Retry(&Swap(0, 2))]],
        before: &[CREATED],
        apart: Some([1, 3]),
        ..HOME_CRASHES
    },
    Plan { name: "rival swaps, no home", home: 3, ..RIVALS },
    Plan {
        name: "a mutable put and a swap",
        clients: [&[PutMutable(A, 1)], &[Swap(0, 2)], &[]],
        before: &[],
        ..MUTABLE
    },
];

/// Rules, each with a world in which its absence shows.
pub const BROKEN: &[(&str, Plan)] = &[
    ("votes_flag_reads", SWAP_AND_GET),
    (
        "finish_minority_revision",
        Plan { clients: [&[Swap(0, 2)], &[Get(A)], &[Get(A)]], after: &[(3, 0, 2, 1)], ..MUTABLE },
    ),
    ("swap_must_be_in_force", SWAP_AND_END),
    (
        "leases_by_revision",
        Plan {
            clients: [&[Swap(0, 2)], &[Get(A)], &[End]],
            after: &[(1, 0, 3, 1)],
            before: &[CREATED, Call(2), Call(3), Pass(3, 2)],
            ..MUTABLE
        },
    ),
    ("bind_to_revision", RIVALS),
    ("registers_by_first_revision", COMBINED),
    ("keep_promises", RIVALS),
    ("keep_receipts", OVERTAKEN_RETRY),
    ("learn_before_next_vote", OVERTAKEN_RETRY),
    (
        "fence_before_round_zero",
        Plan {
            before: &[CREATED, Call(1), Pass(1, 2), Pass(1, 3), Pass(2, 1), Pass(3, 1), Lose],
            ..HOME_CRASHES
        },
    ),
    ("read_when_behind", LAGGING),
    ("tombstone_before_end", Plan { after: &[(3, 0, 1, 1)], decisions_to_all: true, ..RETRIED_ERASE }),
];
