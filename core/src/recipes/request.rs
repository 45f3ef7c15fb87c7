//! What a lock request asks for.

use super::taking::Otherwise;
use super::tenure::Tenure;
use crate::api::call::Call;
use crate::codec::wire_enum;
use crate::rules::Rules;
use crate::types::{Class, Value};

/// A lock request that is running.
pub(super) struct Request<'a> {
    pub(super) call: &'a Call,
    pub(super) tenure: &'a Tenure,
    pub(super) name: &'a str,
    /// The holder's description of itself.
    pub(super) holder: Value,
    pub(super) max_holders: MaxHolders,
    pub(super) otherwise: Otherwise,
}

/// How many may hold a lock together with a request, including that one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MaxHolders {
    AtMost { holders: u32 },
    Unlimited,
}

wire_enum!(MaxHolders, "a lock's limit" { 0 => AtMost { holders }, 1 => Unlimited {} });

impl MaxHolders {
    pub(super) const EXCLUSIVE: Self = Self::AtMost { holders: 1 };

    /// Whether one more fits beside this many.
    pub(super) fn has_room(self, others: usize) -> bool {
        !matches!(self, Self::AtMost { holders } if others >= holders as usize)
    }

    /// The limit that applies to a request with this one, if it is behind a request with `ahead`.
    pub(super) fn behind(self, ahead: Self) -> Self {
        let applies = ahead == Self::EXCLUSIVE || Rules::of_thread().lowest_limit_applies();
        if applies { self.min(ahead) } else { self }
    }

    pub(super) fn class(self) -> Class {
        if self == Self::Unlimited { Class::Shared } else { Class::Limited }
    }
}
