//! Serves one WebSocket, from its first message to its close frame.

use std::convert::Infallible;
use std::net::IpAddr;
use std::time::Duration;

use futures::stream::{SplitSink, SplitStream};
use futures::{SinkExt, StreamExt};
use paxoskv_links::room::{HEADER, PING_INTERVAL, Refusal, Role, ToRelay, VERSION};
use tokio::io::{self, AsyncWriteExt};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_tungstenite::tungstenite::error::{Error, ProtocolError};
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Bytes, Message};

use super::RoomRelay;
use super::limits::{Limits, Refused};
use super::rate::Rate;
use super::table::Member;
use crate::native::socket::{Socket, socket_config};

/// How long a peer has to read its close frame.
const LINGER: Duration = Duration::from_secs(10);

/// Why a connection ends. `None` means that the peer closed it, or that it broke.
type End = Option<Refused>;

pub(super) fn config(limits: &Limits) -> WebSocketConfig {
    let config = socket_config(limits.message + HEADER);
    // Replies to WebSocket pings bypass the queue, and would pile up here if the peer did not read them.
    config.max_write_buffer_size(2 * (config.write_buffer_size + limits.message))
}

pub(super) async fn serve(relay: &RoomRelay, mut socket: Socket, client: IpAddr, role: Role) {
    socket.get_mut().open();
    let mut is_stopping = relay.is_stopping.subscribe();
    let end = tokio::select! {
        Err(end) = join_and_forward(relay, &mut socket, client, role) => end,
        _ = is_stopping.wait_for(|is_stopping| *is_stopping) => {
            Some(Refused::new(Refusal::Stopping, "the relay is stopping"))
        }
    };
    match &end {
        Some(refused) => relay.log.record(client, refused),
        None => tracing::debug!("{client} left"),
    }
    close(socket, end).await;
}

/// Reads to the end, because closing a TCP connection with unread data would reset it and lose the close frame.
pub(super) async fn close(mut socket: Socket, end: End) {
    let closing = async {
        if let Some(Refused { refusal, reason, .. }) = end {
            socket.close(Some(CloseFrame { code: refusal.code().into(), reason: reason.into() })).await?;
        }
        while let Some(Ok(_)) = socket.next().await {}
        // After an invalid or oversized frame, the rest can only be read as bytes.
        socket.get_mut().shutdown().await?;
        Ok::<_, Error>(io::copy(socket.get_mut(), &mut io::sink()).await?)
    };
    timeout(LINGER, closing).await.ok();
}

async fn join_and_forward(
    relay: &RoomRelay,
    socket: &mut Socket,
    client: IpAddr,
    role: Role,
) -> Result<Infallible, End> {
    let (limits, now) = (&relay.limits, Instant::now());
    let (sink, stream) = socket.split();
    let (messages, bytes) = (Rate::new(limits.message_rate, now), Rate::new(limits.byte_rate, now));
    let mut reader = Reader { relay, client, stream, messages, bytes };
    let ToRelay::Join(room) = decode(&reader.next().await?)? else {
        return Err(malformed("the first message must join a room"));
    };
    let member = relay.table.join(room, role)?;
    tracing::debug!("{client} joined a room");
    tokio::select! {
        end = reader.forward(&member) => end,
        _ = write(sink, &member) => Err(None),
        never = ping(&member, PING_INTERVAL.min(limits.idle_timeout / 4)) => Ok(never),
        refused = member.evicted() => Err(Some(refused)),
    }
}

async fn write(mut sink: SplitSink<&mut Socket, Message>, member: &Member<'_>) -> Result<Infallible, Error> {
    loop {
        while let Some(message) = member.pop() {
            sink.feed(Message::binary(message)).await?;
        }
        sink.flush().await?;
        member.has_messages().await;
    }
}

async fn ping(member: &Member<'_>, interval: Duration) -> Infallible {
    loop {
        sleep(interval).await;
        member.ping();
    }
}

/// Reads a peer's messages within the limits on size, rate and silence.
struct Reader<'a> {
    relay: &'a RoomRelay,
    client: IpAddr,
    stream: SplitStream<&'a mut Socket>,
    messages: Rate,
    bytes: Rate,
}

impl Reader<'_> {
    async fn forward(&mut self, member: &Member<'_>) -> Result<Infallible, End> {
        loop {
            match decode(&self.next().await?)? {
                ToRelay::Send(to, payload) => member.send(to, payload),
                ToRelay::Pong => {}
                ToRelay::Join(_) => return Err(malformed("a connection can join only one room")),
            }
        }
    }

    async fn next(&mut self) -> Result<Bytes, End> {
        let limits = &self.relay.limits;
        let deadline = Instant::now() + limits.idle_timeout;
        loop {
            let Ok(message) = timeout_at(deadline, self.stream.next()).await else {
                let reason =
                    format!("the relay received nothing for {:?} (--idle-timeout)", limits.idle_timeout);
                return Err(Some(Refused::new(Refusal::Silent, reason)));
            };
            let message = message.ok_or(None)?.map_err(|error| failed(&error, limits))?;
            self.pace(message.len()).await?;
            match message {
                Message::Binary(bytes) => return Ok(bytes),
                Message::Text(_) => return Err(malformed("messages must be binary")),
                Message::Close(_) => return Err(None),
                Message::Ping(_) | Message::Pong(_) | Message::Frame(_) => {}
            }
        }
    }

    /// Too many bytes only delay the peer: a state transfer uses all the bandwidth it gets, and has to complete.
    async fn pace(&mut self, bytes: usize) -> Result<(), Refused> {
        let (limits, now) = (&self.relay.limits, Instant::now());
        if !self.messages.try_take(now) {
            let problem = "this device sends the relay too many messages per second";
            return Err(Refused::limit(Refusal::TooFast, problem, "--max-message-rate", limits.message_rate));
        }
        let delay = self.bytes.take(bytes, now);
        if delay.is_zero() {
            // One read can contain hundreds of messages.
            tokio::task::consume_budget().await;
        } else {
            self.relay.log.record_slowed(self.client, limits.byte_rate);
            sleep(delay).await;
        }
        Ok(())
    }
}

fn decode(bytes: &[u8]) -> Result<ToRelay<'_>, End> {
    ToRelay::decode(bytes).map_err(|refusal| match refusal {
        Refusal::Version => {
            let reason =
                format!("the relay supports protocol version {VERSION}; upgrade the relay or the page");
            Some(Refused::new(refusal, reason))
        }
        _ => malformed("unknown type or wrong length"),
    })
}

fn malformed(problem: &str) -> End {
    Some(Refused::new(Refusal::Malformed, format!("invalid message to the relay: {problem}")))
}

fn failed(error: &Error, limits: &Limits) -> End {
    match error {
        Error::Capacity(_) => {
            let problem = "the message is too large for the relay";
            Some(Refused::limit(Refusal::TooBig, problem, "--max-message", limits.message))
        }
        Error::Protocol(ProtocolError::ResetWithoutClosingHandshake) => None,
        Error::Protocol(_) | Error::Utf8(_) => malformed(&error.to_string()),
        _ => None,
    }
}
