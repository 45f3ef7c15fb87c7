//! The task that maintains a link to one address.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use paxoskv_core::transport::{Event, LinkId};
use paxoskv_links::dialing::{RecentFailures, jittered};
use paxoskv_links::runtime::Runtime;
use paxoskv_links::{Failure, LinkEnd, Redial};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::connect::connect;
use super::hub::{Hub, Path};
use super::link::run;
use super::wait::{dropped, wait};
use crate::address::Address;
use crate::relay::is_relayed;

/// The transport's handle to a dial task.
pub(super) struct Dialed {
    pub(super) since: Instant,
    /// Consecutive failed attempts.
    failures: Arc<AtomicU32>,
    /// Sending cuts the task's current or next delay short. Dropping ends the task at that delay.
    keep: watch::Sender<()>,
}

impl Dialed {
    /// Spawns the dial task, and the task that waits at the relay if that is enabled.
    pub(super) fn start(hub: &Arc<Hub>, runtime: &Runtime, address: Address) -> Self {
        let (keep, kept) = watch::channel(());
        let failures = Arc::new(AtomicU32::new(0));
        if hub.config.wait_at_relays && !is_relayed(&address) {
            runtime.spawn(wait(Arc::clone(hub), address.clone(), kept.clone()));
        }
        let dialer = Dialer { hub: Arc::clone(hub), address, failures: Arc::clone(&failures), kept };
        runtime.spawn(dialer.run());
        Self { since: Instant::now(), failures, keep }
    }

    pub(super) fn redial(&self) {
        self.keep.send_replace(());
    }

    pub(super) fn failures(&self) -> u32 {
        self.failures.load(Ordering::Relaxed)
    }
}

struct Dialer {
    hub: Arc<Hub>,
    address: Address,
    failures: Arc<AtomicU32>,
    kept: watch::Receiver<()>,
}

/// When to dial again.
enum Next {
    /// After a delay that grows with each failure.
    Backoff,
    /// After the longer delay that follows a refusal, or an address that has led to this node. It may move.
    Refused,
    /// As soon as this link is down.
    After(LinkId),
    Never,
}

impl Dialer {
    async fn run(mut self) {
        let mut recent = RecentFailures::default();
        loop {
            if self.hub.links.is_leaving() {
                return;
            }
            let next = if self.hub.is_own(&self.address) { Next::Refused } else { self.once().await };
            let count_failure = || self.failures.fetch_add(1, Ordering::Relaxed);
            let delay = match next {
                Next::Backoff => self.hub.settings().backoff(recent.count(count_failure())),
                Next::Refused => {
                    count_failure();
                    jittered(self.hub.settings().refused_pause)
                }
                Next::After(link) => tokio::select! {
                    () = self.hub.links.until_down(link) => continue,
                    () = dropped(&mut self.kept) => return,
                },
                Next::Never => return,
            };
            match timeout(delay, self.kept.changed()).await {
                Ok(Ok(())) => recent = RecentFailures::default(),
                // The address was evicted, or the transport was dropped.
                Ok(Err(_)) => return,
                Err(_) => {}
            }
        }
    }

    async fn once(&self) -> Next {
        let ready = match connect(&self.hub, &self.address, self.failures()).await {
            Ok(ready) => ready,
            Err(failure) => return self.unreachable(failure).await,
        };
        let up = Instant::now();
        // Reset the count so that the address is not evicted while its link is up.
        let failures = self.failures.swap(0, Ordering::Relaxed);
        let path = if is_relayed(&self.address) { Path::Relayed } else { Path::Direct };
        let end = run(&self.hub, ready, path).await;
        if up.elapsed() < self.hub.settings().backoff_cap {
            self.failures.store(failures, Ordering::Relaxed);
        }
        self.next(end.redial(), &end)
    }

    fn next(&self, redial: Redial, end: &LinkEnd) -> Next {
        match redial {
            Redial::Itself
                if is_relayed(&self.address) || self.address.ip().is_some_and(|ip| ip.is_loopback()) =>
            {
                Next::Never
            }
            Redial::Itself => Next::Refused,
            Redial::Duplicate => match self.hub.links.kept_instead(end) {
                Some(kept) => {
                    self.failures.store(0, Ordering::Relaxed);
                    Next::After(kept)
                }
                // The peer has kept a link that is down here, and will soon notice that.
                None => Next::Backoff,
            },
            Redial::Refused => Next::Refused,
            Redial::Backoff => Next::Backoff,
        }
    }

    fn failures(&self) -> u32 {
        self.failures.load(Ordering::Relaxed)
    }

    async fn unreachable(&self, failure: Failure) -> Next {
        let (refused, reason) = (failure.is_refusal(), failure.reason().to_owned());
        let address = self.address.to_string();
        if refused && self.failures() == 0 {
            tracing::warn!(address, reason, "refused");
        } else {
            tracing::debug!(address, reason, refused, "unreachable");
        }
        let _ = self.hub.links.notify(Event::Unreachable { address, reason, refused }).await;
        if refused { Next::Refused } else { Next::Backoff }
    }
}
