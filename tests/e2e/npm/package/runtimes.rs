//! The npm package where there is no browser: in Node, Deno and Bun, as the example for members has it.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use paxoskv_browsers::Process;
use paxoskv_harness::processes::{Cluster, Shell, free_port, instead, rolling};

use crate::support::bounded::bounded;

/// The programs and their arguments. Before version 22 Node has WebSockets only if it is told to.
const RUNTIMES: [&[&str]; 3] = [
    &["node", "--experimental-websocket"],
    &["../node_modules/.bin/deno", "run", "--allow-all"],
    &["../node_modules/.bin/bun"],
];

/// A script of the example, to be run in one of them.
fn example(runtime: &[&str], script: &str) -> Command {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../web/examples/members");
    let mut command = Command::new(runtime[0]);
    command.args(&runtime[1..]).arg(script).current_dir(folder);
    command
}

fn member(runtime: &[&str], arguments: &[&str]) -> Output {
    bounded(example(runtime, "member.js").args(arguments))
        .output()
        .unwrap_or_else(|e| panic!("{runtime:?}: {e}"))
}

/// The command for seat 2 of a cluster.
fn seat(runtime: &[&str], cluster: &Cluster, data: &Path) -> Command {
    let mut command = example(runtime, "seat.js");
    command
        .args([cluster.name(), "2"])
        .arg(data)
        .args([1, 3].map(|seat| format!("ws://{}", cluster.address(seat))));
    command
}

/// Starts it, and waits until it has a quorum. It is killed when it is dropped.
fn up(seat: Command) -> Process {
    Process::start(seat, |line| (line == "seat 2 is up").then_some(())).0
}

/// The log in a seat's folder.
fn log(data: &Path) -> PathBuf {
    let mut files = std::fs::read_dir(data).unwrap().map(|file| file.unwrap());
    files.find(|file| file.file_name().to_string_lossy().starts_with("log-")).unwrap().path()
}

#[test]
fn a_runtime_without_websockets_is_told_so() {
    let output = member(&["node", "--no-experimental-websocket"], &["demo", "1", "ws://127.0.0.1:1"]);
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(printed.contains("WebSocket is not available"), "{printed}");
}

#[test]
fn the_http_client_waits_for_a_node_that_restarts() {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/npm/package/restart.mjs");
    std::thread::scope(|scope| {
        for runtime in RUNTIMES {
            scope.spawn(move || {
                let output = bounded(example(runtime, script).arg(free_port().to_string())).output().unwrap();
                assert!(output.status.success(), "{runtime:?}: {}", String::from_utf8_lossy(&output.stderr));
            });
        }
    });
}

#[test]
fn members_need_no_browser() {
    let cluster = Cluster::up(&[]);
    let nodes = [1, 2, 3].map(|seat| format!("ws://{}", cluster.address(seat)));
    for (token, runtime) in RUNTIMES.iter().enumerate() {
        let [one, two, three] = &nodes;
        let output = member(runtime, &[cluster.name(), &token.to_string(), one, two, three]);
        let printed = String::from_utf8_lossy(&output.stdout);
        assert_eq!(
            printed.trim(),
            format!("{token} has token {token}, and 0 was first"),
            "{runtime:?}: {output:?}"
        );
        assert!(output.status.success(), "{runtime:?}: {output:?}");
    }
}

#[test]
fn a_member_keeps_its_lock_through_rolling_restarts() {
    let mut cluster = Cluster::default();
    let seats = [1, 2, 3].map(|seat| cluster.arguments(seat));
    let (name, at) = (cluster.name().to_owned(), cluster.address(1));
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/npm/package/holder.mjs");
    rolling::roll(&mut cluster, seats, rolling::SHORT, |grace| {
        let arguments = ["--experimental-websocket", script, &name, &at, &grace.to_string()];
        let holder = Shell::start_by(&instead(Path::new("node")), &arguments);
        assert_eq!(holder.prints(0), "held");
        holder
    });
}

/// Each runtime goes on with the folder of the one before, which was killed in the middle of a write.
#[test]
fn a_seat_remembers_in_a_folder() {
    let mut cluster = Cluster::new(&[]);
    let data = cluster.folder().join("of a script");
    cluster.start(1);
    cluster.start(3);
    let mut running = up(seat(RUNTIMES[2], &cluster, &data));
    cluster.node(1).seats(true, 3);
    cluster.kill(3);
    for (runtime, [knows, does_not]) in RUNTIMES.iter().zip([[1, 3], [3, 1], [1, 3]]) {
        assert_eq!(cluster.json(knows, &["put", runtime[0], "1"])["won"], true);
        cluster.kill(knows);
        drop(running);
        let mut written = std::fs::read(log(&data)).unwrap();
        let end = written.iter().rposition(|byte| *byte != 0).unwrap() + 1;
        written[end..end + 9].fill(7);
        std::fs::write(log(&data), written).unwrap();
        cluster.start(does_not);
        running = up(seat(runtime, &cluster, &data));
        assert_eq!(cluster.json(does_not, &["get", runtime[0]])["value"], 1, "{runtime:?}");
    }
}

#[test]
fn a_folder_has_one_process_and_damage_is_refused() {
    let mut cluster = Cluster::new(&[]);
    let data = cluster.folder().join("of a script");
    cluster.start(1);
    let mut first = bounded(&seat(RUNTIMES[0], &cluster, &data)).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(first.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert_eq!(lines.next().unwrap(), "seat 2 is up");
    let second = up(seat(RUNTIMES[0], &cluster, &data));
    assert_eq!(cluster.json(1, &["put", "k", "1"])["won"], true);
    let end = lines.next().unwrap();
    assert!(end.contains("another process has taken this store over"), "{end}");
    assert!(first.wait().unwrap().success());
    drop(second);
    let mut written = std::fs::read(log(&data)).unwrap();
    written[30] ^= 1;
    std::fs::write(log(&data), written).unwrap();
    let refused = bounded(&seat(RUNTIMES[0], &cluster, &data)).output().unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("store is damaged"), "{refused:?}");
}

#[test]
fn a_seat_may_keep_its_store_in_memory() {
    for runtime in RUNTIMES {
        let mut cluster = Cluster::new(&[]);
        cluster.start(1);
        let _running = up(seat(runtime, &cluster, Path::new("-")));
        assert_eq!(cluster.json(1, &["put", "k", "1"])["won"], true, "{runtime:?}");
    }
}
