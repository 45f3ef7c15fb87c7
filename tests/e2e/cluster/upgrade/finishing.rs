//! `paxoskv upgrade` from the previous protocol version, and the locks of both releases before and after it finishes.

use std::path::Path;

use paxoskv_harness::processes::{Cluster, Printed, Process, Shell, Signal, instead, program, until};
use serde_json::Value as Json;
use xtask::history::{self, PREVIOUS_PROTOCOL};

use crate::http::sessions::at;
use crate::upgrade::seats::{GRACE, of_before, restart};

const OLD: &str = "0.1.0";
const NEW: &str = env!("CARGO_PKG_VERSION");

/// The exit status of `lock` if it does not get the lock.
const HELD: Option<i32> = Some(4);

fn lock_arguments(cluster: &Cluster, options: &str, script: &str) -> Vec<String> {
    let at = [1, 2, 3].map(|seat| cluster.address(seat)).join(",");
    let words = ["lock", "--at", &at].into_iter().chain(GRACE);
    words.chain(options.split(' ')).chain(["--", "sh", "-c", script]).map(str::to_owned).collect()
}

/// Starts a client that prints its token, and holds the lock until its input ends.
fn request(cluster: &Cluster, program: &Path, options: &str) -> Shell {
    let options = format!("{options} --log paxoskv_core=info");
    let arguments = lock_arguments(cluster, &options, "echo $PAXOSKV_FENCING_TOKEN; exec cat");
    Shell::start_by(&instead(program), &arguments)
}

fn token(holder: &Shell) -> u64 {
    holder.prints(0).parse().unwrap()
}

fn release(mut holder: Shell) {
    assert_eq!(holder.ask("still here"), "still here");
    let ended = holder.close();
    assert_eq!(ended.status, Some(0), "{ended:?}");
}

fn try_lock(cluster: &Cluster, program: &Path, options: &str) -> Printed {
    let arguments = lock_arguments(cluster, &format!("{options} --timeout 0"), "true");
    Process::start_by(&instead(program), &arguments, b"").end()
}

fn versions(report: &Json) -> Vec<&str> {
    report["seats"].as_array().unwrap().iter().map(|seat| seat["version"].as_str().unwrap_or("?")).collect()
}

/// Waits until all reports that start at seat 1 have these releases.
fn shows(cluster: &Cluster, expected: [&str; 3]) {
    for command in ["status", "upgrade"] {
        until(command, || (versions(&cluster.json(1, &[command])) == expected).then_some(()));
    }
    until("seats", || {
        let (text, json) = (cluster.run(1, &["seats"]).done(), cluster.run(1, &["seats", "--json"]).done());
        let is_shown = |(at, version): (usize, &&str)| {
            let line: Json = serde_json::from_str(&json.out[at]).unwrap();
            *version == "?"
                || line["version"] == *version && text.out[at].ends_with(&format!("  release {version}"))
        };
        expected.iter().enumerate().all(is_shown).then_some(())
    });
}

fn check_says(cluster: &Cluster, words: &str) {
    let data = cluster.data(4).display().to_string();
    until(words, || {
        let printed = cluster.run(1, &["check", "--data", &data, "--listen", "127.0.0.1:0"]);
        let lines: Vec<_> = printed.out.iter().filter(|line| line.contains("  releases: ")).collect();
        matches!(lines[..], [line] if line.starts_with("ok") && line.contains(words)).then_some(())
    });
}

fn upgraded() -> Cluster {
    let mut cluster = of_before(&history::program(PREVIOUS_PROTOCOL));
    (1..=3).for_each(|seat| restart(&mut cluster, seat, program()));
    cluster
}

#[test]
fn reports_releases_throughout_an_upgrade() {
    let mut cluster = of_before(&history::program(PREVIOUS_PROTOCOL));
    shows(&cluster, [OLD; 3]);
    assert!(cluster.run(1, &["status"]).done().out[0].ends_with(&format!(", release: {OLD}")));

    restart(&mut cluster, 1, program());
    cluster.node(1).logs(&format!("running release {NEW}"));
    shows(&cluster, [NEW, OLD, OLD]);
    until("HTTP", || (versions(&at(&cluster, 1, "GET /v1/status").json()) == [NEW, OLD, OLD]).then_some(()));
    let metrics = String::from_utf8(at(&cluster, 1, "GET /metrics").is(200).body).unwrap();
    assert!(metrics.contains(&format!("paxoskv_build_info{{version=\"{NEW}\"}} 1")), "{metrics}");
    check_says(&cluster, &format!("{OLD} at seat 2, seat 3; {NEW} at seat 1, so the cluster is mixed"));
    assert!(
        cluster.run(1, &["upgrade", "--finish"]).failed(1).contains(&format!("seat 2 runs release {OLD}"))
    );

    (2..=3).for_each(|seat| restart(&mut cluster, seat, program()));
    shows(&cluster, [NEW; 3]);
    check_says(&cluster, "paxoskv upgrade --finish");
    cluster.stop(3, Signal::SIGTERM);
    shows(&cluster, [NEW, NEW, "?"]);
    assert!(cluster.run(1, &["upgrade", "--finish"]).failed(1).contains("seat 3 is down"));
    cluster.stop(2, Signal::SIGTERM);
    shows(&cluster, [NEW, "?", "?"]);
    assert_eq!(cluster.json(1, &["upgrade"])["finished"], false);
}

#[test]
fn counting_locks_need_a_finished_upgrade() {
    let old = history::program(PREVIOUS_PROTOCOL);
    let mut cluster = of_before(&old);
    let refused = at(&cluster, 1, "POST /v1/locks/pool?limit=2").is(400).json();
    assert!(refused["detail"].as_str().unwrap().contains("unknown field `limit`"), "{refused}");
    for seat in 1..=3 {
        restart(&mut cluster, seat, program());
        let refused = try_lock(&cluster, program(), "pool --limit 2");
        assert!(refused.ended_by_error().contains("paxoskv upgrade --finish"), "{refused:?}");
        let refused = at(&cluster, seat, "POST /v1/locks/pool?limit=2").is(409).json();
        assert_eq!(refused["code"], "Unsupported");
        assert!(refused["detail"].as_str().unwrap().contains("paxoskv upgrade --finish"), "{refused}");
    }
    shows(&cluster, [NEW; 3]);
    assert_eq!(cluster.json(1, &["upgrade", "--finish"])["finished"], true);

    let first = request(&cluster, program(), "pool --limit 2");
    let earlier = token(&first);
    let second = at(&cluster, 2, "POST /v1/locks/pool?limit=2&ttl=10m").is(200).json();
    assert!(second["token"].as_u64().unwrap() > earlier, "{second}");
    assert_eq!(try_lock(&cluster, program(), "pool --limit 2").status, HELD);
    assert_eq!(at(&cluster, 3, "POST /v1/locks/pool?limit=2&wait=0s").is(409).json()["code"], "Taken");
    for options in ["pool", "pool --shared"] {
        assert_eq!(try_lock(&cluster, &old, options).status, HELD, "{options}");
    }
    release(first);
    at(&cluster, 3, "POST /v1/locks/pool?limit=2&wait=30s").is(200);
}

#[test]
fn shared_locks_exclude_writers_of_both_releases_across_the_finish() {
    let before = history::program(PREVIOUS_PROTOCOL);
    let (old, new, mut cluster) = (before.as_path(), program(), of_before(&before));
    let readers = [old, new].map(|program| request(&cluster, program, "store --shared"));
    let mut last = readers.iter().map(token).max().unwrap();
    let is_refused = |cluster: &Cluster, options| {
        for program in [old, new] {
            assert_eq!(try_lock(cluster, program, options).status, HELD, "{program:?} {options}");
        }
    };
    let all_see = |up| readers.iter().for_each(|reader| reader.seats(true, up));
    for seat in 1..=3 {
        all_see(3);
        cluster.stop(seat, Signal::SIGTERM);
        all_see(2);
        cluster.start_program(seat, new);
        cluster.complete();
        is_refused(&cluster, "store");
    }
    all_see(3);
    shows(&cluster, [NEW; 3]);
    let finished = cluster.run(1, &["upgrade", "--finish"]).done().text();
    assert!(finished.contains("cannot be downgraded") && finished.contains("old clients: "), "{finished}");
    is_refused(&cluster, "store");

    let late = request(&cluster, new, "store --shared");
    assert!(token(&late) > last);
    last = token(&late);
    readers.into_iter().for_each(release);
    is_refused(&cluster, "store");
    release(late);
    let writer = request(&cluster, new, "store");
    assert!(token(&writer) > last);
    is_refused(&cluster, "store --shared");
    release(writer);

    // An old client's exclusive lock keeps out the new recipe too.
    let writer = request(&cluster, old, "fresh");
    last = token(&writer);
    assert_eq!(try_lock(&cluster, new, "fresh --shared").status, HELD);
    let reader = request(&cluster, new, "fresh --shared");
    release(writer);
    assert!(token(&reader) > last);
    release(reader);
}

#[test]
fn a_downgrade_is_refused_once_the_upgrade_is_finished() {
    let (old, mut cluster) = (history::program(PREVIOUS_PROTOCOL), upgraded());
    try_lock(&cluster, program(), "store --shared").done();
    (1..=3).for_each(|seat| restart(&mut cluster, seat, &old));
    try_lock(&cluster, &old, "store").done();
    (1..=3).for_each(|seat| restart(&mut cluster, seat, program()));
    shows(&cluster, [NEW; 3]);
    cluster.run(3, &["upgrade", "--finish"]).done();
    assert_refuses_old_seat(cluster, &old);
}

#[test]
fn a_new_cluster_refuses_old_seats() {
    let cluster = Cluster::up(&GRACE);
    assert_eq!(cluster.json(1, &["upgrade"])["finished"], true);
    assert_refuses_old_seat(cluster, &history::program(PREVIOUS_PROTOCOL));
}

/// The old binary can neither open the store of seat 3, nor join with a new one.
fn assert_refuses_old_seat(mut cluster: Cluster, old: &Path) {
    cluster.unharmed();
    // Without a quorum, the answer comes from the seat's own store.
    (1..=2).for_each(|seat| drop(cluster.stop(seat, Signal::SIGTERM)));
    cluster.node(3).seats(false, 1);
    assert_eq!(cluster.json(3, &["upgrade"])["finished"], true);
    cluster.stop(3, Signal::SIGTERM);
    let ended = cluster.start_program(3, old).end();
    assert!(ended.ended_by_error().contains("format"), "{ended:?}");

    cluster.start(3);
    cluster.start_all();
    let spare = cluster.arguments(4).without("--cluster-size").and(&["--spare"]).list();
    Process::start_by(&instead(old), &spare, b"").logs("the cluster has finished its upgrade");
    cluster.unharmed();
}
