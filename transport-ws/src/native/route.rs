//! The HTTP routes: `GET /ws` for links, and those of the [`relay`](super::relay).

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::Response;
use axum::routing::get;
use paxoskv_links::Failure;
use paxoskv_links::runtime::spawn;

use super::hub::{Hub, Path};
use super::link::{Ready, establish, run};
use super::relay;
use super::server::{Slot, Unauthenticated};
use super::steps::Steps;
use super::upgrade::{Denied, OBSERVED_IP, Upgraded, admit, overloaded, sender};

/// At the limit, a handshake this old gives way to a new one, so that stalled ones cannot lock out seats.
const GRACE: Duration = Duration::from_millis(500);

pub(super) fn route(hub: Arc<Hub>) -> Router {
    Router::new()
        .route("/ws", get(upgrade))
        .route("/ws/relay/{name}", get(relay::dial))
        .route("/ws/relay/{name}/wait", get(relay::wait))
        .with_state(hub)
}

async fn upgrade(State(hub): State<Arc<Hub>>, mut request: Request) -> Result<Response, Denied> {
    let admitted = admit(&hub, &mut request)?;
    if hub.links.is_full() {
        return Err(overloaded(&hub, "this node has reached its link limit"));
    }
    if hub.handshakes.weight() >= hub.settings().max_handshakes {
        if !hub.handshakes.make_way(GRACE) {
            return Err(overloaded(&hub, "too many incoming connections; try again"));
        }
        hub.overload_log.warn("overloaded: closed a stalled handshake to admit a new one");
    }
    // There is no slot if the application uses its own server.
    let slot = request.extensions_mut().remove::<Arc<Slot>>();
    let eviction = slot.as_ref().map(|slot| slot.eviction.clone()).unwrap_or_default();
    let place = hub.handshakes.enter(1, &eviction);
    let connection = admitted.connection;
    let (mut answer, upgraded) = admitted.grant();
    answer.extensions_mut().insert(Unauthenticated);
    if let Some(ip) = connection.and_then(|at| at.peer.ip().to_string().parse().ok()) {
        answer.headers_mut().insert(OBSERVED_IP, ip);
    }
    spawn(async move {
        let ready = tokio::select! {
            ready = accept(&hub, upgraded, connection.map(|at| at.peer)) => ready,
            () = eviction.wait() => None,
        };
        drop(place);
        if let Some(ready) = ready {
            if let Some(slot) = slot {
                slot.keep();
            }
            if let Some(at) = connection {
                hub.own_ips().record_local(at.local.ip());
            }
            let end = run(&hub, ready, Path::Direct).await;
            tracing::debug!(?end, "incoming link closed");
        }
    });
    Ok(answer)
}

/// Runs the handshake with a timeout. Only refusals are reported to the core; other failures are just logged.
async fn accept(hub: &Hub, upgraded: Upgraded, peer: Option<SocketAddr>) -> Option<Ready> {
    let steps = Steps::accepted(hub);
    let attempt = async { establish(steps.run(upgraded.socket(hub)).await??, hub, false, steps).await };
    let failure = match attempt.await {
        Ok(ready) => return Some(ready),
        Err(failure) => failure,
    };
    steps.record_failure(hub);
    let from = sender(peer);
    match failure {
        Failure::Refused(reason) => hub.links.turned_away(&from, &reason),
        Failure::Broken(reason) => tracing::debug!(from, reason, "an incoming connection failed"),
    }
    None
}
