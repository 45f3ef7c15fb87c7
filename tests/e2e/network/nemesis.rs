//! A cluster from its first day on: it grows from one seat to three, five and seven, is upgraded, loses every disk once, and shrinks to one
//! again. All the while clients use it, processes are killed or stand still, and machines are cut off. What the clients saw has to be linearizable.
//!
//! `PAXOSKV_TEST_MINUTES` has the cluster live for so long instead of one round, and `PAXOSKV_TEST_SEED` chooses other faults.
//! Odd seeds, including the default, spread the machines over three regions.
//! With `PAXOSKV_TEST_LEASES` so many leases come and go in the first round, and the memory of the seats has to stay flat.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use paxoskv_harness::history::judge;
use paxoskv_harness::network::Network;
use paxoskv_harness::processes::{Process, Signal, instead, program, until, write_secret};
use paxoskv_support::dice::Dice;
use serde_json::Value as Json;
use tempfile::TempDir;
use xtask::history;

/// Each seat has a machine. The clients have one more, whose cable is never pulled.
const SEATS: u8 = 7;
const CLIENTS: u8 = SEATS + 1;

/// How long a step may take, with everything that goes wrong meanwhile.
const PATIENCE: Duration = Duration::from_secs(180);

/// The load of most stages: few clients that contend for few keys.
const CONTENDED: &str = "--clients 6 --keys 5 --gets 40 --erases 10";

/// The load that runs beside it.
const SWAPS: &str = "--clients 4 --keys 3 --gets 25 --erases 5 --swaps 50";

/// The load that ends many leases. Each entry that can be erased has a lease of its own.
const LEASES: &str = "--clients 2048 --connections 3 --keys 100000 --gets 2 --erases 49";

/// What is wrong with a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    Killed(u8),
    Stopped(u8),
    CutOff(u8),
    /// It hears nobody, and is heard.
    Deaf(u8),
}

pub(super) struct Nemesis {
    dice: Dice,
    nodes: BTreeMap<u8, Process>,
    /// The program that each seat runs.
    programs: BTreeMap<u8, PathBuf>,
    /// How many seats the cluster has.
    size: u8,
    /// Seat 1 has the store that the cluster began with.
    has_founder: bool,
    rounds: usize,
    judged: usize,
    network: Network,
    folder: TempDir,
}

pub(super) fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().expect(name))
}

#[test]
fn a_cluster_lives_through_everything() {
    let time = number("PAXOSKV_TEST_MINUTES").map(|minutes| Duration::from_secs(minutes * 60));
    let seed = number("PAXOSKV_TEST_SEED").unwrap_or(1);
    let (before, now) = (history::program(), program().to_owned());
    let begun = Instant::now();
    let mut nemesis = Nemesis::new(seed, &before);
    // The clients are beside seats 1 and 2, which bypass the third of three seats, and get shared votes among more.
    let _proxies = (seed % 2 == 1).then(|| nemesis.spread_over_regions(|machine| (machine - 1) / 2 % 3));
    loop {
        nemesis.stage("one seat becomes three", |nemesis| nemesis.grow(3));
        nemesis.stage("three seats become five", |nemesis| nemesis.grow(5));
        if nemesis.rounds > 0 {
            nemesis.stage("every seat goes back to the version before", |nemesis| nemesis.upgrade(&before));
        }
        nemesis.stage("every seat is upgraded", |nemesis| nemesis.upgrade(&now));
        nemesis.stage("every seat loses its disk", Nemesis::lose_disks);
        nemesis.stage("five seats become seven", |nemesis| nemesis.grow(7));
        nemesis.stage("seven seats become three", |nemesis| nemesis.shrink(3));
        if let Some(leases) = number("PAXOSKV_TEST_LEASES").filter(|_| nemesis.rounds == 0) {
            nemesis.stays_flat(leases);
        }
        nemesis.stage("three seats become one", |nemesis| nemesis.shrink(1));
        nemesis.rounds += 1;
        println!("{} rounds, {} operations, {:?}", nemesis.rounds, nemesis.judged, begun.elapsed());
        if time.is_none_or(|time| begun.elapsed() >= time) {
            break;
        }
    }
    assert!(nemesis.judged > 1_000, "only {} operations", nemesis.judged);
}

impl Nemesis {
    /// A cluster of one seat.
    pub(super) fn new(seed: u64, program: &std::path::Path) -> Self {
        let mut network = Network::new(1);
        for _ in 1..=CLIENTS {
            network.machine(&[1]);
        }
        let folder = TempDir::new().unwrap();
        write_secret(folder.path().join("secret"), "what nobody else knows");
        let programs = (1..=SEATS).map(|seat| (seat, program.to_owned())).collect();
        let (nodes, has_founder) = (BTreeMap::new(), true);
        let mut this = Self {
            dice: Dice::new(seed),
            nodes,
            programs,
            size: 1,
            has_founder,
            rounds: 0,
            judged: 0,
            network,
            folder,
        };
        this.start(1);
        this.nodes[&1].seats(true, 1);
        this
    }

    /// Puts a round trip of 10 ms between machines in different regions, for as long as the returned proxies run.
    pub(super) fn spread_over_regions(&self, region: fn(u8) -> u8) -> Vec<Process> {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/network/delay.mjs");
        let start = |seat| {
            let by = [self.network.on(seat), instead("node".as_ref()).into()].concat();
            let proxy =
                Process::start_by(&by, &[script, &format!("10.77.1.{seat}"), "7399", "7400", "5"], b"");
            proxy.prints(0);
            let distant: Vec<u8> = (1..=CLIENTS).filter(|other| region(*other) != region(seat)).collect();
            self.network.redirect(seat, &distant, 7400, 7399);
            proxy
        };
        (1..=SEATS).map(start).collect()
    }

    pub(super) fn path(&self, name: impl AsRef<std::path::Path>) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Starts the node of a seat, with the program that it has.
    fn start(&mut self, seat: u8) {
        let others = (1..=SEATS).filter(|other| *other != seat).map(address).collect::<Vec<_>>().join(",");
        let mut arguments = vec!["node".to_owned(), seat.to_string()];
        arguments.extend(["--cluster", "nemesis", "--peer-timeout", "1s", "--listen"].map(str::to_owned));
        arguments.extend([
            address(seat),
            "--join".into(),
            others,
            "--data".into(),
            self.path(seat.to_string()),
        ]);
        arguments.extend(["--secret-file".into(), self.path("secret")]);
        let joins = if seat == 1 && self.has_founder { &["--cluster-size", "1"][..] } else { &["--spare"] };
        arguments.extend(joins.iter().map(ToString::to_string));
        // The shell ignores the program that it is given, and becomes this one.
        let become_it = format!("exec '{}' \"$@\"", self.programs[&seat].display());
        let by = [self.network.on(seat), vec!["sh".into(), "-c".into(), become_it]].concat();
        self.nodes.insert(seat, Process::start_by(&by, &arguments, b""));
    }

    fn kill(&mut self, seat: u8) {
        let node = self.nodes.remove(&seat).unwrap();
        node.signal(Signal::SIGKILL);
        node.end();
    }

    /// A command of a client, which has a few seconds.
    pub(super) fn run(&self, arguments: &[&str], at: &str) -> Option<Json> {
        let secret = self.path("secret");
        let rest = ["--json", "--timeout", "4s", "--at", at, "--secret-file", &secret];
        let printed = self.network.start(CLIENTS, &[arguments, &rest].concat()).end();
        let done = printed.status == Some(0);
        done.then(|| serde_json::from_str(printed.out.last()?).ok()).flatten()
    }

    pub(super) fn everywhere(&self) -> String {
        self.nodes.keys().copied().map(address).collect::<Vec<_>>().join(",")
    }

    /// Whether a seat says that it votes, and sees so many up.
    fn votes(&self, seat: u8, up: usize) -> bool {
        let Some(status) = self.run(&["status"], &address(seat)) else { return false };
        let state = |at: usize| status["seats"][at]["state"].as_str().unwrap_or_default();
        let is_up = |at: &usize| ["self", "connected"].contains(&state(*at));
        state(usize::from(seat) - 1) == "self" && (0..usize::from(SEATS)).filter(is_up).count() >= up
    }

    /// Does something while clients use the cluster, and judges what they saw.
    pub(super) fn stage(&mut self, what: &str, act: impl FnOnce(&mut Self)) {
        println!("{what}");
        self.under_load(CONTENDED, "history", |nemesis| {
            nemesis.under_load(SWAPS, "swaps", |nemesis| {
                act(nemesis);
                until("a swap that wins", || has_won_swap(&nemesis.path("swaps")).then_some(()));
            });
        });
    }

    fn under_load(&mut self, load: &str, history: &str, act: impl FnOnce(&mut Self)) {
        let (history, secret) = (self.path(history), self.path("secret"));
        std::fs::remove_file(&history).ok();
        // It begins once it has reached these, and finds the others by itself.
        let all = self.everywhere();
        // In a plain bucket, puts can be permanent.
        until("a bucket", || self.run(&["bucket", "create", "load"], &all));
        let mut arguments = vec!["bench", "--seconds", "86400", "--timeout", "30s", "--history", &history];
        arguments.extend(load.split(' ').chain(["--bucket", "load", "--secret-file", &secret, "--at", &all]));
        let load = self.network.start(CLIENTS, &arguments);
        until("clients", || (std::fs::metadata(&history).ok()?.len() > 0).then_some(()));
        act(self);
        load.signal(Signal::SIGINT);
        let printed = load.end();
        assert_eq!(printed.status, Some(0), "{printed:?}");
        self.judged += judge(history.as_ref());
    }

    /// Tries something again and again until it is so, while one machine has a fault for a while.
    fn until(&mut self, what: &str, mut is_so: impl FnMut(&Self) -> bool) {
        let running: Vec<u8> = self.nodes.keys().copied().collect();
        let seat = self.dice.pick(&running).unwrap();
        let fault =
            self.dice.pick(&[Fault::Killed, Fault::Stopped, Fault::CutOff, Fault::Deaf]).unwrap()(seat);
        let (begun, length) = (Instant::now(), Duration::from_millis(self.dice.between(200, 4_000)));
        println!("  {what}; {fault:?} for {length:?}");
        self.begin(fault);
        let mut is_healed = false;
        loop {
            if !is_healed && begun.elapsed() >= length {
                self.end(fault);
                is_healed = true;
            }
            if is_so(self) && is_healed {
                return;
            }
            assert!(begun.elapsed() < PATIENCE, "{what}: not so, while {fault:?}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    fn begin(&mut self, fault: Fault) {
        match fault {
            Fault::Killed(seat) => self.kill(seat),
            Fault::Stopped(seat) => self.nodes[&seat].signal(Signal::SIGSTOP),
            Fault::CutOff(seat) => self.network.pull(seat, 1),
            Fault::Deaf(seat) => self.network.cut_incoming(seat),
        }
    }

    fn end(&mut self, fault: Fault) {
        match fault {
            Fault::Killed(seat) => self.start(seat),
            Fault::Stopped(seat) => self.nodes[&seat].signal(Signal::SIGCONT),
            Fault::CutOff(seat) => self.network.plug(seat, 1),
            Fault::Deaf(seat) => self.network.restore_incoming(seat),
        }
    }

    /// Gives the cluster so many seats.
    pub(super) fn grow(&mut self, size: u8) {
        for seat in 1..=size {
            if !self.nodes.contains_key(&seat) {
                self.start(seat);
            }
        }
        self.resize(size);
    }

    fn resize(&mut self, size: u8) {
        let resize = ["resize".to_owned(), size.to_string()];
        self.until("resize", |nemesis| {
            nemesis.run(&resize.each_ref().map(String::as_str), &nemesis.everywhere()).is_some()
        });
        self.size = size;
        self.until("all vote", Self::all_vote);
    }

    /// Every seat gets another program, one after the other.
    pub(super) fn upgrade(&mut self, program: &std::path::Path) {
        for seat in 1..=self.size {
            self.kill(seat);
            self.programs.insert(seat, program.to_owned());
            self.start(seat);
            self.until("the seat is back", |nemesis| nemesis.votes(seat, nemesis.size.into()));
        }
        // Those that come later have it, too.
        self.programs.values_mut().for_each(|of| program.clone_into(of));
    }

    /// Stops each seat gracefully and starts it again. A node that leaves ends its own sessions at once.
    pub(super) fn rolling_restart(&mut self) {
        for seat in 1..=self.size {
            self.nodes[&seat].signal(Signal::SIGTERM);
            self.nodes[&seat].end();
            self.start(seat);
            self.until("the seat is back", |nemesis| nemesis.votes(seat, nemesis.size.into()));
        }
    }

    /// The command prefix that runs a program on the clients' machine.
    pub(super) fn on_client_machine(&self) -> Vec<String> {
        self.network.on(CLIENTS)
    }

    /// Every disk is lost, one after the other, and its seat gets a new store.
    fn lose_disks(&mut self) {
        for seat in 1..=self.size {
            self.kill(seat);
            std::fs::remove_dir_all(self.path(seat.to_string())).unwrap();
            self.has_founder &= seat != 1;
            let replace = ["replace".to_owned(), seat.to_string()];
            // What had no answer may have been done.
            let is_out = |nemesis: &Self| {
                let all = nemesis.everywhere();
                nemesis.run(&replace.each_ref().map(String::as_str), &all).is_some()
                    || nemesis
                        .run(&["status"], &all)
                        .is_some_and(|status| status["seats"][usize::from(seat) - 1]["state"] == "empty")
            };
            self.until("replace", is_out);
            self.start(seat);
            self.until("the new store votes", |nemesis| nemesis.votes(seat, nemesis.size.into()));
        }
    }

    /// So many leases come and go. From the second tenth of them to the last, the seats may grow by half at most.
    fn stays_flat(&mut self, leases: u64) {
        let mut memory = Vec::new();
        println!("leases come and go");
        self.under_load(LEASES, "history", |nemesis| {
            let (mut history, mut ended) = (File::open(nemesis.path("history")).unwrap(), 0);
            for tenth in 1..=10 {
                let mut samples = Vec::new();
                while samples.is_empty() || ended < leases * tenth / 10 {
                    nemesis.until("all vote", Self::all_vote);
                    ended += until("more leases that have ended", || {
                        let new_lines = std::io::read_to_string(&mut history).unwrap();
                        Some(new_lines.matches(r#""erased":true"#).count() as u64).filter(|more| *more > 0)
                    });
                    samples.push(nemesis.nodes.values().map(|node| node.memory("VmRSS")).sum::<u64>());
                }
                // A seat that was just started is small, and one that catches up is large.
                samples.sort_unstable();
                memory.push(samples[samples.len() / 2]);
                println!("{ended} leases have ended; the seats' median memory by tenths: {memory:?} KiB");
            }
        });
        assert!(memory[9] * 2 < memory[1] * 3, "the seats have grown: {memory:?} KiB");
    }

    fn all_vote(&self) -> bool {
        (1..=self.size).all(|seat| self.votes(seat, self.size.into()))
    }

    /// The last seats go, and end their nodes.
    pub(super) fn shrink(&mut self, size: u8) {
        let leaving: Vec<_> = (size + 1..=self.size).map(|seat| (seat, self.nodes[&seat].id())).collect();
        self.resize(size);
        for (seat, process) in leaving {
            let taken_out = PathBuf::from(self.path(format!("{seat}/taken-out")));
            until("a store that is set aside", || taken_out.exists().then_some(()));
            if self.nodes[&seat].id() == process {
                let ended = self.nodes.remove(&seat).unwrap().end();
                assert!(ended.ended_by_error().contains("was taken out of seat"));
            } else {
                // It was killed and started again. If its store had been set aside by then, it is a spare now.
                self.kill(seat);
            }
            // Their stores are of no use any more.
            std::fs::remove_dir_all(self.path(seat.to_string())).unwrap();
        }
    }
}

/// Whether a history has a successful swap. Its last line may be incomplete.
fn has_won_swap(history: &str) -> bool {
    let text = std::fs::read_to_string(history).unwrap();
    let mut lines = text.lines().filter_map(|line| serde_json::from_str::<Json>(line).ok());
    lines.any(|line| line["op"] == "swap" && line["ok"]["won"] == true)
}

pub(super) fn address(seat: u8) -> String {
    format!("10.77.1.{seat}:7400")
}
