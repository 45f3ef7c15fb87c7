//! Moves a spliced link's chunks over one of its streams. `splice` describes the format.

use std::io;
use std::pin::pin;

use futures::channel::mpsc;
use futures::future::{Either, select};
use futures::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, SinkExt, StreamExt};
use tokio::sync::Notify;

use super::backlog::Backlog;
use super::stream::Stream;

/// The most bytes in a chunk.
pub(super) const CHUNK: usize = 2 << 10;

/// The most that libp2p's encryption and multiplexing add to a chunk, in bytes.
pub(super) const OVERHEAD: usize = 64;

/// The lengths that mean that the sender continues on the next stream, and that it ends the link.
const MOVES: u16 = 0;
const ENDS: u16 = u16::MAX;

/// Why the chunks on a stream have stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// Both sides continue on the next stream.
    Moved,
    /// The stream has failed.
    Lost,
    /// The link is over.
    Ended,
}

/// Both directions of a link.
pub(super) struct Chunks {
    incoming: Incoming,
    outgoing: Outgoing,
}

struct Incoming {
    to_link: mpsc::Sender<io::Result<Vec<u8>>>,
    /// The link's chunks so far.
    count: u64,
    budget: usize,
}

struct Outgoing {
    from_link: mpsc::Receiver<Vec<u8>>,
    backlog: Backlog,
    budget: usize,
}

impl Chunks {
    pub(super) fn new(
        to_link: mpsc::Sender<io::Result<Vec<u8>>>,
        from_link: mpsc::Receiver<Vec<u8>>,
        budget: usize,
    ) -> Self {
        let outgoing = Outgoing { from_link, backlog: Backlog::default(), budget };
        Self { incoming: Incoming { to_link, count: 0, budget }, outgoing }
    }

    /// Exchanges the counts with which each later stream starts.
    pub(super) async fn resume(&mut self, stream: &mut Stream) -> Result<(), Stop> {
        let mut theirs = [0; 8];
        let exchange = async {
            stream.write_all(&self.incoming.count.to_be_bytes()).await?;
            stream.flush().await?;
            stream.read_exact(&mut theirs).await
        };
        exchange.await.map_err(|_| Stop::Lost)?;
        self.outgoing.backlog.rewind(u64::from_be_bytes(theirs)).then_some(()).ok_or(Stop::Ended)
    }

    /// Uses a stream until the `next` is there. `half_used` is notified once either side has used half its budget.
    pub(super) async fn carry(
        &mut self,
        stream: Stream,
        next: impl Future<Output = ()>,
        half_used: &Notify,
    ) -> Stop {
        let (reader, writer) = stream.split();
        let reading = pin!(async { self.incoming.read(reader, half_used).await.unwrap_or(Stop::Lost) });
        let writing =
            pin!(async { self.outgoing.write(writer, half_used, next).await.unwrap_or(Stop::Lost) });
        // Reading is never cancelled, so the count is exact.
        match select(reading, writing).await {
            Either::Left((Stop::Moved, writing)) => writing.await,
            Either::Left((read, _)) => read,
            Either::Right((written, reading)) => match (written, reading.await) {
                (Stop::Ended, _) | (_, Stop::Moved) => written,
                (_, read) => read,
            },
        }
    }
}

impl Incoming {
    async fn read(&mut self, mut reader: impl AsyncRead + Unpin, half_used: &Notify) -> io::Result<Stop> {
        let mut used = 0_usize;
        loop {
            let mut length = [0; 2];
            reader.read_exact(&mut length).await?;
            let mut chunk = match u16::from_be_bytes(length) {
                MOVES => return Ok(Stop::Moved),
                ENDS => return Ok(Stop::Ended),
                length => vec![0; length.into()],
            };
            reader.read_exact(&mut chunk).await?;
            used = used.saturating_add(chunk.len() + OVERHEAD);
            if used >= self.budget / 2 {
                half_used.notify_one();
            }
            self.count += 1;
            if self.to_link.send(Ok(chunk)).await.is_err() {
                return Ok(Stop::Ended);
            }
        }
    }
}

impl Outgoing {
    /// Returns `None` once the link has closed.
    async fn next_chunk(&mut self) -> Option<Vec<u8>> {
        let chunk = match self.backlog.take_unsent() {
            Some(chunk) => chunk,
            None => self.from_link.next().await?,
        };
        self.backlog.record_sent(chunk.clone());
        Some(chunk)
    }

    async fn write(
        &mut self,
        mut writer: impl AsyncWrite + Unpin,
        half_used: &Notify,
        next: impl Future<Output = ()>,
    ) -> io::Result<Stop> {
        let (mut next, mut used, budget) = (pin!(next), 0, self.budget);
        loop {
            let chunk = tokio::select! {
                biased;
                () = &mut next => {
                    writer.write_all(&MOVES.to_be_bytes()).await?;
                    return writer.close().await.map(|()| Stop::Moved);
                }
                chunk = self.next_chunk(), if budget - used >= CHUNK + OVERHEAD => chunk,
            };
            let Some(chunk) = chunk else { break };
            writer.write_all(&[&(chunk.len() as u16).to_be_bytes()[..], &chunk].concat()).await?;
            writer.flush().await?;
            used += chunk.len() + OVERHEAD;
            if used >= budget / 2 {
                half_used.notify_one();
            }
        }
        let _ = writer.write_all(&ENDS.to_be_bytes()).await;
        let _ = writer.close().await;
        Ok(Stop::Ended)
    }
}
