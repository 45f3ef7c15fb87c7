//! Diagnoses why no node answered at each address.

use std::fmt;
use std::io::ErrorKind;
use std::time::Duration;

use futures::future::join_all;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

/// The time limit for each step. It is short because the command has already waited.
const PROBE_TIMEOUT: Duration = Duration::from_millis(500);

/// How much of a response is read, in bytes.
const MAX_RESPONSE: usize = 4096;

/// The result of probing an address.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Diagnosis {
    Unresolved,
    NoListener,
    TimedOut,
    /// A node answers over HTTP, but no link to a seat came up.
    Unlinked,
    /// Something else answers.
    NotANode,
    /// Any other error from the operating system.
    Other(String),
    /// A libp2p address, which is not probed.
    NotProbed,
}

impl fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unresolved => " (cannot resolve the host name)",
            Self::NoListener => " (connection refused)",
            Self::TimedOut => " (timed out)",
            Self::Unlinked => " (a node is running, but no seat answered in time)",
            Self::NotANode => " (not a node, or an incompatible release)",
            Self::Other(error) => return write!(f, " ({error})"),
            Self::NotProbed => "",
        })
    }
}

/// Addresses at which no node answered, and why.
pub(crate) struct Unreachable(Vec<(String, Diagnosis)>);

impl Unreachable {
    /// Probes all addresses concurrently.
    pub(crate) async fn examine(addresses: &[String]) -> Self {
        let each = addresses.iter().map(async |address| (address.clone(), probe(address).await));
        Self(join_all(each).await)
    }

    /// Whether a slow network could explain the silence.
    pub(crate) fn may_be_slow(&self) -> bool {
        let mut diagnoses = self.0.iter().map(|(_, diagnosis)| diagnosis);
        diagnoses.clone().any(|found| *found == Diagnosis::TimedOut)
            || !self.0.is_empty() && diagnoses.all(|found| *found == Diagnosis::NotProbed)
    }

    /// Whether any address may belong to a node that refuses this one.
    pub(crate) fn may_refuse(&self) -> bool {
        self.0.iter().any(|(_, diagnosis)| {
            matches!(
                diagnosis,
                Diagnosis::Unlinked | Diagnosis::NotANode | Diagnosis::TimedOut | Diagnosis::NotProbed
            )
        })
    }
}

/// One line with a hint. Consecutive addresses with the same result are grouped.
impl fmt::Display for Unreachable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("no node answered at ")?;
        for (i, (address, diagnosis)) in self.0.iter().enumerate() {
            let next = self.0.get(i + 1).map(|(_, next)| next);
            write!(f, "{address}")?;
            if next != Some(diagnosis) {
                write!(f, "{diagnosis}")?;
            }
            if next.is_some() {
                f.write_str(", ")?;
            }
        }
        f.write_str(match self.0.iter().any(|(_, diagnosis)| *diagnosis == Diagnosis::Unlinked) {
            true => ": increase --timeout, or see that node's log",
            false => ": start one with `paxoskv node 1`, or give its address with --at",
        })
    }
}

async fn probe(address: &str) -> Diagnosis {
    let Ok(address) = address.parse::<paxoskv::ws::address::Address>() else { return Diagnosis::NotProbed };
    let Ok(Ok(resolved)) = timeout(PROBE_TIMEOUT, lookup_host(address.authority())).await else {
        return Diagnosis::Unresolved;
    };
    let resolved: Vec<_> = resolved.collect();
    let mut stream = match timeout(PROBE_TIMEOUT, TcpStream::connect(resolved.as_slice())).await {
        Ok(Ok(stream)) => stream,
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => return Diagnosis::NoListener,
        Ok(Err(error)) => return Diagnosis::Other(error.to_string()),
        Err(_) => return Diagnosis::TimedOut,
    };
    let mut response = Vec::with_capacity(MAX_RESPONSE);
    let answer = async {
        let request = format!("GET /readyz HTTP/1.0\r\nHost: {}\r\n\r\n", stream.peer_addr()?);
        stream.write_all(request.as_bytes()).await?;
        stream.read_buf(&mut response).await
    };
    // Closing the connection counts as an answer.
    match timeout(PROBE_TIMEOUT, answer).await {
        Ok(_) if is_from_node(&String::from_utf8_lossy(&response)) => Diagnosis::Unlinked,
        Ok(_) => Diagnosis::NotANode,
        Err(_) => Diagnosis::TimedOut,
    }
}

/// Whether a response to a plain request for `/readyz` is a PaxosKV node's.
pub(crate) fn is_from_node(response: &str) -> bool {
    response.contains("[quorum:") || response.contains("this node uses TLS")
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn reports_a_reason_for_each_address() {
        let listener = async || TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let (silent, closes, closed) = (listener().await, listener().await, listener().await);
        let [silent_at, closes_at, closed_at] =
            [&silent, &closes, &closed].map(|at| at.local_addr().expect("an address").to_string());
        drop(closed);
        tokio::spawn(async move {
            while let Ok((stream, _)) = closes.accept().await {
                drop(stream);
            }
        });
        let multiaddr = "/ip4/127.0.0.1/tcp/1".to_owned();
        let addresses = [
            closed_at.clone(),
            closed_at.clone(),
            silent_at.clone(),
            closes_at.clone(),
            "nobody.invalid:1".to_owned(),
            multiaddr.clone(),
        ];
        let unreachable = Unreachable::examine(&addresses).await;
        let expected = format!(
            "no node answered at {closed_at}, {closed_at} (connection refused), {silent_at} (timed out), \
             {closes_at} (not a node, or an incompatible release), \
             nobody.invalid:1 (cannot resolve the host name), {multiaddr}: start"
        );
        assert!(unreachable.to_string().starts_with(&expected), "{unreachable}");
        assert!(unreachable.may_refuse() && unreachable.may_be_slow());
        assert!(!Unreachable::examine(&addresses[..2]).await.may_be_slow());
        assert!(!Unreachable::examine(&addresses[..2]).await.may_refuse());
    }
}
