//! The options that change a node's limits.

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, Printed, Process, run, until};

/// Above the default frame, and above the default limit on an HTTP body.
const LARGE: usize = 5 << 20;

fn put(cluster: &Cluster, seat: u8, key: &str, value: &str, options: &[&str]) -> Printed {
    let at = cluster.address(seat);
    Process::start(&[&["put", key, "-", "--at", &at], options].concat(), value.as_bytes()).end()
}

#[test]
fn large_values_pass_through_cli_http_links_and_backups() {
    // An unoptimised node on a busy machine can be silent for seconds while it converts such a value.
    let (mut cluster, value) = (Cluster::new(&["--peer-timeout", "30s"]), "v".repeat(LARGE));
    let raised = [1, 2, 3].map(|seat| cluster.arguments(seat).with("--max-value", "6MiB"));
    for arguments in &raised {
        cluster.start_by(arguments);
    }
    cluster.complete();
    cluster.kill(3);
    assert!(put(&cluster, 1, "cli", &value, &["--max-value=2MiB"]).failed(2).contains("--max-value"));
    put(&cluster, 1, "cli", &value, &["--timeout=50s"]).done();
    ask(&cluster.address(2), "PUT /v1/kv/http?timeout=50s", &[], value.as_bytes()).is(200);
    let over = ask(&cluster.address(2), "PUT /v1/kv/over", &[], "v".repeat(6 << 20).as_bytes()).is(413);
    assert!(over.json()["detail"].as_str().unwrap().contains("6291456"));

    // Seat 3 catches up, and a client needs no option to read.
    cluster.start_by(&raised[2]).seats(true, 3);
    for key in ["cli", "http"] {
        let read = || cluster.run(3, &["get", key, "--local", "--timeout=50s"]);
        assert!(
            until("seat 3 has the value", || Some(read()).filter(|read| read.status == Some(0))).line()
                == value
        );
    }
    assert!(
        ask(&cluster.address(3), "GET /v1/kv/cli?timeout=50s", &[], b"").is(200).json()["value"] == value
    );
    let backup = cluster.folder().join("backup");
    cluster.run(1, &["backup", backup.to_str().unwrap()]).done();
    assert!(std::fs::metadata(backup).unwrap().len() > 2 * LARGE as u64);

    // With a lower limit and the earlier frames, stored values stay readable.
    cluster.kill(1);
    cluster.start_by(&cluster.arguments(1).with("--max-frame", "7MiB")).seats(true, 3);
    assert!(cluster.run(1, &["get", "cli", "--timeout=50s"]).done().line() == value);
    ask(&cluster.address(1), "PUT /v1/kv/again", &[], &value.as_bytes()[..1 << 20]).is(413);
}

#[test]
fn a_seat_with_smaller_limits_is_named() {
    let mut cluster = Cluster::new(&[]);
    for seat in [1, 2] {
        cluster.start_by(&cluster.arguments(seat).with("--max-value", "2MiB").with("--max-key", "7KiB"));
    }
    cluster.start_all();
    let (key, value) = ("k".repeat(5000), "v".repeat(1 << 20));
    until("seat 3 knows the others' settings", || {
        cluster.run(3, &["status"]).text().contains("2097152 bytes at seat 1 and seat 2").then_some(())
    });
    let refused = ask(&cluster.address(3), "PUT /v1/kv/k", &[], value.as_bytes()).is(413).json();
    assert!(refused["detail"].as_str().unwrap().contains("1048576"), "{refused}");
    assert!(cluster.run(1, &["put", &key, "1", "--max-key=4500"]).failed(2).contains("--max-key"));
    let answer = ask(&cluster.address(1), &format!("PUT /v1/kv/{key}?timeout=50s"), &[], value.as_bytes());
    assert_eq!(answer.is(200).json()["won"], true);
    let listed = cluster.run(1, &["keys", "--max-key=7KiB", "--timeout=50s"]).done();
    assert!(listed.line() == key);
    cluster.unharmed();
}

#[test]
fn a_seat_with_lower_limits_votes_for_a_large_value() {
    // Long messages travel in parts, which the replica checks. The transport checks the size of each part.
    let smallest = ["--max-frame", "8KiB", "--max-key", "64", "--max-value", "64"];
    for (limits, size) in [(&["--max-value", "64", "--max-frame", "64KiB"][..], 100_000), (&smallest, 12_000)]
    {
        let mut cluster = Cluster::new(&[]);
        let limited = limits.chunks(2).fold(cluster.arguments(3), |all, pair| all.with(pair[0], pair[1]));
        cluster.start_by(&limited);
        cluster.start_all();
        cluster.kill(2);
        put(&cluster, 1, "large", &"v".repeat(size), &["--timeout=50s"]).done();
    }
}

#[test]
fn limits_come_from_options_variables_and_files() {
    let mut cluster = Cluster::new(&[]);
    let file = cluster.folder().join("node.toml");
    std::fs::write(&file, "max-value = 2000000\nmax-frame = '5MiB'\nkeep-names = 7\n").unwrap();
    let variables = ["env", "PAXOSKV_MAX_LINKS=9", "PAXOSKV_MAX_KEY=5KiB"].map(String::from);
    let arguments = cluster.arguments(3).with("--config", file.display()).with("--max-requests", 500);
    let _node = Process::start_by(&variables, &arguments.list(), b"");
    cluster.start(2);
    cluster.start(1).seats(true, 3);
    for value in ["2000000 bytes", "5242880 bytes", "7", "9", "5120 bytes", "500"] {
        let expected = format!(", {value} at seat 3");
        until(&expected, || cluster.run(1, &["status"]).text().contains(&expected).then_some(()));
    }
}

#[test]
fn rejects_limits_out_of_range() {
    for (options, expected) in [
        ("--max-value 33MiB", "from 64 bytes to 32MiB"),
        ("--max-value 5GiB", "from 64 bytes to 32MiB"),
        ("--max-value large", "from 64 bytes to 32MiB"),
        ("--max-key 63", "from 64 bytes to 7KiB"),
        ("--max-frame 65MiB", "from 8KiB to 64MiB"),
        ("--max-frame 4MiB --max-value 4MiB", "at least 4202496 bytes"),
        ("--max-requests 0", "1..=1048576"),
        ("--max-links 65537", "1..=65536"),
        ("--max-links 2", "at least 3"),
        ("--keep-names many", "many"),
    ] {
        let cluster = Cluster::new(&options.split(' ').collect::<Vec<_>>());
        let printed = run(&cluster.arguments(1).list());
        let (error, option) = (printed.failed(2), options.split(' ').next().unwrap());
        assert!(error.contains(option) && error.contains(expected), "{options}: {error}");
    }
}
