//! An HTTP server with connection limits and timeouts.
//!
//! `axum::serve` is not used because it waits indefinitely for a request and does not expose the local address.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::extract::ConnectInfo;
use axum::http::{HeaderValue, StatusCode, header};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;

use super::stall::Impatient;

/// The maximum number of concurrent HTTP connections, excluding links and event streams.
const MAX_CONNECTIONS: usize = 512;
/// The time allowed for sending a request's headers, including idle time before them.
const HEAD_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a client may go without reading its response.
const READ_TIMEOUT: Duration = Duration::from_secs(60);
/// The content type of server-sent events.
const EVENTS: &str = "text/event-stream";
/// The delay after `accept` fails, for example because file descriptors have run out.
const PAUSE: Duration = Duration::from_millis(50);

/// The socket addresses of a request's connection. [`serve`] adds this to each request's extensions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Connection {
    /// The local address.
    pub local: SocketAddr,
    /// The remote address.
    pub peer: SocketAddr,
}

/// Serves `router` over HTTP/1.1 until the future is dropped.
///
/// Dropping the future closes the listener and its HTTP connections, but established links stay up.
///
/// The number of connections and the time to send request headers are limited. Each connection serves one request and
/// is then closed or upgraded. Handlers can extract axum's [`ConnectInfo<SocketAddr>`](ConnectInfo).
pub async fn serve(listener: TcpListener, router: Router) {
    let room = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let mut connections = JoinSet::new();
    loop {
        // Reap finished connection tasks.
        while connections.try_join_next().is_some() {}
        let Ok(permit) = Arc::clone(&room).acquire_owned().await else { return };
        match accept(&listener).await {
            Ok((tcp, connection)) => {
                connections.spawn(talk(tcp, connection, router.clone(), permit));
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

async fn accept(listener: &TcpListener) -> io::Result<(TcpStream, Connection)> {
    let (tcp, peer) = listener.accept().await?;
    tcp.set_nodelay(true)?;
    let local = tcp.local_addr()?;
    Ok((tcp, Connection { local, peer }))
}

async fn talk(tcp: TcpStream, connection: Connection, router: Router, permit: OwnedSemaphorePermit) {
    let inner = TowerToHyperService::new(router);
    let permit = Arc::new(Mutex::new(Some(permit)));
    let is_link = Arc::new(AtomicBool::new(false));
    let stream = TokioIo::new(Impatient::new(tcp, READ_TIMEOUT, Arc::clone(&is_link)));
    let service = service_fn(move |mut request: hyper::Request<Incoming>| {
        request.extensions_mut().insert(connection);
        request.extensions_mut().insert(ConnectInfo(connection.peer));
        let (answer, permit, is_link) = (inner.call(request), Arc::clone(&permit), Arc::clone(&is_link));
        async move {
            let mut answer = answer.await?;
            // Event streams last for hours, so their handler applies its own limit.
            if answer.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == EVENTS) {
                permit.lock().unwrap_or_else(PoisonError::into_inner).take();
            }
            // One request per connection: a client that pipelines requests without reading the responses could
            // otherwise block this task with no timeout.
            if answer.status() == StatusCode::SWITCHING_PROTOCOLS {
                is_link.store(true, Ordering::Relaxed);
            } else {
                answer.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
            }
            Ok::<_, Infallible>(answer)
        }
    });
    let served = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_TIMEOUT)
        .serve_connection(stream, service)
        .with_upgrades()
        .await;
    if let Err(error) = served {
        tracing::debug!(peer = %connection.peer, %error, "HTTP connection failed");
    }
}
