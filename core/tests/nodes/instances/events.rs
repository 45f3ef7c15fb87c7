//! Seeded deployments: scaling, drains, surges, kills, partitions and changing DNS answers, which overlap.
//!
//! [`oracle`](super::oracle) says what must hold. `PAXOSKV_TEST_SEEDS`, such as `0..10000`, chooses the long test's runs.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use paxoskv_core::Timer;
use paxoskv_core::replica::Contents;
use paxoskv_support::dice::{Dice, seeds_of_commit};

use super::deployment::{Deployment, address, addresses};
use super::oracle::Oracle;

/// How often instances that have left exit, and DNS changes.
const STEP: Duration = Duration::from_millis(50);

/// How long after a kill or a partition a hand-over may fail: until the links have timed out, and for its own limit.
const AFTERMATH: Duration = Duration::from_secs(40);

const MAX_INSTANCES: usize = 7;

/// How the runs have ended.
#[derive(Debug, Default)]
struct Tally {
    runs: u64,
    events: u64,
    keys: u64,
    grants: u64,
    failed_handovers: u64,
    recoveries: u64,
}

struct Run<'a> {
    deployment: Deployment,
    oracle: Rc<Oracle>,
    dice: Dice,
    tally: &'a mut Tally,
    /// How long DNS takes to follow the instances. Without it, the peers are a fixed list, whose addresses are reused.
    dns_lag: Option<Duration>,
    /// When each machine appears in DNS, and when it disappears.
    listed: BTreeMap<u32, (Duration, Duration)>,
    /// The machines that start later: a killed one with its directory, and any other with an empty one.
    starts: BTreeMap<u32, Duration>,
    leaving: BTreeSet<u32>,
    /// The machines whose instances have been ready.
    established: BTreeSet<u32>,
    /// Whether every directory that knew the cluster has gone since the last check, so that a new one may be created.
    is_abandoned: bool,
    heals_at: Option<Duration>,
    last_fault: Option<Duration>,
    log: Vec<String>,
}

impl Drop for Run<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.log.join("\n"));
        }
    }
}

impl<'a> Run<'a> {
    fn new(seed: u64, tally: &'a mut Tally) -> Self {
        let mut dice = Dice::new(seed);
        let size = dice.one_of([3, 3, 3, 3, 5]);
        let mut deployment = Deployment::new(seed, size, size.into());
        deployment.plan.is_elastic = dice.chance(850);
        deployment.site.jitter.set(dice.one_of([2_000, 2_000, 100_000, 400_000]));
        deployment.site.load_time.set(Duration::from_millis(dice.one_of([0, 0, 200, 1_500])));
        let dns_lag = dice.one_of([None, Some(0), Some(1), Some(5)]).map(Duration::from_secs);
        let log = vec![format!("seed {seed}: {:?}, DNS lag {dns_lag:?}", deployment.plan)];
        let (oracle, listed, starts, leaving, established, is_abandoned, heals_at, last_fault) =
            Default::default();
        Self {
            deployment,
            oracle,
            dice,
            tally,
            dns_lag,
            listed,
            starts,
            leaving,
            established,
            is_abandoned,
            heals_at,
            last_fault,
            log,
        }
    }

    fn now(&self) -> Duration {
        self.deployment.world.timer.now()
    }

    fn note(&mut self, what: String) {
        self.log.push(format!("{:.2?}: {what}", self.now()));
    }

    fn seconds<const N: usize>(&mut self, choices: [f64; N]) -> Duration {
        Duration::from_secs_f64(self.dice.one_of(choices))
    }

    fn staying(&self) -> Vec<u32> {
        self.deployment.running.keys().copied().filter(|machine| !self.leaving.contains(machine)).collect()
    }

    fn is_unlisted(&self, machine: u32) -> bool {
        self.dns_lag.is_none() && machine > self.deployment.plan.size.into()
    }

    /// Schedules a new instance. With a fixed list, it takes a free address, or else is an unlisted spare.
    fn add(&mut self, after: Duration) {
        if self.staying().len() + self.starts.len() >= MAX_INSTANCES {
            return;
        }
        let is_used = |machine: &u32| {
            let has_run = self.dns_lag.is_some() && self.listed.contains_key(machine);
            has_run || self.deployment.running.contains_key(machine) || self.starts.contains_key(machine)
        };
        let machine = (1..1_000).find(|machine| !is_used(machine)).unwrap();
        self.starts.insert(machine, self.now() + after);
    }

    /// Whether this start would complete a fixed list of new instances, while only unlisted ones know the cluster.
    fn would_create_second_cluster(&self, machine: u32) -> bool {
        let (informed, mut listed) = (self.deployment.informed(), 1..=u32::from(self.deployment.plan.size));
        self.dns_lag.is_none()
            && informed.first().is_some_and(|first| !listed.contains(first))
            && listed.contains(&machine)
            && listed.all(|other| other == machine || self.deployment.running.contains_key(&other))
    }

    fn start(&mut self, machine: u32) {
        self.note(format!("{machine} starts"));
        let appears = self.now() + self.dns_lag.unwrap_or_default();
        self.listed.entry(machine).or_insert((appears, Duration::MAX));
        self.deployment.start(machine);
        self.oracle.contend(machine, &self.deployment.running[&machine], self.dice.fork());
    }

    /// Makes up to `count` instances leave at once, but not the last established one. Returns how many do.
    fn terminate(&mut self, count: u64) -> usize {
        let before = self.leaving.len();
        for _ in 0..count {
            let staying = self.staying();
            let is_spared = |machine: &u32| {
                !staying.iter().any(|other| other != machine && self.established.contains(other))
            };
            let choices = Vec::from_iter(staying.iter().copied().filter(|machine| !is_spared(machine)));
            let Some(machine) = self.dice.pick(&choices) else { break };
            self.note(format!("{machine} leaves"));
            self.leaving.insert(machine);
            self.deployment.terminate(machine);
        }
        self.leaving.len() - before
    }

    /// The process ends, and its directory goes with it.
    fn remove(&mut self, machine: u32, is_store_lost: bool) {
        if is_store_lost && let Ok(store) = Contents::read(self.deployment.examine(machine).1) {
            self.oracle.lost_stores.borrow_mut().extend(store.stores);
        }
        self.deployment.wipe(machine);
        if self.deployment.informed().is_empty() {
            self.is_abandoned = true;
            self.deployment.site.rosters.take();
            if !self.deployment.plan.is_elastic {
                self.oracle.last_token.take();
            }
        }
        self.oracle.release(machine);
        self.leaving.remove(&machine);
        self.established.remove(&machine);
        if let Some(lag) = self.dns_lag {
            self.listed.get_mut(&machine).unwrap().1 = self.now() + lag;
            if self.dice.chance(500) {
                self.deployment.site.silent.borrow_mut().insert(address(machine));
            }
        }
    }

    fn kill(&mut self) {
        let Some(machine) = self.dice.pick(&Vec::from_iter(self.deployment.running.keys().copied())) else {
            return;
        };
        self.last_fault = Some(self.now());
        let after = self.seconds([0.0, 2.0, 15.0]);
        if self.dice.chance(400) && !self.leaving.contains(&machine) {
            self.note(format!("{machine} crashes"));
            self.deployment.kill(machine);
            self.oracle.release(machine);
            self.starts.insert(machine, self.now() + after);
            return;
        }
        self.note(format!("{machine} is killed"));
        if self.dice.chance(500) {
            self.deployment.site.network.power_off(&address(machine));
        }
        self.remove(machine, true);
        if self.dice.chance(700) {
            self.add(after);
        }
    }

    fn partition(&mut self) {
        let all = Vec::from_iter(self.deployment.running.keys().copied());
        let (Some(machine), Some(other)) = (self.dice.pick(&all), self.dice.pick(&all)) else { return };
        let others = if self.dice.chance(500) { vec![other] } else { all };
        self.note(format!("{machine} is cut from {others:?}"));
        others
            .into_iter()
            .filter(|other| *other != machine)
            .for_each(|other| self.deployment.cut(machine, other));
        self.heals_at = Some(self.now() + self.seconds([1.0, 7.0, 25.0]));
    }

    fn event(&mut self) {
        self.tally.events += 1;
        let count = self.dice.one_of([1, 1, 2, 2, 3, 6]);
        match self.dice.below(12) {
            0 | 1 => (0..count).for_each(|_| self.add(Duration::ZERO)),
            2..=4 => drop(self.terminate(count)),
            // A drain.
            5 | 6 => {
                let after = self.seconds([0.0, 0.3, 2.0, 6.0]);
                (0..self.terminate(count)).for_each(|_| self.add(after));
            }
            // A surge, which need not wait for readiness.
            7 | 8 => {
                (0..count.min(3)).for_each(|_| self.add(Duration::ZERO));
                let time = self.seconds([0.1, 0.6, 1.2, 4.0]);
                self.pass(time);
                self.terminate(count.min(3));
            }
            9 => self.kill(),
            10 => self.partition(),
            _ => self.deployment.site.lookup_failures.set(self.dice.one_of([300, 900])),
        }
    }

    fn pass(&mut self, time: Duration) {
        let end = self.now() + time;
        while self.now() < end {
            self.step();
            if self.dice.chance(100) {
                let writer = self.dice.pick(&self.staying());
                writer.into_iter().for_each(|machine| self.deployment.write(machine));
            }
        }
    }

    fn step(&mut self) {
        let now = self.now();
        if self.heals_at.is_some() {
            self.last_fault = Some(now);
        }
        if self.heals_at.take_if(|at| *at <= now).is_some() {
            self.note("the partition ends".into());
            self.deployment.heal();
        }
        for (machine, _) in Vec::from_iter(self.starts.extract_if(.., |_, at| *at <= now)) {
            if self.would_create_second_cluster(machine) {
                self.starts.insert(machine, now + STEP * 10);
            } else {
                self.start(machine);
            }
        }
        if self.dns_lag.is_some() {
            let listed = self.listed.iter().filter(|(_, (from, until))| (*from..*until).contains(&now));
            self.deployment.peers.replace(addresses(listed.map(|(machine, _)| *machine)));
        }
        self.deployment.world.pass(STEP);
        for machine in Vec::from_iter(self.deployment.running.keys().copied()) {
            let running = &self.deployment.running[&machine];
            self.established.extend(running.process.state.borrow().is_ready.then_some(machine));
            if let Some(result) = running.result.take() {
                self.note(format!("{machine} exits with {result:?}"));
                let is_excused = self.last_fault.is_some_and(|at| now < at + AFTERMATH)
                    || self.oracle.has_lost_quorum(&self.deployment);
                let is_expected = self.leaving.contains(&machine) && (result.is_ok() || is_excused);
                assert!(is_expected, "instance {machine} has failed: {}", self.deployment.describe());
                self.tally.failed_handovers += u64::from(result.is_err());
                let is_hidden = |other: u32| self.is_unlisted(other) && self.heals_at.is_some();
                let has_stayer =
                    self.staying().iter().any(|other| self.established.contains(other) && !is_hidden(*other));
                self.remove(machine, result.is_err() || !has_stayer || !self.deployment.plan.is_elastic);
            }
        }
    }

    /// Passes time until all instances are ready, and returns whether they are.
    fn become_ready(&mut self, limit: Duration) -> bool {
        let (end, mut ready_since) = (self.now() + limit, None);
        // An instance is ready until a silent link has timed out.
        let steady = Duration::from_secs(if self.last_fault.is_some_and(|at| self.now() < at + AFTERMATH) {
            7
        } else {
            1
        });
        while self.now() < end {
            self.step();
            let is_ready = self.staying().iter().all(|machine| self.deployment.state(*machine).is_ready);
            ready_since = is_ready.then(|| ready_since.unwrap_or(self.now()));
            if ready_since.is_some_and(|since| self.now() >= since + steady) {
                return true;
            }
        }
        false
    }

    /// Ends the faults, and checks the cluster. A seat that was killed needs a replacement, as in any deployment.
    /// New instances need a listed one to find the cluster.
    fn check(&mut self) {
        self.deployment.site.lookup_failures.take();
        let end = self.now() + AFTERMATH;
        while !self.leaving.is_empty()
            || self.heals_at.is_some()
            || !self.starts.is_empty() && self.now() < end
        {
            self.step();
        }
        let needs_all =
            self.is_abandoned || !self.oracle.lost_stores.borrow().is_empty() || self.dice.chance(500);
        let wanted = if needs_all { self.deployment.plan.size.into() } else { 1 };
        (self.staying().len() + self.starts.len()..wanted).for_each(|_| self.add(Duration::ZERO));
        let has_listed =
            self.staying().iter().chain(self.starts.keys()).any(|machine| !self.is_unlisted(*machine));
        if !has_listed && self.staying().len() + self.starts.len() > 1 {
            self.starts.insert(1, self.now());
        }
        self.note("the faults end".into());
        let has_lost_quorum = self.is_abandoned || self.oracle.has_lost_quorum(&self.deployment);
        if !self.become_ready(Duration::from_secs(if has_lost_quorum { 30 } else { 120 })) {
            assert!(has_lost_quorum, "the cluster is dead: {}", self.deployment.describe());
            self.recover();
        }
        if std::mem::take(&mut self.is_abandoned) {
            let cluster = self.deployment.running.values().next().unwrap().client.id();
            self.deployment.written.borrow_mut().retain(|(_, id)| Some(*id) == cluster);
        }
        self.deployment.assert_nothing_lost();
    }

    fn recover(&mut self) {
        let disks = self.deployment.running.values().filter_map(|running| running.process.disk.as_ref());
        let stored: BTreeSet<u64> = disks.flat_map(|disk| disk.borrow().keys.clone()).collect();
        let mut unlisted = self.deployment.informed();
        unlisted.retain(|machine| self.is_unlisted(*machine));
        let survivors =
            Vec::from_iter(unlisted.iter().copied().filter(|machine| self.established.contains(machine)));
        let choices = [survivors, unlisted, self.staying()].into_iter().find(|all| !all.is_empty()).unwrap();
        let callers = [(); 2].map(|()| self.dice.pick(&choices).unwrap());
        self.note(format!("{callers:?} recover"));
        let plan = match self.deployment.plan_recovery(callers[0]) {
            Ok(plan) => plan,
            // The excuse was not needed, and the cluster is only slow.
            Err(error) => {
                let is_ready = self.become_ready(Duration::from_secs(120));
                return assert!(is_ready, "{error}: {}", self.deployment.describe());
            }
        };
        self.deployment.site.rosters.take();
        let mut kept = self.deployment.written.take();
        kept.retain(|(key, _)| stored.contains(key));
        for call in callers.map(|caller| self.deployment.begin_recovery(caller, &plan)) {
            self.deployment.world.pass_until(Duration::from_secs(600), || call.is_done());
            assert_eq!(call.take(), Ok(()), "{}", self.deployment.describe());
        }
        assert!(self.become_ready(Duration::from_secs(120)), "not recovered: {}", self.deployment.describe());
        let cluster = self.deployment.running[&callers[0]].client.id().unwrap();
        kept.iter_mut().for_each(|(_, id)| *id = cluster);
        self.deployment.written.borrow_mut().extend(kept);
        self.tally.recoveries += 1;
    }

    fn run(mut self) {
        (0..self.deployment.plan.size).for_each(|_| self.add(Duration::ZERO));
        assert!(self.become_ready(Duration::from_secs(120)), "not created: {}", self.deployment.describe());
        for _ in 0..2 {
            for _ in 0..self.dice.between(2, 5) {
                self.event();
                let time = self.seconds([0.05, 0.3, 0.7, 1.5, 4.0, 12.0]);
                self.pass(time);
            }
            self.check();
        }
        self.tally.runs += 1;
        self.tally.keys += self.deployment.written.borrow().len() as u64;
        self.tally.grants += self.oracle.grants.get();
    }
}

fn run(seeds: impl Iterator<Item = u64>) {
    let mut tally = Tally::default();
    let fails = |seed: &u64| {
        std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| Run::new(*seed, &mut tally).run())).is_err()
    };
    let failed: Vec<u64> = seeds.filter(fails).take(10).collect();
    println!("{tally:?}");
    assert_eq!(failed, [0; 0], "these seeds have failed");
    assert!(tally.keys >= tally.runs && tally.grants >= tally.runs, "the instances were idle");
}

#[test]
fn deployments_lose_nothing() {
    run(0..5);
}

/// In these runs the survivors are not listed, or the only seat leaves while it starts.
#[test]
fn rare_deployments_lose_nothing() {
    run([451, 712, 876, 1669, 6554].into_iter());
}

#[test]
#[ignore = "long"]
fn more_deployments_lose_nothing() {
    let Ok(seeds) = std::env::var("PAXOSKV_TEST_SEEDS") else { return run(seeds_of_commit(500)) };
    let (from, to) = seeds.split_once("..").expect("PAXOSKV_TEST_SEEDS is FROM..TO");
    run(from.parse::<u64>().unwrap()..to.parse().unwrap());
}
