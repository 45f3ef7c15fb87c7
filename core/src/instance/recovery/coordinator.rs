//! The task that carries out the recoveries for which an instance is asked, one at a time.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures::future::{Either, join_all, select};

use super::LEASE;
use super::survivors::{self, Survivor};
use crate::codec::decode;
use crate::instance::Network;
use crate::instance::record::{Id, Recovered};
use crate::instance::report::Report;
use crate::instance::requests::{RecoveryPlan, Reply, Request};
use crate::instance::responder::{Call, Io, NoAnswer, Order};
use crate::instance::timeouts::within;
use crate::random::Random;
use crate::replica::{Contents, FirstStore};
use crate::storage::Record;
use crate::timer::Timer;

/// How long a recovery waits for an instance's report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);

/// The same for a reply, and for the new cluster's quorum. The instance may have to read a large store first.
const REPLY_TIMEOUT: Duration = Duration::from_secs(120);

/// The pause before another attempt.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// How many attempts may fail. Those that only wait for another recovery do not count.
const MAX_FAILURES: u32 = 3;

/// Why an attempt has ended.
enum Setback {
    /// An instance follows another recovery, or has changed since its report.
    Declined,
    /// Another attempt may succeed.
    Failed(String),
    /// The operator has to decide again.
    Final(String),
}

impl<N: Network, C: Timer> Io<N, C> {
    /// `grace` is how long the instances' own settings let a session last without a quorum.
    pub(in crate::instance) async fn coordinate(&self, mut random: Random, grace: Duration) -> Infallible {
        loop {
            let (call, reply) = self.responder.until(|shared| shared.calls.pop_front()).await;
            let result = match call {
                _ if reply.is_canceled() => continue,
                Call::Plan => self
                    .survivors()
                    .await
                    .and_then(|all| survivors::plan(&all))
                    .map(|plan| Reply::Plan { plan }),
                Call::Recover(plan) => self.recover(&plan, &mut random, grace).await.map(|()| Reply::Done {}),
            };
            reply.send(result.unwrap_or_else(|why| Reply::Failed { why })).ok();
        }
    }

    /// The instances of this name that answer and stay, in the order of their directories.
    ///
    /// Fails if a report is unreadable, because that instance may have a quorum.
    async fn survivors(&self) -> Result<Vec<Survivor>, String> {
        let addresses = self.responder.read(|shared| shared.survey.targets());
        let mut asking = Vec::new();
        for address in &addresses {
            asking.push(self.report_of(address, REPORT_TIMEOUT));
        }
        let answers = join_all(asking).await;
        let (own, has_directory) =
            self.responder.read(|shared| (shared.report.clone(), shared.has_directory));
        let name = own.cluster.clone();
        let mut all = Vec::from_iter(has_directory.then_some(Survivor { address: None, report: own }));
        for (address, report) in addresses.into_iter().zip(answers) {
            if let Err(NoAnswer::Unreadable(why)) = report {
                return Err(format!("cannot recover beside the instance at {address}, because {why}"));
            }
            let is_new = |report: &Report| all.iter().all(|known| known.report.directory != report.directory);
            let report = report.ok().filter(|report| report.cluster == name && is_new(report));
            all.extend(report.map(|report| Survivor { address: Some(address), report }));
        }
        // One that leaves takes no orders, but still shows a quorum.
        all.retain(|survivor| !survivor.report.details.is_leaving || survivor.report.details.has_quorum);
        all.sort_by_key(|survivor| survivor.report.directory);
        Ok(all)
    }

    async fn recover(&self, plan: &RecoveryPlan, random: &mut Random, grace: Duration) -> Result<(), String> {
        let (recovery, mut failures) = (random.name(), 0);
        loop {
            let survivors = self.survivors().await?;
            let result =
                match survivors.iter().find(|survivor| survivor.address.is_none()).or(survivors.first()) {
                    _ if survivors.iter().any(|survivor| survivor.has_moved_on(plan)) => Ok(()),
                    Some(first @ Survivor { address: Some(_), .. }) => self.delegate(first, plan).await,
                    _ => self.attempt(Attempt { recovery, plan, grace }, survivors, random).await,
                };
            match result {
                Ok(()) => return self.await_quorum(plan).await,
                Err(Setback::Declined) => {}
                Err(Setback::Failed(_)) if failures + 1 < MAX_FAILURES => failures += 1,
                Err(Setback::Failed(why)) => {
                    return Err(format!("the recovery has failed: {why}; run it again"));
                }
                Err(Setback::Final(why)) => return Err(why),
            }
            self.sleep(RETRY_AFTER).await;
        }
    }

    /// An instance without a directory cannot hold the new cluster's seat.
    async fn delegate(&self, to: &Survivor, plan: &RecoveryPlan) -> Result<(), Setback> {
        let request = Request::Recover { name: None, plan: plan.clone() };
        match self.send(to, request, Duration::MAX).await {
            Ok(Reply::Failed { why }) => Err(Setback::Final(why)),
            reply => reply.map(drop),
        }
    }

    async fn await_quorum(&self, plan: &RecoveryPlan) -> Result<(), String> {
        let serving = self.responder.until(|shared| {
            let own = &shared.report.details;
            (own.has_quorum && own.cluster.is_some_and(|id| !plan.clusters.contains(&id))).then_some(())
        });
        let why = "the recovered cluster has no quorum yet: see the instances' logs";
        within(&self.timer, serving, REPLY_TIMEOUT).await.ok_or_else(|| why.into())
    }

    async fn attempt(
        &self,
        attempt: Attempt<'_>,
        found: Vec<Survivor>,
        random: &mut Random,
    ) -> Result<(), Setback> {
        attempt.check(&found)?;
        let count = AtomicUsize::new(0);
        let (founding, renewing) =
            (self.found(attempt, &found, &count, random), self.renew(attempt, &found, &count));
        let recovered = match select(pin!(founding), pin!(renewing)).await {
            Either::Left((result, _)) => result?,
            Either::Right((never, _)) => match never {},
        };
        // An instance that misses this finds the new cluster in a report.
        let mut telling = Vec::new();
        for survivor in found.iter().filter(|survivor| survivor.address.is_some()) {
            let request = Request::Follow { recovery: attempt.recovery, recovered: recovered.clone() };
            telling.push(self.send(survivor, request, REPORT_TIMEOUT));
        }
        join_all(telling).await;
        Ok(())
    }

    /// Takes the steps up to the new store. `count` is the number of instances that are sealed so far.
    async fn found(
        &self,
        attempt: Attempt<'_>,
        found: &[Survivor],
        count: &AtomicUsize,
        random: &mut Random,
    ) -> Result<Recovered, Setback> {
        let (mut sealed, mut lengths) = (Vec::new(), Vec::new());
        for survivor in found {
            let (report, length) = self.seal(attempt.recovery, survivor, REPLY_TIMEOUT).await?;
            sealed.push(Survivor { address: survivor.address.clone(), report });
            lengths.push(length);
            count.store(sealed.len(), Relaxed);
        }
        let (plan, sealed_at) = (attempt.check(&sealed)?, self.timer.now());
        let contents = self.merge(&plan, &sealed, &lengths).await?;
        let wait = contents.as_ref().map_or(Duration::ZERO, FirstStore::wait_for_holders);
        self.timer.sleep_until(sealed_at + wait.max(attempt.grace)).await;
        // A lease may have run out, and let another recovery in.
        for survivor in &sealed {
            self.seal(attempt.recovery, survivor, REPLY_TIMEOUT).await?;
        }
        let name = self.responder.read(|shared| shared.report.cluster.clone());
        let FirstStore { cluster, records } =
            FirstStore::new(&name, random, self.timer.unix(), contents.as_ref());
        drop(contents);
        let recovered = Recovered { cluster, replaces: plan.clusters };
        let order = Order::Found { recovery: attempt.recovery, recovered: recovered.clone(), records };
        match self.responder.order(order).await {
            Reply::Done {} => Ok(recovered),
            _ => Err(Setback::Declined),
        }
    }

    /// Returns the survivor's new report, and the length of its records.
    async fn seal(
        &self,
        recovery: Id,
        survivor: &Survivor,
        limit: Duration,
    ) -> Result<(Report, u64), Setback> {
        let request =
            Request::Seal { recovery, directory: survivor.report.directory, cluster: survivor.cluster() };
        match self.send(survivor, request, limit).await? {
            Reply::Sealed { report, length } => {
                Ok((Report::decode(&report).map_err(Setback::Failed)?, length))
            }
            other => Err(unexpected(survivor, other)),
        }
    }

    /// Keeps the leases from running out.
    async fn renew(&self, attempt: Attempt<'_>, found: &[Survivor], count: &AtomicUsize) -> Infallible {
        loop {
            self.sleep(LEASE / 5).await;
            let mut renewing = Vec::new();
            for survivor in &found[..count.load(Relaxed)] {
                renewing.push(self.seal(attempt.recovery, survivor, LEASE / 2));
            }
            join_all(renewing).await;
        }
    }

    async fn merge(
        &self,
        plan: &RecoveryPlan,
        sealed: &[Survivor],
        lengths: &[u64],
    ) -> Result<Option<Contents>, Setback> {
        let mut merged: Option<Contents> = None;
        for (survivor, length) in sealed.iter().zip(lengths) {
            if !survivor.report.details.source().is_some_and(|store| plan.stores.contains(&store.id)) {
                continue;
            }
            let unusable = |why: String| {
                Setback::Final(format!(
                    "cannot use the store of {} ({why}): stop it, and recover",
                    survivor.name()
                ))
            };
            let records = self.fetch(survivor, *length).await?;
            let contents = Contents::read(records).map_err(|error| unusable(error.to_string()))?;
            match &mut merged {
                Some(merged) => merged.add(contents).map_err(|error| unusable(error.to_string()))?,
                None => merged = Some(contents),
            }
        }
        Ok(merged)
    }

    async fn fetch(&self, from: &Survivor, length: u64) -> Result<Vec<Record>, Setback> {
        let mut all = Vec::new();
        while (all.len() as u64) < length {
            let request = Request::Page { directory: from.report.directory, at: all.len() as u64 };
            match self.send(from, request, REPLY_TIMEOUT).await? {
                Reply::Page { bytes } if !bytes.is_empty() => all.extend_from_slice(&bytes),
                other => return Err(unexpected(from, other)),
            }
        }
        decode(&all).map_err(|_| Setback::Failed(format!("the store of {} has changed", from.name())))
    }

    async fn send(&self, to: &Survivor, request: Request, limit: Duration) -> Result<Reply, Setback> {
        let reply = match &to.address {
            Some(address) => self.request(address, &request, limit).await,
            None => within(&self.timer, self.responder.handle(request), limit).await.ok_or(NoAnswer::Silent),
        };
        match reply.map_err(|why| Setback::Failed(format!("{} does not answer ({why})", to.name())))? {
            Reply::Declined {} => Err(Setback::Declined),
            reply => Ok(reply),
        }
    }
}

#[derive(Clone, Copy)]
struct Attempt<'a> {
    recovery: Id,
    /// What the operator has confirmed.
    plan: &'a RecoveryPlan,
    grace: Duration,
}

impl Attempt<'_> {
    /// The plan for these survivors, if it loses nothing more than the confirmed one.
    fn check(self, survivors: &[Survivor]) -> Result<RecoveryPlan, Setback> {
        let plan = survivors::plan(survivors).map_err(Setback::Final)?;
        match self.plan.stores.iter().find(|store| !plan.stores.contains(store)) {
            Some(store) => Err(Setback::Failed(format!("store {store} is no longer among the survivors"))),
            None => Ok(plan),
        }
    }
}

fn unexpected(from: &Survivor, reply: Reply) -> Setback {
    let why = if let Reply::Failed { why } = reply { why } else { "its answer is malformed".into() };
    Setback::Failed(format!("{}: {why}", from.name()))
}
