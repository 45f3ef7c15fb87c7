//! The task that runs one link: the handshake, then frame transfer.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use futures::io::BufWriter;
use futures::{AsyncRead, AsyncReadExt, AsyncWrite};
use paxoskv_links::handshake::{Established, MAX_MESSAGE};
use paxoskv_links::link::{carry, shake_hands};
use paxoskv_links::runtime::{Instant, sleep_until, timeout};
use paxoskv_links::{Failure, Handshake, LinkEnd};

use super::framing::Framing;
use super::hub::{About, Hub};
use super::opened::Opened;
use super::report::{Link, Report, StreamEnd};
use super::splice;
use super::stream::Stream;
use crate::frames::Frames;
use crate::proofs::{Proving, Side, naming};
use crate::schedule::Path;

/// The size of the write buffer that batches small frames, in bytes.
const BATCH: usize = 64 << 10;

/// A link that is still on a limited relay after this time gets a warning. Hole punching takes less.
const PUNCHING: Duration = Duration::from_secs(15);

trait Bytes: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Bytes for S {}

/// Runs the handshake and the link, then reports the outcome to the behaviour.
pub(super) async fn run(hub: Arc<Hub>, opened: Opened, stream: Stream) {
    let link = opened.link;
    let end = match timeout(opened.allowed, establish(&hub, &opened, stream)).await {
        Ok(Ok(None)) => return hub.report(Report::Spliced { connection: link.connection }),
        Ok(Ok(Some((stream, established)))) => {
            let up = Instant::now();
            let end = tokio::select! {
                end = transfer(&hub, &opened, stream, established) => end,
                never = warn_if_limited(&opened) => never,
            };
            StreamEnd::Link { end, lasted: up.elapsed() }
        }
        Ok(Err(failure)) => StreamEnd::NoLink(failure),
        Err(_) => StreamEnd::NoLink(Failure::Broken(format!(
            "no handshake within {} ms",
            opened.allowed.as_millis()
        ))),
    };
    if let (StreamEnd::NoLink(Failure::Refused(reason)), false) = (&end, link.dialed) {
        hub.links.turned_away(&opened.remote.to_string(), reason);
    }
    tracing::debug!(peer = %link.peer, was_up = end.lasted().is_some(), reason = end.reason(), "link stream closed");
    hub.report(Report::Ended(link, end));
}

/// Returns `None` if the stream continues another link.
async fn establish(
    hub: &Arc<Hub>,
    opened: &Opened,
    stream: Stream,
) -> Result<Option<(Box<dyn Bytes>, Established<()>)>, Failure> {
    let Link { peer, dialed, .. } = opened.link;
    let broken = |error: &dyn std::fmt::Display| Failure::Broken(error.to_string());
    let mut stream: Box<dyn Bytes> = match opened.framing {
        Framing::Plain => Box::new(stream),
        Framing::Spliced => {
            match splice::start(hub, opened, stream).await.map_err(|error| broken(&error))? {
                Some(spliced) => Box::new(spliced),
                None => return Ok(None),
            }
        }
    };
    let (secret, cluster) = (hub.role.secret.as_ref(), hub.role.cluster.as_deref());
    let proven = || {
        hub.peers.state(peer).set_proven();
        hub.report(Report::Proven { peer });
    };
    let proofs = Proving::Prefaces(Side { secret, cluster, peers: (hub.me, peer), proven });
    let handshake = Handshake::new(dialed, secret.is_some(), cluster.is_some(), proofs)
        .map_err(|error| broken(&error))?;
    let handshake = if hub.role.owns_swarm { handshake } else { handshake.extended(&naming(hub.me)) };
    let patience = hub.links.settings.flush_timeout;
    let established = shake_hands(&mut Frames::new(&mut stream, MAX_MESSAGE), handshake, patience).await?;
    Ok(Some((stream, established)))
}

async fn transfer(
    hub: &Hub,
    opened: &Opened,
    stream: Box<dyn Bytes>,
    established: Established<()>,
) -> LinkEnd {
    let Link { peer, connection, path, dialed } = opened.link;
    if path == Path::Direct {
        hub.replace_relayed(peer).await;
    }
    let Some(open) = hub.links.enter(established.connection, About { peer, path, dialed }) else {
        return LinkEnd::TooMany;
    };
    if hub.role.waits_at_relays && dialed && path == Path::Direct {
        // This must precede the core's greeting, which carries this node's addresses.
        hub.advertised().add_member(connection, peer, &opened.remote);
    }
    hub.report(Report::Up(opened.link));
    let max_frame = hub.links.settings.max_frame;
    let (reader, writer) = stream.split();
    let reader = Frames::new(reader, max_frame);
    let writer = Frames::new(BufWriter::with_capacity(BATCH, writer), max_frame);
    carry(&hub.links, open, dialed, reader, writer).await
}

async fn warn_if_limited(opened: &Opened) -> LinkEnd {
    if opened.framing == Framing::Spliced {
        sleep_until(Instant::now() + PUNCHING).await;
        tracing::warn!(
            peer = %opened.link.peer,
            "a link depends on a relay that limits its circuits, so it is slow and fails with that relay: make one of \
             its nodes reachable, or allow UDP and listen on QUIC for hole punching"
        );
    }
    pending().await
}
