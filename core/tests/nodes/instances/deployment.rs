//! Machines that run instances, and the faults that hit them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv_core::instance::{self, Node, Plan, RecoveryPlan, State};
use paxoskv_core::storage::Record;
use paxoskv_core::{Cluster, ClusterId, Error, Settings, Storage};
use paxoskv_support::dice::Dice;
use paxoskv_support::virtual_time::{Begun, World};

use super::host::{Disk, Host, Process, Site, client_name};

/// Longer than anything takes that needs no operator.
pub(super) const LONG: Duration = Duration::from_secs(120);

pub(super) struct Running {
    pub(super) process: Rc<Process>,
    pub(super) client: Cluster,
    pub(super) result: Rc<RefCell<Option<Result<(), Error>>>>,
}

pub(super) struct Deployment {
    pub(super) world: World,
    pub(super) site: Rc<Site>,
    /// The plan of the instances that start from now on.
    pub(super) plan: Plan,
    /// The list that instances get by default. Changing it acts like a change in DNS.
    pub(super) peers: Rc<RefCell<Vec<String>>>,
    pub(super) running: BTreeMap<u32, Running>,
    disks: BTreeMap<u32, Rc<RefCell<Disk>>>,
    /// The acknowledged keys, with the cluster that has acknowledged each.
    pub(super) written: Rc<RefCell<Vec<(u64, ClusterId)>>>,
    last_key: u64,
}

/// From 1,000 on, the numbers of each thousand are ports of one host.
pub(super) fn address(machine: u32) -> String {
    if machine < 1_000 {
        format!("app{machine:03}")
    } else {
        format!("host{}:{}", machine / 1_000, machine % 1_000)
    }
}

pub(super) fn addresses(machines: impl IntoIterator<Item = u32>) -> Vec<String> {
    machines.into_iter().map(address).collect()
}

impl Deployment {
    /// The machines from 1 to `listed` are the peers. None runs yet.
    pub(super) fn new(seed: u64, size: u8, listed: u32) -> Self {
        let world = World::with_delay(Duration::from_millis(1));
        let site = Rc::new(Site {
            timer: world.timer.clone(),
            network: world.network.clone(),
            spawner: world.spawner(),
            dice: RefCell::new(Dice::new(seed)),
            responders: RefCell::default(),
            silent: RefCell::default(),
            outdated: RefCell::default(),
            rosters: RefCell::default(),
            attempts: RefCell::default(),
            cuts: RefCell::default(),
            backups: RefCell::default(),
            jitter: Cell::new(2_000),
            load_time: Cell::default(),
            lookup_time: Cell::default(),
            lookup_failures: Cell::default(),
            connections: Cell::default(),
        });
        let peers = Rc::new(RefCell::new(addresses(1..=listed)));
        let (running, disks, written) = Default::default();
        let plan = Plan {
            size,
            wanted_size: size,
            replace_after: Settings::for_peers().auto_replace.unwrap(),
            is_elastic: false,
            may_create: true,
            has_weak_secret: false,
            peers: vec!["app".into()],
        };
        Self { world, site, plan, peers, running, disks, written, last_key: 0 }
    }

    /// A cluster of three seats on `listed` machines, which has a key.
    pub(super) fn ready(listed: u32) -> Self {
        Self::new(1, 3, listed).with_key(listed)
    }

    /// The same with elastic instances.
    pub(super) fn elastic(listed: u32) -> Self {
        let mut deployment = Self::new(1, 3, listed);
        deployment.plan.is_elastic = true;
        deployment.with_key(listed)
    }

    fn with_key(mut self, machines: u32) -> Self {
        (1..=machines).for_each(|machine| self.start(machine));
        self.wait_until_ready();
        self.write(1);
        self.pass(1.0);
        assert_eq!(self.written.borrow().len(), 1);
        self
    }

    pub(super) fn start(&mut self, machine: u32) {
        self.start_with(machine, self.peers.clone(), true);
    }

    pub(super) fn start_with(&mut self, machine: u32, peers: Rc<RefCell<Vec<String>>>, listens: bool) {
        assert!(!self.running.contains_key(&machine));
        let disk = listens.then(|| self.disks.entry(machine).or_default().clone());
        let (site, address) = (self.site.clone(), address(machine));
        let (responder, state, warnings, node, tasks) = Default::default();
        let process =
            Rc::new(Process { site, address, peers, disk, responder, state, warnings, node, tasks });
        self.site.responders.borrow_mut().insert(process.address.clone(), process.responder.clone());
        self.site.silent.borrow_mut().remove(&process.address);
        let (observer, result) = (process.start_client(), Rc::default());
        let running = Running { process: process.clone(), client: observer.cluster().clone(), result };
        let entropy = self.site.dice.borrow_mut().bytes();
        let (host, network, timer) = (Host(process.clone()), Host(process.clone()), self.site.timer.clone());
        let run = instance::run(
            host,
            network,
            process.responder.clone(),
            observer,
            timer,
            self.plan.clone(),
            entropy,
        );
        let result = running.result.clone();
        process.spawn(run.map(move |ended| *result.borrow_mut() = Some(ended)));
        self.running.insert(machine, running);
        self.world.settle();
    }

    /// Kills the process. Its peers see their links close.
    pub(super) fn kill(&mut self, machine: u32) {
        let Some(running) = self.running.remove(&machine) else { return };
        let result = running.result.take();
        assert!(matches!(result, None | Some(Ok(()))), "instance {machine} has failed: {result:?}");
        running.process.tasks.take().iter().for_each(|task| task.abort());
        self.site.responders.borrow_mut().remove(&address(machine));
        self.world.settle();
    }

    /// Kills the process. Its peers notice only silence.
    pub(super) fn power_off(&mut self, machine: u32) {
        self.site.network.power_off(&address(machine));
        self.site.network.power_off(&client_name(&address(machine)));
        self.site.silent.borrow_mut().insert(address(machine));
        self.kill(machine);
    }

    pub(super) fn wipe(&mut self, machine: u32) {
        self.kill(machine);
        self.disks.remove(&machine);
        self.site.attempts.borrow_mut().remove(&address(machine));
    }

    /// Kills the process, and returns its disk and the records of its store.
    pub(super) fn examine(&mut self, machine: u32) -> (Rc<RefCell<Disk>>, Vec<Record>) {
        self.kill(machine);
        let disk = self.disks[&machine].clone();
        let mut store = disk.borrow().store.clone();
        (disk, store.open().now_or_never().unwrap().unwrap().records)
    }

    /// Makes an instance begin to leave.
    pub(super) fn terminate(&self, machine: u32) {
        let Running { process, client, .. } = &self.running[&machine];
        let client = client.clone();
        process.spawn(async move { client.leave().await });
    }

    /// Makes these instances leave at the same moment, and their directories go with them.
    pub(super) fn remove(&mut self, machines: &[u32]) {
        self.leave(machines);
        machines.iter().for_each(|machine| self.wipe(*machine));
    }

    /// The machines whose directories know that the cluster exists.
    pub(super) fn informed(&self) -> Vec<u32> {
        let knows = |disk: &RefCell<Disk>| {
            disk.borrow()
                .record
                .as_ref()
                .is_some_and(|bytes| instance::Record::decode(bytes).unwrap().has_cluster())
        };
        self.disks.iter().filter(|(_, disk)| knows(disk)).map(|(machine, _)| *machine).collect()
    }

    pub(super) fn plan_recovery(&mut self, machine: u32) -> Result<RecoveryPlan, Error> {
        let responder = self.running[&machine].process.responder.clone();
        self.world.run(async move { responder.plan_recovery().await })
    }

    pub(super) fn begin_recovery(&mut self, machine: u32, plan: &RecoveryPlan) -> Begun<Result<(), Error>> {
        let (responder, plan) = (self.running[&machine].process.responder.clone(), plan.clone());
        self.world.begin(async move { responder.recover(&plan).await })
    }

    /// Recovers the cluster, and counts the keys so far as the new one's.
    #[track_caller]
    pub(super) fn recover(&mut self, machine: u32) -> RecoveryPlan {
        let plan = self.plan_recovery(machine).unwrap();
        let recovery = self.begin_recovery(machine, &plan);
        self.world.pass_until(LONG, || recovery.is_done());
        assert!(recovery.is_done(), "{}", self.describe());
        assert_eq!(recovery.take(), Ok(()), "{}", self.describe());
        let cluster = self.running[&machine].client.id().unwrap();
        self.written.borrow_mut().iter_mut().for_each(|(_, id)| *id = cluster);
        plan
    }

    /// All warnings of an instance, one to a line.
    pub(super) fn warnings(&self, machine: u32) -> String {
        self.running[&machine].process.warnings.borrow().join("\n")
    }

    #[track_caller]
    pub(super) fn assert_waits_for(&self, machine: u32, start: &str) {
        assert!(
            self.state(machine).waits_for.is_some_and(|what| what.starts_with(start)),
            "{}",
            self.describe()
        );
    }

    /// Makes these instances leave at the same moment. Each process exits as soon as it has left.
    pub(super) fn leave(&mut self, machines: &[u32]) {
        machines.iter().for_each(|machine| self.terminate(*machine));
        let start = self.world.timer.micros();
        while machines.iter().any(|machine| self.running.contains_key(machine)) {
            assert!(self.world.timer.micros() - start < LONG.as_micros() as u64, "{}", self.describe());
            self.pass(0.01);
            for machine in machines {
                if self.running.get(machine).is_some_and(|running| running.result.borrow().is_some()) {
                    self.kill(*machine);
                }
            }
        }
    }

    pub(super) fn cut(&self, one: u32, other: u32) {
        for (from, to) in [(address(one), address(other)), (address(other), address(one))] {
            for (from, to) in [(&from, &to), (&client_name(&from), &to), (&from, &client_name(&to))] {
                self.site.network.cut(from, to);
            }
            self.site.cuts.borrow_mut().insert((from, to));
        }
    }

    pub(super) fn heal(&self) {
        self.site.cuts.take();
        self.site.network.heal();
    }

    pub(super) fn pass(&mut self, seconds: f64) {
        self.world.pass(Duration::from_secs_f64(seconds));
    }

    pub(super) fn state(&self, machine: u32) -> State {
        self.running[&machine].process.state.borrow().clone()
    }

    /// The machines that hold seats.
    pub(super) fn seated(&self) -> Vec<u32> {
        self.running.keys().copied().filter(|machine| self.state(*machine).seat.is_some()).collect()
    }

    /// Returns whether these instances are ready before the time is over.
    pub(super) fn become_ready(&mut self, machines: &[u32]) -> bool {
        let processes: Vec<_> =
            machines.iter().map(|machine| self.running[machine].process.clone()).collect();
        let is_ready = move || processes.iter().all(|process| process.state.borrow().is_ready);
        self.world.pass_until(LONG, &is_ready);
        is_ready()
    }

    #[track_caller]
    pub(super) fn wait_until_ready(&mut self) {
        let all = Vec::from_iter(self.running.keys().copied());
        assert!(self.become_ready(&all), "not ready: {}", self.describe());
    }

    /// Begins to put a new key.
    pub(super) fn write(&mut self, machine: u32) {
        let Some(Running { process, client, .. }) = self.running.get(&machine) else { return };
        self.last_key += 1;
        let (client, written, key) = (client.clone(), self.written.clone(), self.last_key);
        process.spawn(async move {
            if client.put(&key, &key).await.is_ok() {
                written.borrow_mut().push((key, client.id().unwrap()));
            }
        });
    }

    #[track_caller]
    pub(super) fn assert_one_cluster(&self) {
        let written = self.written.borrow();
        assert!(written.iter().all(|(_, id)| *id == written[0].1), "two clusters: {}", self.describe());
    }

    /// Checks that every instance reads every acknowledged key.
    #[track_caller]
    pub(super) fn assert_nothing_lost(&mut self) {
        self.assert_one_cluster();
        let written = self.written.borrow().clone();
        for (machine, client) in Vec::from_iter(self.running.iter().map(|(n, of)| (*n, of.client.clone()))) {
            for (key, _) in &written {
                let found = self.world.run(client.get(key).timeout(LONG));
                let value = found.map(|found| found.map(|found| found.value::<u64>().unwrap()));
                assert_eq!(value, Ok(Some(*key)), "at instance {machine}: {}", self.describe());
            }
        }
    }

    pub(super) fn describe(&self) -> String {
        let line = |(machine, Running { process, result, .. }): (&u32, &Running)| {
            let node = process.node.borrow().clone();
            let status = node.and_then(|node| node.statuses().next().now_or_never().flatten());
            let (state, warnings, result) =
                (process.state.borrow(), process.warnings.borrow(), result.borrow());
            format!("\n{machine}: {state:?}, {result:?}\n  {status:?}\n  {warnings:?}")
        };
        self.running.iter().map(line).collect()
    }
}
