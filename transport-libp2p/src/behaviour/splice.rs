//! One link over a sequence of circuits, for relays that limit the duration or the bytes of each.
//!
//! The side that has opened the link dials the next circuit in time. The link's bytes continue there, so its nodes see
//! no disconnection, and a frame can be larger than a circuit. The handshake runs once, inside the spliced bytes. Later
//! streams are accepted only from the same peer ID.
//!
//! The protocol is `/paxoskv/spliced/2`. The opener starts each stream with a header. Integers are big-endian.
//!
//! | Bytes | Field |
//! |---|---|
//! | 16 | The link's random ID |
//! | 1 | 0 for the link's first stream, and 1 for a later one |
//! | 4 | The *budget*: the bytes that each side may send on each stream |
//!
//! Both sides then send chunks: a two-byte length and that many bytes. Length 0 means that the sender continues on the
//! next stream. A side moves there once it has both sent and received that.
//!
//! The swarm's other protocols use up a circuit too, by an amount that no behaviour can see, so a relay may end it
//! early. The link then continues on a new one:
//!
//! * Each side starts every later stream with eight bytes: how many of the link's chunks it has received. The other
//!   side sends the rest again.
//! * Length 65,535 ends the link, which the mere end of a stream does not.

use std::future::pending;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::channel::{mpsc, oneshot};
use futures::future::{maybe_done, select};
use futures::stream::IntoAsyncRead;
use futures::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, StreamExt, TryStreamExt};
use libp2p::{Multiaddr, PeerId};
use paxoskv_links::runtime::{Instant, sleep_until, spawn, timeout, timeout_at};
use tokio::sync::Notify;

use super::chunks::{CHUNK, Chunks, OVERHEAD, Stop};
use super::hub::Hub;
use super::opened::Opened;
use super::report::{Circuit, Report};
use super::splices::Id;
use super::stream::Stream;
use crate::timeouts::PUNCH;

/// How many circuits in a row may fail once a link has none. Its peer may be gone, and relays limit their rate.
const ATTEMPTS: u32 = 3;

/// The lowest budget. It allows for the two chunks after which the next circuit is dialled, and two more.
const MIN_BUDGET: u32 = 4 * (CHUNK + OVERHEAD) as u32;

/// The chunks that may wait in each direction.
const QUEUE: usize = 8;

/// The longest use of one circuit. A browser's timer overflows after 24 days.
const MAX_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

/// The age at which a link gets an extra circuit, where holes can be punched. Each circuit is an attempt at that, and
/// the first may have failed because of other circuits that were dialled with it.
const SECOND_PUNCH: Duration = PUNCH.saturating_mul(2);

/// The link's end of the spliced bytes.
pub(super) struct Spliced {
    incoming: IntoAsyncRead<mpsc::Receiver<io::Result<Vec<u8>>>>,
    outgoing: mpsc::Sender<Vec<u8>>,
    /// Dropping it ends the task behind it.
    _alive: oneshot::Sender<()>,
}

impl AsyncRead for Spliced {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.incoming).poll_read(cx, into)
    }
}

impl AsyncWrite for Spliced {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        let chunk = &from[..from.len().min(CHUNK)];
        let sent = match chunk {
            [] => Ok(()),
            _ => ready!(self.outgoing.poll_ready(cx)).and_then(|()| self.outgoing.start_send(chunk.to_vec())),
        };
        Poll::Ready(sent.map(|()| chunk.len()).map_err(|_| io::ErrorKind::BrokenPipe.into()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.outgoing.close_channel();
        Poll::Ready(Ok(()))
    }
}

struct Header {
    id: Id,
    is_later: bool,
    budget: u32,
}

impl Header {
    async fn write(&self, stream: &mut Stream) -> io::Result<()> {
        stream
            .write_all(&[&self.id[..], &[self.is_later.into()], &self.budget.to_be_bytes()].concat())
            .await?;
        stream.flush().await
    }

    async fn read(stream: &mut Stream) -> io::Result<Self> {
        let (mut id, mut kind, mut budget) = ([0; 16], [0], [0; 4]);
        for field in [&mut id[..], &mut kind, &mut budget] {
            stream.read_exact(field).await?;
        }
        Ok(Self { id, is_later: kind != [0], budget: u32::from_be_bytes(budget).max(MIN_BUDGET) })
    }
}

/// Where a link's next stream comes from.
enum Source {
    /// This side dials it: at the latest when the current one is `lifetime` old, and once more at `second_punch`.
    Dial {
        way: Multiaddr,
        lifetime: Duration,
        since: Instant,
        second_punch: Option<Instant>,
    },
    Accept(mpsc::Receiver<Circuit>),
}

/// The task that moves a link's bytes.
struct Pump {
    hub: Arc<Hub>,
    peer: PeerId,
    /// The header of the later streams.
    header: Header,
    source: Source,
    /// How long the link waits for a stream after losing one.
    allowed: Duration,
}

/// Starts to splice a stream. Returns `None` if it continues a link, which has then taken it over.
pub(super) async fn start(
    hub: &Arc<Hub>,
    opened: &Opened,
    mut stream: Stream,
) -> io::Result<Option<Spliced>> {
    let (peer, connection) = (opened.link.peer, opened.link.connection);
    let lease = opened.link.dialed.then(|| hub.lease(peer, connection));
    let (header, source) = if opened.link.dialed {
        // A quarter of the time and of the bytes is left for the handover, and for other protocols.
        let budget = u32::try_from(opened.limit.bytes / 8 * 3).unwrap_or(u32::MAX).max(MIN_BUDGET);
        let header =
            Header { id: paxoskv_links::random().map_err(io::Error::other)?, is_later: false, budget };
        header.write(&mut stream).await?;
        let lifetime = (opened.limit.duration / 4 * 3).min(MAX_LIFETIME);
        let second_punch = cfg!(not(target_family = "wasm")).then_some(opened.since + SECOND_PUNCH);
        (header, Source::Dial { way: opened.remote.clone(), lifetime, since: opened.since, second_punch })
    } else {
        let header = Header::read(&mut stream).await?;
        if header.is_later {
            let is_taken = hub.splices.pass_on(peer, header.id, Circuit { stream, lease });
            return if is_taken { Ok(None) } else { Err(io::ErrorKind::NotConnected.into()) };
        }
        let streams = hub.splices.add(peer, header.id);
        (header, Source::Accept(streams))
    };
    let ((to_link, incoming), (outgoing, from_link)) = (mpsc::channel(QUEUE), mpsc::channel(QUEUE));
    let (alive, dropped) = oneshot::channel();
    let patience = hub.links.settings.flush_timeout;
    let chunks = Chunks::new(to_link, from_link, header.budget as usize);
    let header = Header { is_later: true, ..header };
    let pump = Pump { hub: Arc::clone(hub), peer, header, source, allowed: opened.allowed };
    spawn(async move {
        let abandoned = async {
            let _ = dropped.await;
            sleep_until(Instant::now() + patience).await;
        };
        select(pin!(pump.run(Circuit { stream, lease }, chunks)), pin!(abandoned)).await;
    });
    Ok(Some(Spliced { incoming: incoming.into_async_read(), outgoing, _alive: alive }))
}

impl Pump {
    /// Runs until either side ends the link, or it has no stream left.
    async fn run(mut self, mut current: Circuit, mut chunks: Chunks) -> Option<()> {
        let allowed = self.allowed;
        let (mut resumed, mut failures) = (Ok(()), 0);
        loop {
            let (is_needed, is_lost) = (Notify::new(), AtomicBool::new(false));
            let mut next = pin!(maybe_done(self.next(&is_needed, &is_lost)));
            let Circuit { stream, mut lease } = current;
            let stop = match resumed {
                Ok(()) => chunks.carry(stream, next.as_mut(), &is_needed).await,
                Err(stop) => stop,
            };
            match stop {
                Stop::Moved => {}
                Stop::Lost if failures < ATTEMPTS => {
                    lease = None;
                    is_lost.store(true, Relaxed);
                    is_needed.notify_one();
                    timeout(allowed, next.as_mut()).await.ok()?;
                }
                Stop::Lost | Stop::Ended => return None,
            }
            current = next.take_output()??;
            resumed = chunks.resume(&mut current.stream).await;
            // Closing a connection discards what the peer has not read. It has read all once it uses the next one.
            drop(lease);
            failures = if resumed.is_ok() { 0 } else { failures + 1 };
        }
    }

    /// Resolves to the next stream, once it is needed. It gives up only if the current one `is_lost`.
    async fn next(&mut self, is_needed: &Notify, is_lost: &AtomicBool) -> Option<Circuit> {
        let (way, lifetime, since, second_punch) = match &mut self.source {
            Source::Dial { way, lifetime, since, second_punch } => (&*way, *lifetime, since, second_punch),
            Source::Accept(streams) => match streams.next().await {
                Some(next) => return Some(next),
                None => return pending().await,
            },
        };
        let (hub, header, peer) = (&self.hub, &self.header, self.peer);
        let dial = || async move {
            let (reply, circuit) = tokio::sync::oneshot::channel();
            hub.report(Report::NeedsCircuit { peer, way: way.clone(), reply });
            let mut circuit = circuit.await.ok()?;
            header.write(&mut circuit.stream).await.ok()?;
            Some(circuit)
        };
        let expires = *since + lifetime;
        let mut due = pin!(maybe_done(async {
            select(pin!(is_needed.notified()), pin!(sleep_until(expires))).await;
        }));
        // The link can do without this circuit, so it gets only one try at a relay that may limit their rate.
        if let Some(at) = *second_punch
            && timeout_at(at, due.as_mut()).await.is_err()
        {
            (*since, *second_punch) = (Instant::now(), None);
            if let Some(circuit) = dial().await {
                return Some(circuit);
            }
        }
        due.await;
        let mut failures = 0_u32;
        loop {
            *since = Instant::now();
            if let Some(circuit) = dial().await {
                return Some(circuit);
            }
            let pause = hub.links.settings.backoff(failures);
            failures = failures.saturating_add(1);
            if failures >= ATTEMPTS && is_lost.load(Relaxed) {
                return None;
            }
            sleep_until(Instant::now() + pause).await;
        }
    }
}
