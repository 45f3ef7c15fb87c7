//! The timing of `lock --ttl`. The next holder can start when the TTL has passed, so the command must stop earlier.

use std::time::Duration;

use paxoskv::Session;
use tokio::time::{sleep, timeout};
use tracing::error;

use crate::cli::client::deadline::TIMEOUT;

/// The time until the command gets SIGTERM, unless the session is renewed. `None` if it has no TTL.
fn until_terminate(session: &Session) -> Option<Duration> {
    Some(session.time_left()?.saturating_sub(session.ttl()? / 5))
}

/// Likewise for SIGKILL. The rest of the TTL is a margin for a busy machine.
fn until_kill(session: &Session) -> Option<Duration> {
    Some(session.time_left()?.saturating_sub(session.ttl()? / 10))
}

pub(super) fn is_expiring(session: &Session) -> bool {
    until_terminate(session) == Some(Duration::ZERO)
}

/// Waits until the command must stop, and returns the time that it has to exit. Never returns without a TTL.
pub(super) async fn expiring(session: &Session) -> Duration {
    loop {
        match until_terminate(session) {
            None => return std::future::pending().await,
            Some(Duration::ZERO) => return until_kill(session).unwrap_or_default(),
            Some(time) => sleep(time).await,
        }
    }
}

/// Releases the lock by ending its session. This outwaits a failover, because others would otherwise wait for the TTL.
pub(super) async fn release(session: Session, name: &str) {
    if !matches!(timeout(TIMEOUT, session.close()).await, Ok(Ok(()))) {
        error!("cannot release the lock {name:?}; it becomes free when its TTL has passed");
    }
}
