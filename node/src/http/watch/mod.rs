//! Watches, as server-sent events or over a WebSocket (`docs/reference/http-watches.md`).

mod events;
mod feed;
mod socket;

use std::time::Duration;

pub(super) use events::{many, one};
pub(super) use socket::socket;

/// The longest silence on a connection. Heartbeats keep proxies from closing it, and let clients notice a dead one.
const HEARTBEAT: Duration = Duration::from_secs(15);
