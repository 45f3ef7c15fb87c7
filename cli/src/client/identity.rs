//! Finds out which cluster is at an address.

use std::fmt;
use std::time::Duration;

use paxoskv::admin::ClusterId;
use paxoskv::codec::Quoted;
use paxoskv::ws::address::Address;
use paxoskv::{Error, Secret};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::observer;
use crate::args::ConnectionArgs;

/// How long to wait for the observer to leave. It then continues in the background.
const LEAVE_TIMEOUT: Duration = Duration::from_millis(10);

/// What tells two clusters apart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) name: String,
    /// `None` until the cluster has bootstrapped.
    pub(crate) id: Option<ClusterId>,
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.id {
            Some(id) => write!(f, "{} with ID {id}", Quoted(&self.name)),
            None => write!(f, "{}", Quoted(&self.name)),
        }
    }
}

/// The result of joining at an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Member(Identity),
    /// The node has, for example, another secret or cluster name.
    Refused(String),
    /// The TLS handshake failed.
    Untrusted,
    Silent,
}

/// Joins at `addresses`, and leaves again. This needs no quorum.
pub(crate) async fn identify(
    connection: &ConnectionArgs,
    secret: &Option<Secret>,
    addresses: &[String],
    limit: Duration,
) -> Answer {
    let Ok(node) = observer::start(connection, secret.clone(), addresses).await else {
        return Answer::Silent;
    };
    let status = tokio::select! {
        status = node.cluster().status().timeout(limit) => status,
        refused = node.cluster().refused() => Err(refused),
    };
    let answer = match status {
        Ok(status) => Answer::Member(Identity { name: status.cluster, id: node.cluster().id() }),
        Err(Error::Refused { why }) => Answer::Refused(why),
        Err(_) if node.tls_failure().is_some() => Answer::Untrusted,
        Err(_) => Answer::Silent,
    };
    timeout(LEAVE_TIMEOUT, tokio::spawn(async move { node.leave().await })).await.ok();
    answer
}

/// Whether an address accepts TCP connections. A multiaddr is assumed to.
pub(crate) async fn accepts(address: &str, limit: Duration) -> bool {
    let Ok(address) = address.parse::<Address>() else { return true };
    matches!(timeout(limit, TcpStream::connect(address.authority())).await, Ok(Ok(_)))
}
