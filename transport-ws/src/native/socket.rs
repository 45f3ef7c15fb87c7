//! Frame I/O on an incoming or outgoing WebSocket, over TCP or TLS.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::{Sink, SinkExt, Stream, StreamExt};
use paxoskv_links::frames::{FrameReader, FrameWriter, Incoming};
use paxoskv_links::goodbye::printable;
use paxoskv_links::{CloseCode, Goodbye};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::error::{CapacityError, Error, ProtocolError};
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Bytes, Message};

use crate::noise::{Opener, Sealer};

pub(super) type Socket = WebSocketStream<Gate>;

/// A stream of bytes.
pub(super) trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for S {}

/// The number of bytes accepted before authentication, covering the upgrade response, preface and handshake. A
/// WebSocket's message size limit is fixed for its lifetime, and is too generous for unauthenticated peers.
const UNAUTHENTICATED_BYTES: usize = 16 << 10;

/// Limits the bytes read from a stream until `open` is called.
pub(super) struct Gate {
    inner: Box<dyn ByteStream>,
    left: Option<usize>,
}

impl Gate {
    pub(super) fn new(inner: impl ByteStream + 'static) -> Self {
        Self { inner: Box::new(inner), left: Some(UNAUTHENTICATED_BYTES) }
    }

    pub(super) fn open(&mut self) {
        self.left = None;
    }
}

impl AsyncRead for Gate {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Some(left) = self.left else { return Pin::new(&mut self.inner).poll_read(cx, buf) };
        if left == 0 {
            return Poll::Ready(Err(io::Error::other("too much data received during the handshake")));
        }
        let room = left.min(buf.remaining());
        let mut part = ReadBuf::new(buf.initialize_unfilled_to(room));
        ready!(Pin::new(&mut self.inner).poll_read(cx, &mut part))?;
        let read = part.filled().len();
        buf.advance(read);
        self.left = Some(left - read);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Gate {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write(cx, buf)
    }
    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }
    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}

/// The socket configuration for messages of up to `max_message` bytes.
pub(super) fn socket_config(max_message: usize) -> WebSocketConfig {
    WebSocketConfig::default()
        // The whole buffer is zeroed before each read, and most reads return a few hundred bytes.
        .read_buffer_size(4 << 10)
        .write_buffer_size(64 << 10)
        .max_message_size(Some(max_message))
        .max_frame_size(Some(max_message))
}

/// Encodes a goodbye as a close frame.
pub(super) fn close_message(goodbye: &Goodbye) -> Message {
    Message::Close(Some(CloseFrame {
        code: goodbye.code.number().into(),
        reason: goodbye.reason.as_str().into(),
    }))
}

/// A WebSocket, or one half of it, that carries one frame per binary message.
pub(super) struct Frames<S> {
    pub(super) socket: S,
    /// Set if outgoing frames are encrypted.
    pub(super) sealer: Option<Sealer>,
    /// Set if incoming frames are encrypted.
    pub(super) opener: Option<Opener>,
    /// The maximum size of an incoming frame, in bytes.
    pub(super) max_frame: usize,
}

impl<S: Stream<Item = Result<Message, Error>> + Unpin> FrameReader for Frames<S> {
    async fn read(&mut self) -> Incoming {
        loop {
            return match self.socket.next().await {
                Some(Ok(Message::Binary(message))) => self.opened(message),
                Some(Ok(Message::Ping(_) | Message::Pong(_) | Message::Frame(_))) => continue,
                Some(Ok(Message::Text(_))) => {
                    Incoming::Invalid(Goodbye::faulty("received a text message instead of a binary frame"))
                }
                Some(Ok(Message::Close(Some(frame)))) => {
                    Incoming::Closed(CloseCode::from_number(frame.code.into()), printable(&frame.reason))
                }
                Some(Ok(Message::Close(None))) => Incoming::Closed(None, "no reason given".into()),
                Some(Err(error)) => failed(&error),
                None => Incoming::Broken("the connection closed unexpectedly".into()),
            };
        }
    }

    async fn drain(&mut self) {
        // Reading to the end also sends the reply to a close frame.
        while let Some(Ok(_)) = self.socket.next().await {}
    }
}

impl<S> Frames<S> {
    fn opened(&mut self, message: Bytes) -> Incoming {
        let frame = match &mut self.opener {
            Some(opener) => match opener.open(&message) {
                Ok(frame) => frame,
                Err(broken) => return Incoming::Invalid(Goodbye::faulty(broken.to_string())),
            },
            None => message.into(),
        };
        if frame.len() > self.max_frame {
            return Incoming::Invalid(Goodbye::faulty(too_long(frame.len(), self.max_frame)));
        }
        Incoming::Frame(frame)
    }
}

fn too_long(length: usize, limit: usize) -> String {
    format!("received a frame of {length} bytes, over the limit of {limit}")
}

fn failed(error: &Error) -> Incoming {
    match error {
        Error::Capacity(CapacityError::MessageTooLong { size, max_size }) => {
            Incoming::Invalid(Goodbye::new(CloseCode::TooBig, too_long(*size, *max_size)))
        }
        // The peer has exited, or dropped the connection.
        Error::Protocol(ProtocolError::ResetWithoutClosingHandshake) => Incoming::Broken(broke(error)),
        Error::Capacity(_) | Error::Protocol(_) | Error::Utf8(_) => {
            Incoming::Invalid(Goodbye::faulty(format!("invalid WebSocket traffic: {error}")))
        }
        _ => Incoming::Broken(broke(error)),
    }
}

fn broke(error: &Error) -> String {
    format!("connection lost: {error}")
}

impl<S: Sink<Message, Error = Error> + Unpin> FrameWriter for Frames<S> {
    async fn write(&mut self, frame: Vec<u8>) -> Result<(), String> {
        let message = match &mut self.sealer {
            Some(sealer) => sealer.seal(&frame).map_err(|broken| broken.to_string())?,
            None => frame,
        };
        self.socket.feed(Message::Binary(message.into())).await.map_err(|error| broke(&error))
    }

    async fn flush(&mut self) -> Result<(), String> {
        self.socket.flush().await.map_err(|error| broke(&error))
    }

    async fn close(&mut self, goodbye: &Goodbye) -> Result<(), String> {
        self.socket.send(close_message(goodbye)).await.map_err(|error| broke(&error))
    }
}

/// Sends a goodbye and drains the socket for up to `patience`. Closing a TCP connection with unread data would reset it
/// and lose the goodbye.
pub(super) async fn cut_off(socket: Socket, goodbye: &Goodbye, patience: Duration) {
    let mut frames = Frames { socket, sealer: None, opener: None, max_frame: 0 };
    let _ = timeout(patience, async {
        if frames.close(goodbye).await.is_ok() {
            frames.drain().await;
        }
    })
    .await;
}
