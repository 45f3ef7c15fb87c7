//! A cluster that is filled to its quota.

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, run, until};

#[test]
fn a_full_cluster_catches_up_restarts_backs_up_and_recovers_by_erasing() {
    let mut cluster = Cluster::up(&["--quota", "1MB"]);
    let (address, value) = (cluster.address(1), "v".repeat(90_000));
    let put =
        |n: usize| ask(&address, &format!("PUT /v1/kv/k{n}?erasable&timeout=1m"), &[], value.as_bytes());
    cluster.kill(3);
    let stored = (0..20).take_while(|n| put(*n).status == 200).count();
    assert_eq!((stored, put(stored).status), (11, 507));

    (1..=2).for_each(|seat| cluster.kill(seat));
    (1..=3).for_each(|seat| _ = cluster.start(seat));
    until("seat 3 has caught up", || {
        (cluster.json(3, &["status"])["store_bytes"].as_u64()? > 990_000).then_some(())
    });
    assert_eq!(put(stored).json()["code"], "StoreFull");
    let metrics = String::from_utf8(ask(&address, "GET /metrics", &[], b"").body).unwrap();
    assert!(metrics.contains("paxoskv_quota_bytes 1000000\n") && metrics.contains("paxoskv_store_bytes 99"));
    let file = cluster.folder().join("backup").display().to_string();
    assert_eq!(cluster.json(2, &["backup", &file])["keys"], stored);

    assert!(ask(&address, "DELETE /v1/kv/k0", &[], b"").status < 300);
    assert_eq!(put(stored).status, 200);
}

#[test]
fn bench_stops_at_a_full_store_and_frees_it() {
    let mut cluster = Cluster::new(&["--quota", "50KB"]);
    cluster.start_by(&cluster.arguments(1).with("--cluster-size", 1)).seats(true, 1);
    let bench = cluster.run(1, &["bench", "--seconds", "600", "--clients", "2", "--timeout", "50s"]);
    assert!(bench.failed(1).contains("the store is full"), "{bench:?}");
    cluster.run(1, &["put", "config", &"v".repeat(2_000)]).done();
}

#[test]
fn errors_status_and_check_name_the_seat_that_limits_the_cluster() {
    let mut cluster = Cluster::default();
    (1..=2).for_each(|seat| _ = cluster.start(seat));
    cluster.start_by(&cluster.arguments(3).with("--quota", "4KB").with("--session-grace", "300ms"));
    cluster.complete();
    let (quota, grace) = ("seat 3 limits the store", "300 ms at seat 3");
    let names_both = |text: &str| text.contains(quota) && text.contains(grace);
    for seat in 1..=3 {
        until("the warnings", || names_both(&cluster.run(seat, &["status"]).text()).then_some(()));
    }
    let (address, value) = (cluster.address(1), "v".repeat(5_000));
    assert!(names_both(&ask(&address, "GET /v1/status", &[], b"").json()["warnings"].to_string()));
    let refusal = ask(&address, "PUT /v1/kv/k", &[], value.as_bytes()).is(507).json();
    assert!(refusal["detail"].to_string().contains(quota), "{refusal}");
    assert!(cluster.run(1, &["put", "k", &value]).failed(1).contains(quota));
    assert!(names_both(&cluster.run(1, &["resize", "3"]).err.concat()));
    let data = cluster.data(4).display().to_string();
    let checked = cluster.run(1, &["check", "--data", &data, "--listen", &address]).text();
    let wrong: String = checked.lines().filter(|line| line.starts_with("wrong")).collect();
    assert!(names_both(&wrong), "{checked}");
}

#[cfg(unix)]
#[test]
fn a_quota_beyond_the_machine_is_capped() {
    let mut cluster = Cluster::new(&["--quota", "1000PB"]);
    cluster.start_by(&cluster.arguments(1).with("--cluster-size", 1)).seats(true, 1);
    let status = cluster.json(1, &["status"]);
    assert!(status["quota_bytes"].as_u64().unwrap() < 10_u64.pow(18), "{status}");
    assert!(status["warnings"].to_string().contains("despite a higher quota"), "{status}");
}

#[test]
fn a_quota_too_small_for_locks_is_refused() {
    let cluster = Cluster::default();
    assert!(run(&cluster.arguments(1).with("--quota", 512).list()).failed(2).contains("check its unit"));
}
