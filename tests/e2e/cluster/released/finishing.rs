//! `paxoskv upgrade --finish` on stores of the previous protocol version, which open with an unfinished upgrade.

use paxoskv_harness::processes::{Cluster, Printed, Shell, Signal, run, until};
use serde_json::Value as Json;

use super::content::stored;
use super::fixtures::{GRACE, unpack};
use crate::http::sessions::at;

pub(crate) const NEW: &str = env!("CARGO_PKG_VERSION");

/// The exit status of `lock` if it does not get the lock.
const HELD: Option<i32> = Some(4);

fn lock_arguments(cluster: &Cluster, options: &str, script: &str) -> Vec<String> {
    let at = [1, 2, 3].map(|seat| cluster.address(seat)).join(",");
    let words = ["lock", "--at", &at].into_iter().chain(GRACE);
    words.chain(options.split(' ')).chain(["--", "sh", "-c", script]).map(str::to_owned).collect()
}

/// Starts a client that prints its token, and holds the lock until its input ends.
fn request(cluster: &Cluster, options: &str) -> Shell {
    let options = format!("{options} --log paxoskv_core=info");
    let arguments = lock_arguments(cluster, &options, "echo $PAXOSKV_FENCING_TOKEN; exec cat");
    Shell::start(&arguments)
}

fn token(holder: &Shell) -> u64 {
    holder.prints(0).parse().unwrap()
}

fn release(mut holder: Shell) {
    assert_eq!(holder.ask("still here"), "still here");
    let ended = holder.close();
    assert_eq!(ended.status, Some(0), "{ended:?}");
}

fn try_lock(cluster: &Cluster, options: &str) -> Printed {
    let arguments = lock_arguments(cluster, &format!("{options} --timeout 0"), "true");
    run(&arguments)
}

pub(crate) fn versions(report: &Json) -> Vec<&str> {
    report["seats"].as_array().unwrap().iter().map(|seat| seat["version"].as_str().unwrap_or("?")).collect()
}

/// Waits until all reports that start at seat 1 have these releases.
pub(crate) fn shows(cluster: &Cluster, expected: [&str; 3]) {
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

pub(crate) fn check_says(cluster: &Cluster, words: &str) {
    let data = cluster.data(4).display().to_string();
    until(words, || {
        let printed = cluster.run(1, &["check", "--data", &data, "--listen", "127.0.0.1:0"]);
        let lines: Vec<_> = printed.out.iter().filter(|line| line.contains("  releases: ")).collect();
        matches!(lines[..], [line] if line.starts_with("ok") && line.contains(words)).then_some(())
    });
}

fn unfinished() -> Cluster {
    let (mut cluster, _) = unpack("50c40b7e", "cluster.tar.gz");
    cluster.start_all();
    shows(&cluster, [NEW; 3]);
    cluster
}

#[test]
fn finishing_needs_every_seat() {
    let mut cluster = unfinished();
    check_says(&cluster, "paxoskv upgrade --finish");
    cluster.stop(3, Signal::SIGTERM);
    shows(&cluster, [NEW, NEW, "?"]);
    assert!(cluster.run(1, &["upgrade", "--finish"]).failed(1).contains("seat 3 is down"));
    cluster.stop(2, Signal::SIGTERM);
    shows(&cluster, [NEW, "?", "?"]);
    assert_eq!(cluster.json(1, &["upgrade"])["finished"], false);
}

#[test]
fn finishing_raises_the_record_format() {
    let mut cluster = unfinished();
    try_lock(&cluster, "store --shared").done();
    cluster.stop(3, Signal::SIGTERM);
    assert_eq!(stored(&cluster.data(3), "meta")[0], 7);
    cluster.start_all();
    shows(&cluster, [NEW; 3]);
    cluster.run(1, &["upgrade", "--finish"]).done();
    assert_finished_in_store(cluster);
}

#[test]
fn a_new_cluster_starts_finished() {
    assert_finished_in_store(Cluster::up(&GRACE));
}

fn assert_finished_in_store(mut cluster: Cluster) {
    assert_eq!(cluster.json(3, &["upgrade"])["finished"], true);
    cluster.unharmed();
    // Without a quorum, the answer comes from the seat's own store.
    (1..=2).for_each(|seat| drop(cluster.stop(seat, Signal::SIGTERM)));
    cluster.node(3).seats(false, 1);
    assert_eq!(cluster.json(3, &["upgrade"])["finished"], true);
    cluster.stop(3, Signal::SIGTERM);
    assert_eq!(stored(&cluster.data(3), "meta")[0], 8);
}

#[test]
fn counting_locks_need_a_finished_upgrade() {
    let cluster = unfinished();
    let refused = try_lock(&cluster, "pool --limit 2");
    assert!(refused.ended_by_error().contains("paxoskv upgrade --finish"), "{refused:?}");
    let refused = at(&cluster, 2, "POST /v1/locks/pool?limit=2").is(409).json();
    assert_eq!(refused["code"], "Unsupported");
    assert!(refused["detail"].as_str().unwrap().contains("paxoskv upgrade --finish"), "{refused}");
    assert_eq!(cluster.json(1, &["upgrade", "--finish"])["finished"], true);

    let first = request(&cluster, "pool --limit 2");
    let earlier = token(&first);
    let second = at(&cluster, 2, "POST /v1/locks/pool?limit=2&ttl=10m").is(200).json();
    assert!(second["token"].as_u64().unwrap() > earlier, "{second}");
    assert_eq!(try_lock(&cluster, "pool --limit 2").status, HELD);
    assert_eq!(at(&cluster, 3, "POST /v1/locks/pool?limit=2&wait=0s").is(409).json()["code"], "Taken");
    for options in ["pool", "pool --shared"] {
        assert_eq!(try_lock(&cluster, options).status, HELD, "{options}");
    }
    release(first);
    at(&cluster, 3, "POST /v1/locks/pool?limit=2&wait=30s").is(200);
}

#[test]
fn shared_locks_exclude_writers_across_the_finish() {
    let cluster = unfinished();
    let is_refused = |options| assert_eq!(try_lock(&cluster, options).status, HELD, "{options}");
    let readers = [(); 2].map(|()| request(&cluster, "store --shared"));
    let last = readers.iter().map(token).max().unwrap();
    is_refused("store");
    let finished = cluster.run(1, &["upgrade", "--finish"]).done().text();
    assert!(finished.contains("cannot be downgraded"), "{finished}");
    is_refused("store");

    let late = request(&cluster, "store --shared");
    let late_token = token(&late);
    assert!(late_token > last);
    readers.into_iter().for_each(release);
    is_refused("store");
    release(late);
    let writer = request(&cluster, "store");
    assert!(token(&writer) > late_token);
    is_refused("store --shared");
    release(writer);
}
