//! One link over a sequence of circuits, for relays that limit the duration or the bytes of each.
//!
//! The side that has opened the link dials the next circuit in time. The link's bytes continue there, so its nodes see
//! no disconnection, and a frame can be larger than a circuit. The handshake runs once, inside the spliced bytes. Later
//! streams are accepted only from the same peer ID.
//!
//! The opener starts each `/paxoskv/spliced/1` stream with a header. Integers are big-endian.
//!
//! | Bytes | Field |
//! |---|---|
//! | 16 | The link's random ID |
//! | 1 | 0 for the link's first stream, and 1 for a later one |
//! | 4 | The *budget*: the bytes that each side may send on each stream |
//!
//! Both sides then send chunks: a two-byte length and that many bytes. Length 0 means that the sender continues on the
//! next stream. A side moves there once it has both sent and received that.

use std::future::pending;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::channel::{mpsc, oneshot};
use futures::future::{Either, select};
use futures::stream::IntoAsyncRead;
use futures::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, SinkExt, StreamExt, TryStreamExt};
use libp2p::{Multiaddr, PeerId};
use paxoskv_links::runtime::{Instant, sleep_until, spawn};
use tokio::sync::Notify;

use super::hub::Hub;
use super::opened::Opened;
use super::report::Report;
use super::splices::{Circuit, Id};
use super::stream::Stream;

/// The most bytes in a chunk.
const CHUNK: usize = 2 << 10;

/// The most that libp2p's encryption and multiplexing add to a chunk, in bytes.
const OVERHEAD: usize = 64;

/// The lowest budget. It allows for the two chunks after which the next circuit is dialled, and two more.
const MIN_BUDGET: u32 = 4 * (CHUNK + OVERHEAD) as u32;

/// The chunks that may wait in each direction.
const QUEUE: usize = 8;

/// The longest use of one circuit. A browser's timer overflows after 24 days.
const MAX_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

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
    /// This side dials it: at the latest when the current one is `lifetime` old.
    Dial {
        way: Multiaddr,
        lifetime: Duration,
        since: Instant,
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
}

/// Starts to splice a stream. Returns `None` if it continues a link, which has then taken it over.
pub(super) async fn start(
    hub: &Arc<Hub>,
    opened: &Opened,
    mut stream: Stream,
) -> io::Result<Option<Spliced>> {
    let (peer, connection) = (opened.link.peer, opened.link.connection);
    let (header, source) = if opened.link.dialed {
        // A quarter of the time and of the bytes is left for the handover, and for other protocols.
        let budget = u32::try_from(opened.limit.bytes / 8 * 3).unwrap_or(u32::MAX).max(MIN_BUDGET);
        let header =
            Header { id: paxoskv_links::random().map_err(io::Error::other)?, is_later: false, budget };
        header.write(&mut stream).await?;
        let lifetime = (opened.limit.duration / 4 * 3).min(MAX_LIFETIME);
        (header, Source::Dial { way: opened.remote.clone(), lifetime, since: opened.since })
    } else {
        let header = Header::read(&mut stream).await?;
        if header.is_later {
            let is_taken = hub.splices.pass_on(peer, header.id, (connection, stream));
            return if is_taken { Ok(None) } else { Err(io::ErrorKind::NotConnected.into()) };
        }
        let streams = hub.splices.add(peer, header.id);
        (header, Source::Accept(streams))
    };
    let ((to_link, incoming), (outgoing, from_link)) = (mpsc::channel(QUEUE), mpsc::channel(QUEUE));
    let (alive, dropped) = oneshot::channel();
    let patience = hub.links.settings.flush_timeout;
    let pump = Pump { hub: Arc::clone(hub), peer, header: Header { is_later: true, ..header }, source };
    spawn(async move {
        let abandoned = async {
            let _ = dropped.await;
            sleep_until(Instant::now() + patience).await;
        };
        select(pin!(pump.run((connection, stream), to_link, from_link)), pin!(abandoned)).await;
    });
    Ok(Some(Spliced { incoming: incoming.into_async_read(), outgoing, _alive: alive }))
}

impl Pump {
    /// Runs until either side ends the link, or a stream fails.
    async fn run(
        mut self,
        mut current: Circuit,
        mut to_link: mpsc::Sender<io::Result<Vec<u8>>>,
        mut from_link: mpsc::Receiver<Vec<u8>>,
    ) -> io::Result<()> {
        let (hub, peer, budget) = (Arc::clone(&self.hub), self.peer, self.header.budget as usize);
        let mut previous = None;
        loop {
            let (reader, writer) = current.1.split();
            // Closing a connection discards what the peer has not read. It has read all once it uses the next one.
            let retire =
                || previous.take().map(|connection| hub.report(Report::Retired { peer, connection }));
            let half_used = Notify::new();
            let next = {
                let reading = pin!(read(reader, &mut to_link, (budget, &half_used), retire));
                let writing =
                    pin!(write(writer, &mut from_link, (budget, &half_used), self.next(&half_used)));
                match select(reading, writing).await {
                    Either::Left((read, writing)) => read.map(|()| writing)?.await?,
                    Either::Right((next, reading)) => reading.await.and(next)?,
                }
            };
            let Some(next) = next else { return Ok(()) };
            previous = Some(current.0).filter(|_| matches!(self.source, Source::Dial { .. }));
            current = next;
        }
    }

    /// Resolves to the next stream, once it is needed.
    async fn next(&mut self, half_used: &Notify) -> Circuit {
        let (way, lifetime, since) = match &mut self.source {
            Source::Dial { way, lifetime, since } => (way, *lifetime, since),
            Source::Accept(streams) => match streams.next().await {
                Some(next) => return next,
                None => return pending().await,
            },
        };
        select(pin!(half_used.notified()), pin!(sleep_until(*since + lifetime))).await;
        let mut failures = 0;
        loop {
            let (reply, stream) = tokio::sync::oneshot::channel();
            *since = Instant::now();
            self.hub.report(Report::NeedsCircuit { peer: self.peer, way: way.clone(), reply });
            if let Ok((connection, mut stream)) = stream.await
                && self.header.write(&mut stream).await.is_ok()
            {
                return (connection, stream);
            }
            sleep_until(Instant::now() + self.hub.links.settings.backoff(failures)).await;
            failures = failures.saturating_add(1);
        }
    }
}

/// Passes chunks to the link until the peer moves on. The stream's end is an error.
async fn read<R>(
    mut reader: impl AsyncRead + Unpin,
    to_link: &mut mpsc::Sender<io::Result<Vec<u8>>>,
    (budget, half_used): (usize, &Notify),
    mut on_chunk: impl FnMut() -> R,
) -> io::Result<()> {
    let mut used = 0_usize;
    loop {
        let mut length = [0; 2];
        reader.read_exact(&mut length).await?;
        on_chunk();
        let mut chunk = vec![0; u16::from_be_bytes(length).into()];
        if chunk.is_empty() {
            return Ok(());
        }
        reader.read_exact(&mut chunk).await?;
        used = used.saturating_add(chunk.len() + OVERHEAD);
        if used >= budget / 2 {
            half_used.notify_one();
        }
        to_link.send(Ok(chunk)).await.map_err(|_| io::ErrorKind::BrokenPipe)?;
    }
}

/// Sends the link's chunks, within the budget, until the `next` stream is there. Returns `None` if the link ends first.
async fn write(
    mut writer: impl AsyncWrite + Unpin,
    from_link: &mut mpsc::Receiver<Vec<u8>>,
    (budget, half_used): (usize, &Notify),
    next: impl Future<Output = Circuit>,
) -> io::Result<Option<Circuit>> {
    let (mut next, mut used) = (pin!(next), 0);
    loop {
        let chunk = tokio::select! {
            biased;
            next = &mut next => {
                writer.write_all(&[0; 2]).await?;
                return writer.close().await.map(|()| Some(next));
            }
            chunk = from_link.next(), if budget - used >= CHUNK + OVERHEAD => chunk,
        };
        let Some(chunk) = chunk else { return writer.close().await.map(|()| None) };
        writer.write_all(&[&(chunk.len() as u16).to_be_bytes()[..], &chunk].concat()).await?;
        writer.flush().await?;
        used += chunk.len() + OVERHEAD;
        if used >= budget / 2 {
            half_used.notify_one();
        }
    }
}
