//! `/v1/watches`: many watches over one WebSocket, which does not count towards a browser's six connections per host.

use std::collections::HashMap;
use std::pin::pin;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::State;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures::stream::{self, AbortHandle, BoxStream, SelectAll};
use futures::{SinkExt, StreamExt};
use paxoskv_core::codec::Hex;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use tokio::time::{Instant, MissedTickBehavior, interval_at, timeout};

use super::HEARTBEAT;
use super::feed::{Event, Feed, Subject, is_id};
use crate::http::Served;
use crate::http::access::Rights;
use crate::http::problem::Problem;

const PROTOCOL: &str = "paxoskv.watch";

/// The size limit of a client's message, in bytes. A request's URL has the same.
const MAX_MESSAGE: usize = 64 << 10;

/// The initial size of the read buffer, in bytes. The default would cost 128 KiB per client.
const READ_BUFFER: usize = 1 << 10;

/// How long a client may leave a message unread, or pings unanswered.
const SILENCE: Duration = Duration::from_secs(60);

/// Upgrades the connection. Browsers cannot set `Authorization` here, so the pass may come as a second subprotocol.
pub(in crate::http) async fn socket(
    State(served): State<Served>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, Problem> {
    let lines = headers.get_all(header::SEC_WEBSOCKET_PROTOCOL).iter().filter_map(|line| line.to_str().ok());
    let rights = match lines.flat_map(|line| line.split(',')).find(|name| name.trim() != PROTOCOL) {
        Some(pass) => served.access.rights(Some(pass))?,
        None => served.access.of_request(&headers)?,
    };
    let Ok(upgrade) = upgrade else {
        let why = "this route needs a WebSocket: use /v1/watch, or make the proxy forward the Upgrade header";
        let problem = Problem::new(StatusCode::UPGRADE_REQUIRED, "InvalidArgument", why);
        return Ok(([(header::UPGRADE, "websocket")], problem).into_response());
    };
    let permit = served.room.for_socket()?;
    let upgrade = upgrade.protocols([PROTOCOL]).read_buffer_size(READ_BUFFER);
    let upgrade = upgrade.max_message_size(MAX_MESSAGE).max_frame_size(MAX_MESSAGE);
    Ok(upgrade.on_upgrade(|mut socket| async move {
        Watches { served, rights, events: SelectAll::new(), open: HashMap::new() }.serve(&mut socket).await;
        timeout(HEARTBEAT, socket.close()).await.ok();
        drop(permit);
    }))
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
    /// Serves the client until it leaves or falls silent, its pass expires, or the node stops.
    async fn serve(mut self, socket: &mut WebSocket) -> Option<()> {
        let mut expiry = pin!(self.rights.expiry());
        let mut stopped = self.served.cluster.statuses().count();
        let mut heard = Instant::now();
        let mut heartbeats = interval_at(heard + HEARTBEAT, HEARTBEAT);
        heartbeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let cluster = self.served.cluster.id().map(|id| Hex(&id.0).to_string());
        send(socket, json!({ "event": "ready", "cluster": cluster }).to_string().into()).await?;
        loop {
            let reply = tokio::select! {
                () = &mut expiry => return None,
                _ = &mut stopped => return None,
                Some((watch, event)) = self.events.next() => Some(self.describe(watch, event)),
                message = socket.recv() => {
                    heard = Instant::now();
                    match message?.ok()? {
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
                    send(socket, Message::Ping(Bytes::new())).await?;
                    Some(json!({ "event": "heartbeat" }))
                }
            };
            if let Some(reply) = reply {
                send(socket, reply.to_string().into()).await?;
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
            Command { last: Some(last), .. } if !is_id(last) => {
                return Err(Problem::invalid("last is not an event's ID"));
            }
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

    fn describe(&mut self, watch: u64, event: Event) -> Json {
        match event {
            Event::State { id, data } => json!({ "watch": watch, "event": "state", "id": id, "data": data }),
            Event::Quorum(has) => json!({ "watch": watch, "event": "quorum", "data": { "quorum": has } }),
            Event::Failed(error) => {
                self.cancel(watch);
                failure(Some(watch), &error.into())
            }
        }
    }
}

fn failure(watch: Option<u64>, problem: &Problem) -> Json {
    json!({ "watch": watch, "event": "error", "data": problem.to_json() })
}

async fn send(socket: &mut WebSocket, message: Message) -> Option<()> {
    timeout(SILENCE, socket.send(message)).await.ok()?.ok()
}
