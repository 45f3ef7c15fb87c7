//! How a link ended, and when to redial its address.

use paxoskv_core::transport::CloseReason;

use crate::goodbye::{self, CloseCode};
use crate::random::Nonce;

/// How a link ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkEnd {
    /// This side closed it.
    ClosedHere(CloseReason),
    /// The peer closed it, with this code (if known) and reason.
    ClosedThere(Option<CloseCode>, String),
    /// The connection failed, or the peer violated the protocol.
    Broken(String),
    /// The link never came up because the link limit was reached.
    TooMany,
}

/// When to redial an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Redial {
    /// After a delay that grows with each failure.
    Backoff,
    /// After the longer delay that follows a refusal.
    Refused,
    /// When the link that was kept instead of this one goes down.
    Duplicate,
    /// Never, because the address leads to this node, unless it may resolve to another node later.
    Itself,
}

impl LinkEnd {
    /// Returns a human-readable reason.
    #[must_use]
    pub fn reason(&self) -> String {
        match self {
            Self::ClosedHere(CloseReason::Leaving) => "closed here: this node is leaving".into(),
            Self::ClosedHere(CloseReason::Itself) => "closed here: both ends are this node".into(),
            Self::ClosedHere(CloseReason::Duplicate { .. }) => {
                "closed here: duplicate link to the same node".into()
            }
            Self::ClosedHere(CloseReason::Refused(why) | CloseReason::Faulty(why)) => {
                format!("closed here: {why}")
            }
            Self::ClosedThere(_, why) => format!("closed by the other side: {why}"),
            Self::Broken(why) => why.clone(),
            Self::TooMany => "the link limit has been reached".into(),
        }
    }

    /// Returns when to redial the link's address.
    #[must_use]
    pub fn redial(&self) -> Redial {
        match self {
            Self::ClosedHere(CloseReason::Itself) | Self::ClosedThere(Some(CloseCode::Itself), _) => {
                Redial::Itself
            }
            Self::ClosedHere(CloseReason::Duplicate { .. })
            | Self::ClosedThere(Some(CloseCode::Duplicate), _) => Redial::Duplicate,
            Self::ClosedHere(CloseReason::Refused(_))
            | Self::ClosedThere(Some(CloseCode::Refused), _)
            | Self::TooMany => Redial::Refused,
            Self::ClosedHere(_) | Self::ClosedThere(..) | Self::Broken(_) => Redial::Backoff,
        }
    }

    /// Returns the ID of the connection that the peer kept, if it closed this one as a duplicate.
    #[must_use]
    pub fn kept_there(&self) -> Option<Nonce> {
        match self {
            Self::ClosedThere(Some(CloseCode::Duplicate), reason) => goodbye::kept(reason),
            _ => None,
        }
    }
}
