//! Validation and acceptance of WebSocket upgrade requests.

use std::net::SocketAddr;

use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use paxoskv_links::Failure;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};

use super::hub::Hub;
use super::server::Connection;
use super::socket::{Gate, Socket, socket_config};

/// The response header that gives the dialer its IP address, as this node sees it.
pub(super) const OBSERVED_IP: HeaderName = HeaderName::from_static("paxoskv-observed-ip");

/// The status and body of a rejection.
pub(super) type Denied = (StatusCode, String);

pub(super) fn denied(status: StatusCode, reason: impl Into<String>) -> Denied {
    (status, reason.into())
}

/// Rejects a request because of a limit, and logs that.
pub(super) fn overloaded(hub: &Hub, reason: &str) -> Denied {
    hub.overload_log.warn(format_args!("overloaded: refused a link: {reason}"));
    denied(StatusCode::SERVICE_UNAVAILABLE, reason)
}

/// A validated upgrade request.
pub(super) struct Admitted {
    accept: HeaderValue,
    upgraded: OnUpgrade,
    pub(super) connection: Option<Connection>,
}

impl Admitted {
    /// Checks only that the request is a valid WebSocket upgrade.
    pub(super) fn new(request: &mut Request) -> Result<Self, &'static str> {
        let connection = request.extensions().get::<Connection>().copied();
        Ok(Self { accept: accept_key(request.headers())?, upgraded: hyper::upgrade::on(request), connection })
    }

    /// Returns the 101 response and the pending upgrade.
    pub(super) fn grant(self) -> (Response, Upgraded) {
        let headers = [
            (header::CONNECTION, HeaderValue::from_static("upgrade")),
            (header::UPGRADE, HeaderValue::from_static("websocket")),
            (header::SEC_WEBSOCKET_ACCEPT, self.accept),
        ];
        let answer = (StatusCode::SWITCHING_PROTOCOLS, headers).into_response();
        (answer, Upgraded(self.upgraded))
    }
}

/// A connection whose upgrade was accepted.
pub(super) struct Upgraded(OnUpgrade);

impl Upgraded {
    /// Waits for the upgrade to complete.
    pub(super) async fn socket(self, hub: &Hub) -> Result<Socket, Failure> {
        self.with_config(socket_config(hub.config.max_message())).await
    }

    /// Like [`socket`](Self::socket), for a connection that is not a node's.
    pub(super) async fn with_config(self, config: WebSocketConfig) -> Result<Socket, Failure> {
        let io = self.0.await.map_err(|error| Failure::Broken(error.to_string()))?;
        Ok(WebSocketStream::from_raw_socket(Gate::new(TokioIo::new(io)), Role::Server, Some(config)).await)
    }
}

/// Validates an upgrade request.
pub(super) fn admit(hub: &Hub, request: &mut Request) -> Result<Admitted, Denied> {
    let connection = request.extensions().get::<Connection>().copied();
    if let Err(reason) = hub.guard.check_link(request.uri(), request.headers()) {
        hub.links.count_turned_away(&sender(connection.map(|at| at.peer)), &reason);
        return Err(denied(StatusCode::FORBIDDEN, reason));
    }
    let admitted = Admitted::new(request).map_err(|reason| denied(StatusCode::UPGRADE_REQUIRED, reason))?;
    if hub.links.is_leaving() {
        return Err(denied(StatusCode::SERVICE_UNAVAILABLE, "this node is leaving"));
    }
    Ok(admitted)
}

/// Formats a request's source address for logs.
pub(super) fn sender(peer: Option<SocketAddr>) -> String {
    peer.map_or_else(|| "an unknown address".into(), |peer| peer.to_string())
}

/// Computes `Sec-WebSocket-Accept`, or fails if the request is not a valid upgrade (RFC 6455 §4.2.1).
fn accept_key(headers: &HeaderMap) -> Result<HeaderValue, &'static str> {
    let lists = |name: HeaderName, wanted: &str| {
        let values = headers.get_all(name).iter().filter_map(|value| value.to_str().ok());
        values.flat_map(|value| value.split(',')).any(|item| item.trim().eq_ignore_ascii_case(wanted))
    };
    if !lists(header::CONNECTION, "upgrade") || !lists(header::UPGRADE, "websocket") {
        return Err("this endpoint requires a WebSocket upgrade");
    }
    if !lists(header::SEC_WEBSOCKET_VERSION, "13") {
        return Err("only WebSocket version 13 is supported");
    }
    let key = headers.get(header::SEC_WEBSOCKET_KEY).ok_or("the WebSocket key is missing")?;
    derive_accept_key(key.as_bytes()).parse().map_err(|_| "the WebSocket key is invalid")
}
