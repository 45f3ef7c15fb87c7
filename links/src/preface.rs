//! The preface: the first message that each side of a connection sends.
//!
//! | Bytes | Contents |
//! |---|---|
//! | 4 | `PXKV` |
//! | 1 | The protocol version, [`VERSION`] |
//! | 1 | Flags: bit 0 if the sender has a cluster secret, bit 1 if it has a cluster name to prove |
//! | 32 | The sender's nonce; the dialer's is also the connection ID |
//! | rest | The transport's [extension](Preface::extension), which is ignored unless it is known |
//!
//! Authentication covers every byte of both prefaces, so with a secret any tampering is detected.

use crate::goodbye::{CloseCode, Goodbye};
use crate::random::{NONCE_LEN, Nonce};

/// The version of the link protocol that this crate implements.
pub const VERSION: u8 = 1;

/// The maximum length of a preface, in bytes.
pub const MAX_LEN: usize = 128;

const MAGIC: &[u8; 4] = b"PXKV";
const SECRET: u8 = 1;
const NAMED: u8 = 2;

/// The length of a preface without an extension, in bytes.
const FIXED_LEN: usize = MAGIC.len() + 2 + NONCE_LEN;

/// The first message that each side of a connection sends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Preface {
    /// The sender's link protocol version.
    pub version: u8,
    /// Whether the sender has a cluster secret.
    pub secret: bool,
    /// Whether the sender has a cluster name to prove.
    pub named: bool,
    /// The sender's nonce.
    pub nonce: Nonce,
    /// The exact wire bytes, including ignored ones, so that proofs cover them.
    wire: Vec<u8>,
}

impl Preface {
    /// Creates a preface for the current [`VERSION`].
    #[must_use]
    pub fn new(secret: bool, named: bool, nonce: Nonce) -> Self {
        let flags = if secret { SECRET } else { 0 } | if named { NAMED } else { 0 };
        let wire = [MAGIC, [VERSION, flags].as_slice(), &nonce].concat();
        Self { version: VERSION, secret, named, nonce, wire }
    }

    /// Returns the bytes after the nonce.
    #[must_use]
    pub fn extension(&self) -> &[u8] {
        self.wire.get(FIXED_LEN..).unwrap_or_default()
    }

    /// Omits an extension that would exceed [`MAX_LEN`].
    pub(crate) fn extend(&mut self, extension: &[u8]) {
        if self.wire.len() + extension.len() <= MAX_LEN {
            self.wire.extend_from_slice(extension);
        }
    }

    /// Returns the wire encoding.
    #[must_use]
    pub fn encode(&self) -> &[u8] {
        &self.wire
    }

    /// Decodes a preface of any version.
    ///
    /// # Errors
    ///
    /// Returns the goodbye to send if `bytes` is not a preface.
    pub fn decode(bytes: &[u8]) -> Result<Self, Goodbye> {
        Self::parse(bytes).ok_or_else(|| {
            Goodbye::faulty("the other side is not a PaxosKV node: unrecognised first message")
        })
    }

    fn parse(bytes: &[u8]) -> Option<Self> {
        let [version, flags, rest @ ..] = bytes.strip_prefix(MAGIC)? else { return None };
        let nonce = *rest.first_chunk()?;
        (bytes.len() <= MAX_LEN).then(|| Self {
            version: *version,
            secret: flags & SECRET != 0,
            named: flags & NAMED != 0,
            nonce,
            wire: bytes.to_vec(),
        })
    }

    /// Checks that this preface is compatible with the peer's.
    ///
    /// # Errors
    ///
    /// Returns the goodbye to send if the versions differ or only one side has a secret. The peer detects the same
    /// mismatch.
    pub fn agree(&self, theirs: &Self) -> Result<(), Goodbye> {
        if self.version != theirs.version {
            let reason = format!(
                "protocol version: this node speaks {}, the other side {}; run the same release on all nodes",
                self.version, theirs.version
            );
            return Err(Goodbye::new(CloseCode::Version, reason));
        }
        match (self.secret, theirs.secret) {
            (true, false) => Err(Goodbye::new(
                CloseCode::SecretMissing,
                "the other side has no secret, this cluster has one: give every node the same secret file",
            )),
            (false, true) => Err(Goodbye::new(
                CloseCode::SecretMissing,
                "the other side's cluster has a secret, this node has none: give it that cluster's secret file",
            )),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_reads_what_it_writes_and_keeps_what_later_versions_append() {
        for (secret, named) in [(false, false), (true, false), (false, true), (true, true)] {
            let preface = Preface::new(secret, named, *b"0123456789abcdef0123456789abcdef");
            assert_eq!(Preface::decode(preface.encode()), Ok(preface.clone()));
            let bytes = [preface.encode(), b"more"].concat();
            let longer = Preface::decode(&bytes).unwrap();
            assert_eq!((longer.nonce, longer.encode()), (preface.nonce, &bytes[..]));
        }
    }

    #[test]
    fn what_is_no_preface_is_rejected() {
        let bytes = Preface::new(true, true, [0; 32]).encode().to_vec();
        let long = [bytes.as_slice(), &[0; MAX_LEN]].concat();
        let short = &bytes[..bytes.len() - 1];
        for other in [short, b"GET / HTTP/1.1\r\nHost: somewhere far away\r\n", &long, b""] {
            assert_eq!(Preface::decode(other).unwrap_err().code, CloseCode::Faulty);
        }
    }

    #[test]
    fn versions_and_secrets_must_match() {
        let plain = Preface::new(false, true, [0; 32]);
        let secret = Preface::new(true, true, [1; 32]);
        assert!(plain.agree(&plain).is_ok() && secret.agree(&secret).is_ok());
        assert_eq!(plain.agree(&secret).unwrap_err().code, CloseCode::SecretMissing);
        assert_eq!(secret.agree(&plain).unwrap_err().code, CloseCode::SecretMissing);
        let later = Preface { version: VERSION + 1, ..plain.clone() };
        assert!(plain.agree(&later).unwrap_err().reason.contains("speaks 1, the other side 2"));
    }
}
