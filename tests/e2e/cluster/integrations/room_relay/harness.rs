//! A relay process, and peers on real sockets.

use std::io::{Read, Write};
use std::net::TcpStream;

use paxoskv_harness::processes::{PATIENCE, Process, until};
use paxoskv_links::room::{self, FromRelay, MAX_PAYLOAD, PeerId, Refusal, RoomId, ToRelay, WINDOW};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use tokio_tungstenite::tungstenite::{self, Bytes, Message, WebSocket};

pub(super) static FULL: [u8; MAX_PAYLOAD] = [7; MAX_PAYLOAD];

pub(super) struct Relay {
    pub(super) process: Process,
    /// The address that the relay printed.
    pub(super) url: String,
    /// Its host and port.
    pub(super) at: String,
}

impl Relay {
    pub(super) fn start(options: &str) -> Self {
        Self::start_by(&[], options)
    }

    /// Peers answer pings only while a test reads, so they time out only if `options` say so.
    pub(super) fn start_by(by: &[&str], options: &str) -> Self {
        let by: Vec<_> = ["PAXOSKV_IDLE_TIMEOUT=1h"].iter().chain(by).map(ToString::to_string).collect();
        let line = format!("relay --listen 127.0.0.1:0 {options}");
        let process = Process::start_by(&by, &line.split_whitespace().collect::<Vec<_>>(), b"");
        let url = process.prints(0).strip_prefix("relay listening on ").unwrap().to_owned();
        Self { process, at: url.split_once("://").unwrap().1.to_owned(), url }
    }

    pub(super) fn connect(&self, headers: &[(&'static str, &str)]) -> Peer {
        Peer::over(tcp(&self.at), &self.url, headers)
    }

    pub(super) fn try_join(&self, room: u8) -> Result<Peer, CloseFrame> {
        self.connect(&[]).join(room)
    }

    pub(super) fn join(&self, room: u8) -> Peer {
        self.try_join(room).unwrap()
    }

    pub(super) fn join_when_free(&self, room: u8) -> Peer {
        until("a free place", || self.try_join(room).ok())
    }

    /// Fills a room with peers that have read their introductions.
    pub(super) fn room<const N: usize>(&self, room: u8) -> [Peer; N] {
        introduced([(); N].map(|()| self.join(room)))
    }
}

pub(super) fn introduced<const N: usize>(mut peers: [Peer; N]) -> [Peer; N] {
    let ids = peers.each_ref().map(|peer| peer.id);
    for (index, peer) in peers.iter_mut().enumerate() {
        assert_eq!(peer.found, ids[..index]);
        ids[index + 1..].iter().for_each(|id| peer.receives(&FromRelay::Joined(*id)));
    }
    peers
}

pub(super) fn tcp(at: &str) -> TcpStream {
    let stream = TcpStream::connect(at).unwrap();
    stream.set_nodelay(true).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).and(stream.set_write_timeout(Some(PATIENCE))).unwrap();
    stream
}

pub(super) trait Stream: Read + Write {}
impl<S: Read + Write> Stream for S {}

pub(super) struct Peer {
    pub(super) socket: WebSocket<Box<dyn Stream>>,
    pub(super) id: PeerId,
    /// The peers that were in the room first.
    pub(super) found: Vec<PeerId>,
}

impl Peer {
    pub(super) fn over(stream: impl Stream + 'static, url: &str, headers: &[(&'static str, &str)]) -> Self {
        let mut request = room::url(url).into_client_request().unwrap();
        for (name, value) in headers {
            request.headers_mut().append(*name, value.parse().unwrap());
        }
        let (socket, _) = tungstenite::client(request, Box::new(stream) as Box<dyn Stream>).unwrap();
        Self { socket, id: PeerId(0), found: Vec::new() }
    }

    pub(super) fn join(mut self, room: u8) -> Result<Self, CloseFrame> {
        self.write(ToRelay::Join(RoomId([room; 32])));
        match FromRelay::decode(&self.next()?) {
            Some(FromRelay::Welcome { you, peers }) => Ok(Self { id: you, found: peers, ..self }),
            other => panic!("expected a welcome: {other:?}"),
        }
    }

    pub(super) fn write(&mut self, message: ToRelay<'_>) {
        self.socket.send(Message::binary(message.encode())).unwrap();
    }

    pub(super) fn send(&mut self, to: PeerId, payload: &[u8]) {
        self.write(ToRelay::Send(to, payload));
    }

    /// Answers pings until another message arrives.
    pub(super) fn next(&mut self) -> Result<Bytes, CloseFrame> {
        until("a message", || match self.socket.read().unwrap() {
            Message::Binary(bytes) if bytes == FromRelay::Ping.encode() => {
                self.write(ToRelay::Pong);
                None
            }
            Message::Binary(bytes) => Some(Ok(bytes)),
            Message::Close(Some(frame)) => Some(Err(frame)),
            other => panic!("unexpected {other:?}"),
        })
    }

    #[track_caller]
    pub(super) fn receives(&mut self, expected: &FromRelay<'_>) {
        assert_eq!(FromRelay::decode(&self.next().unwrap()).as_ref(), Some(expected));
    }

    /// Sends `bytes`, rounded up to whole windows, and checks that they arrive in order.
    pub(super) fn transfer(&mut self, to: &mut Self, bytes: usize) {
        for _ in 0..bytes.div_ceil(WINDOW) {
            let window = (0..WINDOW / MAX_PAYLOAD).map(|part| vec![part as u8; MAX_PAYLOAD]);
            window.clone().for_each(|payload| self.send(to.id, &payload));
            window.for_each(|payload| to.receives(&FromRelay::Received(self.id, &payload)));
        }
    }

    /// Reads up to the close frame, and checks it.
    #[track_caller]
    pub(super) fn is_closed(&mut self, refusal: Refusal, words: &str) {
        let end = std::iter::repeat_with(|| self.next()).find(Result::is_err);
        assert_refused(end.unwrap(), refusal, words);
    }
}

#[track_caller]
pub(super) fn assert_refused<T>(result: Result<T, CloseFrame>, refusal: Refusal, words: &str) {
    let Err(frame) = result else { panic!("expected {refusal:?}") };
    assert!(u16::from(frame.code) == refusal.code() && frame.reason.contains(words), "{frame:?}");
}
