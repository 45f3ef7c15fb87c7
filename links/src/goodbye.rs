//! The goodbye: a connection's final message, with a close code and a reason.
//!
//! The codes are WebSocket close codes, of which 4000 to 4999 are for applications (RFC 6455 §7.4.2). On every
//! transport, the reason is short enough for a WebSocket close frame.

use paxoskv_core::codec::Hex;
use paxoskv_core::transport::CloseReason;

use crate::random::{NONCE_LEN, Nonce};

/// The maximum length of a reason, in bytes.
pub const MAX_REASON: usize = 123;

/// The prefix of a [`CloseCode::Duplicate`] reason. The kept connection's ID follows in hexadecimal.
const KEPT: &str = "duplicate; kept is ";

/// Why a connection was closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CloseCode {
    /// The node is leaving; it may come back.
    Leaving,
    /// A frame exceeded the size limit.
    TooBig,
    /// The two sides use different protocol versions.
    Version,
    /// Only one side has a cluster secret.
    SecretMissing,
    /// The peer failed to prove that it has this cluster's secret.
    WrongSecret,
    /// Both sides have the secret, but their cluster names differ.
    Cluster,
    /// Both ends are the same node.
    Itself,
    /// The two nodes keep another link, which the reason identifies.
    Duplicate,
    /// The node refuses to link to this peer.
    Refused,
    /// The peer was silent for too long or sent an invalid frame.
    Faulty,
}

const CODES: [(CloseCode, u16); 10] = [
    (CloseCode::Leaving, 1001),
    (CloseCode::TooBig, 1009),
    (CloseCode::Version, 4001),
    (CloseCode::SecretMissing, 4002),
    (CloseCode::WrongSecret, 4003),
    (CloseCode::Cluster, 4004),
    (CloseCode::Itself, 4010),
    (CloseCode::Duplicate, 4011),
    (CloseCode::Refused, 4012),
    (CloseCode::Faulty, 4013),
];

impl CloseCode {
    /// Returns the numeric code used on the wire.
    #[must_use]
    pub fn number(self) -> u16 {
        CODES.iter().find(|(code, _)| *code == self).map_or(1000, |(_, number)| *number)
    }

    /// Converts a numeric code, returning `None` if this version does not know it.
    #[must_use]
    pub fn from_number(number: u16) -> Option<Self> {
        CODES.iter().find(|(_, known)| *known == number).map(|(code, _)| *code)
    }

    /// Returns `true` if the code means that the peer was refused.
    #[must_use]
    pub fn is_refusal(self) -> bool {
        matches!(
            self,
            Self::Version | Self::SecretMissing | Self::WrongSecret | Self::Cluster | Self::Refused
        )
    }
}

/// A connection's final message, which explains why the sender closes or refuses it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Goodbye {
    /// The machine-readable cause.
    pub code: CloseCode,
    /// The human-readable cause, reported on both sides.
    pub reason: String,
}

impl Goodbye {
    /// Creates a goodbye, truncating the reason to [`MAX_REASON`] bytes.
    #[must_use]
    pub fn new(code: CloseCode, reason: impl Into<String>) -> Self {
        let mut reason = reason.into();
        reason.truncate(reason.floor_char_boundary(MAX_REASON));
        Self { code, reason }
    }

    /// Creates a goodbye for a protocol violation.
    #[must_use]
    pub fn faulty(reason: impl Into<String>) -> Self {
        Self::new(CloseCode::Faulty, reason)
    }

    /// Creates a goodbye for failed authentication. The text is the same whatever is wrong with the proof.
    #[must_use]
    pub fn wrong_secret() -> Self {
        Self::new(
            CloseCode::WrongSecret,
            "wrong secret: the two nodes have different cluster secrets; give every node the same secret file",
        )
    }

    /// Creates the goodbye for a link that the core closes.
    ///
    /// For a duplicate link, `kept` is the ID of the connection that stays open.
    #[must_use]
    pub fn closing(closing: &CloseReason, kept: Option<Nonce>) -> Self {
        match closing {
            CloseReason::Leaving => Self::new(CloseCode::Leaving, "the node is leaving"),
            CloseReason::Itself => Self::new(CloseCode::Itself, "both ends are the same node"),
            CloseReason::Duplicate { .. } => Self::new(
                CloseCode::Duplicate,
                kept.map_or_else(|| "duplicate".into(), |kept| format!("{KEPT}{}", Hex(&kept))),
            ),
            CloseReason::Refused(why) => Self::new(CloseCode::Refused, why),
            CloseReason::Faulty(why) => Self::new(CloseCode::Faulty, why),
        }
    }
}

/// Parses the ID of the kept connection from the reason of a [`CloseCode::Duplicate`].
#[must_use]
pub fn kept(reason: &str) -> Option<Nonce> {
    let bytes = Hex::decode(reason.strip_prefix(KEPT)?)?;
    <[u8; NONCE_LEN]>::try_from(bytes).ok()
}

/// Sanitises a peer's reason for logging: keeps at most 200 characters and replaces control characters with spaces.
#[must_use]
pub fn printable(theirs: &str) -> String {
    theirs.chars().take(200).map(|c| if c.is_control() { ' ' } else { c }).collect()
}

#[cfg(test)]
mod tests {
    use paxoskv_core::transport::LinkId;

    use super::*;

    #[test]
    fn codes_are_numbers_and_back() {
        for (code, number) in CODES {
            assert_eq!((CloseCode::from_number(number), code.number()), (Some(code), number));
        }
        assert_eq!(CloseCode::from_number(1000), None);
    }

    #[test]
    fn reasons_fit_and_are_printable() {
        assert_eq!(Goodbye::new(CloseCode::Refused, "ä".repeat(100)).reason.len(), 122);
        assert_eq!(printable("a\nb\x1b[31m"), "a b [31m");
        assert_eq!(printable(&"x".repeat(1000)).len(), 200);
    }

    #[test]
    fn the_kept_connection_is_named_in_the_reason() {
        let nonce = *b"\0\x01abcdefgh\xff\xfe1234\0\x01abcdefgh\xff\xfe1234";
        let duplicate = CloseReason::Duplicate { kept: LinkId(1) };
        let goodbye = Goodbye::closing(&duplicate, Some(nonce));
        assert_eq!((goodbye.code, kept(&goodbye.reason)), (CloseCode::Duplicate, Some(nonce)));
        for reason in ["duplicate", "duplicate; kept is 00", "duplicate; kept is zz", ""] {
            assert_eq!(kept(reason), None, "{reason}");
        }
    }
}
