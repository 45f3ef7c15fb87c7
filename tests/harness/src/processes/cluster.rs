//! A cluster of real processes.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::net::TcpListener;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};

use serde_json::Value as Json;
use tempfile::TempDir;

use super::{Printed, Process, Shell, Signal, instead, until};

/// Returns an unused port of 127.0.0.1. It is below the ephemeral range, where an outgoing connection could take it
/// while its node is down.
///
/// A test process reserves a block of ports by listening on the first, so other tests cannot take them either.
pub fn free_port() -> u16 {
    const BLOCK: u16 = 50;
    static RESERVED: Mutex<(Vec<TcpListener>, Range<u16>)> = Mutex::new((Vec::new(), 0..0));
    let listen = |port| TcpListener::bind(("127.0.0.1", port)).ok();
    let (blocks, unused) = &mut *RESERVED.lock().unwrap();
    loop {
        if let Some(port) = unused.find(|port| listen(*port).is_some()) {
            return port;
        }
        let first = fastrand::u16(12_000..32_000) / BLOCK * BLOCK;
        if let Some(listener) = listen(first) {
            blocks.push(listener);
            *unused = first + 1..first + BLOCK;
        }
    }
}

/// The transports that connect the seats of a test's clusters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Over {
    /// WebSocket only.
    Ws,
    /// libp2p only.
    Libp2p,
    /// Seat 1 uses WebSocket, seat 3 libp2p, and seat 2 both. A node that dials only over libp2p still accepts
    /// WebSocket connections.
    Mix,
}

thread_local! {
    static OVER: Cell<Over> = const { Cell::new(Over::Ws) };
}

/// Repeats tests over libp2p, and over a mix of transports.
#[macro_export]
macro_rules! also_over_libp2p {
    ($($test:ident),+ $(,)?) => {
        mod over_libp2p {
            $($crate::also_over_libp2p!(@ Libp2p $test);)+
        }
        mod over_mix {
            $($crate::also_over_libp2p!(@ Mix $test);)+
        }
    };
    (@ $over:ident $test:ident) => {
        #[test]
        fn $test() {
            $crate::processes::Over::$over.run(super::$test);
        }
    };
}

impl Over {
    /// Runs `test`. Clusters that it creates on this thread use these transports.
    pub fn run(self, test: fn()) {
        let outer = OVER.replace(self);
        test();
        OVER.set(outer);
    }

    fn transports(self, seat: u8) -> &'static [&'static str] {
        match (self, seat) {
            (Self::Ws, _) | (Self::Mix, 1) => &["ws"],
            (Self::Libp2p, _) | (Self::Mix, 3) => &["libp2p"],
            (Self::Mix, _) => &["ws", "libp2p"],
        }
    }
}

/// A uniquely named cluster of three local seats, which know each other's addresses. It has ports for five seats.
pub struct Cluster {
    name: String,
    over: Over,
    ports: Vec<u16>,
    libp2p_ports: Vec<u16>,
    folder: TempDir,
    options: Vec<String>,
    nodes: BTreeMap<u8, Process>,
}

impl Default for Cluster {
    fn default() -> Self {
        Self::new(&[])
    }
}

impl Cluster {
    /// Creates a cluster without starting any seat. Every node will get `options`.
    pub fn new(options: &[&str]) -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(1);
        let name = format!("test-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let options = options.iter().map(ToString::to_string).collect();
        let ports = || (0..5).map(|_| free_port()).collect();
        let (ports, libp2p_ports) = (ports(), ports());
        Self {
            name,
            over: OVER.get(),
            ports,
            libp2p_ports,
            folder: TempDir::new().unwrap(),
            options,
            nodes: BTreeMap::new(),
        }
    }

    /// Replaces the unique name, for stores or credentials that belong to a given cluster.
    #[must_use]
    pub fn named(mut self, name: &str) -> Self {
        name.clone_into(&mut self.name);
        self
    }

    /// Starts three seats, and waits until they are all connected to each other.
    #[track_caller]
    pub fn up(options: &[&str]) -> Self {
        let mut cluster = Self::new(options);
        cluster.start_all();
        cluster
    }

    /// Like [`up`](Self::up), but the stores are on tmpfs if there is one. On a disk, the writes of other programs can
    /// delay a sync for long enough to suspend a session with the default grace.
    #[track_caller]
    pub fn up_on_tmpfs(options: &[&str]) -> Self {
        let mut cluster = Self::new(options);
        if let Ok(folder) = TempDir::new_in("/dev/shm") {
            cluster.folder = folder;
        }
        cluster.start_all();
        cluster
    }

    /// Starts the seats that are not running, and waits as [`complete`](Self::complete) does.
    #[track_caller]
    pub fn start_all(&mut self) {
        for seat in 1..=3 {
            if !self.nodes.contains_key(&seat) {
                self.start(seat);
            }
        }
        self.complete();
    }

    /// Waits until each of the three seats reports that all three are connected.
    #[track_caller]
    pub fn complete(&self) {
        for seat in 1..=3 {
            self.node(seat).seats(true, 3);
        }
    }

    /// The cluster's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// A temporary directory that is deleted when the cluster is dropped.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// A seat's data directory.
    pub fn data(&self, seat: u8) -> PathBuf {
        self.folder.path().join(format!("seat-{seat}"))
    }

    /// A seat's HTTP and WebSocket address, as `host:port`.
    pub fn address(&self, seat: u8) -> String {
        format!("127.0.0.1:{}", self.ports[usize::from(seat) - 1])
    }

    /// A seat's libp2p address. The seat listens there only if it uses libp2p.
    pub fn multiaddr(&self, seat: u8) -> String {
        format!("/ip4/127.0.0.1/tcp/{}", self.libp2p_ports[usize::from(seat) - 1])
    }

    /// The value of `--join` by which a node with the transports of `seat` reaches `others`.
    pub fn joins(&self, seat: u8, others: impl IntoIterator<Item = u8>) -> String {
        let over = self.over;
        let ways = others.into_iter().flat_map(|other| {
            over.transports(seat).iter().filter_map(move |by| match *by {
                "ws" => Some(self.address(other)),
                by => over.transports(other).contains(&by).then(|| self.multiaddr(other)),
            })
        });
        ways.collect::<Vec<_>>().join(",")
    }

    /// A seat's default command line, which a test can modify.
    pub fn arguments(&self, seat: u8) -> Arguments {
        let mut map = BTreeMap::from([
            ("--cluster", self.name.clone()),
            ("--cluster-size", "3".to_owned()),
            ("--listen", self.address(seat)),
            ("--data", self.data(seat).display().to_string()),
        ]);
        map.insert("--join", self.joins(seat, (1..=3).filter(|other| *other != seat)));
        let by = self.over.transports(seat);
        map.insert("--transport", by.join(","));
        if by.contains(&"libp2p") {
            map.insert("--libp2p-listen", self.multiaddr(seat));
        }
        Arguments { seat, map, options: self.options.clone() }
    }

    /// Starts a seat, without waiting for it.
    pub fn start(&mut self, seat: u8) -> &Process {
        self.start_by(&self.arguments(seat))
    }

    /// Starts a spare for `seat`, which joins the existing cluster and never bootstraps one.
    pub fn start_spare(&mut self, seat: u8) -> &Process {
        self.start_by(&self.arguments(seat).without("--cluster-size").and(&["--spare"]))
    }

    /// Starts a seat with a custom command line.
    pub fn start_by(&mut self, arguments: &Arguments) -> &Process {
        self.nodes.insert(arguments.seat, arguments.start());
        &self.nodes[&arguments.seat]
    }

    /// Starts a seat with another binary, such as an earlier release.
    pub fn start_program(&mut self, seat: u8, program: &Path) -> &Process {
        self.nodes.insert(seat, Process::start_by(&instead(program), &self.arguments(seat).list(), b""));
        &self.nodes[&seat]
    }

    /// Starts a seat with `--shell`. The caller owns the process, so [`node`](Self::node) and the like do not find it.
    pub fn shell(&self, seat: u8) -> Shell {
        Shell::start(&self.arguments(seat).and(&["--shell"]).list())
    }

    /// Starts `paxoskv lock` against these seats. Its command prints the fencing token, and then echoes its input.
    pub fn lock(&self, seats: &[u8], name: &str) -> Shell {
        let addresses: Vec<String> = seats.iter().map(|seat| self.address(*seat)).collect();
        let script = "echo token $PAXOSKV_FENCING_TOKEN; exec cat";
        let grace = self.options.iter().position(|option| option == "--session-grace");
        let grace = grace.map_or("1s", |at| &self.options[at + 1]);
        let at = addresses.join(",");
        Shell::start(&["lock", name, "--at", &at, "--session-grace", grace, "--", "sh", "-c", script])
    }

    /// Waits until at least `wanted` observers are connected to a seat, not counting the `status` command that checks.
    #[track_caller]
    pub fn observers(&self, seat: u8, wanted: u64) {
        until("observers", || (self.json(seat, &["status"])["observers"].as_u64()? > wanted).then_some(()));
    }

    /// A seat's process. Panics if the seat was not started, or was stopped.
    #[track_caller]
    pub fn node(&self, seat: u8) -> &Process {
        self.nodes.get(&seat).unwrap_or_else(|| panic!("seat {seat} is not running"))
    }

    /// Sends a signal to a seat, and waits for it to exit.
    #[track_caller]
    pub fn stop(&mut self, seat: u8, signal: Signal) -> Printed {
        let node = self.nodes.remove(&seat).unwrap_or_else(|| panic!("seat {seat} is not running"));
        node.signal(signal);
        node.end()
    }

    /// Stops a seat with `SIGKILL`, and asserts that it had not already exited.
    #[track_caller]
    pub fn kill(&mut self, seat: u8) {
        assert_eq!(self.stop(seat, Signal::SIGKILL).status, Some(-9), "seat {seat} exited before the kill");
    }

    /// Restarts a seat, and returns as soon as it reports a quorum, which is when `/readyz` starts to succeed.
    #[track_caller]
    pub fn restart(&mut self, arguments: &Arguments, signal: Signal) {
        self.stop(arguments.seat, signal);
        self.start_by(arguments).logs("[quorum:yes]");
    }

    /// Starts a CLI command against a seat, without waiting for it.
    pub fn command(&self, seat: u8, arguments: &[&str]) -> Process {
        let at = self.address(seat);
        Process::start(&[arguments, &["--at", &at]].concat(), b"")
    }

    /// Runs a CLI command against a seat, and waits for it to exit.
    #[track_caller]
    pub fn run(&self, seat: u8, arguments: &[&str]) -> Printed {
        self.command(seat, arguments).end()
    }

    /// Runs a CLI command with `--json`, asserts that it succeeds, and parses its output.
    #[track_caller]
    pub fn json(&self, seat: u8, arguments: &[&str]) -> Json {
        self.run(seat, &[arguments, &["--json"]].concat()).done().json()
    }

    /// Asserts that all three seats are running and connected, and that a put succeeds through each.
    #[track_caller]
    pub fn unharmed(&self) {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        self.complete();
        for seat in 1..=3 {
            let key = format!("unharmed-{}", NEXT.fetch_add(1, Ordering::Relaxed));
            assert_eq!(self.json(seat, &["put", &key, "yes"])["won"], true);
            assert!(self.node(seat).is_running());
        }
    }
}

/// The command line of a node.
#[derive(Clone)]
pub struct Arguments {
    seat: u8,
    map: BTreeMap<&'static str, String>,
    options: Vec<String>,
}

impl Arguments {
    /// Sets an option, replacing its default value.
    #[must_use]
    pub fn with(mut self, option: &'static str, value: impl ToString) -> Self {
        self.map.insert(option, value.to_string());
        self
    }

    /// Removes a default option, or one set by [`with`](Self::with).
    #[must_use]
    pub fn without(mut self, option: &str) -> Self {
        self.map.remove(option);
        self
    }

    /// Moves the node's listeners to new ports.
    #[must_use]
    pub fn elsewhere(mut self) -> Self {
        self.map.insert("--listen", format!("127.0.0.1:{}", free_port()));
        if let Some(listen) = self.map.get_mut("--libp2p-listen") {
            *listen = format!("/ip4/127.0.0.1/tcp/{}", free_port());
        }
        self
    }

    /// Appends arguments.
    #[must_use]
    pub fn and(mut self, options: &[&str]) -> Self {
        self.options.extend(options.iter().map(ToString::to_string));
        self
    }

    /// The arguments for the binary, starting with `node SEAT`.
    pub fn list(&self) -> Vec<String> {
        let mut list = vec!["node".to_owned(), self.seat.to_string()];
        list.extend(self.map.iter().flat_map(|(name, value)| [name.to_string(), value.clone()]));
        list.extend(self.options.iter().cloned());
        list
    }

    /// Starts the node.
    pub fn start(&self) -> Process {
        Process::start(&self.list(), b"")
    }
}
