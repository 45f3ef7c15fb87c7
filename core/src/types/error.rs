//! The errors that calls return.

use std::fmt;
use std::sync::Arc;

/// Whether a call that timed out may still have taken effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The call was a read, or its write had not been submitted. It has no effect, now or later.
    None,
    /// The message may have been delivered. It is not sent again.
    Once,
    /// The write was submitted. It may have taken effect, may do so later, or may never do so. A put, a swap or a
    /// conditional erase is safe to retry. A set, an update or an unconditional erase can then apply twice.
    Unknown,
}

impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::None => "try again with a longer timeout",
            Self::Once => "the message may have been delivered, and will not be sent again",
            Self::Unknown => {
                "the call may still take effect, so a repeated set, update or erase can apply twice"
            }
        })
    }
}

/// The key, lock, election or name that a failed call was about, such as `lock "printer"`. It can be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subject(Option<Arc<String>>);

impl Subject {
    pub(crate) fn new(text: String) -> Self {
        Self(Some(Arc::new(text)))
    }

    pub(crate) fn held_by(&self, holders: &str) -> Self {
        Self::new(format!("{}, held by {holders}", self.as_str()))
    }

    /// Returns the text, whose control characters are escaped.
    pub fn as_str(&self) -> &str {
        self.0.as_deref().map_or("", String::as_str)
    }
}

/// Displays the end of an error's message: the subject in parentheses, or nothing.
impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.as_ref().map_or(Ok(()), |text| write!(f, " ({text})"))
    }
}

/// The error of a failed call.
///
/// More variants may be added. [`code`](Self::code) returns a stable name for each kind of error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The call timed out while fewer than a quorum of seats were up.
    #[error("no quorum: {connected} of {cluster_size} seats are up, {quorum} are needed; {effect}{subject}")]
    NoQuorum {
        /// The number of seats that were up, including this node's.
        connected: u64,
        /// The number of seats needed for a quorum.
        quorum: u64,
        /// The number of seats in the cluster.
        cluster_size: u64,
        /// Whether the call may still have taken effect.
        effect: Effect,
        /// What the call was about.
        subject: Subject,
    },
    /// The call timed out although a quorum of seats was up.
    #[error("timed out: {effect}{subject}")]
    Timeout {
        /// Whether the call may still have taken effect.
        effect: Effect,
        /// What the call was about.
        subject: Subject,
    },
    /// A session or another lease has ended, or a deadline has passed, so the entry is not in force.
    /// A write may have taken effect before that.
    #[error(
        "the session has ended, or the entry was erased or has expired; a write may have taken effect before that, so \
         read the key before you repeat one"
    )]
    LeaseEnded,
    /// A key, a value or a name exceeds its size limit.
    #[error("{what} of {size} bytes is over the limit of {limit}")]
    TooLarge {
        /// What was too large, such as `key` or `value`.
        what: String,
        /// Its size in bytes.
        size: u64,
        /// The limit in bytes.
        limit: u64,
    },
    /// The node has left the cluster, or its driver was dropped. Start a new node to continue. A write that was in
    /// progress may have taken effect.
    ///
    /// Requests for locks, leaderships and names fail with this as soon as the node [drains](crate::Cluster::drain).
    #[error("this node has left the cluster")]
    Closed,
    /// The store failed. The seat does not vote until a new node opens the store. A write that was in progress may have
    /// taken effect.
    #[error("storage failed: {why}")]
    Storage {
        /// The storage's error message.
        why: String,
    },
    /// A peer refused this node. A write that was in progress may have taken effect.
    #[error("refused: {why}")]
    Refused {
        /// The reason that the peer gave.
        why: String,
    },
    /// This node's store was removed from its seat, so the other seats refuse it. See
    /// [`Cluster::replace`](crate::Cluster::replace) and [`Cluster::resize`](crate::Cluster::resize).
    #[error("refused: {why}")]
    Removed {
        /// The reason that the peer gave.
        why: String,
    },
    /// A peer runs a newer, incompatible release, and this node stopped because
    /// [`yields_to_newer`](crate::Settings::yields_to_newer) is set.
    #[error(
        "outdated: a newer release (protocol version {theirs}) has taken over; upgrade this node or reload the page"
    )]
    Outdated {
        /// The peer's protocol version.
        theirs: u64,
    },
    /// An argument of the call is invalid.
    #[error("{why}")]
    InvalidArgument {
        /// The error message.
        why: String,
    },
    /// A key, a value or a message could not be decoded as the requested type. The cause is the data that someone
    /// wrote. An [`update`](crate::Cluster::update) that fails with this has changed nothing.
    #[error("{why}")]
    Undecodable {
        /// The error message.
        why: String,
    },
    /// The node has reached its limit of requests in flight.
    #[error("overloaded: {limit} requests are already in flight; try again when some have finished")]
    Overloaded {
        /// The maximum number of requests in flight.
        limit: u64,
    },
    /// The key's entry was not put as [mutable](crate::Put::mutable), so its value cannot change.
    #[error(
        "this key is write-once: only a key that was put as mutable can change; create such keys with `set`"
    )]
    WriteOnce,
    /// The cluster cannot perform this call. The message says what to do instead.
    #[error("{why}")]
    Unsupported {
        /// The error message.
        why: String,
    },
    /// The write would exceed a seat's [quota](crate::Builder::quota), and has had no effect.
    /// [`Cluster::explain`](crate::Cluster::explain) names the seat and the remedy.
    #[error("the store is full ({size} of {quota} bytes are used): a seat lacks disk space, memory or quota")]
    StoreFull {
        /// The store's size without this write, in bytes.
        size: u64,
        /// The cluster's quota, in bytes.
        quota: u64,
    },
    /// A [retry](crate::Swap::retry) came after the cluster had dropped the write's result. The write may have won,
    /// but cannot take effect any more. Do not retry again.
    #[error("the write's result is no longer known: read the key")]
    Forgotten,
}

impl Error {
    /// Creates an [`Error::InvalidArgument`] with the given message.
    pub fn invalid(why: impl Into<String>) -> Self {
        Self::InvalidArgument { why: why.into() }
    }

    /// Creates an [`Error::Timeout`] without a subject.
    pub fn timeout(effect: Effect) -> Self {
        Self::Timeout { effect, subject: Subject::default() }
    }

    /// Returns `true` for [`Error::Undecodable`].
    pub fn is_undecodable(&self) -> bool {
        matches!(self, Self::Undecodable { .. })
    }

    pub(crate) fn too_large(what: &str, size: usize, limit: usize) -> Self {
        Self::TooLarge { what: what.into(), size: size as u64, limit: limit as u64 }
    }

    pub(crate) fn undecodable(what: fmt::Arguments<'_>) -> Self {
        Self::Undecodable { why: format!("cannot decode the {what}") }
    }

    /// The error for a key or value that failed to serialise. Writing to memory cannot fail, so the cause is the type.
    pub(super) fn unwritable<E>(what: &str, error: ciborium::ser::Error<E>) -> Self {
        let why = if let ciborium::ser::Error::Value(why) = &error { why.as_str() } else { "write failed" };
        Self::invalid(format!("cannot encode the {what} as CBOR: {why}"))
    }

    /// The error for a call that timed out with `connected` seats up: [`Error::NoQuorum`] if that is less than a
    /// quorum, otherwise [`Error::Timeout`]. The caller sets the [effect](Self::with_effect), since it knows the
    /// operation.
    pub(crate) fn timed_out(connected: u64, quorum: u64, cluster_size: u64) -> Self {
        let effect = Effect::Unknown;
        if connected >= quorum {
            return Self::timeout(effect);
        }
        Self::NoQuorum { connected, quorum, cluster_size, effect, subject: Subject::default() }
    }

    /// Sets the effect of a timeout. A `NoQuorum` whose figures show a quorum, as a seat may report, becomes `Timeout`.
    pub(crate) fn with_effect(self, effect: Effect) -> Self {
        match self {
            Self::NoQuorum { connected, quorum, cluster_size, subject, .. } if connected < quorum => {
                Self::NoQuorum { connected, quorum, cluster_size, effect, subject }
            }
            Self::NoQuorum { subject, .. } | Self::Timeout { subject, .. } => {
                Self::Timeout { effect, subject }
            }
            other => other,
        }
    }

    /// For the error of a step that follows a write, and so must not promise that the call has had no effect.
    pub(crate) fn after_write(self) -> Self {
        match self {
            Self::Overloaded { .. } => Self::timeout(Effect::Unknown),
            other => other.with_effect(Effect::Unknown),
        }
    }

    /// Sets the subject of a timeout.
    pub(crate) fn about(mut self, name: impl FnOnce() -> Subject) -> Self {
        if let Self::NoQuorum { subject, .. } | Self::Timeout { subject, .. } = &mut self {
            *subject = name();
        }
        self
    }

    /// Returns the error's code, which is the same in every language and API. [`Error::Removed`] has the code
    /// `Refused`, [`Error::Forgotten`] has `Timeout`, and [`Error::Undecodable`] has `InvalidArgument`.
    pub fn code(&self) -> &'static str {
        match self {
            Self::NoQuorum { .. } => "NoQuorum",
            Self::Timeout { .. } | Self::Forgotten => "Timeout",
            Self::LeaseEnded => "LeaseEnded",
            Self::TooLarge { .. } => "TooLarge",
            Self::Closed => "Closed",
            Self::Storage { .. } => "Storage",
            Self::Refused { .. } | Self::Removed { .. } => "Refused",
            Self::Outdated { .. } => "Outdated",
            Self::InvalidArgument { .. } | Self::Undecodable { .. } => "InvalidArgument",
            Self::Overloaded { .. } => "Overloaded",
            Self::StoreFull { .. } => "StoreFull",
            Self::WriteOnce => "WriteOnce",
            Self::Unsupported { .. } => "Unsupported",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quorum_is_never_called_none() {
        for size in 1..=31 {
            let quorum = size / 2 + 1;
            for connected in 0..=size {
                let error = Error::timed_out(connected, quorum, size);
                assert_eq!(error.code() == "NoQuorum", connected < quorum, "{error}");
                // The same holds for an error that a seat reports.
                let effect = Effect::Unknown;
                let reported = Error::NoQuorum {
                    connected,
                    quorum,
                    cluster_size: size,
                    effect,
                    subject: Subject::default(),
                };
                assert_eq!(reported.with_effect(effect), error);
            }
        }
    }

    #[test]
    fn a_timed_out_read_does_not_say_that_it_may_take_effect() {
        for connected in [1, 2] {
            let error = Error::timed_out(connected, 2, 3);
            assert!(error.clone().with_effect(Effect::Unknown).to_string().contains("take effect"));
            assert!(!error.with_effect(Effect::None).to_string().contains("take effect"));
        }
    }
}
