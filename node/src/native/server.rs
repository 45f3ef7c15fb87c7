//! A node's WebSocket transport, and the server on its listen address.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn_with_state};
#[cfg(not(feature = "_http"))]
use axum::response::IntoResponse;
use axum::response::Response;
use paxoskv_core::{Cluster, Transport};
use paxoskv_links::outstanding::Outstanding;
use paxoskv_transport_ws::{Guard, Server, Tls, WsConfig, WsTransport};
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tracing::Instrument;

use super::budget::Budget;
use super::start_error::StartError;

/// How a node is reached.
pub(crate) enum Serving {
    Nothing,
    Own(TcpListener),
    /// Through its instance's server. Without an address, it accepts no links.
    Shared(Option<SocketAddr>),
}

impl Serving {
    fn address(&self) -> Option<SocketAddr> {
        match self {
            Self::Nothing => None,
            Self::Own(listener) => listener.local_addr().ok(),
            Self::Shared(address) => *address,
        }
    }

    /// Returns the task that serves these routes, or else the router for the instance.
    fn serve(
        self,
        server: Server,
        links: Router,
        others: Router,
    ) -> (Option<JoinHandle<()>>, Option<Router>) {
        // Merge the others last, so that their fallback handles unknown paths.
        match self {
            Self::Nothing => (None, None),
            Self::Own(listener) => {
                (Some(tokio::spawn(server.serve(listener, links.merge(others)).in_current_span())), None)
            }
            Self::Shared(Some(_)) => (None, Some(links.merge(others))),
            Self::Shared(None) => (None, Some(others)),
        }
    }
}

/// The options of the transport and the server.
pub(crate) struct ServerParts {
    pub(crate) serving: Serving,
    /// The WebSocket configuration, without the listen address.
    pub(crate) links: WsConfig,
    pub(crate) routes: Router,
    pub(crate) tls: Tls,
    pub(crate) budget: Budget,
    /// The secret and the maximum value size in bytes, if the HTTP API is enabled.
    #[cfg(feature = "_http")]
    pub(crate) http: Option<(Option<paxoskv_links::Secret>, usize)>,
}

/// A server that waits for its node.
pub(super) struct Unserved {
    parts: ServerParts,
    pub(super) address: Option<SocketAddr>,
    pub(super) join_addresses: Vec<String>,
    link_route: Router,
    guard: Guard,
    /// The send queues of all transports, for the metrics.
    #[cfg(feature = "_http")]
    outstanding: Vec<Arc<Outstanding>>,
}

impl ServerParts {
    pub(super) fn open(
        self,
        _libp2p_queues: Option<Arc<Outstanding>>,
    ) -> Result<(WsTransport, Unserved), StartError> {
        let address = self.serving.address();
        let mut config = self.links.clone();
        config.listen = address;
        let (transport, link_route) = WsTransport::with_tls(config, self.tls.clone())?;
        let join_addresses = match self.tls.has_certificate() {
            true => transport.addresses(),
            false => address.iter().map(ToString::to_string).collect(),
        };
        let unserved = Unserved {
            parts: self,
            address,
            join_addresses,
            link_route,
            guard: transport.guard(),
            #[cfg(feature = "_http")]
            outstanding: std::iter::once(transport.outstanding()).chain(_libp2p_queues).collect(),
        };
        Ok((transport, unserved))
    }
}

impl Unserved {
    pub(super) fn certificate_problems(&self) -> impl Fn() -> Vec<String> + use<> {
        let tls = self.parts.tls.clone();
        move || if tls.has_certificate() { tls.problems() } else { Vec::new() }
    }

    /// Also returns the server's task, or else the router for the node's instance.
    pub(super) fn serve(self, _cluster: &Cluster) -> (Arc<Doors>, Option<JoinHandle<()>>, Option<Router>) {
        let ServerParts { serving, routes, tls, budget, .. } = self.parts;
        #[cfg(feature = "_http")]
        let routes = match self.parts.http {
            Some((secret, max_value)) => routes.merge(crate::http::routes(
                _cluster.clone(),
                secret,
                max_value,
                self.outstanding,
                budget.http,
                tls.clone(),
            )),
            None => routes,
        };
        let doors = Arc::new(Doors { guard: self.guard, requests: Semaphore::new(REQUESTS as usize) });
        let routes = routes.layer(from_fn_with_state(Arc::clone(&doors), check));
        let (task, router) = serving.serve(budget.server(tls), self.link_route, routes);
        (doors, task, router)
    }
}

/// How long a leaving node waits for HTTP requests in flight.
const FINISH: Duration = Duration::from_secs(2);

/// The number of request permits, which is more than can ever be in use.
const REQUESTS: u32 = 1 << 20;

/// Admission control for all HTTP requests except link upgrades.
#[derive(Debug)]
pub(super) struct Doors {
    guard: Guard,
    /// Each request in flight holds a permit. Closed when the node leaves.
    requests: Semaphore,
}

impl Doors {
    /// Waits briefly for the requests in flight, and rejects later ones.
    pub(super) async fn close(&self) {
        drop(timeout(FINISH, self.requests.acquire_many(REQUESTS)).await);
        self.requests.close();
    }
}

/// Rejects requests to an unknown host name or from another origin, because any web page can reach this machine's
/// ports. The link route does its own check.
async fn check(State(doors): State<Arc<Doors>>, request: Request, next: Next) -> Response {
    if let Err(why) = doors.guard.check(request.uri(), request.headers()) {
        return refused(StatusCode::FORBIDDEN, "Refused", why);
    }
    let Ok(_permit) = doors.requests.try_acquire() else {
        return refused(StatusCode::SERVICE_UNAVAILABLE, "Closed", "this node is leaving".into());
    };
    next.run(request).await
}

/// The response to a rejected request.
#[cfg(feature = "_http")]
pub(super) fn refused(status: StatusCode, code: &'static str, why: String) -> Response {
    crate::http::problem(status, code, why)
}

#[cfg(not(feature = "_http"))]
pub(super) fn refused(status: StatusCode, _: &'static str, why: String) -> Response {
    (status, why).into_response()
}
