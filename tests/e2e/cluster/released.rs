//! The data, tickets and passes of earlier releases, from `tests/compat/fixtures`, with today's binary.

use std::path::{Path, PathBuf};
use std::process::Command;

use paxoskv::json::from_cbor;
use paxoskv::storage::LogStorage;
use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, program, run, write_secret};
use paxoskv_links::ticket::Ticket;
use serde_json::{Value as Json, json};

use crate::http::sessions::{at, session_of};
use crate::upgrade::instances;

/// The name of the cluster in every fixture.
const NAME: &str = "bar";

/// A lock outlasts a stall of the machine.
const GRACE: [&str; 2] = ["--session-grace", "30s"];

fn fixture(commit: &str, file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../compat/fixtures").join(commit).join(file)
}

fn read_json(file: &Path) -> Json {
    serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
}

/// A stopped cluster with a copy of an archive's data directories, and the archive's `expected.json`.
pub(crate) fn unpack(commit: &str, archive: &str) -> (Cluster, Json) {
    let (cluster, expected) = extract(commit, archive);
    for seat in 1..=3 {
        let unpacked = cluster.folder().join(seat.to_string());
        if unpacked.exists() {
            std::fs::rename(unpacked, cluster.data(seat)).unwrap();
        }
    }
    (cluster, expected)
}

/// Like [`unpack`], but the directories keep their names.
fn extract(commit: &str, archive: &str) -> (Cluster, Json) {
    let cluster = Cluster::new(&GRACE);
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(fixture(commit, archive)).args(["--strip-components=1", "-C"]).arg(cluster.folder());
    assert!(tar.status().unwrap().success());
    let expected = read_json(&cluster.folder().join("expected.json"));
    (cluster, expected)
}

pub(crate) fn start(cluster: &mut Cluster, seat: u8) {
    cluster.start_by(&cluster.arguments(seat).with("--cluster", NAME));
}

fn start_all(cluster: &mut Cluster) {
    (1..=3).for_each(|seat| start(cluster, seat));
    cluster.complete();
}

/// The expected keys that have a value, or those that are vacant.
fn keys(expected: &Json, vacant: bool) -> impl Iterator<Item = &Json> {
    expected["keys"].as_array().unwrap().iter().filter(move |key| (key["vacant"] == true) == vacant)
}

fn call(cluster: &Cluster, seat: u8, command: &str, key: &Json, rest: &[&str]) -> Json {
    let (name, bucket) = (key["key"].as_str().unwrap(), key["bucket"].as_str().unwrap_or_default());
    cluster.json(seat, &[&[command, name, "--bucket", bucket], rest].concat())
}

/// Reads every value, at each of the first `seats` seats in turn.
fn assert_values(cluster: &Cluster, seats: u8, expected: &Json) {
    for (key, seat) in keys(expected, false).zip((1..=seats).cycle()) {
        let found = call(cluster, seat, "get", key, &[]);
        assert_eq!(
            (&found["value"], &found["generation"]),
            (&key["value"], &key["generation"]),
            "{}",
            key["key"]
        );
    }
}

/// Puts each vacant key. Returns the expected generation and the one that the put got.
fn fill_vacant(cluster: &Cluster, expected: &Json) -> Vec<(u64, u64)> {
    let fill = |key: &Json| {
        let chosen = call(cluster, 1, "put", key, &["new"]);
        assert_eq!(chosen["won"], true, "{key}");
        (key["generation"].as_u64().unwrap(), chosen["generation"].as_u64().unwrap())
    };
    keys(expected, true).map(fill).collect()
}

/// Takes the fixture's lock once. Returns its last token in the fixture and the new one.
fn tokens(cluster: &Cluster, expected: &Json) -> (u64, u64) {
    let (name, at) = (expected["lock"]["name"].as_str().unwrap(), cluster.address(1));
    let command = ["--", "sh", "-c", "echo $PAXOSKV_FENCING_TOKEN"];
    let printed = run(&[&["lock", name, "--at", &at], &GRACE[..], &command].concat()).done();
    (expected["lock"]["last_token"].as_u64().unwrap(), printed.line().parse().unwrap())
}

/// `inspect` lists exactly the expected values.
fn assert_inspected(path: &Path, expected: &Json) {
    let row = |key: &Json| {
        // `expected.json` has each key as it was typed on the command line.
        let name = key["key"].as_str().map_or_else(|| key["key"].to_string(), str::to_owned);
        json!([key["bucket"].as_str().unwrap_or_default(), name, key["value"], key["generation"]]).to_string()
    };
    let listed = run(&["inspect", path.to_str().unwrap(), "--list", "--json"]).done();
    let mut found: Vec<_> = listed.out.iter().map(|line| row(&serde_json::from_str(line).unwrap())).collect();
    let mut wanted: Vec<_> = keys(expected, false).map(row).collect();
    found.sort();
    wanted.sort();
    assert_eq!(found, wanted);
}

/// The cluster continues where it stopped, and what it writes then opens too.
fn assert_opens(commit: &str, archive: &str) {
    let (mut cluster, expected) = unpack(commit, archive);
    start_all(&mut cluster);
    assert_values(&cluster, 3, &expected);
    for (wanted, found) in fill_vacant(&cluster, &expected) {
        assert_eq!(found, wanted);
    }
    let (last, next) = tokens(&cluster, &expected);
    assert_eq!(next, last + 1);

    (1..=3).for_each(|seat| cluster.kill(seat));
    assert!((1..=3).all(|seat| !cluster.data(seat).join("store.redb").exists()));
    start_all(&mut cluster);
    assert_values(&cluster, 3, &expected);
    assert_eq!(tokens(&cluster, &expected).1, last + 2);
}

/// A restore from `source` keeps every value, and reuses no token.
fn assert_restores(cluster: &mut Cluster, source: &[&str], expected: &Json) {
    let data = cluster.folder().join("restored").display().to_string();
    run(&[&["restore", "--data", &data], source].concat()).done();
    cluster.start_by(&cluster.arguments(1).with("--cluster", NAME).with("--data", &data)).seats(true, 1);
    assert_values(cluster, 1, expected);
    for (before, after) in fill_vacant(cluster, expected).into_iter().chain([tokens(cluster, expected)]) {
        assert!(after > before, "{after} after {before}");
    }
    // Whichever release wrote the source, the new cluster has swaps.
    cluster.run(1, &["set", "after the restore", "1"]).done();
}

#[test]
fn converts_the_redb_stores_of_c282ff8() {
    assert_opens("c282ff8", "cluster.tar.gz");
}

#[test]
fn opens_stores_from_before_rosters() {
    assert_opens("27bc930", "cluster.tar.gz");
}

#[test]
fn opens_the_stores_of_32a7b04() {
    assert_opens("32a7b04", "cluster.tar.gz");
}

#[test]
fn opens_the_compacted_stores_of_32a7b04() {
    assert_opens("32a7b04", "compacted.tar.gz");
}

#[test]
fn opens_the_stores_of_ebff1d1() {
    assert_opens("ebff1d1", "cluster.tar.gz");
}

#[test]
fn opens_the_stores_of_25931697() {
    assert_opens("25931697", "cluster.tar.gz");
}

#[test]
fn opens_the_stores_of_50c40b7e() {
    assert_opens("50c40b7e", "cluster.tar.gz");
}

#[test]
fn opens_the_stores_of_9b4f515e() {
    assert_record_format("9b4f515e", "cluster.tar.gz", 8);
    assert_opens("9b4f515e", "cluster.tar.gz");
}

/// Three seats and a spare resume their stores, although all have new addresses.
#[test]
fn opens_the_instance_directories_of_9b4f515e() {
    let (cluster, expected) = extract("9b4f515e", "instances.tar.gz");
    let _instances = [1, 2, 3, 4].map(|number| instances::start(&cluster, NAME, 4, number, program()));
    instances::wait_until_ready(&cluster, 4);
    assert_eq!(json!(instances::stores(&cluster)), expected["stores"]);
    assert!(!cluster.folder().join("5").exists(), "an instance has rejected its directory");
    assert_values(&cluster, 4, &expected);
    for (wanted, found) in fill_vacant(&cluster, &expected) {
        assert_eq!(found, wanted);
    }
    let (last, next) = tokens(&cluster, &expected);
    assert_eq!(next, last + 1);
    assert_revisions_and_ttl_lock(&cluster, &expected);
}

#[test]
fn a_released_counting_lock_stays_full() {
    let (mut cluster, expected) = unpack("9b4f515e", "cluster.tar.gz");
    start_all(&mut cluster);
    assert_eq!(cluster.json(1, &["upgrade"])["finished"], true);
    let counted = &expected["counted"];
    let (name, holders) = (counted["name"].as_str().unwrap(), counted["holders"].as_array().unwrap());
    let take = format!("POST /v1/locks/{name}?limit={}&ttl=10m", counted["limit"]);
    let mut last = holders.iter().map(|holder| holder["token"].as_u64()).max().unwrap();
    for holder in holders {
        let (session, token) = (holder["session"].as_str().unwrap(), &holder["token"]);
        let renewed = at(&cluster, 1, &format!("PUT /v1/sessions/{session}")).is(200).json();
        assert_eq!(renewed["ttl_ms"], holder["ttl_ms"]);
        at(&cluster, 2, &format!("{take}&wait=0s")).is(409);
        at(&cluster, 3, &format!("DELETE /v1/locks/{name}?session={session}&token={token}")).is(204);
        let next = at(&cluster, 2, &format!("{take}&wait=30s")).is(200).json()["token"].as_u64();
        assert!(next > last, "{next:?} after {last:?}");
        last = next;
    }
    at(&cluster, 1, &format!("{take}&wait=0s")).is(409);
}

#[test]
fn a_released_shared_lock_continues() {
    /// `expected.json` does not list this lock.
    const LOCK: &str = "/v1/locks/once-shared";
    /// The token that the release itself grants next.
    const NEXT_TOKEN: u64 = 3;
    let (mut cluster, _) = unpack("9b4f515e", "cluster.tar.gz");
    start_all(&mut cluster);
    let take = |seat, options: &str| at(&cluster, seat, &format!("POST {LOCK}?ttl=10m&{options}"));
    let release = |holder| at(&cluster, 3, &format!("DELETE {LOCK}?session={}", session_of(holder))).is(204);
    let writer = take(1, "wait=30s").is(200);
    assert_eq!(writer.json()["token"], NEXT_TOKEN);
    take(2, "shared=true&wait=0s").is(409);
    release(&writer);
    for seat in [1, 2] {
        let reader = take(seat, "shared=true&wait=30s").is(200);
        assert!(reader.json()["token"].as_u64() > Some(NEXT_TOKEN));
    }
    take(3, "wait=0s").is(409);
}

/// Time counts only while the cluster runs, so the key is alive however old the fixture is.
#[test]
fn a_released_key_keeps_its_sliding_expiry() {
    ["50c40b7e", "9b4f515e"].into_iter().for_each(assert_sliding_expiry);
}

fn assert_sliding_expiry(commit: &str) {
    let (mut cluster, expected) = unpack(commit, "cluster.tar.gz");
    start_all(&mut cluster);
    let key = &expected["sliding"];
    let found = call(&cluster, 1, "get", key, &["--show-expiry"]);
    for field in ["value", "generation", "revision"] {
        assert_eq!(found[field], key[field], "{field}");
    }
    assert_eq!(found["ttl_ms"], 24 * 3_600_000);

    let renewed = call(&cluster, 2, "set", key, &["2", "--ttl", key["ttl"].as_str().unwrap()]);
    assert_eq!(renewed["generation"], key["generation"]);
    assert_eq!(renewed["revision"], key["revision"].as_u64().unwrap() + 1);
}

fn assert_record_format(commit: &str, archive: &str, format: u32) {
    let (cluster, _) = unpack(commit, archive);
    for seat in 1..=3 {
        let records = LogStorage::read(&cluster.data(seat)).unwrap();
        let meta = records.iter().find(|record| from_cbor(&record.key) == "meta").unwrap();
        assert_eq!(from_cbor(&meta.value)[0], format);
    }
}

#[test]
fn opens_stores_of_record_format_7() {
    assert_record_format("25931697", "expired.tar.gz", 7);
    assert_opens("25931697", "expired.tar.gz");
}

#[test]
fn released_revisions_and_ttl_locks_continue() {
    assert_continues("ebff1d1", "cluster.tar.gz");
    assert_continues("25931697", "cluster.tar.gz");
    assert_continues("25931697", "expired.tar.gz");
    assert_continues("50c40b7e", "cluster.tar.gz");
    assert_continues("9b4f515e", "cluster.tar.gz");
}

fn assert_continues(commit: &str, archive: &str) {
    let (mut cluster, expected) = unpack(commit, archive);
    start_all(&mut cluster);
    assert_revisions_and_ttl_lock(&cluster, &expected);
}

fn assert_revisions_and_ttl_lock(cluster: &Cluster, expected: &Json) {
    for key in keys(expected, false) {
        assert_eq!(call(cluster, 1, "get", key, &[])["revision"], key["revision"], "{}", key["key"]);
        if let Some(revision) = key["revision"].as_u64() {
            let version = format!("{}.{revision}", key["generation"]);
            assert_eq!(
                call(cluster, 2, "swap", key, &["1", "--if-version", &version])["revision"],
                revision + 1
            );
        }
    }
    let held = &expected["held"];
    let (session, token) = (held["session"].as_str().unwrap(), held["token"].as_u64().unwrap());
    assert_eq!(
        at(cluster, 1, &format!("PUT /v1/sessions/{session}")).is(200).json()["ttl_ms"],
        held["ttl_ms"]
    );
    at(cluster, 2, "POST /v1/locks/held?wait=0s").is(409);
    at(cluster, 3, &format!("DELETE /v1/locks/held?session={session}&token={token}")).is(204);
    assert_eq!(at(cluster, 2, "POST /v1/locks/held?wait=30s").is(200).json()["token"], token + 1);
}

#[test]
fn inspects_and_restores_released_backups() {
    for (commit, archive) in [
        ("32a7b04", "cluster.tar.gz"),
        ("32a7b04", "compacted.tar.gz"),
        ("ebff1d1", "cluster.tar.gz"),
        ("25931697", "cluster.tar.gz"),
        ("25931697", "expired.tar.gz"),
        ("50c40b7e", "cluster.tar.gz"),
        ("9b4f515e", "cluster.tar.gz"),
    ] {
        let (mut cluster, expected) = unpack(commit, archive);
        let backup = cluster.folder().join("backup");
        assert_inspected(&backup, &expected);
        assert_restores(&mut cluster, &[backup.to_str().unwrap()], &expected);
    }
}

#[test]
fn inspects_and_restores_redb_stores_without_changing_them() {
    let (mut cluster, expected) = unpack("c282ff8", "cluster.tar.gz");
    let stores = [1, 2, 3].map(|seat| cluster.data(seat).display().to_string());
    let bytes = || std::fs::read(Path::new(&stores[0]).join("store.redb")).unwrap();
    let before = bytes();
    assert_inspected(&cluster.data(1), &expected);
    assert_restores(&mut cluster, &["--from-stores", &stores[0], &stores[1], &stores[2]], &expected);
    assert!(bytes() == before);
}

/// Two of three seats, with the name and the secret of these credentials.
fn cluster_for(credentials: &Json) -> Cluster {
    let mut cluster = Cluster::default();
    let secret = cluster.folder().join("secret");
    write_secret(&secret, credentials["secret"].as_str().unwrap());
    for seat in 1..=2 {
        cluster.start_by(
            &cluster.arguments(seat).with("--cluster", NAME).with("--secret-file", secret.display()),
        );
    }
    cluster.node(1).seats(true, 2);
    cluster
}

#[test]
fn accepts_the_tickets_of_all_releases() {
    for commit in ["c282ff8", "32a7b04", "ebff1d1", "25931697", "50c40b7e", "9b4f515e"] {
        let credentials = read_json(&fixture(commit, "credentials.json"));
        let text = credentials["ticket"].as_str().unwrap();
        let ticket: Ticket = text.parse().unwrap();
        assert_eq!((ticket.cluster.as_str(), ticket.cluster_size), (NAME, 3));
        assert!(!ticket.addresses.is_empty() && ticket.addresses.iter().all(|at| at.contains("127.0.0.1")));
        // `--at` replaces the ticket's addresses, where nothing listens any more.
        assert_eq!(cluster_for(&credentials).json(1, &["put", "k", "v", "--ticket", text])["won"], true);
    }
}

#[test]
fn released_passes_permit_what_they_did() {
    ["32a7b04", "ebff1d1", "25931697", "50c40b7e", "9b4f515e"].into_iter().for_each(assert_passes);
}

#[test]
fn a_released_metrics_pass_permits_only_metrics() {
    ["25931697", "50c40b7e", "9b4f515e"].into_iter().for_each(assert_metrics_pass);
}

fn assert_metrics_pass(commit: &str) {
    let credentials = read_json(&fixture(commit, "credentials.json"));
    let cluster = cluster_for(&credentials);
    let bearer = format!("Bearer {}", credentials["passes"]["metrics"].as_str().unwrap());
    for (request, status) in [("GET /metrics", 200), ("GET /v1/kv/k", 403), ("DELETE /v1/kv/k", 403)] {
        ask(&cluster.address(1), request, &[("authorization", &bearer)], b"").is(status);
    }
}

fn assert_passes(commit: &str) {
    let credentials = read_json(&fixture(commit, "credentials.json"));
    let cluster = cluster_for(&credentials);
    for (pass, request, status) in [
        ("full", "PUT /v1/kv/config/a", 200),
        ("full", "PUT /v1/kv/other", 200),
        ("read_config", "GET /v1/kv/config/a", 200),
        ("read_config", "GET /v1/kv/other", 403),
        ("read_config", "PUT /v1/kv/config/b", 403),
        ("bucket_team", "PUT /v1/kv/a?bucket=team", 200),
        ("bucket_team", "GET /v1/kv/other", 403),
        ("expired", "GET /v1/kv/other", 401),
    ] {
        let bearer = format!("Bearer {}", credentials["passes"][pass].as_str().unwrap());
        let body: &[u8] = if request.starts_with("PUT") { b"1" } else { b"" };
        let answer = ask(&cluster.address(1), request, &[("authorization", &bearer)], body);
        assert_eq!(answer.status, status, "{request} with {pass}: {answer:?}");
    }
}
