//! `/v1/watches`: many watches over one WebSocket, which does not count towards a browser's six connections per host.

use std::collections::HashMap;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Extension, Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use futures::stream::{self, AbortHandle, BoxStream, SelectAll};
use paxoskv_core::codec::Hex;
use paxoskv_transport_ws::Slot;
use serde::Deserialize;
use tokio::time::{Instant, MissedTickBehavior, interval_at};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::handshake::server::create_response_with_body;

use super::feed::{Event, Feed, Subject, state_text};
use super::wire::Wire;
use super::{HEARTBEAT, SILENCE};
use crate::http::Served;
use crate::http::access::Rights;
use crate::http::problem::Problem;
use crate::http::texts::Format;
use crate::json::ordered::{Json, object};

const PROTOCOL: &str = "paxoskv.watch";

/// Upgrades the connection. Browsers cannot set `Authorization` here, so the pass may come as a second subprotocol.
pub(in crate::http::routes) async fn socket(
    State(served): State<Served>,
    Extension(slot): Extension<Arc<Slot>>,
    request: Request,
) -> Result<Response, Problem> {
    let headers = request.headers();
    let lines = headers.get_all(header::SEC_WEBSOCKET_PROTOCOL).iter().filter_map(|line| line.to_str().ok());
    let offered: Vec<_> = lines.flat_map(|line| line.split(',')).map(str::trim).collect();
    let rights = match offered.iter().find(|name| **name != PROTOCOL) {
        Some(pass) => served.access.rights(Some(pass))?,
        None => served.access.of_request(headers)?,
    };
    let Ok(mut response) = create_response_with_body(&request, Body::empty) else {
        let why = "this route needs a WebSocket: use /v1/watch, or make the proxy forward the Upgrade header";
        let problem = Problem::new(StatusCode::UPGRADE_REQUIRED, "InvalidArgument", why);
        return Ok(([(header::UPGRADE, "websocket")], problem).into_response());
    };
    let permit = served.permits.for_socket()?;
    if offered.contains(&PROTOCOL) {
        response.headers_mut().insert(header::SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static(PROTOCOL));
    }
    let upgrade = hyper::upgrade::on(request);
    tokio::spawn(async move {
        let Ok(upgraded) = upgrade.await else { return };
        let (expiry, eviction) = (rights.expiry(), slot.eviction.clone());
        let mut socket = Wire::new(upgraded, slot).await;
        let watches = Watches { served, rights, events: SelectAll::new(), open: HashMap::new() };
        // These also interrupt a send that waits for the client.
        tokio::select! {
            biased;
            () = eviction.wait() => return,
            () = expiry => {}
            _ = watches.serve(&mut socket) => {}
        }
        socket.close().await;
        drop(permit);
    });
    Ok(response)
}

/// A client's message, which opens or cancels the watch with the number `watch`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Command {
    watch: u64,
    key: Option<String>,
    prefix: Option<String>,
    bucket: Option<String>,
    last: Option<String>,
    #[serde(default)]
    cancel: bool,
}

/// The watches of one socket.
struct Watches {
    served: Served,
    rights: Rights,
    events: SelectAll<BoxStream<'static, (u64, Event)>>,
    open: HashMap<u64, AbortHandle>,
}

impl Watches {
    /// Serves the client until it leaves or falls silent, or the node stops.
    async fn serve(mut self, socket: &mut Wire) -> Option<()> {
        let mut stopped = self.served.cluster.statuses().count();
        let mut heard = Instant::now();
        let mut heartbeats = interval_at(heard + HEARTBEAT, HEARTBEAT);
        heartbeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let cluster = self.served.cluster.id().map(|id| Hex(&id.0).to_string());
        socket.send(object!({ "event": "ready", "cluster": cluster })).await?;
        loop {
            let reply = tokio::select! {
                _ = &mut stopped => return None,
                Some((watch, event)) = self.events.next() => {
                    self.forward(socket, watch, event).await?;
                    None
                }
                message = socket.receive() => {
                    heard = Instant::now();
                    match message? {
                        Message::Close(_) => return None,
                        Message::Ping(_) | Message::Pong(_) => None,
                        message => self.receive(&message.into_data()),
                    }
                }
                _ = heartbeats.tick() => {
                    if heard.elapsed() > SILENCE {
                        return None;
                    }
                    // Browsers answer pings, but hide them from scripts.
                    socket.ping().await?;
                    Some(object!({ "event": "heartbeat" }))
                }
            };
            if let Some(reply) = reply {
                socket.send(reply).await?;
            }
        }
    }

    /// Executes a message, and returns the reply if that fails.
    fn receive(&mut self, message: &[u8]) -> Option<Json> {
        match serde_json::from_slice::<Command>(message) {
            Ok(command) => self.execute(&command).err().map(|problem| failure(Some(command.watch), &problem)),
            Err(error) => Some(failure(None, &Problem::invalid(format!("invalid message: {error}")))),
        }
    }

    fn execute(&mut self, command: &Command) -> Result<(), Problem> {
        let watch = command.watch;
        self.cancel(watch);
        let subject = match command {
            Command { key: Some(key), prefix: None, cancel: false, .. } => Subject::Key(key, 0),
            Command { key: None, prefix: Some(prefix), cancel: false, .. } => Subject::Prefix(prefix),
            Command { key: None, prefix: None, bucket: None, last: None, cancel: true, .. } => return Ok(()),
            _ => return Err(Problem::invalid("give either key or prefix, or only cancel")),
        };
        let bucket = command.bucket.as_deref().unwrap_or_default();
        let feed = Feed::open(&self.served, &self.rights, bucket, subject, command.last.as_deref())?;
        // Every watch starts with a quorum event, which also confirms it.
        let events = stream::iter(feed.has_quorum.then_some(Event::Quorum(true))).chain(feed.events);
        let (events, handle) = stream::abortable(events.map(move |event| (watch, event)));
        self.events.push(events.boxed());
        self.open.insert(watch, handle);
        Ok(())
    }

    fn cancel(&mut self, watch: u64) {
        if let Some(handle) = self.open.remove(&watch) {
            handle.abort();
        }
    }

    /// States are converted only here, one at a time, so a client that does not read holds at most one text.
    async fn forward(&mut self, socket: &mut Wire, watch: u64, event: Event) -> Option<()> {
        let message = match event {
            Event::State(key, state) => {
                let write = |id: &str, data: &Json| format!(r#""event":"state","id":"{id}","data":{data}}}"#);
                let shared = state_text(&self.served.texts, key, state, Format::Message, write).await;
                return socket.send_text(&format!(r#"{{"watch":{watch},"#), shared).await;
            }
            Event::Notice(name, data) => object!({ "watch": watch, "event": name, "data": data }),
            Event::Quorum(has) => {
                object!({ "watch": watch, "event": "quorum", "data": object!({ "quorum": has }) })
            }
            Event::Failed(error) => {
                self.cancel(watch);
                failure(Some(watch), &error.into())
            }
        };
        self.served.texts.pacer.admit(0).await;
        socket.send(message).await
    }
}

fn failure(watch: Option<u64>, problem: &Problem) -> Json {
    object!({ "watch": watch, "event": "error", "data": problem.to_json() })
}
