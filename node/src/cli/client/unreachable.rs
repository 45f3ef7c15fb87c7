//! Why no node answered, for each address.

use std::fmt;
use std::io::ErrorKind;
use std::time::Duration;

use futures::future::join_all;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

/// How long each step may take. It was tried for longer before.
const PATIENCE: Duration = Duration::from_millis(500);

/// Something that every node answers.
const QUESTION: &[u8] = b"GET /healthz HTTP/1.0\r\n\r\n";

/// What is found at an address.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Found {
    NoName,
    NoListener,
    Silence,
    /// It answers, so it would have been linked if it were a node with a version in common.
    NoNode,
    /// The system's words for anything else.
    Other(String),
    /// What cannot be tried here: an address of libp2p.
    Untried,
}

impl fmt::Display for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoName => " (this name is not known)",
            Self::NoListener => " (nothing listens there)",
            Self::Silence => " (it does not answer)",
            Self::NoNode => " (what listens there is no node, or one of a distant release)",
            Self::Other(error) => return write!(f, " ({error})"),
            Self::Untried => "",
        })
    }
}

/// Addresses at which no node answered, and why.
pub(crate) struct Unreachable(Vec<(String, Found)>);

impl Unreachable {
    /// Looks what is at each of them.
    pub(crate) async fn examine(addresses: &[String]) -> Self {
        let each = addresses.iter().map(async |address| (address.clone(), find(address).await));
        Self(join_all(each).await)
    }

    /// Whether a node may be there that has refused this one, or is about to.
    pub(crate) fn may_refuse(&self) -> bool {
        self.0.iter().any(|(_, found)| matches!(found, Found::NoNode | Found::Silence | Found::Untried))
    }
}

/// One line that says what to do as well. Addresses of which the same is to be said stand together.
impl fmt::Display for Unreachable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("no node answered at ")?;
        for (i, (address, found)) in self.0.iter().enumerate() {
            let next = self.0.get(i + 1).map(|(_, next)| next);
            write!(f, "{address}")?;
            if next != Some(found) {
                write!(f, "{found}")?;
            }
            if next.is_some() {
                f.write_str(", ")?;
            }
        }
        f.write_str(": start one with `paxoskv node 1`, or say where one is with --at")
    }
}

async fn find(address: &str) -> Found {
    let Ok(address) = address.parse::<paxoskv::ws::address::Address>() else { return Found::Untried };
    let Ok(Ok(known)) = timeout(PATIENCE, lookup_host(address.authority())).await else {
        return Found::NoName;
    };
    let known: Vec<_> = known.collect();
    let mut stream = match timeout(PATIENCE, TcpStream::connect(known.as_slice())).await {
        Ok(Ok(stream)) => stream,
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => return Found::NoListener,
        Ok(Err(error)) => return Found::Other(error.to_string()),
        Err(_) => return Found::Silence,
    };
    let answer = async {
        stream.write_all(QUESTION).await?;
        stream.read(&mut [0]).await
    };
    // A connection that is closed is an answer, too.
    if timeout(PATIENCE, answer).await.is_ok() { Found::NoNode } else { Found::Silence }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn each_address_has_its_reason() {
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
            "no node answered at {closed_at}, {closed_at} (nothing listens there), {silent_at} (it does not answer), \
             {closes_at} (what listens there is no node, or one of a distant release), nobody.invalid:1 (this name is not known), {multiaddr}: start"
        );
        assert!(unreachable.to_string().starts_with(&expected), "{unreachable}");
        assert!(unreachable.may_refuse());
        assert!(!Unreachable::examine(&addresses[..2]).await.may_refuse());
    }
}
