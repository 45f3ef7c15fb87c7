//! The relay server, which connects two nodes that cannot reach each other; see [`relay`](crate::relay).
//!
//! A request needs a name that a member created. Messages are forwarded without inspection. Each direction waits for
//! the receiver, so it buffers at most one message.

use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use futures::stream::{SplitSink, SplitStream};
use futures::{SinkExt, StreamExt};
use paxoskv_links::runtime::spawn;
use paxoskv_links::{CloseCode, Goodbye};
use tokio::pin;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::{Bytes, Message};

use super::hub::Hub;
use super::socket::{Socket, close_message, cut_off};
use super::upgrade::{Admitted, Denied, Upgraded, admit, denied, overloaded};
use crate::relay::Name;

/// Validates an upgrade request and authenticates its relay name.
fn check(hub: &Hub, request: &mut Request, name: &str) -> Result<(Admitted, Name), Denied> {
    let admitted = admit(hub, request)?;
    let name = name.parse::<Name>().ok().filter(|name| name.is_of(hub.config.secret.as_ref()));
    let reason = "this relay name does not belong to a member of this cluster";
    Ok((admitted, name.ok_or_else(|| denied(StatusCode::FORBIDDEN, reason))?))
}

/// Handles a request to wait at this relay.
pub(super) async fn wait(
    State(hub): State<Arc<Hub>>,
    Path(name): Path<String>,
    mut request: Request,
) -> Result<Response, Denied> {
    let (admitted, name) = check(&hub, &mut request, &name)?;
    let Some(place) = hub.waiting.place() else {
        return Err(overloaded(&hub, "this relay has no free slots"));
    };
    let (answer, upgraded) = admitted.grant();
    spawn(async move {
        if let Some(socket) = open(&hub, upgraded).await {
            wait_for_dialer(&hub, name, socket).await;
        }
        drop(place);
    });
    Ok(answer)
}

/// Handles a request to connect to a waiting node.
pub(super) async fn dial(
    State(hub): State<Arc<Hub>>,
    Path(name): Path<String>,
    mut request: Request,
) -> Result<Response, Denied> {
    let (admitted, name) = check(&hub, &mut request, &name)?;
    let Some(waiting) = hub.waiting.take(name) else {
        return Err(denied(StatusCode::SERVICE_UNAVAILABLE, "no node with that name is at this relay"));
    };
    let (answer, upgraded) = admitted.grant();
    spawn(async move {
        if let Some(socket) = open(&hub, upgraded).await
            && let Err(socket) = waiting.send(socket)
        {
            turn_back(&hub, socket).await;
        }
    });
    Ok(answer)
}

async fn open(hub: &Hub, upgraded: Upgraded) -> Option<Socket> {
    timeout(hub.settings().handshake_timeout, upgraded.socket(hub)).await.ok()?.ok()
}

async fn wait_for_dialer(hub: &Hub, name: Name, mut socket: Socket) {
    let (sender, mut dialer) = oneshot::channel();
    let key = hub.waiting.enter(name, sender);
    // Keepalive for the waiting node and any middleboxes.
    let mut ping = tokio::time::interval(hub.config.relay_ping_interval);
    let dialer = loop {
        tokio::select! {
            dialer = &mut dialer => break dialer.ok(),
            message = socket.next() => match message {
                Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
                _ => break None,
            },
            _ = ping.tick() => if socket.send(Message::Ping(Bytes::new())).await.is_err() {
                break None;
            },
            () = hub.links.stopped() => break None,
        }
    };
    hub.waiting.leave(&key);
    let Some(dialer) = dialer else { return };
    if socket.send(Message::Binary(Bytes::new())).await.is_ok() {
        join(hub, socket, dialer).await;
    } else {
        turn_back(hub, dialer).await;
    }
}

/// Disconnects a dialer whose target has disconnected in the meantime.
async fn turn_back(hub: &Hub, dialer: Socket) {
    let goodbye = Goodbye::new(CloseCode::Leaving, "the target node has left the relay");
    cut_off(dialer, &goodbye, hub.settings().flush_timeout).await;
}

/// Forwards messages in both directions until one side disconnects.
async fn join(hub: &Hub, mut a: Socket, mut b: Socket) {
    a.get_mut().open();
    b.get_mut().open();
    let ((to_a, from_a), (to_b, from_b)) = (a.split(), b.split());
    let (there, back) = (pass_on(from_a, to_b), pass_on(from_b, to_a));
    pin!(there, back);
    // When one direction ends, allow time for a reply to its last message.
    let patience = hub.settings().flush_timeout;
    tokio::select! {
        () = &mut there => drop(timeout(patience, back).await),
        () = &mut back => drop(timeout(patience, there).await),
        () = hub.links.stopped() => {}
    }
}

async fn pass_on(mut from: SplitStream<Socket>, mut to: SplitSink<Socket, Message>) {
    loop {
        let message = match from.next().await {
            Some(Ok(message @ (Message::Binary(_) | Message::Close(Some(_))))) => message,
            Some(Ok(Message::Ping(_) | Message::Pong(_))) => continue,
            _ => close_message(&Goodbye::faulty("the relayed peer disconnected")),
        };
        let last = message.is_close();
        if to.send(message).await.is_err() || last {
            return;
        }
    }
}
