//! The server that an instance's nodes share.
//!
//! Links and metrics go to the node with the store. The HTTP API and the application's routes go to the observer, so
//! that their streams outlast a change of seat.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use axum::Router;
use axum::extract::{Request, State};
use axum::handler::Handler;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::any_service;
use futures::{FutureExt, StreamExt};
use paxoskv_core::instance::{self, Responder};
use paxoskv_core::{Cluster, Status, Transport};
use paxoskv_transport_ws::peers::REPORTS;
use paxoskv_transport_ws::{Guard, Server, WsTransport};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tracing::Instrument;

use crate::native::NativeNode;
use crate::native::server::refused;
use crate::native::shutdown::Resources;
use crate::timer::TokioTimer;

pub(super) struct Front {
    pub(super) responder: Responder,
    guard: Guard,
    /// Whether it serves `/healthz` and `/readyz`.
    has_probes: bool,
    client: Backend,
    /// The latest node with the store, which may have stopped.
    node: Mutex<Option<Backend>>,
    reports: Router,
    state: watch::Sender<instance::State>,
    tasks: Mutex<JoinSet<()>>,
    /// The libp2p listen addresses.
    multiaddrs: Mutex<Vec<String>>,
}

#[derive(Clone)]
struct Backend {
    cluster: Cluster,
    router: Router,
}

impl Backend {
    fn of(node: &NativeNode) -> Self {
        Self { cluster: node.cluster().clone(), router: node.router.clone().unwrap_or_default() }
    }

    /// `None` once the node has stopped.
    fn status(&self) -> Option<Status> {
        let mut statuses = self.cluster.statuses();
        let status = statuses.next().now_or_never().flatten();
        status.filter(|_| statuses.next().now_or_never() != Some(None))
    }

    async fn serve(self, request: Request) -> Response {
        any_service(self.router).call(request, ()).await
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Front {
    /// `transport` and its routes carry the reports.
    pub(super) fn new(
        client: &NativeNode,
        transport: WsTransport,
        reports: Router,
        has_probes: bool,
    ) -> Arc<Self> {
        let front = Arc::new(Self {
            responder: Responder::default(),
            guard: transport.guard(),
            has_probes,
            client: Backend::of(client),
            node: Mutex::default(),
            reports,
            state: watch::Sender::default(),
            tasks: Mutex::default(),
            multiaddrs: Mutex::default(),
        });
        front.respond_on(transport);
        front
    }

    pub(super) fn respond_on(&self, transport: impl Transport + Send + 'static) {
        let responder = self.responder.clone();
        let responding = async move { match responder.serve(transport, TokioTimer::new()).await {} };
        lock(&self.tasks).spawn(responding.in_current_span());
    }

    pub(super) fn serve(self: &Arc<Self>, server: Server, listener: TcpListener) {
        let router = Router::new().fallback(dispatch).with_state(Arc::clone(self));
        lock(&self.tasks).spawn(server.serve(listener, router.nest(REPORTS, self.reports.clone())));
    }

    #[cfg(feature = "libp2p")]
    pub(super) fn free_later(&self, multiaddrs: Vec<String>) {
        *lock(&self.multiaddrs) = multiaddrs;
    }

    /// Waits until the ports are free.
    pub(super) async fn close(&self) {
        let mut tasks = std::mem::take(&mut *lock(&self.tasks));
        tasks.shutdown().await;
        let multiaddrs = std::mem::take(&mut *lock(&self.multiaddrs));
        Resources { server: None, multiaddrs, folder: None }.free(&self.client.cluster).await;
    }

    pub(super) fn route_to(&self, node: &NativeNode) {
        *lock(&self.node) = Some(Backend::of(node));
    }

    pub(super) fn show(&self, state: &instance::State) {
        self.state.send_replace(state.clone());
    }

    pub(super) fn state(&self) -> watch::Receiver<instance::State> {
        self.state.subscribe()
    }

    /// The answer to `/readyz`, unless the node that holds a seat gives it.
    fn readiness(&self) -> Option<Response> {
        let Some(status) = self.client.status() else {
            return Some(refused(StatusCode::SERVICE_UNAVAILABLE, "Closed", "this node is leaving".into()));
        };
        let state = self.state.borrow().clone();
        if !state.has_joined || !status.quorum {
            let what = state.waits_for.unwrap_or_else(|| "the cluster".into());
            return Some(refused(
                StatusCode::SERVICE_UNAVAILABLE,
                "NoQuorum",
                format!("{status}: waiting for {what}"),
            ));
        }
        state.seat.is_none().then(|| format!("{status}\n").into_response())
    }
}

async fn dispatch(State(front): State<Arc<Front>>, request: Request) -> Response {
    let node = lock(&front.node).clone().filter(|node| node.status().is_some());
    let path = request.uri().path();
    let is_probe = front.has_probes
        && [Method::GET, Method::HEAD].contains(request.method())
        && front.guard.check(request.uri(), request.headers()).is_ok();
    if is_probe
        && path == "/readyz"
        && let Some(response) = front.readiness()
    {
        return response;
    }
    let is_link = path == "/ws" || path.starts_with("/ws/relay/");
    let request = match node {
        Some(node) if is_link => return node.serve(request).await,
        None if is_link => {
            return (StatusCode::SERVICE_UNAVAILABLE, "this instance waits for its cluster").into_response();
        }
        #[cfg(feature = "_http")]
        Some(node) if front.has_probes && ["/healthz", "/readyz", "/metrics"].contains(&path) => {
            let (head, body) = request.into_parts();
            let response = node.serve(Request::from_parts(head.clone(), body)).await;
            // That node stops whenever the instance gains or loses a seat, which is no failure of the instance.
            if !crate::http::is_closed(&response) {
                return response;
            }
            Request::from_parts(head, axum::body::Body::empty())
        }
        _ => request,
    };
    // The observer would wait for a seat to answer.
    if is_probe && request.uri().path() == "/healthz" {
        return "ok\n".into_response();
    }
    front.client.clone().serve(request).await
}
