//! Stores of record format 7, whose cluster has never had a counting lock.

use paxoskv_harness::processes::{Cluster, Printed, Shell, Signal, run};

use super::content::stored;
use super::fixtures::{GRACE, unpack};
use crate::http::sessions::at;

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

fn of_format_7() -> Cluster {
    let (cluster, _) = unpack("50c40b7e", "cluster.tar.gz");
    assert_eq!(stored(&cluster.data(1), "meta")[0], 7);
    cluster
}

#[test]
fn the_first_change_raises_the_record_format() {
    let mut cluster = of_format_7();
    cluster.start(1).seats(false, 1);
    cluster.stop(1, Signal::SIGTERM);
    assert_eq!(stored(&cluster.data(1), "meta")[0], 7);
    (1..=2).for_each(|seat| _ = cluster.start(seat));
    cluster.node(1).seats(true, 2);
    cluster.run(1, &["put", "changed", "1"]).done();
    cluster.stop(1, Signal::SIGTERM);
    assert_eq!(stored(&cluster.data(1), "meta")[0], 8);
}

#[test]
fn counting_locks_need_no_step() {
    let mut cluster = of_format_7();
    cluster.start_all();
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
fn shared_locks_need_no_step() {
    let mut cluster = of_format_7();
    cluster.start_all();
    let is_refused = |options| assert_eq!(try_lock(&cluster, options).status, HELD, "{options}");
    let readers = [(); 2].map(|()| request(&cluster, "store --shared"));
    let last = readers.iter().map(token).max().unwrap();
    is_refused("store");
    readers.into_iter().for_each(release);
    let writer = request(&cluster, "store");
    assert!(token(&writer) > last);
    is_refused("store --shared");
    release(writer);
}
