//! What must finish in bounded time once the faults have healed, or a working quorum has been repaired.

use std::rc::Rc;
use std::time::Duration;

use futures::FutureExt;
use paxoskv_core::recipes::Holding;
use paxoskv_core::{Cluster, Error, SessionState, Timer};

use super::embedded::{Request, Tenure};
use super::network::Fault;
use super::oracle::{Mode, Target};
use super::scenario::SECOND;
use super::{Checked, Run};

/// An observer sends a lost request for a lock again after this long.
const RESEND: u64 = 30 * SECOND;

impl Run {
    fn served_node(&self) -> usize {
        self.pick(&self.scenario.served())
    }

    /// A TTL that leaves time for renewals.
    fn sufficient_ttl(&self) -> u64 {
        SECOND + 12 * self.scenario.phase()
    }

    fn usable_tenure(&self) -> Tenure<'static> {
        match self.chance(600) {
            true => Tenure::Connection,
            false => Tenure::Ttl(self.sufficient_ttl()),
        }
    }

    /// Runs only two of the checks, at once, to keep the schedule short.
    pub(super) async fn check_progress(self: &Rc<Self>) -> Checked {
        let mut checks = vec![
            self.check_counter().boxed_local(),
            self.check_busy_key().boxed_local(),
            self.check_voucher().boxed_local(),
            self.check_deadline().boxed_local(),
            self.check_ttl().boxed_local(),
            self.check_renewal().boxed_local(),
            self.check_dead_holder().boxed_local(),
        ];
        let chosen = [(); 2].map(|()| checks.remove(self.dice.current().index(checks.len())));
        self.clients(chosen).await.map(drop)
    }

    pub(super) async fn succeeds<T>(
        &self,
        what: &str,
        call: impl IntoFuture<Output = Result<T, Error>>,
    ) -> Checked<T> {
        self.bounded(what, 0, call.into_future()).await?.map_err(|error| format!("{what} fails: {error}"))
    }

    /// The first increment may be a put, but the second is a swap.
    pub(super) async fn check_counter(&self) -> Checked {
        let retention = self.scenario.settings().keep_names_for.as_micros() as u64;
        for _ in 0..2 {
            let (node, started) = (self.served_node(), self.clock.micros());
            let mut result = self.bounded("an update", 0, self.increment(node)).await??;
            // A link that a fault has left half open can delay the retry beyond the retention time, once.
            if result.is_none() && self.clock.micros() - started > retention {
                result = self.bounded("an update", 0, self.increment(node)).await??;
            }
            result.ok_or("an update fails")?;
        }
        Ok(self.bounded("a get", 0, self.read_counter(self.served_node())).await??.ok_or("a get fails")?)
    }

    async fn check_voucher(&self) -> Checked {
        let answered =
            self.bounded("a put and its erase", 0, self.redeem_voucher(&self.scenario.served())).await??;
        Ok(answered.ok_or("a put or its erase fails")?)
    }

    async fn check_deadline(&self) -> Checked {
        let (began, time) = (self.clock.micros(), self.below(SECOND + 4 * self.scenario.phase()));
        let put = self.at(self.served_node()).put("deadline", &1).expires_in(Duration::from_micros(time));
        self.succeeds("a put", put.into_future().map(unless_expired)).await?;
        // Deadlines are whole milliseconds.
        self.check_expiry("deadline", (began + time).saturating_sub(2_000), time).await
    }

    async fn check_ttl(&self) -> Checked {
        let (cluster, ttl, began) = (self.at(self.served_node()), self.sufficient_ttl(), self.clock.micros());
        let open = cluster.open_session().ttl(Duration::from_micros(ttl));
        let id = self.succeeds("opening a session", open).await?.detach();
        self.succeeds("a put", cluster.put("ttl", &1).bound_to_peer(id).into_future().map(unless_expired))
            .await?;
        self.check_expiry("ttl", began + ttl, ttl).await
    }

    /// A live client keeps a session whose TTL also leaves time to detect the faults.
    async fn check_renewal(&self) -> Checked {
        let ttl = Duration::from_micros(5 * SECOND + self.sufficient_ttl());
        let session =
            self.succeeds("opening a session", self.at(self.served_node()).open_session().ttl(ttl)).await?;
        let deadline = || self.clock.now() + session.time_left().unwrap_or_default();
        let first = deadline();
        self.until(|| deadline() > first + ttl / 10).await;
        match session.state() {
            state if state == SessionState::default() => Ok(()),
            state => Err(format!("a live client loses its TTL session: {state:?}")),
        }
    }

    async fn check_expiry(&self, key: &str, earliest: u64, lifetime: u64) -> Checked {
        let expiry = async {
            while self.succeeds("a get", self.at(self.served_node()).get(key)).await?.is_some() {
                self.pause(SECOND + self.scenario.phase()).await;
            }
            if self.clock.micros() < earliest { Err(format!("a {key} expires early")) } else { Ok(()) }
        };
        self.bounded(&format!("the expiry of a {key}"), lifetime, expiry).await?
    }

    async fn check_dead_holder(self: &Rc<Self>) -> Checked {
        let (node, request) = (self.scenario.visitor(), Request::waiting(Target::Lock("orphan")));
        self.start(node);
        let _guard = self.must_acquire("a free lock", &self.at(node), request).await?;
        if self.chance(300) {
            self.inject(&[Fault::CannotSend(node)]);
        }
        self.crash(node);
        self.must_acquire("a dead holder's lock", &self.at(self.served_node()), request).await.map(drop)
    }

    async fn must_acquire(&self, what: &str, cluster: &Cluster, request: Request) -> Checked<Rc<Holding>> {
        let (what, extra) = (format!("acquiring {what}"), RESEND + self.sufficient_ttl());
        let granted =
            self.bounded(&what, extra, self.acquire(cluster, request, self.usable_tenure())).await??;
        granted.map(|(_, guard)| guard).ok_or_else(|| format!("{what} fails"))
    }

    /// Every client has released its claims or died, so all are free, although many sessions are still open.
    pub(super) async fn check_all_free(&self) -> Checked {
        let used =
            self.scenario.targets.iter().filter(|target| self.oracle().requests(**target).next().is_some());
        let checks = used.map(async |target| {
            let request = Request::waiting(*target);
            let guard = self.must_acquire("an abandoned lock", &self.at(self.served_node()), request).await?;
            if self.scenario.modes.contains(&Mode::Steal) {
                let theft = Request { mode: Mode::Steal, ..request };
                self.must_acquire("a lock by theft", &self.at(self.served_node()), theft).await?;
                self.bounded("notifying a robbed holder", RESEND, guard.lost()).await?;
            }
            Ok(())
        });
        self.clients(checks).await.map(drop)
    }
}

/// A lease may run out before its put is chosen.
pub(super) fn unless_expired<T>(result: Result<T, Error>) -> Result<(), Error> {
    match result {
        Ok(_) | Err(Error::LeaseEnded) => Ok(()),
        Err(error) => Err(error),
    }
}
