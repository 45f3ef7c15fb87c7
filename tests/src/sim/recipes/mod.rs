//! Whole nodes in virtual time, whose clients take, try, share and steal one lock.
//!
//! The recipes are above the replica, so these runs use the real handle and driver. Frames are lost and reordered,
//! nodes are cut off or crash, and requests are cancelled or time out. The checks:
//!
//! * Conflicting holders never hold the lock at the same time, unless a thief was at work.
//! * Fencing tokens are unique and rise, also when the lock is stolen.
//! * A holder that was deposed learns of it, and every request returns once the faults are over.
//!
//! From [`TTL_RECIPES`] on, most requests use TTL sessions, and other clients increment a counter.

mod counter;
mod holders;
mod network;

use std::cell::{Cell, RefCell};
use std::future::IntoFuture;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use futures::FutureExt;
use futures::executor::{LocalPool, LocalSpawner};
use futures::future::{AbortHandle, Either, abortable, select};
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::recipes::{Lock, LockGuard};
use paxoskv_core::{Cluster, Error, Session, Timer};

use super::Report;
use super::clock::Clock;
use super::dice::Dice;
use super::plan::TTL_RECIPES;
use counter::Counter;
use holders::{Holders, Mode};
use network::{Network, Port};

/// Three seats and an observer.
const NODES: usize = 4;

const FAULTS_END: Duration = Duration::from_secs(5);

/// An observer sends a lost request for a lock again after 30 s, and a client makes several requests.
const DEADLINE: Duration = Duration::from_secs(300);

const TTL: Duration = Duration::from_secs(2);

/// What the tasks of a run share.
struct Run {
    clock: Clock,
    network: Rc<RefCell<Network>>,
    spawner: LocalSpawner,
    stores: [MemoryStorage; NODES],
    nodes: RefCell<[Option<(Cluster, AbortHandle)>; NODES]>,
    holders: RefCell<Holders>,
    counter: RefCell<Counter>,
    has_ttls: bool,
    /// Sessions that outlive the claims made through them.
    sessions: RefCell<Vec<Session>>,
    /// Tasks that have to finish.
    running: Cell<usize>,
    failure: RefCell<Option<String>>,
    trace: bool,
}

/// Runs the schedule of one seed.
pub(super) fn run(seed: u64, trace: bool) -> Result<Report, String> {
    let (mut pool, mut dice) = (LocalPool::new(), Dice::new(seed));
    let run = Rc::new(Run {
        clock: Clock::default(),
        network: Rc::new(RefCell::new(Network::new(Dice::new(!seed), NODES))),
        spawner: pool.spawner(),
        stores: Default::default(),
        nodes: RefCell::default(),
        holders: RefCell::default(),
        counter: RefCell::default(),
        has_ttls: seed >= TTL_RECIPES,
        sessions: RefCell::default(),
        running: Cell::new(0),
        failure: RefCell::default(),
        trace,
    });
    (0..NODES).try_for_each(|node| run.restart(node, &mut dice))?;
    let mut modes =
        vec![Mode::Wait, Mode::Try, Mode::WaitShared, Mode::WaitShared, Mode::TryShared, Mode::Steal];
    modes.retain(|_| dice.chance(700));
    for _ in 0..dice.between(2, 5) {
        run.spawn(run.clone().client(Dice::new(dice.below(u64::MAX)), modes.clone()));
    }
    if run.has_ttls {
        (0..3).for_each(|_| run.spawn(run.clone().count(Dice::new(dice.below(u64::MAX)))));
    }
    let fault_chance = dice.one_of([0, 30, 100]);
    let mut steps = run.until_done(&mut pool, &mut dice, fault_chance)?;
    if run.has_ttls {
        run.spawn(run.clone().check_total(dice.index(NODES)));
        steps += run.until_done(&mut pool, &mut dice, 0)?;
    }
    run.spawn(run.clone().rob_idle_holder(Dice::new(dice.below(u64::MAX))));
    steps += run.until_done(&mut pool, &mut dice, 0)?;
    let (tokens, now) = (run.holders.borrow().tokens(), run.clock.now());
    Ok(Report {
        digest: BuildHasherDefault::<DefaultHasher>::default().hash_one((&tokens, now, steps)),
        steps,
        answered: tokens.iter().flatten().count(),
        operations: tokens.len(),
        seconds: now.as_secs(),
        paths: super::paths::Taken::default(),
    })
}

impl Run {
    fn spawn(self: &Rc<Self>, task: impl Future<Output = Result<(), String>> + 'static) {
        let run = self.clone();
        run.running.set(run.running.get() + 1);
        let task = task.map(move |result| match result {
            Ok(()) => run.running.set(run.running.get() - 1),
            Err(why) => *run.failure.borrow_mut() = Some(why),
        });
        self.spawner.spawn_local(task).unwrap_or_else(|_| unreachable!("the pool outlives the run"));
    }

    /// Crashes a node if it runs, and starts it with the same store.
    fn restart(&self, node: usize, dice: &mut Dice) -> Result<(), String> {
        self.nodes.borrow()[node].iter().for_each(|(_, driver)| driver.abort());
        self.network.borrow_mut().disconnect(node);
        let builder = Cluster::builder("simulated")
            .storage(self.stores[node].clone())
            .transport(Port { network: self.network.clone(), node })
            .timer(self.clock.clone())
            .entropy(dice.bytes());
        let builder =
            u8::try_from(node).into_iter().filter(|seat| *seat > 0).fold(builder, |b, seat| b.seat(seat));
        let (cluster, driver) = builder.build().map_err(|e| e.to_string())?;
        let (driver, handle) = abortable(driver);
        self.nodes.borrow_mut()[node] = Some((cluster, handle));
        self.spawner.spawn_local(driver.map(drop)).map_err(|e| e.to_string())
    }

    /// Moves time on until all clients are done, and returns the number of steps. Every 100 ms, links come back and
    /// there may be a fault.
    fn until_done(&self, pool: &mut LocalPool, dice: &mut Dice, fault_chance: u64) -> Result<u64, String> {
        let (mut tick, deadline, mut steps) = (self.clock.now(), self.clock.now() + DEADLINE, 0);
        while self.running.get() > 0 {
            let arrival = self.network.borrow().next_arrival();
            let now = self.clock.advance(arrival.unwrap_or(tick).min(tick));
            self.network.borrow_mut().now = now;
            if now >= tick {
                tick += Duration::from_millis(100);
                self.network.borrow_mut().connect();
                if now >= FAULTS_END {
                    self.network.borrow_mut().loss = 0;
                } else if dice.chance(fault_chance) {
                    self.fault(dice)?;
                }
            }
            self.network.borrow_mut().deliver();
            pool.run_until_stalled();
            steps += 1;
            self.failure.take().map_or(Ok(()), Err)?;
            if now >= deadline {
                return Err(format!("{} clients are not done long after the last fault", self.running.get()));
            }
        }
        Ok(steps)
    }

    fn fault(&self, dice: &mut Dice) -> Result<(), String> {
        let node = dice.index(NODES);
        if dice.chance(400) {
            self.log(format_args!("node {node} restarts"));
            return self.restart(node, dice);
        }
        let until = self.clock.now() + Duration::from_millis(dice.between(100, 5_000));
        self.log(format_args!("node {node} receives nothing until {until:?}"));
        self.network.borrow_mut().deaf = Some((node, until));
        Ok(())
    }

    fn log(&self, line: std::fmt::Arguments<'_>) {
        if self.trace {
            println!("{:>9} {line}", self.clock.now().as_micros());
        }
    }

    async fn client(self: Rc<Self>, mut dice: Dice, modes: Vec<Mode>) -> Result<(), String> {
        for _ in 0..4 {
            self.clock.sleep(dice.below(300_000)).await;
            let mode = dice.pick(&modes).unwrap_or(Mode::Wait);
            let longest = dice.one_of([10_000, 100_000, 1_000_000]);
            let give_up = dice.chance(300).then(|| (dice.below(longest), dice.chance(500)));
            let Some((at, guard)) = self.request(dice.index(NODES), mode, give_up).await? else { continue };
            self.clock.sleep(dice.below(longest)).await;
            if self.holders.borrow().is_deposed(at) {
                guard.lost().await;
            }
            self.log(format_args!("request {at} lets go"));
            if let Some(guard) = Rc::into_inner(guard).filter(|_| dice.chance(500)) {
                guard.release().await.or_else(expected)?;
            }
        }
        Ok(())
    }

    /// Whatever came before, the lock can be taken, a thief gets it from a holder that never lets go, and that holder
    /// learns of it.
    async fn rob_idle_holder(self: Rc<Self>, mut dice: Dice) -> Result<(), String> {
        let held = self.request(dice.index(NODES), dice.one_of([Mode::Wait, Mode::WaitShared]), None).await?;
        let stolen = self.request(dice.index(NODES), Mode::Steal, None).await?;
        let ((_, held), _stolen) = held.zip(stolen).ok_or("a request without a timeout has failed")?;
        held.lost().await;
        Ok(())
    }

    /// Requests take turns: a TTL session of their own, one that stays open, and the default.
    async fn choose_session(&self, cluster: &Cluster, lock: Lock, request: usize) -> Result<Lock, Error> {
        match self.has_ttls.then_some(request % 3) {
            Some(0) => Ok(lock.ttl(TTL)),
            Some(1) => {
                let session = cluster.open_session().ttl(TTL).await?;
                let lock = lock.bound_to(&session);
                self.sessions.borrow_mut().push(session);
                Ok(lock)
            }
            _ => Ok(lock),
        }
    }

    /// Asks for the lock. `give_up` is a time in microseconds, and whether the request is then cancelled or times out.
    async fn request(
        &self,
        node: usize,
        mode: Mode,
        give_up: Option<(u64, bool)>,
    ) -> Result<Option<(usize, Rc<LockGuard>)>, String> {
        let Some((cluster, _)) = self.nodes.borrow()[node].clone() else { return Ok(None) };
        let at = self.holders.borrow_mut().begin(mode, self.clock.now());
        self.log(format_args!("request {at}: {mode:?} at node {node}, giving up: {give_up:?}"));
        let lock = cluster.lock("lock");
        let take = async |lock| take(self.choose_session(&cluster, lock, at).await?, mode).await;
        let result = match give_up {
            None => take(lock).await,
            Some((after, false)) => take(lock.timeout(Duration::from_micros(after))).await,
            Some((after, true)) => match select(pin!(take(lock)), pin!(self.clock.sleep(after))).await {
                Either::Left((result, _)) => result,
                Either::Right(_) => Ok(None),
            },
        };
        self.log(format_args!(
            "request {at}: {:?}",
            result.as_ref().map(|guard| guard.as_ref().map(LockGuard::token))
        ));
        let guard = match result {
            Err(Error::Unsupported { .. } | Error::LeaseEnded) if self.has_ttls => None,
            result => result.or_else(|error| expected(error).map(|()| None))?.map(Rc::new),
        };
        self.holders.borrow_mut().end(at, self.clock.now(), guard.as_ref())?;
        Ok(guard.map(|guard| (at, guard)))
    }
}

async fn take(lock: Lock, mode: Mode) -> Result<Option<LockGuard>, Error> {
    match mode {
        Mode::Wait => lock.into_future().await.map(Some),
        Mode::Try => lock.try_now().await,
        Mode::WaitShared => lock.shared().await.map(Some),
        Mode::TryShared => lock.shared().try_now().await,
        Mode::Steal => lock.steal().await.map(Some),
    }
}

/// Accepts the errors that crashes and timeouts cause.
fn expected(error: Error) -> Result<(), String> {
    match error {
        Error::Closed | Error::Timeout { .. } | Error::NoQuorum { .. } => Ok(()),
        other => Err(format!("a request fails: {other}")),
    }
}
