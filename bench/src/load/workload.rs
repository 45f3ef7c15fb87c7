//! What callers do, how many there are, and for how long.

use std::fmt;
use std::time::Duration;

use serde::Serialize;

/// What every caller does, again and again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Op {
    /// Puts a key that was never put.
    Put,
    /// Gets one of the keys that were put for good.
    GetLearned,
    /// Gets a key that was never put.
    GetAbsent,
    /// Gets one of the keys that are bound to the life of a client.
    GetLeased,
    /// Swaps a key that no other client uses.
    Swap,
}

impl Op {
    /// All that callers can do.
    pub(crate) const ALL: &[Self] =
        &[Self::Put, Self::GetLearned, Self::GetAbsent, Self::GetLeased, Self::Swap];
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Put => "put",
            Self::Swap => "swap",
            Self::GetLearned => "get",
            Self::GetAbsent => "get of absent keys",
            Self::GetLeased => "get of leased keys",
        })
    }
}

/// Callers at work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct Workload {
    pub(crate) op: Op,
    /// How many callers there are at once.
    pub(crate) callers: usize,
    /// The length of each value, in bytes.
    pub(crate) value: usize,
}

/// The length of a value unless another is measured, in bytes.
const VALUE: usize = 64;

impl Workload {
    pub(crate) fn new(op: Op, callers: usize) -> Self {
        Self { op, callers, value: VALUE }
    }
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { op, callers, value } = self;
        write!(f, "{op}, {callers} caller{}", if *callers == 1 { "" } else { "s" })?;
        if *value == VALUE { Ok(()) } else { write!(f, ", values of {value} bytes") }
    }
}

/// A system's turn in a round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Turn {
    pub(crate) workload: Workload,
    /// How long is measured.
    pub(crate) time: Duration,
    /// The number of the round: a lone caller is at another node in each.
    pub(crate) round: usize,
}
