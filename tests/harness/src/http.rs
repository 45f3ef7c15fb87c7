//! A blocking HTTP/1.1 client on hyper.
//!
//! Unlike reqwest, hyper sends a path such as `/../secret` unchanged, and lets a test choose the connection. It uses no
//! proxy. Every function panics if the connection fails, or the server is silent for a minute.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::convert::Infallible;
use std::sync::LazyLock;
use std::time::Duration;

use futures::channel::mpsc;
use futures::future::{BoxFuture, Fuse, FusedFuture, pending};
use futures::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt};
use futures::{FutureExt, StreamExt, TryStreamExt};
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{HeaderMap, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::Value as Json;
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Runtime};

/// An HTTP response.
#[derive(Debug)]
pub struct Answer {
    /// The status code.
    pub status: u16,
    /// The response headers.
    pub headers: HeaderMap,
    /// The body. It is empty in [`Streaming::head`].
    pub body: Vec<u8>,
}

impl Answer {
    /// Parses the body as JSON.
    ///
    /// # Panics
    ///
    /// If the body is not valid JSON.
    pub fn json(&self) -> Json {
        serde_json::from_slice(&self.body).unwrap_or_else(|e| panic!("{e}: {self:?}"))
    }

    /// Asserts the status code.
    ///
    /// # Panics
    ///
    /// If the response has another status. The message shows the body.
    pub fn is(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{}", String::from_utf8_lossy(&self.body));
        self
    }

    /// The first value of a header.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(|value| str::from_utf8(value.as_bytes()).unwrap())
    }
}

/// Sends a request, such as `PUT /v1/kv/a`, on a new connection, and reads the response.
#[must_use]
pub fn ask(address: &str, request: &str, headers: &[(&str, &str)], body: &[u8]) -> Answer {
    send(address, request, headers, body).response().read_to_end()
}

/// Like [`ask`], but does not wait for the response.
pub fn send(address: &str, request: &str, headers: &[(&str, &str)], body: &[u8]) -> Pending {
    Connection::to(address).send(request, &[headers, &[("connection", "close")]].concat(), body)
}

/// Like [`ask`], but calls `meanwhile` between the server's `100 Continue` and sending the body.
pub fn ask_with_pause(address: &str, request: &str, body: &[u8], meanwhile: impl FnOnce()) -> Answer {
    let ((frames, stream), (report, mut interim)) = (mpsc::unbounded(), mpsc::unbounded());
    let headers = [("expect", "100-continue"), ("content-length", &body.len().to_string())];
    let mut message = head(address, request, &headers).body(StreamBody::new(stream)).expect(request);
    hyper::ext::on_informational(&mut message, move |head| report.unbounded_send(head.status()).unwrap());
    let (mut sender, mut driver) = connect(address);
    let response = sender.send_request(message).boxed();
    assert_eq!(drive(&mut driver, request, interim.next()), Some(StatusCode::CONTINUE));
    meanwhile();
    frames.unbounded_send(Ok(Frame::data(Bytes::copy_from_slice(body)))).expect(request);
    read(&mut driver, request, response)
}

/// Opens a stream of server-sent events.
pub fn watch(address: &str, request: &str, headers: &[(&str, &str)]) -> Streaming {
    send(address, request, headers, b"").response()
}

/// Does a connection's I/O. It is not spawned, so nothing is read unless a test waits, and dropping it disconnects.
type Driver = Fuse<BoxFuture<'static, hyper::Result<()>>>;

type ResponseFuture = BoxFuture<'static, hyper::Result<Response<Incoming>>>;
type Body = Box<dyn AsyncBufRead + Send + Unpin>;

/// A connection that is kept alive.
pub struct Connection {
    address: String,
    sender: SendRequest<Full<Bytes>>,
    driver: Driver,
}

impl Connection {
    /// Connects. The address is also the `host` of requests that name none.
    pub fn to(address: &str) -> Self {
        let (sender, driver) = connect(address);
        Self { address: address.to_owned(), sender, driver }
    }

    /// Sends a request and reads the response.
    pub fn ask(&mut self, request: &str, headers: &[(&str, &str)], body: &[u8]) -> Answer {
        let response = self.start(request, headers, body);
        read(&mut self.driver, request, response)
    }

    /// Sends the connection's last request, as far as the socket takes it without waiting.
    pub fn send(mut self, request: &str, headers: &[(&str, &str)], body: &[u8]) -> Pending {
        Pending {
            request: request.to_owned(),
            response: self.start(request, headers, body),
            connection: self,
        }
    }

    fn start(&mut self, request: &str, headers: &[(&str, &str)], body: &[u8]) -> ResponseFuture {
        let builder = head(&self.address, request, headers);
        // If the connection has failed, the response reports it.
        drive(&mut self.driver, request, self.sender.ready()).ok();
        let response = self.sender.send_request(builder.body(body.to_vec().into()).expect(request)).boxed();
        drive(&mut self.driver, request, async {});
        response
    }

    /// Waits until the server closes the connection.
    pub fn closed(self) {
        if !self.driver.is_terminated() {
            block_on(&self.address, self.driver).expect(&self.address);
        }
    }
}

/// A request whose response has not been read.
pub struct Pending {
    request: String,
    connection: Connection,
    response: ResponseFuture,
}

impl Pending {
    /// Waits for the status and the headers.
    pub fn response(self) -> Streaming {
        let Self { request, mut connection, response } = self;
        let (head, body) = split(drive(&mut connection.driver, &request, response).expect(&request));
        Streaming { head, request, connection, body }
    }
}

/// A response whose body has not been read.
pub struct Streaming {
    /// The status and the headers.
    pub head: Answer,
    request: String,
    connection: Connection,
    body: Body,
}

impl Streaming {
    /// Reads the whole body.
    pub fn read_to_end(mut self) -> Answer {
        let mut body = Vec::new();
        drive(&mut self.connection.driver, &self.request, self.body.read_to_end(&mut body))
            .expect(&self.request);
        Answer { body, ..self.head }
    }

    /// Reads the next server-sent event without a name, and returns its ID and its JSON data.
    pub fn next_event(&mut self) -> (String, Json) {
        let (mut id, mut is_named, mut lines) = (String::new(), false, (&mut self.body).lines());
        while let Some(line) =
            drive(&mut self.connection.driver, &self.request, lines.try_next()).expect(&self.request)
        {
            if let Some(of) = line.strip_prefix("id: ") {
                id = of.to_owned();
            } else if line.is_empty() || line.starts_with("event: ") {
                is_named = !line.is_empty();
            } else if let Some(data) = line.strip_prefix("data: ").filter(|_| !is_named) {
                return (id, serde_json::from_str(data).expect(data));
            }
        }
        panic!("{}: the stream has ended: {:?}", self.request, self.head);
    }
}

fn connect<B>(address: &str) -> (SendRequest<B>, Driver)
where
    B: hyper::body::Body<Data = Bytes, Error = Infallible> + Send + 'static,
{
    let (sender, driver) = block_on(address, async {
        handshake(TokioIo::new(TcpStream::connect(address).await.expect(address))).await.expect(address)
    });
    (sender, driver.boxed().fuse())
}

fn head(address: &str, request: &str, headers: &[(&str, &str)]) -> hyper::http::request::Builder {
    let (method, path) = request.split_once(' ').expect(request);
    let mut builder = Request::builder().method(method).uri(path);
    if headers.iter().all(|(name, _)| *name != "host") {
        builder = builder.header("host", address);
    }
    headers.iter().fold(builder, |builder, (name, value)| builder.header(*name, *value))
}

fn read(driver: &mut Driver, request: &str, response: ResponseFuture) -> Answer {
    let (mut answer, mut body) = split(drive(driver, request, response).expect(request));
    drive(driver, request, body.read_to_end(&mut answer.body)).expect(request);
    answer
}

fn split(response: Response<Incoming>) -> (Answer, Body) {
    let (head, body) = response.into_parts();
    let head = Answer { status: head.status.as_u16(), headers: head.headers, body: Vec::new() };
    (head, Box::new(body.map_err(std::io::Error::other).into_data_stream().into_async_read()))
}

/// Polls the driver, at least once, until `future` is ready.
fn drive<T>(driver: &mut Driver, what: &str, future: impl Future<Output = T>) -> T {
    block_on(what, async {
        tokio::select! {
            biased;
            never = driver.then(|_| pending()) => never,
            output = future => output,
        }
    })
}

fn block_on<T>(what: &str, future: impl Future<Output = T>) -> T {
    static RUNTIME: LazyLock<Runtime> =
        LazyLock::new(|| Builder::new_current_thread().enable_all().build().unwrap());
    RUNTIME.block_on(async { tokio::time::timeout(Duration::from_secs(60), future).await }).expect(what)
}
