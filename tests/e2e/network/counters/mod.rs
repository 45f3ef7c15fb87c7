//! Counters and locks under the nemesis, during a rolling upgrade, a rolling restart and two resizes.
//!
//! Rust and `paxoskv/ws` increment one counter, and `paxoskv/http` a second. Both must end at
//! the exact total. Plain HTTP clients behind a round-robin nginx increment a third, and compete for locks. Each stage
//! also checks a history for linearizability. The Rust clients also share a lock and set one key, and already
//! run during the upgrade.
//!
//! Every client is a process that prints one line of JSON per event, and stops when its standard input ends.

mod rust_client;

use std::path::Path;

use paxoskv_harness::processes::{Printed, Shell, instead, program, run, until};
use serde_json::Value as Json;
use xtask::history;

use crate::nemesis::{Nemesis, address, number};

const MAX_SEATS: u8 = 5;

/// Where nginx listens, in the clients' network namespace.
const PROXY: &str = "127.0.0.1:8080";

const TEST: &str = "counters::counters_are_exact_and_lock_holders_never_overlap";

#[test]
fn counters_are_exact_and_lock_holders_never_overlap() {
    // The test starts itself again, to have a Rust client inside the clients' network namespace.
    if let Ok(secret_file) = std::env::var(rust_client::SECRET_FILE) {
        return rust_client::run(&secret_file, &addresses());
    }
    let seed = number("PAXOSKV_TEST_SEED").unwrap_or(1);
    let mut nemesis = Nemesis::new(seed, &history::program());
    // The clients are beside seat 2, which forwards their writes and gets shared votes.
    let _delays = (seed % 2 == 1).then(|| nemesis.spread_over_regions(|machine| machine % 3));
    nemesis.grow(3);
    let rust = start_rust_client(&nemesis);
    rust.until("an increment", |printed| events(printed, "won").next());
    nemesis.stage("rolling upgrade", |nemesis| nemesis.upgrade(program()));
    for key in ["package-counter", "http-counter"] {
        command(&nemesis, &["put", key, "0", "--mutable"]);
    }
    let _proxy = start_proxy(&nemesis);
    let mut clients = Clients::start(&nemesis, rust);
    clients.http.until("the long-lived lock", |printed| events(printed, "acquired-long").next());
    clients.await_progress();
    nemesis.stage("rolling restart", Nemesis::rolling_restart);
    clients.await_progress();
    nemesis.stage("three seats become five", |nemesis| nemesis.grow(MAX_SEATS));
    clients.await_progress();
    nemesis.stage("five seats become three", |nemesis| nemesis.shrink(3));
    clients.await_progress();
    for event in ["abandoned", "renewed-elsewhere", "released-elsewhere"] {
        clients.http.until(event, |printed| events(printed, event).next());
    }

    clients.package.until("a repeated swap", |printed| events(printed, "repeated").next());
    let [rust, javascript, package, http] = clients.stop();
    let total = |key| command(&nemesis, &["get", key])["value"].as_u64().unwrap();
    check_locks(&rust);
    check_sets(&rust);
    check_exact(&[rust, javascript], total("counter"));
    check_exact(&[package], total("package-counter"));
    check_bounded(&http, total("http-counter"));
    check_locks(&http);
}

fn addresses() -> Vec<String> {
    (1..=MAX_SEATS).map(address).collect()
}

/// Repeats an idempotent command until it succeeds.
fn command(nemesis: &Nemesis, arguments: &[&str]) -> Json {
    until(&arguments.join(" "), || nemesis.run(arguments, &nemesis.everywhere()))
}

/// Starts another program than `paxoskv` on the clients' machine.
fn start(nemesis: &Nemesis, program: &str, arguments: &[&str]) -> Shell {
    Shell::start_by(&[nemesis.on_client_machine(), instead(Path::new(program)).into()].concat(), arguments)
}

fn start_rust_client(nemesis: &Nemesis) -> Shell {
    let this = std::env::current_exe().unwrap().display().to_string();
    let role = format!("{}={}", rust_client::SECRET_FILE, nemesis.path("secret"));
    start(nemesis, "env", &[&role, &this, "--exact", TEST, "--nocapture", "--quiet"])
}

fn start_proxy(nemesis: &Nemesis) -> Shell {
    let servers: Vec<String> = addresses().iter().map(|node| format!("server {node} max_fails=0;")).collect();
    let config = include_str!("nginx.conf").replace("SERVERS", &servers.join(" ")).replace("PROXY", PROXY);
    std::fs::write(nemesis.path("nginx.conf"), config).unwrap();
    let proxy = start(nemesis, "nginx", &["-e", "stderr", "-p", &nemesis.path(""), "-c", "nginx.conf"]);
    // It writes this file after it has bound its socket.
    until("nginx", || {
        assert!(proxy.is_running(), "this test needs nginx: `cargo xtask setup` installs it");
        Path::new(&nemesis.path("nginx.pid")).exists().then_some(())
    });
    proxy
}

struct Clients {
    rust: Shell,
    javascript: Shell,
    /// `paxoskv/http`.
    package: Shell,
    http: Shell,
}

impl Clients {
    fn start(nemesis: &Nemesis, rust: Shell) -> Self {
        let secret = nemesis.path("secret");
        let script = |name| format!("{}/network/counters/{name}", env!("CARGO_MANIFEST_DIR"));
        let pass = run(&["ticket", "--secret-file", &secret, "--for", "1d"]).done();
        let ws = ["--experimental-websocket", &script("ws_client.mjs"), &secret, &addresses().join(",")];
        Self {
            rust,
            javascript: start(nemesis, "node", &ws),
            package: start(
                nemesis,
                "node",
                &[&script("package_client.mjs"), PROXY, pass.line(), &addresses().join(",")],
            ),
            http: start(nemesis, "node", &[&script("http_client.mjs"), PROXY, pass.line()]),
        }
    }

    /// Waits until every client has succeeded again, so that none passes by being stuck.
    fn await_progress(&self) {
        let Self { rust, javascript, package, http } = self;
        for (client, event) in [
            (rust, "won"),
            (rust, "held"),
            (rust, "set"),
            (javascript, "won"),
            (package, "won"),
            (http, "won"),
            (http, "held"),
        ] {
            let seen = client.printed().out.len();
            client.until(event, |printed| printed.out[seen..].iter().find_map(|line| parse(line, event)));
        }
    }

    fn stop(&mut self) -> [Printed; 4] {
        let mut all = [&mut self.rust, &mut self.javascript, &mut self.package, &mut self.http];
        all.iter_mut().for_each(|client| client.hang_up());
        all.map(|client| {
            let printed = client.end();
            assert_eq!(printed.status, Some(0), "{:?}", printed.err);
            printed
        })
    }
}

fn parse(line: &str, event: &str) -> Option<Json> {
    serde_json::from_str::<Json>(line).ok().filter(|line| line["event"] == event)
}

fn events(printed: &Printed, event: &str) -> impl Iterator<Item = Json> {
    printed.out.iter().filter_map(move |line| parse(line, event))
}

/// The counter values that a client's acknowledged increments wrote.
fn written(printed: &Printed) -> Vec<u64> {
    events(printed, "won").map(|won| won["value"].as_u64().unwrap()).collect()
}

/// Compares each value as well as the sum, in which a lost and a repeated increment would cancel out.
fn check_exact(clients: &[Printed], total: u64) {
    let values: Vec<_> = clients.iter().map(written).collect();
    println!("acknowledged: {:?}, counter: {total}", values.iter().map(Vec::len).collect::<Vec<_>>());
    let mut values = values.concat();
    values.sort_unstable();
    assert_eq!(values.iter().zip(1..).find(|(value, expected)| *value != expected), None);
    assert_eq!(values.len() as u64, total);
}

fn check_bounded(http: &Printed, total: u64) {
    let mut values = written(http);
    let (acknowledged, unknown) = (values.len() as u64, events(http, "unknown").count() as u64);
    println!("HTTP: {acknowledged} acknowledged, {unknown} unknown, counter: {total}");
    values.sort_unstable();
    assert_eq!(values.windows(2).find(|pair| pair[0] == pair[1]), None, "two swaps won one version");
    assert!((acknowledged..=acknowledged + unknown).contains(&total));
}

/// Each set gets a revision of its own, in real-time order.
fn check_sets(client: &Printed) {
    let mut sets: Vec<Json> = events(client, "set").collect();
    println!("{} sets", sets.len());
    sets.sort_by_key(|set| set["revision"].as_u64());
    assert_eq!(sets.windows(2).find(|pair| pair[0]["revision"] == pair[1]["revision"]), None);
    let mut latest_call = 0.0_f64;
    for set in sets {
        assert!(set["to"].as_f64().unwrap() >= latest_call, "a later set has a lower revision than {set}");
        latest_call = latest_call.max(set["from"].as_f64().unwrap());
    }
}

/// All holders share one monotonic clock. A delay only shortens the interval that a holder reports.
pub(super) fn check_locks(client: &Printed) {
    let field = |hold: &Json, name: &str| hold[name].as_f64().unwrap();
    let mut holds: Vec<Json> = events(client, "held").collect();
    println!("{} lock holders, {} abandoned", holds.len(), events(client, "abandoned").count());
    holds.sort_by(|a, b| field(a, "from").total_cmp(&field(b, "from")));
    for (at, hold) in holds.iter().enumerate() {
        if let Some(next) = holds[at + 1..].iter().find(|next| next["lock"] == hold["lock"]) {
            assert!(field(hold, "to") <= field(next, "from"), "holders overlap: {hold} and {next}");
            assert!(field(hold, "token") < field(next, "token"), "the token did not grow: {hold} and {next}");
        }
    }
}
