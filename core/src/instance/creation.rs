//! Waiting for a cluster, and creating it if every listed instance agrees.
//!
//! Paxos decides the bootstrap, but only among stores that keep their votes. Directories can be lost, so each *attempt*
//! has new stores, and no two attempts run at the same time:
//!
//! 1. An instance that has seen all reports stops its node. Unless the store has a cluster, it agrees to the attempt.
//! 2. Once all have agreed, each discards its store. Only now is it certain that no store has a cluster, so an instance
//!    with a weak secret fails here.
//! 3. Once no old store is left, the first instances start nodes that may bootstrap. If they are elastic, the very first
//!    writes the store of a cluster of one instead, whose tokens start from the clock, and that cluster then grows.
//!
//! A restart changes an instance's nonce, and so begins a new attempt. So does abandoning an attempt, which therefore
//! never comes back. An instance remembers the first seats of its attempts, and agrees to no other while one of them
//! may still be running elsewhere, or while most of them have lost their directories.

use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt;
use futures::future::{Either, select};
use futures::stream::FuturesUnordered;

use super::discovery::{Answer, Everyone};
use super::pacing::{FAST_INTERVAL, Pacing, Pause};
use super::record::Founder;
use super::report::{Report, Since};
use super::running::{Instance, Stop};
use super::timeouts::{Timeouts, within};
use super::{Host, Network, Node, reasons};
use crate::api::Cluster;
use crate::replica::FirstStore;
use crate::settings::millis;
use crate::timer::Timer;
use crate::transport::weak_secret;
use crate::types::{Error, Seat};

/// How long an instance with a weak secret still answers, so that its peers see the agreement and fail too.
const REFUSAL_DELAY: Duration = Duration::from_secs(2);

/// The result of a round.
enum Progress {
    Exists,
    /// What the instance waits for.
    Blocked(String),
    Creating,
    WeakSecret,
}

impl<H: Host, N: Network, C: Timer> Instance<'_, H, N, C> {
    /// Returns once the cluster exists, and the record says so.
    pub(super) async fn find_cluster(&mut self) -> Result<(), Stop> {
        let (mut timeouts, mut pacing) = (Timeouts::default(), Pacing::default());
        loop {
            let (waits_for, pause) = match self.round(&mut timeouts, &mut pacing).await? {
                Progress::Exists => break,
                Progress::Blocked(waits_for) => (waits_for, pacing.while_blocked()),
                Progress::Creating => (reasons::CREATION.into(), pacing.while_creating(self.node.is_some())),
                Progress::WeakSecret => {
                    if self.report.attempt.len() > 1 {
                        self.wait(pending::<()>(), REFUSAL_DELAY).await?;
                    }
                    return Err(weak_secret().into());
                }
            };
            self.show(None, Some(waits_for));
            match self.pause(pause, &mut pacing).await? {
                None => {}
                Some(Error::Refused { .. } | Error::Removed { .. }) if self.abandon_attempt().await => break,
                Some(Error::Refused { .. } | Error::Removed { .. }) => {}
                Some(error) => return Err(error.into()),
            }
        }
        if !self.report.has_cluster && self.report.attempt.contains(&self.report.nonce) && self.node.is_some()
        {
            self.details.since = Some(Since { unix_ms: millis(self.io.timer.unix()), is_creation: true });
        }
        self.warn_of_unused_backup();
        self.update(|record| record.has_cluster = true).await?;
        self.report.has_cluster = true;
        Ok(())
    }

    /// Waits until another round is due. Returns the reason if the node has ended.
    async fn pause(&self, pause: Pause, pacing: &mut Pacing) -> Result<Option<Error>, Stop> {
        let before = self.io.responder.read(|shared| shared.visits);
        let arrival = async {
            self.io.responder.until(|now| (now.visits - before > pause.usual_visits).then_some(())).await;
            pacing.interrupted();
        };
        let (ended, arrival, created) = (pin!(self.node_ended()), pin!(arrival), pin!(self.follow_node()));
        Ok(match self.wait(select(ended, select(arrival, created)), pause.limit).await? {
            Some(Either::Left((error, _))) => Some(error),
            Some(Either::Right(_)) | None => None,
        })
    }

    /// Resolves once the node is in a cluster, and the observer has learned of it.
    async fn follow_node(&self) {
        let Some(node) = &self.node else { return pending().await };
        self.until_in_cluster(node.cluster()).await;
        self.client.dial(&self.report.peers);
        self.until_in_cluster(self.client.cluster()).await;
    }

    async fn until_in_cluster(&self, node: &Cluster) {
        let mut statuses = node.statuses();
        while node.id().is_none() {
            // The ID may be published after the last change of the status.
            if within(&self.io.timer, statuses.next(), FAST_INTERVAL).await == Some(None) {
                return pending().await;
            }
        }
    }

    async fn round(&mut self, timeouts: &mut Timeouts, pacing: &mut Pacing) -> Result<Progress, Stop> {
        let was_open = self.record.is_some();
        self.open().await?;
        if self.report.has_cluster {
            return Ok(Progress::Exists);
        }
        if let Some(seat) = self.claim().filter(|_| !was_open) {
            // The store may have learned of the cluster just before a crash, or have been made with a seat number.
            self.start_node(seat, None).await?;
        }
        let failure = self.resolve(Duration::MAX).await?;
        if let Some(node) = &self.node {
            node.dial(&self.report.peers);
            if node.cluster().id().is_some() {
                self.client.dial(&self.report.peers);
            }
        }
        // An observer learns only of a cluster that is durable at a seat.
        if self.client.cluster().id().is_some() {
            return Ok(Progress::Exists);
        }
        if let Some(why) = failure {
            return Ok(Progress::Blocked(reasons::addresses(&why)));
        }
        let answers = self.wait(self.ask_all(timeouts), Duration::MAX).await?.unwrap_or_default();
        let is_invited = self.io.responder.read(|shared| shared.is_invited);
        if is_invited || answers.iter().any(|answer| self.proves_cluster(answer)) {
            return Ok(Progress::Exists);
        }
        let reports = answers.iter().filter_map(|(_, answer)| answer.as_ref().ok());
        pacing.answered(reports.clone().filter(|its| its.nonce != self.report.nonce).count());
        let withdrawn = reports.filter(|its| its.details.is_leaving && !its.has_old_store);
        let withdrawn: Vec<_> = withdrawn.map(|report| report.directory).collect();
        let is_void =
            |founders: &Vec<Founder>| matches!(&founders[..], [only] if withdrawn.contains(&only.directory));
        self.update(|record| record.founders.retain(|founders| !is_void(founders))).await?;
        // Its node must not form a quorum with the stores of another attempt, even if some instance is missing.
        let is_newcomer = |report: &Report| !self.report.attempt.contains(&report.nonce);
        if self.node.is_some() && answers.iter().any(|(_, answer)| answer.as_ref().is_ok_and(is_newcomer)) {
            return Ok(if self.abandon_attempt().await { Progress::Exists } else { Progress::Creating });
        }
        if !self.plan.may_create {
            return Ok(Progress::Blocked(reasons::existing_cluster(&self.report.peers)));
        }
        let founders = self.record.as_ref().map_or(&[][..], |record| &record.founders);
        match Everyone::check(&self.whole_report(), founders, answers) {
            Ok(everyone) => Ok(self.create(&everyone).await?),
            Err(waits_for) if self.record.is_some() => Ok(Progress::Blocked(waits_for)),
            Err(waits_for) => Ok(Progress::Blocked(format!("{waits_for}; {}", reasons::NO_ADDRESS))),
        }
    }

    fn proves_cluster(&self, (_, answer): &Answer) -> bool {
        answer.as_ref().is_ok_and(|report| report.proves_cluster(&self.report.cluster))
    }

    /// Asks all peers, or as many as it takes to find the cluster.
    async fn ask_all(&self, timeouts: &mut Timeouts) -> Vec<Answer> {
        let (limit, started) = (timeouts.next(), self.io.timer.now());
        let mut asking = FuturesUnordered::new();
        for address in &self.report.peers {
            asking.push(async move {
                (address.clone(), self.io.report_of(address, limit).await.map_err(|why| why.to_string()))
            });
        }
        let mut answers = Vec::new();
        while let Some(answer) = asking.next().await {
            if answer.1.is_ok() {
                timeouts.answered_after(self.io.timer.now().saturating_sub(started));
            }
            let is_enough = self.proves_cluster(&answer);
            answers.push(answer);
            if is_enough {
                break;
            }
        }
        answers
    }

    /// Takes the next step of the [module](self)'s list.
    async fn create(&mut self, everyone: &Everyone) -> Result<Progress, Error> {
        let attempt = everyone.attempt();
        if attempt != self.report.attempt && self.node.is_some() {
            return Ok(if self.abandon_attempt().await { Progress::Exists } else { Progress::Creating });
        }
        let Some(place) = attempt.iter().position(|nonce| *nonce == self.report.nonce) else {
            return Ok(Progress::Creating);
        };
        let restorer = everyone.restorer();
        let size = if self.plan.is_elastic || restorer.is_some() { 1 } else { self.plan.size };
        let founders = everyone.founders(size);
        if attempt != self.report.attempt {
            let add = |all: &mut Vec<_>| all.extend((!all.contains(&founders)).then_some(founders));
            self.update(|record| {
                add(&mut record.founders);
                record.lineage.is_growing = restorer.is_some();
            })
            .await?;
            self.report.attempt = attempt;
            self.publish_report();
        } else if everyone.have_agreed() && self.node.is_none() {
            if self.plan.has_weak_secret && restorer.is_none() {
                return Ok(Progress::WeakSecret);
            }
            self.update(|record| record.founders = vec![founders]).await?;
            let seat = place.checked_sub(restorer.unwrap_or(0)).and_then(|place| Seat::all(size).nth(place));
            if self.claim().is_some() {
                self.discard_store().await?;
            } else if let Some(seat) = seat.filter(|_| !everyone.has_old_store()) {
                self.start_founder(seat).await?;
            }
        }
        Ok(Progress::Creating)
    }

    async fn start_founder(&mut self, seat: Seat) -> Result<(), Error> {
        if self.report.backup.is_some() {
            return self.restore(seat).await;
        }
        if !self.plan.is_elastic {
            return self.start_node(seat, Some(self.plan.size)).await;
        }
        // After a crash, the claim makes the instance open the store, and so find out whether it was written.
        self.update(|record| record.claim = Some(seat)).await?;
        let first = FirstStore::new(&self.report.cluster, &mut self.random, self.io.timer.unix(), None);
        self.host.replace_store(first.records).await?;
        self.start_node(seat, None).await
    }

    /// Stops the node, and returns whether its store belongs to a cluster.
    async fn abandon_attempt(&mut self) -> bool {
        if self.stop_node().await {
            return true;
        }
        (self.report.nonce, self.report.attempt) = (self.random.name(), Vec::new());
        self.publish_report();
        false
    }
}
