//! What helps to run a cluster: who holds what, what is wrong on a machine, options from a file.

use std::path::Path;

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, run};
use serde_json::Value as Json;

#[test]
fn who_holds_what_and_since_when_can_be_asked() {
    let cluster = Cluster::up(&[]);
    let lock = cluster.lock(&[1], "printer");
    assert_eq!(lock.prints(0), "token 0");
    let line = cluster.run(3, &["locks"]).done().line().to_owned();
    assert!(line.starts_with("lock printer  token 0  process ") && line.contains(" since 20"), "{line}");
    let held = cluster.json(1, &["locks"]);
    assert_eq!((&held["lock"], &held["token"]), (&"printer".into(), &0.into()));

    let session = held["session"].as_str().unwrap();
    cluster.run(2, &["put", "chief", "anna", "--bound-to-session", session]).done();
    let held = cluster.json(3, &["sessions"]);
    assert_eq!((&held["session"], &held["holds"][0]["lock"]), (&session.into(), &"printer".into()));
    assert_eq!(held["holds"][1]["key"], "chief");
    let printed = cluster.run(3, &["sessions"]).done().text();
    let expected = [session, "\n  lock printer  token 0  process ", "\n  key chief  token 0  anna  since 20"];
    assert!(expected.iter().all(|words| printed.contains(words)), "{printed}");
    drop(lock);
}

#[test]
fn a_check_finds_what_is_there_and_what_is_not() {
    let mut cluster = Cluster::up(&[]);
    let data = cluster.folder().join("new").display().to_string();
    let [first, second, third] = [1, 2, 3].map(|seat| cluster.address(seat));
    let check = |options: &[&str]| run(&[&["check", "--data", &data, "--listen", &second], options].concat());
    // The cluster tells where its other members are.
    let healthy = check(&["--at", &first, "--json"]).text();
    let findings: Vec<Json> = healthy.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let whole = "3 of 3 seats";
    for (what, words) in [
        (&*first, whole),
        (&second, whole),
        (&third, whole),
        ("seats", "all 3 are reachable"),
        ("entries", "3 seats agree"),
        ("releases", concat!(env!("CARGO_PKG_VERSION"), " at seat 1, seat 2, seat 3")),
        ("port", "a node is listening on"),
        ("secret", "needs none"),
    ] {
        let finding = findings.iter().find(|finding| finding["check"] == what);
        let detail = finding.filter(|finding| finding["ok"] == true).and_then(|fine| fine["detail"].as_str());
        assert!(detail.is_some_and(|detail| detail.contains(words)), "{what}: {healthy}");
    }

    cluster.kill(3);
    let printed = check(&["--at", &first, "--at", &third]);
    assert_eq!(printed.status, Some(1));
    for wrong in [format!("{third}: cannot connect").as_str(), "seats: this machine cannot reach seat 3"] {
        assert!(printed.text().contains(&format!("wrong  {wrong}")), "{printed:?}");
    }
    assert!(!Path::new(&data).exists(), "it leaves nothing behind");
}

#[test]
fn options_come_from_a_file_where_nothing_else_says_them() {
    let mut cluster = Cluster::new(&[]);
    let file = cluster.folder().join("paxoskv.toml");
    std::fs::write(&file, "session-grace = '2s'\nlog-format = 'json'\n").unwrap();
    let with_file = |seat| cluster.arguments(seat).with("--config", file.display());
    let arguments: Vec<_> = (1..=3).map(with_file).collect();
    for arguments in &arguments {
        let node = cluster.start_by(arguments);
        node.logs(r#""level":"INFO""#);
    }

    std::fs::write(&file, "\ncluster-size = 'many'\n").unwrap();
    let wrong = run(&["node", "1", "--memory", "--config", &file.display().to_string()]);
    let message = wrong.failed(2);
    assert!(message.contains("paxoskv.toml, line 2") && message.contains("many"), "{message}");
    std::fs::write(&file, "colour = 'blue'\n").unwrap();
    let wrong = run(&["status", "--config", &file.display().to_string()]);
    assert!(wrong.failed(2).contains("line 1: there is no option --colour"), "{wrong:?}");
}

#[test]
fn traces_name_a_key_by_its_hash() {
    let cluster = Cluster::up(&["--log", "debug", "--log-format", "json"]);
    ask(&cluster.address(1), "PUT /v1/kv/private-key", &[], b"private value").is(200);
    let node = cluster.node(1);
    let line = node.logs(r#""op":"put""#);
    assert!(
        line.contains(r#""route":"/v1/kv/{*key}""#) && line.contains(r#""message":"answered""#),
        "{line}"
    );
    let log = node.printed().err;
    assert!(log.iter().all(|line| !line.contains("private")), "{log:?}");
}

#[test]
fn shells_and_man_know_the_commands() {
    assert!(run(&["completions", "bash"]).done().text().contains("--session-grace"));
    let folder = tempfile::tempdir().unwrap();
    run(&["man", &folder.path().display().to_string()]).done();
    let page = std::fs::read_to_string(folder.path().join("paxoskv-put.1")).unwrap();
    assert!(page.contains("erasable"), "{page}");
}
