//! What a listing of locks says about each holder, beyond its entry.

/// How a holder has requested a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum LockMode {
    /// Alone. This includes a request with the limit 1.
    Exclusive,
    /// Together with any number of others.
    Shared,
    /// Together with a limited number of others.
    Counting {
        /// The most holders that this one accepts, including itself. It is at least 2.
        limit: u32,
    },
}

impl LockMode {
    /// Returns `"exclusive"`, `"shared"` or `"counting"`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Exclusive => "exclusive",
            Self::Shared => "shared",
            Self::Counting { .. } => "counting",
        }
    }

    /// Returns the most holders that this mode accepts: 1 if it is exclusive, and `None` if it is shared.
    pub fn limit(self) -> Option<u32> {
        match self {
            Self::Exclusive => Some(1),
            Self::Shared => None,
            Self::Counting { limit } => Some(limit),
        }
    }
}

/// A listed holder's mode, and the queue of its lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct LockStatus {
    /// The holder's own mode. Other holders of the lock may have named other limits.
    pub mode: LockMode,
    /// The number of requests that wait for the lock, if the seats store them.
    ///
    /// They do so while a lock has shared or counting requests, and for a while afterwards. Otherwise each waiter
    /// is known to only one seat, and this is `None`.
    pub waiters: Option<u32>,
}
