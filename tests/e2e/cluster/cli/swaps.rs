//! The CLI's commands for mutable keys.

use paxoskv_harness::history::{judge, read};
use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, Printed, Process, Signal, run, until, write_secret};
use serde_json::json;

use crate::faults::kill::{length, load};

const INCREMENT: &str = "read n; echo $((n + 1))";

/// Runs a command whose arguments contain no spaces.
#[track_caller]
pub(crate) fn cli(cluster: &Cluster, seat: u8, line: &str) -> Printed {
    cluster.run(seat, &line.split(' ').collect::<Vec<_>>())
}

/// Repeats a swap of a version that the key has not reached, until it does not time out. Its outcome is unknown if the
/// CLI has resent it, because a seat was slow.
#[track_caller]
fn swap_until_known(cluster: &Cluster, line: &str) -> Printed {
    until("the outcome of a swap", || Some(cli(cluster, 1, line)).filter(|swap| swap.status != Some(4)))
}

/// Starts `update` with a shell script as its command.
pub(crate) fn update(cluster: &Cluster, seat: u8, options: &str, script: &str) -> Process {
    let line = format!("update {options} --at {} -- sh -c", cluster.address(seat));
    Process::start(&line.split(' ').chain([script]).collect::<Vec<_>>(), b"")
}

#[test]
fn swaps_report_versions_and_exit_statuses() {
    let cluster = Cluster::up(&[]);
    let cli = |line| cli(&cluster, 1, line);
    assert_eq!(
        cli("put k a --mutable --json").done().line(),
        r#"{"value":"a","generation":0,"revision":0,"won":true}"#
    );
    assert_eq!(cli("swap k b --if-version 0.0 --show-version").done().line(), "0.1 b");
    let lost = cli("swap k c --if-version 0.0");
    assert_eq!((lost.line(), lost.failed(6)), ("b", "conflict: k has version 0.1, not 0.0"));
    let lost = swap_until_known(&cluster, "swap k c --if-version 7.7 --json");
    assert_eq!(lost.line(), r#"{"value":"b","generation":0,"revision":1,"won":false}"#);
    assert!(lost.failed(6).contains(r#""code":"Conflict""#), "{lost:?}");
    assert_eq!(cli("put k c --mutable").done().line(), "b");
    assert_eq!(cli("set k 7 --text").done().line(), "7");
    assert_eq!(cli("get k --json").done().line(), r#"{"value":"7","generation":0,"revision":2}"#);
    assert_eq!(cli("keys --json").done().line(), r#"{"key":"k","value":"7","generation":0,"revision":2}"#);

    let absent = swap_until_known(&cluster, "swap k c --if-version 0.0 --bucket other --json");
    assert!(absent.failed(3).contains("Absent") && absent.line() == "null", "{absent:?}");
    assert_eq!(cli("set k d --bucket other --show-version").done().line(), "0.0 d");
    assert_eq!(cli("put once a --json").done().line(), r#"{"value":"a","generation":0,"won":true}"#);
    for (line, status, words) in [
        ("swap once b --if-version 0.0", 1, "write-once"),
        ("set once b", 1, "write-once"),
        ("erase once --if-version 0", 1, "not erasable"),
        ("swap k b", 2, "--if-version"),
        ("swap k b --if-version 0", 2, "GENERATION.REVISION"),
        ("erase k --if-version 0.", 2, "GENERATION.REVISION"),
        ("erase k --if-version=", 2, "GENERATION.REVISION"),
        ("set k b --until 1h", 2, "cannot change"),
        ("set k b --ephemeral", 2, "shell"),
        ("get nothing --wait --timeout 2s", 4, "no value yet"),
        ("set child b --bound-to nothing", 5, "bound to"),
        ("bench --swaps 100 --gets 100 --erases 100", 2, "at most 100"),
    ] {
        let refused = cli(line);
        assert!(refused.failed(status).contains(words), "{line}: {refused:?}");
    }
    assert_eq!(cli("get k --show-version").done().line(), "0.2 7");
}

#[test]
fn watchers_see_revisions_without_vacancies() {
    let cluster = Cluster::up(&[]);
    cli(&cluster, 1, "set k 0").done();
    let watches = [cluster.command(2, &["watch", "k"]), cluster.command(3, &["watch", "--prefix", "k"])];
    for n in 0..4 {
        let members = format!(r#""generation":0,"revision":{n},"value":{n}"#);
        assert_eq!(watches[0].prints(n), format!("{{{members}}}"));
        assert_eq!(watches[1].prints(n), format!(r#"{{"key":"k",{members}}}"#));
        cli(&cluster, 1, &format!("set k {}", n + 1)).done();
    }
}

#[test]
fn exactly_one_conditional_erase_succeeds() {
    let cluster = Cluster::up(&[]);
    cli(&cluster, 1, "set k a").done();
    cli(&cluster, 1, "set k b").done();
    assert_eq!(
        cli(&cluster, 2, "erase k --if-version 0.0").failed(6),
        "conflict: k has version 0.1, not 0.0"
    );
    let lost = cli(&cluster, 2, "erase k --if-version 1 --json");
    assert_eq!((lost.status, lost.json()), (Some(6), json!({ "erased": false })));
    for (write, version) in [("set k c", "0"), ("set k d", "1.0"), ("put k e --erasable", "2")] {
        cli(&cluster, 1, write).done();
        let erases = [1, 2, 3].map(|seat| cluster.command(seat, &["erase", "k", "--if-version", version]));
        let mut statuses = erases.map(|erase| erase.end().status.unwrap());
        statuses.sort_unstable();
        assert_eq!(statuses, [0, 3, 3], "{write}");
    }
}

#[test]
fn concurrent_updates_are_all_applied() {
    let cluster = Cluster::up(&[]);
    // Each command waits until all have read the key, so that all but one must run again.
    let arrivals = cluster.folder().join("arrivals").display().to_string();
    let script = format!(
        "echo >> {arrivals}; until [ $(wc -l < {arrivals}) -ge 6 ]; do sleep 0.05; done; {INCREMENT}"
    );
    let updates = [1, 2, 3, 1, 2, 3]
        .map(|seat| update(&cluster, seat, "n --default 0 --bucket b --timeout 1m", &script));
    let mut results = updates.map(|update| update.end().done().json().as_u64().unwrap());
    results.sort_unstable();
    assert_eq!(results, [1, 2, 3, 4, 5, 6]);
    assert_eq!(cli(&cluster, 1, "get n --bucket b --show-version").done().line(), "0.5 6");
}

#[test]
fn a_failed_update_changes_nothing() {
    let cluster = Cluster::up(&[]);
    cli(&cluster, 1, "set k 1").done();
    cli(&cluster, 1, "put once 1").done();
    for (options, script, status, words) in [
        ("k", "echo 2; exit 6", 1, "k was not updated"),
        ("k", "true", 2, "--allow-empty"),
        ("k --timeout 1m", "exec cat /dev/zero 2> /dev/null", 2, "k was not updated"),
        ("k --strict-json", "echo two", 2, "invalid JSON"),
        ("k --raw", "cat", 1, "neither bytes nor text"),
        ("k --timeout 2s", "exec sleep 600", 4, "error: "),
        ("once", "echo ran >&2", 1, "write-once"),
        ("vacant", "echo ran >&2", 3, "--default"),
    ] {
        let failed = update(&cluster, 2, options, script).end();
        assert!(failed.failed(status).contains(words), "{script}: {failed:?}");
    }
    run(&["update", "k", "--at", &cluster.address(1), "--", "/no/such/command"]).failed(127);
    assert_eq!(cli(&cluster, 3, "get k --show-version").done().line(), "0.0 1");
}

#[test]
fn an_update_that_echoes_its_input_keeps_the_value() {
    let cluster = Cluster::up(&[]);
    let (large, bytes) = ("x".repeat(300_000), r#"{"$cbor":"42ff0a"}"#);
    for (value, options) in [
        (r#""7""#, "k"),
        (r#""[draft]""#, "k"),
        ("", "k"),
        ("two\nlines\r", "k"),
        (r#"{"a":[1,null]}"#, "k"),
        (bytes, "k"),
        (bytes, "k --raw"),
        ("word", "k --strict-json"),
        ("word\n", "k --text"),
        (&large, "k"),
    ] {
        // An argument cannot be that large.
        let (argument, input) = if value == large { ("-", value) } else { (value, "") };
        let set = ["set", "k", argument, "--json", "--at", &cluster.address(1)];
        let before = Process::start(&set, input.as_bytes()).end().done().json();
        let after = update(&cluster, 2, &format!("{options} --json"), "cat").end().done().json();
        assert_eq!(after["value"], before["value"], "{options}");
    }
    assert_eq!(update(&cluster, 2, "k", "echo unread").end().done().line(), "unread");
}

#[test]
fn the_shell_has_the_same_commands() {
    let script = format!(
        "put n 1 --mutable\nswap n 2 --if-version 0.0\nupdate n -- sh -c '{INCREMENT}'\nupdate n -- cat\n\
         swap n 9 --if-version 0.0\nerase n --if-version 0.3\nset n a --ephemeral\nset n b --ephemeral\n\
         get n --show-version\n"
    );
    let demo = Process::start(&["demo"], script.as_bytes()).end();
    assert_eq!((demo.status, &*demo.text()), (Some(6), "1\n2\n3\n3\n3\na\nb\n1.1 b\n"), "{demo:?}");
}

#[test]
fn passes_from_the_cli_restrict_the_new_writes() {
    let mut cluster = Cluster::default();
    let secret = cluster.folder().join("secret").display().to_string();
    write_secret(&secret, "0123456789abcdef");
    for seat in 1..=3 {
        cluster.start_by(&cluster.arguments(seat).with("--secret-file", &secret));
    }
    cluster.complete();
    for (option, status) in
        [("--read-only", 403), ("--prefix=x", 403), ("--bucket=x", 403), ("--prefix=k", 200)]
    {
        let pass = format!(
            "Bearer {}",
            run(&["ticket", "--secret-file", &secret, "--for=1h", option]).done().line()
        );
        for (request, version, body) in [
            ("PUT /v1/kv/k?mutable", None, "1"),
            ("PUT /v1/kv/k?set", None, "2"),
            ("PUT /v1/kv/k", Some(r#""0.1""#), "3"),
            ("DELETE /v1/kv/k", Some(r#""0.2""#), ""),
        ] {
            let mut headers = vec![("authorization", &*pass)];
            headers.extend(version.map(|version| ("if-match", version)));
            ask(&cluster.address(1), request, &headers, body.as_bytes()).is(status);
        }
    }
}

#[test]
fn bench_records_a_linearizable_history_of_swaps() {
    let cluster = Cluster::up(&[]);
    let file = cluster.folder().join("history");
    let load = load(&cluster, &file, "--keys 3 --swaps 60 --erases 10 --clients 6 --json");
    until("a history", || (length(&file) > 200_000).then_some(()));
    load.signal(Signal::SIGINT);
    let report = load.end().done().json();
    let swaps = |won: bool| read(&file).filter(move |line| line["op"] == "swap" && line["ok"]["won"] == won);
    let (won, lost) = (swaps(true).count(), swaps(false).count());
    assert!(won > 0 && lost > 0, "{report}");
    assert_eq!((&report["swaps"]["count"], &report["swaps"]["lost"]), (&json!(won + lost), &json!(lost)));
    for line in swaps(true) {
        assert_eq!(line["ok"]["revision"], line["expected"]["revision"].as_u64().unwrap() + 1);
    }
    assert!(read(&file).any(|line| line["op"] == "erase" && line["expected"].is_object()));
    assert!(judge(&file) > won);
}
