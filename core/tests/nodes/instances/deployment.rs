//! Machines that run instances, and the faults that hit them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv_core::instance::{self, Node, Plan, State};
use paxoskv_core::storage::Record;
use paxoskv_core::{Cluster, ClusterId, Error, Settings, Storage};
use paxoskv_support::dice::Dice;
use paxoskv_support::virtual_time::World;

use super::host::{Disk, Host, Process, Site, client_name};

/// Longer than anything takes that needs no operator.
pub(super) const LONG: Duration = Duration::from_secs(120);

pub(super) struct Running {
    pub(super) process: Rc<Process>,
    pub(super) client: Cluster,
    result: Rc<RefCell<Option<Result<(), Error>>>>,
}

pub(super) struct Deployment {
    pub(super) world: World,
    pub(super) site: Rc<Site>,
    pub(super) size: u8,
    /// The list that instances get by default. Changing it acts like a change in DNS.
    pub(super) peers: Rc<RefCell<Vec<String>>>,
    pub(super) running: BTreeMap<u32, Running>,
    disks: BTreeMap<u32, Rc<RefCell<Disk>>>,
    /// The acknowledged keys, with the cluster that has acknowledged each.
    pub(super) written: Rc<RefCell<Vec<(u64, ClusterId)>>>,
    last_key: u64,
}

pub(super) fn address(machine: u32) -> String {
    format!("app{machine:03}")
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
            reports: RefCell::default(),
            attempts: RefCell::default(),
            cuts: RefCell::default(),
            jitter: Cell::new(2_000),
            load_time: Cell::default(),
            lookup_time: Cell::default(),
        });
        let peers = Rc::new(RefCell::new(addresses(1..=listed)));
        let (running, disks, written) = Default::default();
        Self { world, site, size, peers, running, disks, written, last_key: 0 }
    }

    /// A cluster of three seats on `listed` machines, which has a key.
    pub(super) fn ready(listed: u32) -> Self {
        let mut deployment = Self::new(1, 3, listed);
        (1..=listed).for_each(|machine| deployment.start(machine));
        deployment.wait_until_ready();
        deployment.write(1);
        deployment.pass(1.0);
        assert_eq!(deployment.written.borrow().len(), 1);
        deployment
    }

    pub(super) fn start(&mut self, machine: u32) {
        self.start_with(machine, self.peers.clone(), true);
    }

    pub(super) fn start_with(&mut self, machine: u32, peers: Rc<RefCell<Vec<String>>>, listens: bool) {
        assert!(!self.running.contains_key(&machine));
        let disk = listens.then(|| self.disks.entry(machine).or_default().clone());
        let (site, address) = (self.site.clone(), address(machine));
        let (state, warnings, node, tasks) = Default::default();
        let process = Rc::new(Process { site, address, peers, disk, state, warnings, node, tasks });
        let (observer, result) = (process.start_client(), Rc::default());
        let running = Running { process: process.clone(), client: observer.cluster().clone(), result };
        let plan = Plan { size: self.size, replace_after: Settings::for_peers().auto_replace.unwrap() };
        let entropy = self.site.dice.borrow_mut().bytes();
        let run = instance::run(Host(process.clone()), observer, self.site.timer.clone(), plan, entropy);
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
        self.site.reports.borrow_mut().remove(&address(machine));
        self.world.settle();
    }

    /// Kills the process. Its peers notice only silence.
    pub(super) fn power_off(&mut self, machine: u32) {
        self.site.network.power_off(&address(machine));
        self.site.network.power_off(&client_name(&address(machine)));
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

    /// Makes these instances leave at the same moment. Each process exits as soon as it has left.
    pub(super) fn leave(&mut self, machines: &[u32]) {
        for machine in machines {
            let Running { process, client, .. } = &self.running[machine];
            let client = client.clone();
            process.spawn(async move { client.leave().await });
        }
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
