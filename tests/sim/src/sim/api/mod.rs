//! Whole nodes in virtual time, whose clients use only the public API.
//!
//! Clients work while transient faults strike. Then either all faults heal, or only those of one quorum, and every
//! call at a node that reaches that quorum must finish in bounded time. Times are in microseconds.
//!
//! | Module | Subject |
//! |---|---|
//! | `scenario` | The cluster, delays and workload of a seed |
//! | `network`, `nodes`, `faults` | How links, disks and processes fail |
//! | `embedded`, `remote`, `keys` | Clients with guards, with only a session's ID, and with plain keys |
//! | `aged` | The stores with a long past from which some schedules start |
//! | `rolling` | The rolling restart with which some schedules start |
//! | `oracle` | Safety of locks and sessions |
//! | `progress`, `key_rivals`, `lock_rivals`, `idle`, `restore` | The checks at the end |
//! | `bystanders` | Holders and waiters, while another seat is replaced or restarts |
//! | `disk_stalls` | Holders, while disks suddenly stall |
//! | `restarts` | A TTL, while seats keep restarting or are replaced |
//! | `prefix_erase` | An erase by prefix, while writers keep adding keys |
//! | `recovery`, `timing` | The comparison with a new cluster, once faults and load have ended |
//!
//! Clients combine exclusive, shared and counting locks, elections, both kinds of session, releases with and without a
//! token, cancellation, conditional erases and a restore. Some know only a session's ID, like HTTP clients. Faults
//! often strike a node just as it proposes or announces a decision.
//!
//! The oracle sees only what clients were told. Holders must not exceed a limit, tokens must rise, and a session must
//! last its TTL and never return once gone. In the end every lock must be free, although sessions are still open. Some
//! schedules then start rivals for one lock that never stop. Their shares are measured, none may starve, and a request
//! from 150 ms away must finish.
//!
//! Some schedules start with a rolling restart under contended sets, updates and locks.
//!
//! Over a quarter of all schedules have **lasting faults**. One quorum is repaired, possibly during the bootstrap or
//! connected through only one seat, and all other faults stay. Each frame and each sync may also take up to 2 s. At
//! nodes that reach this quorum, puts, swaps, gets and expiries must finish within 20 s plus 50 phases, where a phase
//! is a round trip and two syncs. A dead holder's lock gets its TTL and 30 s more. Slow clusters use the default
//! settings, or longer session times.
//!
//! A third of the schedules start from an aged cluster, with compactions, restarts and replaced seats behind it.
//!
//! **The past must not slow the present.** In the end all faults heal and all clients stop. Five seconds later, every
//! kind of operation is timed on the keys and locks that were used, and compared with a new cluster on the same links
//! and disks. Before that, some schedules have an episode of slow disks or of periodic sets. In others, sets and
//! updates race erases and expiries, and must all succeed.

mod aged;
mod bystanders;
mod disk_stalls;
mod embedded;
mod faults;
mod idle;
mod key_rivals;
mod keys;
mod lock_rivals;
mod network;
mod nodes;
mod oracle;
mod prefix_erase;
mod progress;
mod recovery;
mod remote;
mod restarts;
mod restore;
mod rolling;
mod scenario;
mod sliding;
mod timing;

use std::cell::{Cell, RefCell, RefMut};
use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::pin::pin;
use std::rc::Rc;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::FutureExt;
use futures::executor::LocalSpawner;
use futures::future::{Either, LocalBoxFuture, TryJoinAll, select, try_join, try_join_all};
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::Network;
use paxoskv_core::{Error, Session};

use super::Report;
use super::rates::Measurements;
use super::times::Times;
use aged::Aged;
use keys::Keys;
use network::Conditions;
use nodes::Node;
use oracle::Oracle;
use paxoskv_support::dice::TaskDice;
use paxoskv_support::virtual_time::{VirtualTimer, World};
use scenario::{MS, Pattern, SECOND, Scenario};

/// A call may take this long, for the timeouts that detect faults, plus [`BOUND_PHASES`].
const BOUND: u64 = 20 * SECOND;
const BOUND_PHASES: u64 = 50;

/// The error describes a violation.
type Checked<T = ()> = Result<T, String>;

/// What the tasks of a run share.
struct Run {
    scenario: Scenario,
    clock: VirtualTimer,
    dice: TaskDice,
    network: Network,
    conditions: Arc<Mutex<Conditions>>,
    spawner: LocalSpawner,
    nodes: RefCell<BTreeMap<usize, Node>>,
    oracle: RefCell<Oracle>,
    keys: RefCell<Keys>,
    /// Sessions that outlive their clients.
    open_sessions: RefCell<Vec<Session>>,
    /// Whether the transient faults are over.
    is_settled: Cell<bool>,
    /// Whether the clients' work is over, so that their sessions are no longer renewed.
    is_idle: Cell<bool>,
    times: RefCell<Times>,
    measurements: RefCell<Measurements>,
    violation: RefCell<Option<String>>,
    trace: bool,
}

/// Runs the schedule of one seed.
pub(super) fn run(seed: u64, trace: bool) -> Checked<Report> {
    let scenario = Scenario::new(seed);
    let aged = scenario.past.map(|past| Aged::get(scenario.seats, past)).transpose()?;
    let new = Times::of_new_cluster(&scenario)?;
    Ok(simulate(scenario, seed, aged, trace, async move |run| run.play(new).await)?.1)
}

/// Runs `main` until it returns, or a background task reports a violation.
fn simulate<T: 'static>(
    scenario: Scenario,
    seed: u64,
    aged: Option<&'static Aged>,
    trace: bool,
    main: impl AsyncFnOnce(Rc<Run>) -> Checked<T> + 'static,
) -> Checked<(T, Report)> {
    let mut world = World::with_delay(Duration::ZERO);
    let (clock, start) = (world.timer.clone(), aged.map_or(0, |aged| aged.now));
    clock.jump(Duration::from_micros(start));
    let conditions = Arc::new(Mutex::new(Conditions::new(&scenario, clock.clone(), seed, trace)));
    let hook = conditions.clone();
    world.network.intercept(move |from, to, event| {
        let [from, to] = [from, to].map(|node| node.parse().unwrap_or_default());
        hook.lock().unwrap_or_else(PoisonError::into_inner).transmit(from, to, event)
    });
    let run = Rc::new(Run {
        dice: TaskDice::new(seed),
        network: world.network.clone(),
        conditions,
        spawner: world.spawner(),
        nodes: RefCell::default(),
        oracle: RefCell::new(Oracle::new(clock.clone())),
        keys: RefCell::default(),
        open_sessions: RefCell::default(),
        is_settled: Cell::new(false),
        is_idle: Cell::new(false),
        times: RefCell::default(),
        measurements: RefCell::default(),
        violation: RefCell::default(),
        scenario,
        clock,
        trace,
    });
    let shared = run.clone();
    let main = world.begin(async move {
        if let Some(aged) = aged {
            shared.start_aged(aged).await?;
        }
        main(shared).await
    });
    // Every wait is bounded, so this ends early.
    world.pass_until(Duration::from_secs(1 << 20), || main.is_done() || run.violation.borrow().is_some());
    let (steps, now) = (world.steps, run.clock.micros());
    let result = run.violation.take().map_or_else(|| main.take(), Err);
    let value = result.map_err(|what| format!("{what}, at {now}\nplan: {:?}", run.scenario))?;
    let tokens = run.oracle().tokens();
    let report = Report {
        digest: BuildHasherDefault::<DefaultHasher>::default().hash_one((&tokens, now, steps)),
        steps,
        answered: tokens.iter().flatten().count(),
        operations: tokens.len(),
        seconds: (now - start) / SECOND,
        paths: super::paths::Taken::default(),
        measurements: run.measurements.take(),
    };
    Ok((value, report))
}

impl Run {
    async fn play(self: Rc<Self>, new: &Times) -> Checked {
        self.heal();
        if !self.scenario.is_early {
            let has_formed = self.until(|| self.scenario.nodes().all(|node| self.at(node).id().is_some()));
            self.at_most(3 * SECOND, has_formed).await;
        }
        if self.scenario.has_rolling_restart {
            self.dice.fork(self.restart_under_load()).await?;
        }
        let count = if self.scenario.lasting.is_some() { self.below(3) } else { 2 + self.below(3) };
        let clients = self.clients((0..count).map(async |n| match (self.scenario.pattern, self.below(5)) {
            (Pattern::FalseSuspicion(owner), _) if n == 0 => self.session_client(owner, None).await,
            (_, 0) => self.key_client().await,
            (_, 1 | 2) => self.embedded_client().await,
            _ => self.remote_client().await,
        }));
        let extra = 120 * SECOND + BOUND_PHASES * self.scenario.phase();
        let clients = try_join(clients, self.dice.fork(self.backup()));
        let work = async { self.bounded("the clients' work", extra, clients).await? };
        let ((_, backup), ()) = try_join(work, self.dice.fork(self.faults_and_progress())).await?;
        self.dice.fork(self.check_all_free()).await?;
        self.dice.fork(self.check_rivals(backup.is_some())).await?;
        self.dice.fork(self.check_recovery(new)).await?;
        if let Some(keys) = backup {
            return self.bounded("the restore", 0, self.check_restore(keys)).await?;
        }
        match self.below(1_000) {
            0..30 => self.check_replacement().await,
            30..60 => self.check_order_of_waiters().await,
            60..90 if self.scenario.has_observer => self.check_expiry_across_restarts().await,
            90..110 if self.scenario.has_observer => self.check_prefix_erase().await,
            110..190 => self.check_disk_stalls().await,
            _ => Ok(()),
        }
    }

    async fn check_rivals(&self, has_backup: bool) -> Checked {
        let [locks, busy_key, sets] = [50, 300, 100].map(|per_mille| self.chance(per_mille));
        if locks && !has_backup {
            self.dice.fork(self.check_lock_rivals()).await?;
        }
        if self.scenario.lasting.is_none() {
            if busy_key {
                self.dice.fork(self.check_busy_key()).await?;
            }
            self.check_counter().await?;
            if sets && !has_backup {
                self.check_set_rivals().await?;
            }
        }
        Ok(())
    }

    async fn faults_and_progress(self: &Rc<Self>) -> Checked {
        self.dice.fork(self.transient_faults()).await;
        if self.scenario.is_lossy {
            self.pause(3 * SECOND).await;
            self.conditions().is_lossy = false;
        }
        self.is_settled.set(true);
        let Some(lasting) = &self.scenario.lasting else {
            self.heal();
            return Ok(());
        };
        self.dice.fork(self.lasting_faults(lasting)).await?;
        self.check_progress().await
    }

    /// Runs clients concurrently, each with its own random stream.
    fn clients<'a, T: 'a>(
        &self,
        clients: impl IntoIterator<Item = impl Future<Output = Checked<T>> + 'a>,
    ) -> TryJoinAll<LocalBoxFuture<'a, Checked<T>>> {
        try_join_all(clients.into_iter().map(|client| self.dice.fork(client)))
    }

    /// Spawns a task that need not finish.
    fn background(self: &Rc<Self>, task: impl Future<Output = Checked> + 'static) {
        let run = self.clone();
        let task = task.map(move |result| {
            if let Err(what) = result {
                run.violation.replace(Some(what));
            }
        });
        self.spawner.spawn_local(task).unwrap_or_else(|_| unreachable!("the pool outlives the run"));
    }

    /// The network's hook needs them too, so release them before any use of the network.
    fn conditions(&self) -> MutexGuard<'_, Conditions> {
        self.conditions.try_lock().unwrap_or_else(|error| panic!("the conditions are in use: {error}"))
    }

    fn oracle(&self) -> RefMut<'_, Oracle> {
        self.oracle.borrow_mut()
    }

    fn log(&self, line: std::fmt::Arguments<'_>) {
        if self.trace {
            println!("{:>9} {line}", self.clock.micros());
        }
    }

    fn chance(&self, per_mille: u64) -> bool {
        self.dice.current().chance(per_mille)
    }

    fn below(&self, n: u64) -> u64 {
        self.dice.current().below(n)
    }

    fn pick<T: Copy>(&self, of: &[T]) -> T {
        of[self.dice.current().index(of.len())]
    }

    /// A node that will either serve or die. One that stayed half connected could rightly keep a lock for ever.
    fn any_node(&self) -> usize {
        let mut nodes = self.scenario.served();
        nodes.extend(self.scenario.lasting.as_ref().and_then(|lasting| lasting.doomed));
        let running: Vec<usize> = nodes.iter().copied().filter(|node| self.is_up(*node)).collect();
        self.pick(if running.is_empty() { &nodes } else { &running })
    }

    /// A client makes a few steps, and more while transient faults strike. It stops once the cluster is slow.
    fn rounds(&self) -> impl Iterator<Item = u64> {
        let least = if self.scenario.is_slow() { 0 } else { 3 };
        (0..6).take_while(move |round| *round < least || !self.is_settled.get())
    }

    /// How long a client waits for one node before it tries another.
    fn timeout(&self) -> Duration {
        Duration::from_micros(SECOND + BOUND_PHASES * self.conditions().delays.phase())
    }

    async fn pause(&self, longest: u64) {
        self.clock.sleep_micros(1 + self.below(longest)).await;
    }

    async fn until(&self, holds: impl Fn() -> bool) {
        while !holds() {
            let phase = self.conditions().delays.phase();
            self.clock.sleep_micros(phase.max(50 * MS)).await;
        }
    }

    /// Cancels `task` after `time`.
    async fn at_most<T>(&self, time: u64, task: impl Future<Output = T>) -> Option<T> {
        match select(Box::pin(task), pin!(self.clock.sleep_micros(time))).await {
            Either::Left((done, _)) => Some(done),
            Either::Right(_) => None,
        }
    }

    /// Requires `task` to finish within the bound of a call, plus `extra`.
    async fn bounded<T>(&self, what: &str, extra: u64, task: impl Future<Output = T>) -> Checked<T> {
        let bound = BOUND + BOUND_PHASES * self.scenario.phase() + extra;
        self.log(format_args!("waiting for {what}"));
        self.at_most(bound, task).await.ok_or_else(|| format!("{what} does not finish: {} s", bound / SECOND))
    }
}

/// Turns the errors that crashes and timeouts cause into `None`.
fn tolerated<T>(result: Result<T, Error>) -> Checked<Option<T>> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(Error::Closed | Error::Timeout { .. } | Error::NoQuorum { .. }) => Ok(None),
        Err(other) => Err(format!("a call fails: {other}")),
    }
}
