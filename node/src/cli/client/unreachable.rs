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

/// A request that every node answers.
const REQUEST: &[u8] = b"GET /healthz HTTP/1.0\r\n\r\n";

/// The result of probing an address.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Diagnosis {
    Unresolved,
    NoListener,
    TimedOut,
    /// Something answers. A node with a compatible version would have connected.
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
            matches!(diagnosis, Diagnosis::NotANode | Diagnosis::TimedOut | Diagnosis::NotProbed)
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
        f.write_str(": start one with `paxoskv node 1`, or give its address with --at")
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
    let answer = async {
        stream.write_all(REQUEST).await?;
        stream.read(&mut [0]).await
    };
    // Closing the connection counts as an answer.
    if timeout(PROBE_TIMEOUT, answer).await.is_ok() { Diagnosis::NotANode } else { Diagnosis::TimedOut }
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
