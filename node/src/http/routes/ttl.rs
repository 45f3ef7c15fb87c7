//! The parameters `ttl` and `change_ttl` of a write.

use std::time::Duration;

use paxoskv_core::{Error, Put, Swap};

use crate::http::problem::Problem;
use crate::http::{Flag, Time};

#[derive(Clone, Copy)]
pub(super) enum KeyTtl {
    None,
    Fixed(Duration),
    Changing(Duration),
}

impl KeyTtl {
    pub(super) fn new(ttl: Option<Time>, Flag(changes): Flag) -> Result<Self, Problem> {
        match (ttl, changes) {
            (None, false) => Ok(Self::None),
            (None, true) => Err(Problem::invalid("change_ttl needs ttl")),
            (Some(Time(ttl)), false) => Ok(Self::Fixed(ttl)),
            (Some(Time(ttl)), true) => Ok(Self::Changing(ttl)),
        }
    }

    pub(super) fn put(self, put: Put) -> Put {
        match self {
            Self::None => put,
            Self::Fixed(ttl) => put.ttl(ttl),
            Self::Changing(ttl) => put.change_ttl(ttl),
        }
    }

    pub(super) fn swap(self, swap: Swap) -> Swap {
        match self {
            Self::None => swap,
            Self::Fixed(ttl) => swap.ttl(ttl),
            Self::Changing(ttl) => swap.change_ttl(ttl),
        }
    }

    /// Only a swap with a TTL can conflict with the entry's leases.
    pub(super) fn problem_of_swap(self, error: Error) -> Problem {
        match (self, &error) {
            (Self::Fixed(_) | Self::Changing(_), Error::InvalidArgument { .. }) => Problem::of_entry(error),
            _ => Problem::of_swap(error),
        }
    }
}
