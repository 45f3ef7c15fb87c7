//! A node's libp2p identity.

use std::fmt;

use libp2p::PeerId;
use libp2p::identity::Keypair;

/// A node's key pair, whose public key determines its peer ID. Its `Debug` output shows only the peer ID.
///
/// ```
/// use paxoskv_transport_libp2p::Identity;
/// let identity = Identity::generate();
/// let kept = identity.to_bytes();
/// assert_eq!(Identity::from_bytes(&kept)?.peer_id(), identity.peer_id());
/// # Ok::<(), paxoskv_transport_libp2p::BadIdentity>(())
/// ```
#[derive(Clone)]
pub struct Identity(Keypair);

/// The error returned when bytes are not an encoded key pair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no key pair found: restore the file, or delete it to give the node a new peer ID")]
pub struct BadIdentity;

impl Identity {
    /// Generates a new Ed25519 identity.
    #[must_use]
    pub fn generate() -> Self {
        Self(Keypair::generate_ed25519())
    }

    /// Decodes an identity from the output of [`to_bytes`](Self::to_bytes).
    ///
    /// # Errors
    ///
    /// Returns [`BadIdentity`] if `bytes` is not a valid key pair.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, BadIdentity> {
        Keypair::from_protobuf_encoding(bytes).map(Self).map_err(|_| BadIdentity)
    }

    /// Encodes the key pair in libp2p's protobuf format.
    ///
    /// Store the result where only the node can read it: it is enough to impersonate the node wherever the cluster
    /// secret is not required.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        // Encoding fails only for key types that are not compiled in.
        self.0.to_protobuf_encoding().unwrap_or_default()
    }

    /// Returns the node's peer ID.
    #[must_use]
    pub fn peer_id(&self) -> PeerId {
        self.0.public().to_peer_id()
    }

    pub(crate) fn key_pair(&self) -> &Keypair {
        &self.0
    }
}

impl From<Keypair> for Identity {
    fn from(key: Keypair) -> Self {
        Self(key)
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Identity({})", self.peer_id())
    }
}
