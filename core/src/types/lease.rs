//! Leases, which limit the lifetime of entries.

use std::fmt;
use std::str::FromStr;

use super::{Error, Incarnation, KeyId, NodeId, RequestId};
use crate::codec::{Hex, Quoted, decode, encode, wire_enum, wire_struct};
use crate::sorted::{Gather, Set};

/// Something that can end an entry: a session, a deadline or a latch.
///
/// A lease ends when a value is chosen in its end register, and all entries attached to it end with it. A session ends
/// when its node closes it or a quorum of seats loses contact with the node. A deadline ends when the clocks of a
/// quorum have passed it. A latch can be ended by anyone who knows it, which is how [`Cluster::erase`] works.
///
/// [`Cluster::erase`]: crate::Cluster::erase
// See `docs/internals/protocol.md#leases`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Lease {
    /// A session of one incarnation of a node.
    Session {
        /// The node that owns the session.
        node: NodeId,
        /// The node's boot number. A later boot ends the session.
        boot: u64,
        /// The session's sequence number within that boot.
        n: u64,
    },
    /// A point in wall-clock time.
    Deadline {
        /// Distinguishes deadlines with the same time. Each handle numbers its nonces sequentially.
        nonce: [u8; 16],
        /// The Unix time in milliseconds.
        unix_ms: u64,
    },
    /// A lease that ends on request.
    Latch {
        /// Identifies the latch. For an entry's own latch, this is the entry's request ID. Each handle numbers its
        /// nonces sequentially.
        nonce: [u8; 16],
    },
}

wire_enum!(Lease, "a kind of lease" {
    0 => Session { node, boot, n },
    1 => Deadline { unix_ms, nonce },
    2 => Latch { nonce },
});

/// The bucket of the end registers.
pub(crate) const ENDS: &str = "$end";

impl Lease {
    /// Returns the key of the end register, which decides whether this lease has ended.
    ///
    /// The key is the encoded lease in the bucket `$end`. Only generation 0 is used.
    pub fn end(&self) -> KeyId {
        KeyId::join(ENDS, &encode(self))
    }

    /// Returns the lease whose end register has the key `id`, or `None` for any other key.
    #[inline]
    pub fn of_end(id: &KeyId) -> Option<Self> {
        id.is_in(ENDS).then(|| decode(id.key()).ok()).flatten()
    }

    /// Returns the latch that belongs only to the entry with this request ID. Anyone who has the entry can end it.
    pub fn own_latch(request: RequestId) -> Self {
        Self::Latch { nonce: request.0 }
    }

    /// Returns the session ID if this lease is a session.
    pub fn session(&self) -> Option<SessionId> {
        match *self {
            Self::Session { node, boot, n } => Some(SessionId { incarnation: Incarnation { node, boot }, n }),
            _ => None,
        }
    }
}

/// Sorts the leases and removes duplicates.
pub(crate) fn each_once(leases: Vec<Lease>) -> Vec<Lease> {
    if leases.len() < 2 {
        return leases;
    }
    leases.into_iter().collect::<Set<_>>().into_iter().gather()
}

/// Identifies a session across the cluster. Use it to attach keys to a peer's session, or to monitor the peer.
///
/// Its text form is the node ID, the boot number and the session number, separated by dots:
///
/// ```
/// use paxoskv_core::SessionId;
/// let id: SessionId = "000102030405060708090a0b0c0d0e0f.7.0".parse()?;
/// assert_eq!((id.incarnation.boot, id.n), (7, 0));
/// assert_eq!(id.to_string(), "000102030405060708090a0b0c0d0e0f.7.0");
/// # Ok::<(), paxoskv_core::Error>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SessionId {
    /// The incarnation that owns the session. The session cannot outlive it.
    pub incarnation: Incarnation,
    /// The session's sequence number within the incarnation.
    pub n: u64,
}

wire_struct!(SessionId { incarnation, n });

/// The lowest number of a stand-in. No node opens that many sessions.
const FIRST_STAND_IN: u64 = 1 << 44;

impl SessionId {
    /// Returns this session as a lease.
    pub fn lease(self) -> Lease {
        Lease::Session { node: self.incarnation.node, boot: self.incarnation.boot, n: self.n }
    }

    /// The session that holds claims for this one after this many suspensions, unless that number is too high.
    pub(crate) fn stand_in(self, suspensions: u64) -> Option<Self> {
        Some(Self { n: self.n | suspensions.checked_mul(FIRST_STAND_IN)?, ..self })
    }

    /// The session that this one stands in for, or itself.
    pub(crate) fn principal(self) -> Self {
        Self { n: self.n % FIRST_STAND_IN, ..self }
    }
}

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", Hex(&self.incarnation.node.0), self.incarnation.boot, self.n)
    }
}

impl FromStr for SessionId {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let read = || {
            let (node, rest) = text.split_once('.')?;
            let (boot, n) = rest.split_once('.')?;
            let node = NodeId(Hex::decode(node)?.try_into().ok()?);
            Some(Self { incarnation: Incarnation { node, boot: boot.parse().ok()? }, n: n.parse().ok()? })
        };
        read().ok_or_else(|| {
            Error::invalid(format!(
                "invalid session ID {}: expected <32 hexadecimal digits>.<boot number>.<session number>",
                Quoted(text)
            ))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_malformed_session_id() {
        for text in
            ["", "00.1.2", "000102030405060708090a0b0c0d0e0f.7", "000102030405060708090a0b0c0d0eXX.7.0"]
        {
            assert_eq!(text.parse::<SessionId>().unwrap_err().code(), "InvalidArgument", "{text}");
        }
    }

    #[test]
    fn an_end_register_names_its_lease() {
        let lease = Lease::Deadline { unix_ms: 5, nonce: [1; 16] };
        assert_eq!(Lease::of_end(&lease.end()), Some(lease));
    }
}
