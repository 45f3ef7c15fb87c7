//! What the program does where its input keeps it waiting, and where nobody reads what it says.

use std::io::{Read, Write};
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, Process, Shell, Signal};

/// A pipe with a name, in the cluster's folder.
fn pipe(cluster: &Cluster) -> PathBuf {
    let path = cluster.folder().join("pipe");
    assert!(Command::new("mkfifo").arg(&path).status().unwrap().success());
    path
}

/// Starts the program from a shell script, whose `$@` it is.
fn by(script: &str) -> Vec<String> {
    ["sh", "-c", script, "sh"].map(str::to_owned).to_vec()
}

/// A seat whose log nobody reads; a pipe holds 64 KiB.
fn unread(cluster: &Cluster, seat: u8) -> Process {
    let script = format!("exec 2<>'{}'; head -c 65536 /dev/zero >&2; exec \"$@\"", pipe(cluster).display());
    Process::start_by(&by(&script), &cluster.arguments(seat).list(), b"")
}

#[test]
fn a_seat_whose_log_is_not_read_votes_and_can_be_stopped() {
    let mut cluster = Cluster::default();
    let first = unread(&cluster, 1);
    cluster.start(2);
    cluster.start(3);
    cluster.node(2).seats(true, 3);
    cluster.kill(3);
    cluster.node(2).seats(true, 2);
    // Its vote is needed.
    assert_eq!(cluster.run(2, &["put", "k", "v"]).done().line(), "v");
    assert_eq!(cluster.run(1, &["get", "k"]).done().line(), "v");
    first.signal(Signal::SIGTERM);
    assert_eq!(first.end().status, Some(0));
}

#[test]
fn a_value_that_takes_its_time_on_standard_input_is_no_slow_call() {
    let cluster = Cluster::up(&[]);
    let at = cluster.address(1);
    let (mut input, put) = Process::interactive(&["put", "k", "-", "--timeout", "2s", "--at", &at]);
    put.stays(Duration::from_secs(4));
    input.write_all(b"late\n").unwrap();
    drop(input);
    assert_eq!(put.end().done().line(), "late");

    // Any bytes come back as they were.
    let (file, contents) = (cluster.folder().join("bytes"), Vec::from_iter((0..=255).chain(*b"\r\n\n")));
    Process::start(&["put", "bytes", "-", "--raw", "--at", &at], &contents).end().done();
    let save = by(&format!("exec \"$@\" >'{}'", file.display()));
    Process::start_by(&save, &["get", "bytes", "--raw", "--at", &at], b"").end().done();
    assert_eq!(std::fs::read(file).unwrap(), contents);
}

#[test]
fn a_watch_whose_output_is_not_read_can_be_stopped() {
    let cluster = Cluster::up(&[]);
    Process::start(&["put", "k", "-", "--at", &cluster.address(1)], &vec![b'x'; 200_000]).end().done();
    let path = pipe(&cluster);
    let script = format!("exec \"$@\" >'{}'", path.display());
    let watch = Process::start_by(&by(&script), &["watch", "k", "--at", &cluster.address(1)], b"");
    let mut reader = std::fs::File::open(&path).unwrap();
    // It has begun to print what does not fit into the pipe.
    reader.read_exact(&mut [0]).unwrap();
    watch.signal(Signal::SIGTERM);
    assert_eq!(watch.end().status, Some(0));
}

#[test]
fn output_that_is_not_read_is_no_error_and_errors_that_are_not_read_do_not_change_the_status() {
    let cluster = Cluster::up(&[]);
    let at = cluster.address(1);
    cluster.run(1, &["put", "k", "v"]).done();
    for command in [&["keys", "--at", &at] as &[_], &["ticket", "--at", &at]] {
        let printed = Process::start_by(&by("{ \"$@\"; echo $? >&2; } | true"), command, b"").end();
        assert_eq!(printed.err, ["0"], "{command:?}");
    }
    let full = Process::start_by(&by("exec \"$@\" 2>/dev/full"), &["get", "nobody", "--at", &at], b"");
    assert_eq!(full.end().status, Some(3));
    let full = Process::start_by(&by("exec \"$@\" >/dev/full"), &["ticket", "--at", &at], b"");
    assert!(full.end().failed(1).contains("cannot write to standard output"));
}

#[test]
fn a_slow_reader_does_not_use_up_the_timeout() {
    const KEYS: usize = 200;
    let cluster = Cluster::up_on_tmpfs(&[]);
    let at = cluster.address(1);
    // The names overflow a pipe, and the values the command's own buffer.
    let (name, value) = ("k".repeat(900), "v".repeat(32_000));
    for n in 0..KEYS {
        ask(&at, &format!("PUT /v1/kv/{name}{n}?erasable"), &[], value.as_bytes()).is(200);
    }
    let start = |command: &[&str], reader: &str| {
        let script = format!("\"$@\" | {{ sleep 12; cat; }} | {reader}");
        Process::start_by(&by(&script), &[command, &["--timeout", "10s", "--at", &at]].concat(), b"")
    };
    let check = |command: Process| {
        let printed = command.end();
        assert!(printed.err.is_empty(), "{printed:?}");
        assert_eq!(printed.line().trim(), KEYS.to_string());
    };
    [start(&["keys", "--json"], "wc -l"), start(&["backup", "-"], "\"$1\" inspect --list - | wc -l")]
        .into_iter()
        .for_each(check);
    check(start(&["erase", "--prefix", "k"], "wc -l"));
}

#[test]
fn a_watch_of_nobody_says_so() {
    let nowhere = Cluster::default().address(1);
    let watch = ["watch", "k", "--at", &nowhere];
    let failed = paxoskv_harness::processes::run(&[&watch[..], &["--timeout", "1s"]].concat());
    assert!(failed.failed(4).contains(&format!("no node answered at {nowhere}")), "{failed:?}");
    let watch = Process::start(&watch, b"");
    watch.logs(&format!("no node answered at {nowhere}"));
    watch.signal(Signal::SIGTERM);
    assert_eq!(watch.end().status, Some(0));
}

#[test]
fn reads_or_refuses_empty_numeric_and_crlf_variables() {
    let cluster = Cluster::up(&[]);
    let (at, data) = (cluster.address(1), cluster.data(4).display().to_string());
    let with = |variables: &[&str], arguments: &[&str]| {
        let by: Vec<String> = std::iter::once(&"env").chain(variables).map(ToString::to_string).collect();
        Process::start_by(&by, arguments, b"").end()
    };
    let put = |variables: &[&str]| with(variables, &["put", "k", "v", "--at", &at]);
    let empty = ["PAXOSKV_SECRET_FILE=", "PAXOSKV_TIMEOUT=", "PAXOSKV_AT=", "PAXOSKV_JSON="];
    assert_eq!(put(&empty).done().line(), "v");
    for variable in ["PAXOSKV_CLUSTER=", "PAXOSKV_BUCKET=", "PAXOSKV_UNTIL="] {
        assert!(put(&[variable]).failed(2).contains("is empty"), "{variable}");
    }
    // As a shell reads them from a file with Windows line endings.
    for name in ["BUCKET", "CLUSTER", "CONFIG", "DATA", "DEFAULT", "JSON", "TIMEOUT"] {
        let printed = put(&[&format!("PAXOSKV_{name}=1\r")]);
        assert!(
            printed.failed(2).contains(&format!("PAXOSKV_{name} has the control character")),
            "{printed:?}"
        );
    }
    assert_eq!(with(&[&format!("PAXOSKV_PEERS={at}\r")], &["get", "k"]).done().line(), "v");
    assert!(with(&[], &["get", "k", "--bucket", "b\r"]).failed(2).contains("Windows line endings"));
    assert!(with(&["XDG_DATA_HOME=/tmp\r"], &["restore", "missing"]).failed(2).contains("XDG_DATA_HOME"));
    for yes in ["PAXOSKV_JSON=1", "PAXOSKV_JSON=yes", "PAXOSKV_JSON=true"] {
        assert_eq!(put(&[yes]).done().json()["value"], "v", "{yes}");
    }
    for no in ["PAXOSKV_JSON=0", "PAXOSKV_JSON=false"] {
        assert_eq!(put(&[no]).done().line(), "v", "{no}");
    }
    assert!(put(&["PAXOSKV_JSON=perhaps"]).failed(2).contains("--json"));
    // A switch that is off is in the way of nothing. It ends by the last option.
    let node = ["node", "1", "--data", &data, "--listen", "nowhere"];
    assert!(with(&["PAXOSKV_MEMORY=0"], &node).ended_by_error().contains("nowhere"));
}

#[test]
fn times_that_are_too_short_are_named_as_options() {
    for option in ["--peer-timeout", "--session-grace"] {
        let printed = paxoskv_harness::processes::run(&[
            "node",
            "1",
            "--memory",
            "--listen",
            "127.0.0.1:0",
            option,
            "0s",
        ]);
        assert!(printed.failed(2).contains(&format!("{option} must be at least")), "{printed:?}");
    }
}

#[test]
fn an_integer_that_would_lose_digits_is_refused() {
    let mut demo = Shell::start(&["demo"]);
    assert_eq!(demo.ask("put 18446744073709551615 a"), "a");
    demo.enter("put 100000000000000000001 b");
    demo.logs("100000000000000000001 does not fit in 64 bits: quote it");
    assert_eq!(demo.ask("put '\"100000000000000000001\"' c"), "c");
    assert_eq!(demo.close().status, Some(2));
}
