//! The timing of `lock --ttl`. The next holder can start when the TTL has passed, so the command must stop earlier.

use std::pin::pin;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv::codec::Quoted;
use paxoskv::{Cluster, Session};
use tokio::time::{Instant, sleep, timeout};
use tracing::error;

use crate::client::deadline::TIMEOUT;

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
/// A slow quorum gets the whole TTL.
pub(super) async fn release(cluster: &Cluster, session: Session, name: &str) {
    let expiry = Instant::now() + session.ttl().unwrap_or_default();
    let has_quorum =
        || cluster.statuses().next().now_or_never().flatten().is_some_and(|status| status.quorum);
    let closed = wait_while(session.close(), TIMEOUT, || Instant::now() < expiry && has_quorum()).await;
    if !matches!(closed, Some(Ok(()))) {
        error!("cannot release the lock {}; it becomes free when its TTL has passed", Quoted(name));
    }
}

/// Gives `work` one period, and another for as long as that `is_useful`.
async fn wait_while<F: Future>(work: F, period: Duration, is_useful: impl Fn() -> bool) -> Option<F::Output> {
    let mut work = pin!(work);
    loop {
        let output = timeout(period, &mut work).await.ok();
        if output.is_some() || !is_useful() {
            return output;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_release_is_awaited_only_while_that_is_useful() {
        let period = Duration::from_millis(1);
        assert_eq!(wait_while(sleep(200 * period), period, || true).await, Some(()));
        assert_eq!(wait_while(std::future::pending::<()>(), period, || false).await, None);
    }
}
