//! Watches, as server-sent events or over a WebSocket.
// See `docs/reference/http.md`.

mod events;
mod feed;
mod socket;
mod wire;

use std::time::Duration;

pub(super) use events::{many, one};
pub(super) use socket::socket;

/// The longest silence on a connection. Heartbeats keep proxies from closing it, and let clients notice a dead one.
const HEARTBEAT: Duration = Duration::from_secs(15);

/// How long a WebSocket's client may go without reading, or leave pings unanswered.
const SILENCE: Duration = Duration::from_secs(60);

/// How long a client has to read the rest of an ended watch before its connection is closed.
const LINGER: Duration = Duration::from_secs(5);
