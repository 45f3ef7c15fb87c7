//! Startup errors.

use std::io;
use std::net::SocketAddr;
#[cfg(feature = "libp2p")]
use std::path::PathBuf;

use paxoskv_core::Error;
use paxoskv_core::codec::Quoted;
use paxoskv_core::storage::StorageError;
#[cfg(feature = "_ws")]
use paxoskv_transport_ws::{SetupError, TlsError};

/// An error returned by [`NativeBuilder::start`](crate::NativeBuilder::start).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The listen address is already in use.
    #[error(
        "{address} is in use, perhaps by a node in the same seat: stop that process, or use another seat or address"
    )]
    InUse {
        /// The listen address.
        address: String,
    },
    /// The listen address cannot be resolved or bound.
    #[error("cannot listen on {address}: {source}; expected a local address such as 127.0.0.1:7401")]
    Listen {
        /// The listen address.
        address: String,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The listen address is not a loopback address, and no secret is set.
    #[error(
        "{address} is reachable from other machines, so it needs a cluster secret: set one, or listen on 127.0.0.1"
    )]
    NeedsSecret {
        /// The resolved listen address.
        address: SocketAddr,
    },
    /// No data directory is set and there is no default: the home directory is unknown, the path has control
    /// characters, or the `disk` feature is disabled.
    #[error(
        "no usable XDG_DATA_HOME or home directory for the data: set a data directory, or keep the data in memory"
    )]
    NoFolder,
    /// The store cannot be opened.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The system's random number generator failed.
    #[error("cannot get random numbers from the system: {reason}")]
    Entropy {
        /// The underlying error message.
        reason: String,
    },
    /// A join address is malformed, or needs a transport that the node lacks.
    #[error("cannot join {}: {reason}", Quoted(address))]
    Join {
        /// The join address.
        address: String,
        /// What is wrong with the address.
        reason: String,
    },
    /// The node's libp2p key pair cannot be loaded or saved.
    #[cfg(feature = "libp2p")]
    #[error("cannot use the node's key pair in {}: {reason}", path.display())]
    Identity {
        /// The path of the key file.
        path: PathBuf,
        /// The underlying error message.
        reason: String,
    },
    /// An address to announce is malformed, or cannot lead to this node.
    #[cfg(feature = "libp2p")]
    #[error("cannot announce {}: {reason}", Quoted(address))]
    Announce {
        /// The address.
        address: String,
        /// What is wrong with it.
        reason: String,
    },
    /// A relay's address is malformed.
    #[cfg(feature = "libp2p")]
    #[error("cannot use the relay {}: {reason}", Quoted(address))]
    Relay {
        /// The address.
        address: String,
        /// What is wrong with it.
        reason: String,
    },
    /// The libp2p transport cannot be set up.
    #[cfg(feature = "libp2p-behaviour")]
    #[error(transparent)]
    Libp2p(#[from] paxoskv_transport_libp2p::SetupError),
    /// The WebSocket transport's configuration is invalid.
    #[cfg(feature = "_ws")]
    #[error(transparent)]
    Links(#[from] SetupError),
    /// A certificate or private key cannot be used.
    #[cfg(feature = "_ws")]
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The cluster's configuration is invalid or, with [`Error::Storage`], the store is damaged or not this seat's.
    #[error(transparent)]
    Cluster(#[from] Error),
}
