//! Warns if the application stops polling its swarm.
//!
//! A connection stops once the swarm has a few unread events from it. A call that is awaited in the swarm's loop then
//! waits for a reply that cannot arrive, and no behaviour can prevent that.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::select;
use paxoskv_links::runtime::{Instant, sleep_until, timeout};
use tokio::sync::oneshot;

use super::hub::Hub;
use super::report::Report;

const INTERVAL: Duration = Duration::from_secs(1);

/// The intervals without an answer before a warning. They are counted singly, so a pause of the whole process is one.
const STALLED: u32 = 5;

/// Runs until the transport or the behaviour is dropped.
pub(super) async fn run(hub: Arc<Hub>) {
    select(pin!(probe(&hub)), pin!(hub.links.stopped())).await;
}

async fn probe(hub: &Hub) {
    loop {
        sleep_until(Instant::now() + INTERVAL).await;
        let (probe, mut answer) = oneshot::channel();
        hub.report(Report::Probe(probe));
        for waited in 1_u32.. {
            match timeout(INTERVAL, &mut answer).await {
                Ok(Ok(())) => break,
                Ok(Err(_)) if hub.links.is_leaving() => return,
                Ok(Err(_)) => return tracing::warn!("the swarm has been dropped, so this node has no links"),
                Err(_) if waited == STALLED => tracing::warn!(
                    "the swarm has not been polled for {:?}, so calls may hang: never await a call in the swarm's \
                     loop, but spawn it",
                    INTERVAL * STALLED
                ),
                Err(_) => {}
            }
        }
    }
}
