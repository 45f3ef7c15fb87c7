//! Accepting connections through a relay.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use paxoskv_links::Failure;
use paxoskv_links::runtime::spawn;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Message;

use super::connect::open;
use super::hub::{Hub, Path};
use super::link::{establish, run};
use super::socket::Socket;
use super::steps::Steps;
use crate::address::Address;

/// The number of missed pings after which a relay is considered dead.
const MISSED: u32 = 3;

/// Keeps one socket waiting at `relay` until the address is evicted or the transport stops.
pub(super) async fn wait(hub: Arc<Hub>, relay: Address, mut kept: watch::Receiver<()>) {
    let at = hub.name.waits_at(&relay);
    let mut failures = 0;
    while !hub.links.is_leaving() {
        let once = async {
            let socket = open(&hub, &at, failures, Steps::dialled(&hub, failures)).await?.socket;
            Ok(joined(socket, hub.config.relay_ping_interval * MISSED).await)
        };
        let came = tokio::select! {
            came = once => came,
            () = dropped(&mut kept) => return,
            () = hub.links.stopped() => return,
        };
        match came {
            Ok(Some(socket)) => {
                failures = 0;
                spawn(accept(Arc::clone(&hub), socket));
                continue;
            }
            Ok(None) => {}
            Err::<_, Failure>(failure) => {
                tracing::debug!(%relay, reason = failure.reason(), "cannot register with relay");
            }
        }
        let pause = tokio::time::sleep(hub.settings().backoff(failures));
        failures = failures.saturating_add(1);
        tokio::select! {
            () = pause => {}
            redial = kept.changed() => match redial {
                Ok(()) => failures = 0,
                Err(_) => return,
            },
        }
    }
}

/// Waits until the address is evicted or the transport is dropped, and ignores requests to redial.
pub(super) async fn dropped(kept: &mut watch::Receiver<()>) {
    while kept.changed().await.is_ok() {}
}

/// Returns the socket once a peer has connected, or `None` if the relay disconnects or is silent for `patience`.
async fn joined(mut socket: Socket, patience: Duration) -> Option<Socket> {
    loop {
        // A waiting node sends nothing, so only a timeout detects a relay that has vanished.
        match timeout(patience, socket.next()).await.ok()?? {
            Ok(Message::Binary(ready)) if ready.is_empty() => return Some(socket),
            Ok(Message::Ping(_) | Message::Pong(_)) => {}
            _ => return None,
        }
    }
}

async fn accept(hub: Arc<Hub>, socket: Socket) {
    let steps = Steps::accepted(&hub);
    match establish(socket, &hub, false, steps).await {
        Ok(ready) => {
            let end = run(&hub, ready, Path::Relayed).await;
            tracing::debug!(?end, "relayed link closed");
        }
        Err(failure) => {
            steps.record_failure(&hub);
            tracing::debug!(reason = failure.reason(), "relayed handshake failed");
        }
    }
}
