//! Serves one connection: the TLS handshake, then HTTP/1.1 or HTTP/2.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use axum::extract::ConnectInfo;
use axum::http::{HeaderValue, Request, Response, StatusCode, Version, header};
use axum::{BoxError, Router};
use hyper::body::{Body, Incoming};
use hyper::server::conn::{http1, http2};
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsAcceptor;

use super::bodies::{Download, Upload};
use super::probes::Probed;
use super::slots::Slot;
use super::stall::Impatient;
use super::{Connection, Unauthenticated};
use crate::native::socket::ByteStream;
use crate::native::tls::{TLS_ONLY, Tls};

/// The time allowed for the TLS handshake, and for sending a request's headers, including idle time before them.
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a client may go without reading its response.
const READ_TIMEOUT: Duration = Duration::from_secs(60);
/// The limit on a request's headers, and on a stream's send buffer, in bytes.
const BUFFER: u32 = 128 << 10;
/// More streams than a node admits watches and requests. With fewer, a client's renewal would queue behind its watches.
const MAX_STREAMS: u32 = 16_384;
/// The limit on requests per HTTP/1.1 connection, and so on those that a client can pipeline without reading.
const MAX_REQUESTS: u32 = 1000;
/// The first byte of a TLS connection.
const TLS_HANDSHAKE: u8 = 0x16;

/// An accepted connection.
pub(super) struct Client {
    connection: Connection,
    router: TowerToHyperService<Router>,
    slot: Arc<Slot>,
    is_upgraded: Arc<AtomicBool>,
    /// The number of responses after which the connection could be reused.
    responses: AtomicU32,
}

impl Client {
    pub(super) fn new(connection: Connection, router: Router, slot: Arc<Slot>) -> Self {
        let router = TowerToHyperService::new(router);
        Self { connection, router, slot, is_upgraded: Arc::default(), responses: AtomicU32::new(0) }
    }

    /// Serves the connection until it is closed, upgraded or evicted.
    pub(super) async fn run(self, tcp: TcpStream, tls: Tls) {
        let (eviction, peer) = (self.slot.eviction.clone(), self.connection.peer);
        tokio::select! {
            biased;
            () = eviction.wait() => {}
            served = self.serve(tcp, tls) => if let Err(error) = served {
                tracing::debug!(%peer, %error, "HTTP connection failed");
            },
        }
    }

    async fn serve(self, tcp: TcpStream, tls: Tls) -> Result<(), BoxError> {
        match tls.acceptor() {
            // Boxed, so that plain connections do not pay for the state of TLS and HTTP/2.
            Some(acceptor) => Box::pin(self.tls(tcp, acceptor, &tls)).await,
            None => self.plain(tcp).await,
        }
    }

    fn socket(&self, tcp: TcpStream) -> Impatient<Probed> {
        let tcp = Probed::new(tcp, Arc::clone(&self.slot.probes));
        Impatient::new(tcp, READ_TIMEOUT, Arc::clone(&self.is_upgraded), Arc::clone(&self.slot))
    }

    async fn plain(self, tcp: TcpStream) -> Result<(), BoxError> {
        let socket = self.socket(tcp);
        self.http1(socket).await
    }

    async fn tls(mut self, tcp: TcpStream, acceptor: TlsAcceptor, tls: &Tls) -> Result<(), BoxError> {
        let mut first = [0];
        timeout(HEAD_TIMEOUT, tcp.peek(&mut first)).await??;
        if first != [TLS_HANDSHAKE] {
            self.router =
                TowerToHyperService::new(Router::new().fallback((StatusCode::BAD_REQUEST, TLS_ONLY)));
            return self.plain(tcp).await;
        }
        let allowed = HEAD_TIMEOUT * self.slot.overtime().factor(Instant::now());
        let accepted = timeout(allowed, acceptor.accept(self.socket(tcp))).await;
        let stream = accepted.inspect_err(|_| self.slot.overtime().record_timeout(Instant::now()))?;
        let stream = stream.inspect_err(|error| tls.log_rejection(self.connection.peer, error))?;
        match stream.get_ref().1.alpn_protocol() {
            Some(b"h2") => self.http2(stream).await,
            _ => self.http1(stream).await,
        }
    }

    async fn http1(self, stream: impl ByteStream + 'static) -> Result<(), BoxError> {
        let client = Arc::new(self);
        let connection = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(HEAD_TIMEOUT)
            .max_buf_size(BUFFER as usize)
            .serve_connection(
                TokioIo::new(stream),
                service_fn(move |request| Arc::clone(&client).respond(request)),
            );
        Ok(connection.with_upgrades().await?)
    }

    async fn http2(self, stream: impl ByteStream + 'static) -> Result<(), BoxError> {
        let (slot, client) = (Arc::clone(&self.slot), Arc::new(self));
        let connection = http2::Builder::new(TokioExecutor::new())
            .timer(TokioTimer::new())
            .keep_alive_interval(READ_TIMEOUT)
            .keep_alive_timeout(READ_TIMEOUT)
            .max_concurrent_streams(MAX_STREAMS)
            .max_header_list_size(BUFFER)
            .max_send_buf_size(BUFFER as usize)
            .serve_connection(
                TokioIo::new(stream),
                service_fn(move |request| Arc::clone(&client).respond(request)),
            );
        let mut connection = pin!(connection);
        // The first timeout announces the end, which lets requests in flight complete. The second one enforces it.
        for idle in [HEAD_TIMEOUT, READ_TIMEOUT] {
            tokio::select! {
                served = &mut connection => return Ok(served?),
                () = slot.idle_for(idle) => connection.as_mut().graceful_shutdown(),
            }
        }
        Ok(())
    }

    async fn respond(
        self: Arc<Self>,
        mut request: Request<Incoming>,
    ) -> Result<Response<Download>, Infallible> {
        let Self { connection, router, slot, is_upgraded, .. } = &*self;
        let _busy = slot.busy();
        let is_http2 = request.version() == Version::HTTP_2;
        // HTTP/2 carries the host in the URI, but the guard and handlers look for the header.
        let authority = request.uri().authority().filter(|_| is_http2);
        if let Some(host) = authority.and_then(|host| HeaderValue::from_str(host.as_str()).ok()) {
            request.headers_mut().entry(header::HOST).or_insert(host);
        }
        request.extensions_mut().insert(*connection);
        request.extensions_mut().insert(ConnectInfo(connection.peer));
        request.extensions_mut().insert(Arc::clone(slot));
        let is_browser = is_from_browser(&request);
        let is_read = Arc::new(AtomicBool::new(request.body().is_end_stream()));
        let request = request.map(|body| Upload {
            body,
            slot: Arc::clone(slot),
            stalled: None,
            is_read: Arc::clone(&is_read),
        });
        let mut response = router.call(request).await?;
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            is_upgraded.store(true, Ordering::Relaxed);
            if response.extensions().get::<Unauthenticated>().is_none() {
                slot.keep();
            }
        } else if !is_http2 {
            // After an unread body, hyper may close the connection without notice, and fail the client's next request.
            let is_reusable = is_read.load(Ordering::Relaxed)
                && !is_browser
                // The node may be about to stop or cut off, and a load balancer may know a better one.
                && !matches!(response.status(), StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT)
                // A stream reports such a failure in its last event, when it is too late for a header.
                && response.headers().get(header::CONTENT_TYPE).is_none_or(|kind| kind != "text/event-stream")
                && slot.may_stay_open()
                && self.responses.fetch_add(1, Ordering::Relaxed) + 1 < MAX_REQUESTS;
            if !is_reusable {
                response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
            }
        }
        Ok(response.map(|body| Download::new(body, slot)))
    }
}

/// When a reused connection breaks, a browser repeats the request without telling the page, which could apply a write
/// twice. `Origin` would not identify all of a browser's requests.
fn is_from_browser(request: &Request<Incoming>) -> bool {
    request.headers().get(header::USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"Mozilla/"))
}
