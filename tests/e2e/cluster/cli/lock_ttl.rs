//! `paxoskv lock --ttl`.

use paxoskv_harness::processes::{Cluster, Shell, Signal, until};

/// Prints the fencing token, then echoes its input.
const HOLD: &str = "echo $PAXOSKV_FENCING_TOKEN; exec cat";

/// Starts `lock` with a shell script as its command.
pub(crate) fn lock(cluster: &Cluster, options: &str, script: &str) -> Shell {
    let at = [1, 2, 3].map(|seat| cluster.address(seat)).join(",");
    let line = format!("lock {options} --at {at} -- sh -c");
    Shell::start(&line.split(' ').chain([script]).collect::<Vec<_>>())
}

#[track_caller]
fn assert_held(cluster: &Cluster) {
    until("a rival that reaches a quorum", || {
        let rival = lock(cluster, "door --timeout 1s", "true").end();
        rival.failed(4).contains("held by").then_some(())
    });
}

#[test]
fn the_lock_survives_a_restart_of_the_whole_cluster() {
    let mut cluster = Cluster::up(&[]);
    let mut holder = lock(&cluster, "door --ttl 1h", HOLD);
    assert_eq!(holder.prints(0), "0");
    let [connected, dead] = ["connected", "dead --ttl 5s"].map(|options| lock(&cluster, options, HOLD));
    connected.prints(0);
    dead.prints(0);
    dead.signal(Signal::SIGKILL);
    (1..=3).for_each(|seat| cluster.kill(seat));
    // The outage is long enough to lose a lock without a TTL.
    connected.end().failed(5);
    cluster.start_all();
    assert_held(&cluster);
    assert_eq!(lock(&cluster, "dead --ttl 1h", HOLD).close().done().line(), "1");
    assert_eq!(holder.ask("still here"), "still here");
    holder.close().done();
    assert_eq!(lock(&cluster, "door --ttl 1h", HOLD).close().done().line(), "1");
}

#[test]
fn every_exit_releases_the_lock_without_waiting_for_the_ttl() {
    let cluster = Cluster::up(&[]);
    assert_eq!(lock(&cluster, "door --ttl 1h", "exit 7").end().status, Some(7));
    let holder = lock(&cluster, "door --ttl 1h", HOLD);
    holder.prints(0);
    lock(&cluster, "door --ttl 1h --timeout 0", "true").end().failed(4);
    let waiter = lock(&cluster, "door --ttl 1h --log paxoskv_core=info", HOLD);
    waiter.seats(true, 3);
    lock(&cluster, "door --ttl 1h --timeout 500ms", "true").end().failed(4);
    for process in [&holder, &waiter] {
        process.signal(Signal::SIGTERM);
    }
    assert_eq!([holder.end().status, waiter.end().status], [Some(143); 2]);

    let victim = lock(&cluster, "door --ttl 1h", HOLD);
    victim.prints(0);
    lock(&cluster, "door --ttl 1h --steal", "true").end().done();
    assert!(victim.end().failed(5).contains("its session has ended"));

    let mut reader = lock(&cluster, "door --ttl 1h --shared", HOLD);
    reader.prints(0);
    lock(&cluster, "door --ttl 1h --shared", "true").end().done();
    reader.close().done();
    lock(&cluster, "door --ttl 1h", "true").end().done();
}

#[test]
fn the_command_runs_while_renewals_succeed_and_gets_sigterm_when_they_fail() {
    let mut cluster = Cluster::up(&[]);
    let script = "trap 'echo terminated' TERM; echo started; while :; do read line; done";
    let holder = lock(&cluster, "door --ttl 8s", script);
    holder.prints(0);
    // A whole TTL has passed once the lock of a killed holder is free.
    let witness = lock(&cluster, "witness --ttl 8s", HOLD);
    witness.prints(0);
    witness.signal(Signal::SIGKILL);
    lock(&cluster, "witness --ttl 1h", "true").end().done();
    assert!(holder.is_running());
    assert_eq!(holder.printed().out, ["started"]);

    (1..=2).for_each(|seat| cluster.kill(seat));
    let ended = holder.end();
    assert!(ended.failed(5).contains("could not be renewed"), "{ended:?}");
    assert_eq!(ended.out, ["started", "terminated"]);
}

#[test]
fn rejects_invalid_options_before_connecting() {
    let cluster = Cluster::default();
    for options in ["door --ttl 999ms", "door --ttl 25h", "door --ttl 5s --session-grace 5s"] {
        assert!(lock(&cluster, options, "true").end().failed(2).contains("--ttl"), "{options}");
    }
}
