//! Hung disks and bad certificates are visible to an operator.
//! `docs/operations/monitoring.md` tests stores that differ.

use std::fs;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use paxoskv::Secret;
use paxoskv::pass::{BadPass, MetricsPass, Pass};
use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, Process, Signal, run, until, write_secret};
use paxoskv_harness::tls::Authority;

use crate::integrations::tls::single;

fn metric(url: &str, name: &str) -> Option<u64> {
    let output = Command::new("curl").args(["-sk", "-m", "60", &format!("{url}/metrics")]).output().unwrap();
    let start = format!("paxoskv_{name} ");
    String::from_utf8_lossy(&output.stdout).lines().find_map(|line| line.strip_prefix(&start)?.parse().ok())
}

#[cfg(target_os = "linux")]
#[test]
fn hung_disks_are_reported_and_neither_end_a_lock_nor_prevent_a_stop() {
    let cluster = Cluster::default();
    let file = |name: &str| cluster.folder().join(name).display().to_string();
    let (source, library) =
        (concat!(env!("CARGO_MANIFEST_DIR"), "/cluster/operations/hung_disk.c"), file("hung.so"));
    assert!(
        Command::new("cc").args(["-shared", "-fPIC", "-o", &library, source]).status().unwrap().success()
    );
    let switch = |seat: u8| file(&format!("hung-{seat}"));
    let nodes = [1, 2, 3].map(|seat| {
        let variables = [format!("LD_PRELOAD={library}"), format!("HUNG_DISK_SWITCH={}", switch(seat))];
        Process::start_by(&variables, &cluster.arguments(seat).list(), b"")
    });
    nodes.iter().for_each(|node| node.seats(true, 3));
    // A seat logs its quorum before the bootstrap is on its disk. Its peers answer its reads only after that.
    let get = |seat, path: &str| ask(&cluster.address(seat), &format!("GET {path}"), &[], b"");
    (1..=3).for_each(|seat| _ = get(seat, "/v1/kv/key?timeout=60s").is(404));
    let job = format!("echo held; until [ -e '{}' ]; do sleep 0.1; done", file("finish"));
    let holder = Process::start(&["lock", "job", "--at", &cluster.address(1), "--", "sh", "-c", &job], b"");
    assert_eq!(holder.prints(0), "held");
    [2, 3].into_iter().for_each(|seat| fs::write(switch(seat), "").unwrap());
    let put = cluster.command(1, &["put", "key", "value", "--timeout", "60s"]);
    nodes[1..].iter().for_each(|node| _ = node.logs("the disk is stalled"));
    for seat in 1..=3 {
        let url = format!("http://{}", cluster.address(seat));
        let not_voting = || get(seat, "/v1/status").json()["not_voting"].take();
        until("two seats that cannot vote", || (not_voting() == serde_json::json!([2, 3])).then_some(()));
        assert_eq!(metric(&url, "quorum"), Some(0));
        assert_eq!(metric(&url, "disk_stalled"), Some((seat > 1).into()));
        assert_eq!([get(seat, "/readyz").status, get(seat, "/healthz").status], [503, 200]);
    }

    let late = ask(&cluster.address(1), "PUT /v1/kv/late?timeout=100ms", &[], b"1").json();
    assert!(late["detail"].to_string().contains("seat 2 and seat 3 cannot vote"), "{late}");

    fs::remove_file(switch(2)).unwrap();
    put.end().done();
    fs::write(file("finish"), "").unwrap();
    holder.end().done();
    until("readiness", || (get(2, "/readyz").status == 200).then_some(()));
    get(3, "/readyz").is(503);
    assert!(
        cluster.run(3, &["status"]).done().text().contains("seat 3  self  cannot vote: its disk is stalled")
    );
    nodes[2].signal(Signal::SIGTERM);
    assert!(nodes[2].end().ended_by_error().contains("without waiting for the disk"));
}

#[test]
fn sighup_reloads_the_certificate_of_a_node_and_a_relay() {
    let (authority, cluster) = (Authority::new(), Cluster::default());
    let issued = authority.issue("node", "IP:127.0.0.1");
    let relay = ["relay", "--listen", "127.0.0.1:0", "--tls-cert", &issued.cert, "--tls-key", &issued.key];
    for server in [single(&cluster, &issued).start(), Process::start(&relay, b"")] {
        server.logs("listening on");
        server.signal(Signal::SIGHUP);
        server.logs("reloaded");
        server.signal(Signal::SIGTERM);
        let printed = server.end();
        assert_eq!(printed.status, Some(0));
        assert!(!printed.err.concat().contains("reject"), "{printed:?}");
    }
}

#[test]
fn a_certificate_that_clients_will_reject_is_reported() {
    let (authority, other, cluster) = (Authority::new(), Authority::new(), Cluster::default());
    let live = authority.issue("node", "IP:127.0.0.1,DNS:db.example");
    let node = single(&cluster, &live).with("--ca-file", authority.ca_file()).start();
    let url = format!("https://{}", cluster.address(1));
    let is_valid =
        |wanted: u64| until("validity", || (metric(&url, "certificate_valid")? == wanted).then_some(()));
    is_valid(1);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let left = metric(&url, "certificate_expiry_timestamp_seconds").unwrap() - now;
    assert_eq!(left.div_ceil(24 * 3600), 30, "OpenSSL's default");
    Command::new("curl").args(["-s", "--cacert", &other.ca_file(), &url]).status().unwrap();
    node.logs("rejected the certificate");

    let started = [
        (
            authority.issue("client", "IP:127.0.0.1 -addext extendedKeyUsage=clientAuth"),
            "not valid for a server",
        ),
        (other.issue("foreign", "IP:127.0.0.1"), "trusts its issuer"),
    ];
    for (issued, why) in started {
        let cluster = Cluster::default();
        let node = single(&cluster, &issued).with("--ca-file", authority.ca_file()).start();
        assert!(node.logs("clients will reject").contains(why));
    }

    authority.issue("node", "DNS:other.example");
    node.logs("clients that connect to db.example will reject");
    node.logs("not valid for 127.0.0.1");
    is_valid(0);
}

#[test]
fn a_metrics_pass_permits_nothing_else() {
    const SECRET: &str = "Zq3vL8xW1mT6rB9nK4cY7hD2sF5gJ0pA";
    let mut cluster = Cluster::default();
    let file = cluster.folder().join("secret").display().to_string();
    write_secret(&file, SECRET);
    cluster
        .start_by(&cluster.arguments(1).with("--cluster-size", 1).with("--secret-file", &file))
        .seats(true, 1);
    let ticket = ["ticket", "--secret-file", &file, "--metrics", "--for=1h"];
    let pass = run(&ticket).done().line().to_owned();
    let status = |request: &str, pass: &str| {
        ask(&cluster.address(1), request, &[("Authorization", &format!("Bearer {pass}"))], b"").status
    };
    assert_eq!(status("GET /metrics", &pass), 200);
    for request in
        ["GET /v1/status", "GET /v1/kv/metrics", "PUT /v1/kv/k", "GET /v1/keys", "GET /v1/sessions"]
    {
        assert_eq!(status(request, &pass), 403, "{request}");
    }
    let secret = Secret::new(SECRET.as_bytes()).unwrap();
    assert!(MetricsPass::verify(&pass, &secret, 0).unwrap().until.is_some());
    assert_eq!(Pass::verify(&pass, &secret, 0), Err(BadPass::Forged));
    assert_eq!(status("GET /metrics", &MetricsPass { until: Some(1) }.sign(&secret).unwrap()), 401);
    assert!(run(&[&ticket[..], &["--prefix", "a"]].concat()).failed(2).contains("--prefix"));
}

#[test]
fn a_running_node_is_not_blamed_for_a_short_timeout() {
    let mut cluster = Cluster::default();
    cluster.start(1).logs("listening on");
    until("a timeout before the link is up", || {
        let message = cluster.run(1, &["get", "key", "--timeout", "1ms"]).err.concat();
        assert!(!message.contains("not a node"), "{message}");
        message.contains("a node is running").then_some(())
    });
}
