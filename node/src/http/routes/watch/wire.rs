//! A WebSocket whose outgoing messages count as unread responses.
//!
//! axum's WebSocket cannot fragment a message, so its write buffer would keep the size of the largest one for ever.

use std::sync::Arc;

use axum::body::Bytes;
use futures::{SinkExt, StreamExt};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use paxoskv_transport_ws::Slot;
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_tungstenite::tungstenite::protocol::{Message, Role, WebSocketConfig};

use super::{LINGER, SILENCE};
use crate::json::ordered::Json;

/// The size limit of a client's message, in bytes. A request's URL has the same.
const MAX_MESSAGE: usize = 64 << 10;

/// The initial size of the read buffer, in bytes. The default would cost 128 KiB per client.
const READ_BUFFER: usize = 1 << 10;

/// The size limit of an outgoing frame, in bytes.
const FRAGMENT: usize = 16 << 10;

/// The node's end of a socket. Its methods return `None` once the connection is unusable.
pub(super) struct Wire {
    socket: WebSocketStream<TokioIo<Upgraded>>,
    slot: Arc<Slot>,
}

impl Wire {
    pub(super) async fn new(upgraded: Upgraded, slot: Arc<Slot>) -> Self {
        let config = WebSocketConfig::default()
            .read_buffer_size(READ_BUFFER)
            .write_buffer_size(0)
            // Also bounds the pongs for a client that sends pings without reading.
            .max_write_buffer_size(2 * FRAGMENT)
            .max_message_size(Some(MAX_MESSAGE))
            .max_frame_size(Some(MAX_MESSAGE));
        let socket = WebSocketStream::from_raw_socket(TokioIo::new(upgraded), Role::Server, Some(config));
        Self { socket: socket.await, slot }
    }

    pub(super) async fn receive(&mut self) -> Option<Message> {
        self.socket.next().await?.ok()
    }

    pub(super) async fn send(&mut self, message: Json) -> Option<()> {
        self.send_text("", message.to_string().into()).await
    }

    /// Sends a short `start` and `rest`, which other sockets may share, as one message.
    pub(super) async fn send_text(&mut self, start: &str, mut rest: Bytes) -> Option<()> {
        let _unread = self.slot.unread_part(rest.len());
        let first = [start.as_bytes(), &rest.split_to(rest.len().min(FRAGMENT - start.len()))].concat();
        self.write(Message::Frame(Frame::message(first, OpCode::Data(Data::Text), rest.is_empty()))).await?;
        while !rest.is_empty() {
            let (fragment, kind) = (rest.split_to(rest.len().min(FRAGMENT)), OpCode::Data(Data::Continue));
            self.write(Message::Frame(Frame::message(fragment, kind, rest.is_empty()))).await?;
        }
        Some(())
    }

    pub(super) async fn ping(&mut self) -> Option<()> {
        self.write(Message::Ping(Bytes::new())).await
    }

    pub(super) async fn close(mut self) {
        timeout(LINGER, SinkExt::close(&mut self.socket)).await.ok();
    }

    async fn write(&mut self, message: Message) -> Option<()> {
        timeout(SILENCE, self.socket.send(message)).await.ok()?.ok()
    }
}
