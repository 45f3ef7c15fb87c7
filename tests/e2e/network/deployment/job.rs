//! The programs of the recipe "Run a job once", on machines that share one DNS name.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use paxoskv_harness::processes::{Printed, Process, Signal, instead, program, until};
use tempfile::TempDir;

use super::{Lan, output};

/// A project outside the checkout, with the packed package and the versions that the lock file pins.
fn node_project() -> TempDir {
    let (project, web) = (TempDir::new().unwrap(), Path::new(env!("CARGO_MANIFEST_DIR")).join("../../web"));
    std::fs::write(project.path().join("package.json"), r#"{ "type": "module" }"#).unwrap();
    std::fs::copy(web.join("examples/cron/job.js"), project.path().join("job.js")).unwrap();
    let npm = |verb| {
        let mut npm = Command::new("npm");
        npm.args([verb, "--offline", "--ignore-scripts", "--silent"]).current_dir(&project);
        npm
    };
    let packages = ["pkg", "node_modules/ws", "node_modules/node-cron"].map(|folder| web.join(folder));
    let tarballs = output(npm("pack").args(packages));
    output(npm("install").args(tarballs.lines().map(|name| format!("./{name}"))));
    project
}

fn rust_example() -> PathBuf {
    program().with_file_name("examples").join("job")
}

struct Instances {
    running: BTreeMap<u8, Process>,
    /// The processes that have ended.
    ended: Vec<Process>,
    lan: Lan,
}

impl Instances {
    fn new() -> Self {
        let instances =
            Self { running: BTreeMap::new(), ended: Vec::new(), lan: Lan::new(6, |_| "app".into()) };
        instances.list(1..=3);
        instances
    }

    /// Sets the machines that the name resolves to.
    fn list(&self, machines: impl Iterator<Item = u8>) {
        let hosts: String = machines.map(|n| format!("10.77.1.{n} app\n")).collect();
        std::fs::write(self.lan.path("hosts"), hosts).unwrap();
    }

    fn start(&mut self, machine: u8, command: &[String]) {
        let secret = std::fs::read_to_string(self.lan.path("secret")).unwrap();
        let data = self.lan.path(&machine.to_string());
        let variables = ["PEERS=app:7401".into(), format!("SECRET={secret}"), format!("DATA={data}")];
        let by = [&variables[..], &instead(Path::new(&command[0]))].concat();
        self.running.insert(machine, self.lan.start(machine, &by, &command[1..]));
    }

    #[track_caller]
    fn wait_until_ready(&self, machine: u8) {
        self.running[&machine].until("ready", |printed| printed.out.contains(&"ready".into()).then_some(()));
    }

    fn stop(&mut self, machine: u8, signal: Signal) -> Printed {
        let process = self.running.remove(&machine).unwrap();
        process.signal(signal);
        let printed = process.end();
        self.ended.push(process);
        printed
    }

    /// The ticks that have run, with repetitions.
    fn ticks(&self) -> Vec<u64> {
        let lines = self.running.values().chain(&self.ended).flat_map(|process| process.printed().out);
        let mut ticks: Vec<u64> =
            lines.filter_map(|line| line.split_once(" runs tick ")?.1.parse().ok()).collect();
        ticks.sort_unstable();
        ticks
    }

    #[track_caller]
    fn wait_for_ticks(&self, count: usize) {
        let before = self.ticks().len();
        until("further ticks", || (self.ticks().len() >= before + count).then_some(()));
    }

    /// Runs a client command on a machine, against its own instance.
    #[track_caller]
    fn command(&self, machine: u8, line: &str) -> Printed {
        let variables = [
            format!("PAXOSKV_SECRET_FILE={}", self.lan.path("secret")),
            format!("PAXOSKV_AT=10.77.1.{machine}:7401"),
        ];
        self.lan.start(machine, &variables, &line.split(' ').collect::<Vec<_>>()).end()
    }

    /// The process that has claimed each key, by its ID.
    fn claims(&self, machine: u8) -> Vec<i32> {
        let listed = self.command(machine, "keys --json --consistent --timeout 1m").done();
        let claim = |line: &String| {
            let value = serde_json::from_str::<serde_json::Value>(line).unwrap()["value"].to_string();
            value.trim_matches('"').rsplit('/').next().unwrap().parse().unwrap()
        };
        listed.out.iter().map(claim).collect()
    }

    /// Stops all instances, and checks that only the end of its instance has kept a tick from running.
    fn check_ticks(mut self, machine: u8) {
        let claims = self.claims(machine);
        for machine in Vec::from_iter(self.running.keys().copied()) {
            assert_eq!(self.stop(machine, Signal::SIGTERM).status, Some(0));
        }
        let ticks = self.ticks();
        assert_eq!(BTreeSet::from_iter(&ticks).len(), ticks.len(), "a tick has run twice: {ticks:?}");
        let mut lost = 0;
        for process in &self.ended {
            let runs = process.printed().out.iter().filter(|line| line.contains(" runs tick ")).count();
            let unfinished = claims.iter().filter(|id| **id == process.id()).count().saturating_sub(runs);
            assert!(unfinished <= 1, "{:?}", process.printed());
            lost += unfinished;
        }
        let missed = (ticks[0]..ticks[ticks.len() - 1]).filter(|tick| !ticks.contains(tick)).count();
        assert!(
            missed <= lost,
            "{missed} ticks were missed, and {lost} lost with their instances: {ticks:?}"
        );
    }
}

fn survives_faults(command: &[String]) {
    let mut instances = Instances::new();
    for machine in [3, 1] {
        instances.start(machine, command);
    }
    instances.start(2, command);
    (1..=3).for_each(|machine| instances.wait_until_ready(machine));

    for machine in 1..=2 {
        instances.stop(machine, Signal::SIGKILL);
        instances.wait_for_ticks(2);
        instances.start(machine, command);
        instances.wait_until_ready(machine);
    }

    instances.lan.network.pull(3, 1);
    until("the partition is noticed", || instances.command(1, "seats").text().contains("lost").then_some(()));
    instances.wait_for_ticks(2);
    instances.lan.network.plug(3, 1);
    until("the partition is over", || instances.command(3, "status").text().contains("3 of 3").then_some(()));

    instances.stop(1, Signal::SIGKILL);
    std::fs::remove_dir_all(instances.lan.path("1")).unwrap();
    instances.start(1, command);
    instances.wait_until_ready(1);

    for old in 1..=3 {
        instances.list(old..=old + 3);
        instances.start(old + 3, command);
        instances.wait_until_ready(old + 3);
        assert_eq!(instances.stop(old, Signal::SIGTERM).status, Some(0));
        std::fs::remove_dir_all(instances.lan.path(&old.to_string())).unwrap();
    }
    instances.wait_for_ticks(2);
    instances.check_ticks(6);
}

fn in_node(project: &TempDir) -> [String; 2] {
    ["node".into(), project.path().join("job.js").display().to_string()]
}

#[test]
fn node_cron_runs_each_tick_once() {
    let project = node_project();
    survives_faults(&in_node(&project));
}

#[test]
fn rust_runs_each_tick_once() {
    survives_faults(&[rust_example().display().to_string()]);
}

#[test]
fn node_rust_and_the_binary_form_one_cluster() {
    let (project, mut instances) = (node_project(), Instances::new());
    instances.start(1, &in_node(&project));
    instances.start(2, &[rust_example().display().to_string()]);
    instances.running[&1].logs("waiting for 10.77.1.3:7401");
    let (secret, data) = (instances.lan.path("secret"), instances.lan.path("3"));
    let options = ["node", "--cluster=jobs", "--peers=app:7401", "--secret-file", &secret, "--data", &data];
    let binary = instances.lan.start(3, &[], &options);
    (1..=2).for_each(|machine| instances.wait_until_ready(machine));
    for machine in [1, 3] {
        until("readiness", || {
            (instances.lan.http_status(machine, "7401/readyz", &[]) == "200").then_some(())
        });
    }

    assert!(instances.command(1, "status").done().text().contains("3 of 3 seats"));
    assert_eq!(instances.command(1, "seats").done().out.len(), 3);
    let checked = instances.command(1, "check");
    assert!(checked.status == Some(0) && !checked.text().contains("use one value"), "{checked:?}");

    binary.signal(Signal::SIGTERM);
    assert_eq!(binary.end().status, Some(0));
    instances.command(1, "put kept 1").done();
    let backup = instances.lan.path("backup");
    instances.command(1, &format!("backup {backup}")).done();
    assert!(instances.command(1, &format!("inspect {backup} --list")).text().contains("kept"));
}
