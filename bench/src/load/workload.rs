//! Operations, numbers of clients and durations.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The operation that each client repeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Op {
    /// Puts a key that was never put.
    Put,
    /// Gets a permanent key.
    GetLearned,
    /// Gets a mutable key, which no client can cache.
    GetMutable,
    /// Swaps a key that no other client uses.
    Swap,
    /// Lists a prefix that has this many mutable keys.
    List(usize),
}

impl Op {
    pub(crate) const SHORT_LIST: Self = Self::List(10);
    pub(crate) const LONG_LIST: Self = Self::List(1000);
    pub(crate) const ALL: &[Self] =
        &[Self::Put, Self::GetLearned, Self::GetMutable, Self::Swap, Self::SHORT_LIST, Self::LONG_LIST];
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Put => "put",
            Self::Swap => "swap",
            Self::GetLearned => "get",
            Self::GetMutable => "get of mutable keys",
            Self::List(keys) => return write!(f, "listing of {keys} keys"),
        })
    }
}

/// An operation at some concurrency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Workload {
    pub(crate) op: Op,
    /// The number of concurrent clients.
    pub(crate) callers: usize,
}

/// The value size, in bytes.
pub(super) const VALUE: usize = 64;

impl Workload {
    pub(crate) const fn new(op: Op, callers: usize) -> Self {
        Self { op, callers }
    }
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { op, callers } = self;
        write!(f, "{op}, {callers} client{}", if *callers == 1 { "" } else { "s" })
    }
}

/// A system's turn in a round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Turn {
    pub(crate) workload: Workload,
    /// The measured duration.
    pub(crate) time: Duration,
    /// The round's index. A single client uses another node in each round.
    pub(crate) round: usize,
}
