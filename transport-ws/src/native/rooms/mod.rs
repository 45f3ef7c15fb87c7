//! The room relay behind `paxoskv relay`. The `paxoskv` crate uses it; it is not a stable API.
//!
//! Unlike a node's relay, it belongs to no cluster and has no secret. [`paxoskv_links::room`] defines its protocol.
//!
//! | File | Contents |
//! |---|---|
//! | `peer` | The task that serves one connection |
//! | `table` | Rooms, their peers and their queues |
//! | `clients` | Client addresses and the limits on connections |
//! | `limits`, `rate` | Limits, refusals and rate limiting |

mod clients;
mod limits;
mod peer;
mod rate;
mod table;

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use paxoskv_links::room::{PATH, Refusal, Role, VERSION};
use tokio::sync::watch;

use super::guard::Guard;
use super::server::{Connection, Slot, Unauthenticated};
use super::upgrade::Admitted;
use clients::Clients;
pub use clients::Proxy;
pub use limits::Limits;
use limits::{RefusalLog, Refused};
use table::Table;

/// Introduces the peers of each room to each other, and forwards their messages.
pub struct RoomRelay {
    limits: Limits,
    origins: Option<Guard>,
    clients: Arc<Clients>,
    table: Table,
    log: RefusalLog,
    /// Each admitted connection holds a receiver until it has closed.
    is_stopping: watch::Sender<bool>,
}

impl RoomRelay {
    /// Creates a relay. Without `origins`, pages of every origin may use it.
    #[must_use]
    pub fn new(limits: Limits, origins: Option<Guard>, proxies: Vec<Proxy>) -> Arc<Self> {
        Arc::new(Self {
            limits,
            origins,
            clients: Clients::new(limits, proxies),
            table: Table::new(limits),
            log: RefusalLog::default(),
            is_stopping: watch::Sender::default(),
        })
    }

    /// Returns the relay's route, which needs this crate's [`Server`](super::server::Server).
    pub fn route(self: &Arc<Self>) -> Router {
        Router::new().route(PATH, get(accept)).with_state(Arc::clone(self))
    }

    /// Notifies all peers that the relay is stopping, and waits for their connections to close.
    pub async fn stop(&self) {
        self.is_stopping.send_replace(true);
        self.is_stopping.closed().await;
    }
}

async fn accept(
    State(relay): State<Arc<RoomRelay>>,
    Extension(connection): Extension<Connection>,
    Extension(slot): Extension<Arc<Slot>>,
    mut request: Request,
) -> Response {
    // A proxy that drops `Upgrade` still forwards the key, and gets the error below.
    if !request.headers().contains_key(header::SEC_WEBSOCKET_KEY) {
        let headers =
            [(header::CONTENT_TYPE, "application/json"), (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*")];
        return (headers, format!("{{\"relay\":\"paxoskv\",\"version\":{VERSION}}}\n")).into_response();
    }
    let (mut response, upgraded) = match Admitted::new(&mut request) {
        Ok(upgrade) => upgrade.grant(),
        Err(reason) => return (StatusCode::UPGRADE_REQUIRED, reason).into_response(),
    };
    let client = relay.clients.address(connection.peer.ip(), request.headers());
    let role = Role::from_query(request.uri().query().unwrap_or_default());
    let admitted = if relay.origins.as_ref().is_none_or(|guard| guard.lists_origin(request.headers())) {
        relay.clients.admit(client)
    } else {
        Err(Refused::new(Refusal::Origin, "the relay does not allow this page's origin (--allow-origin)"))
    };
    if admitted.is_err() {
        // No limit of the relay counts this connection, so the server must be able to evict it.
        response.extensions_mut().insert(Unauthenticated);
    }
    tokio::spawn(async move {
        let Ok(socket) = upgraded.with_config(peer::config(&relay.limits)).await else { return };
        match admitted {
            Ok(_admission) => peer::serve(&relay, socket, client, role).await,
            Err(refused) => {
                relay.log.record(client, &refused);
                tokio::select! {
                    () = peer::close(socket, Some(refused)) => {}
                    () = slot.eviction.wait() => {}
                }
            }
        }
    });
    response
}
