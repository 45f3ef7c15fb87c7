//! A watch reports the loss and the return of the quorum on standard error.

use paxoskv_harness::processes::Cluster;

#[test]
fn watch_reports_the_quorum_and_continues() {
    let mut cluster = Cluster::default();
    let mut shell = cluster.shell(1);
    cluster.start(2).seats(true, 2);
    cluster.run(1, &["set", "k", "before"]).done();
    shell.enter("watch k");
    let key = cluster.command(1, &["watch", "k"]);
    let prefix = cluster.command(1, &["watch", "--prefix", "k", "--json"]);
    for watch in [&*shell, &key, &prefix] {
        assert!(watch.prints(0).contains("before"));
    }
    assert!(key.printed().err.is_empty(), "{:?}", key.printed());

    cluster.kill(2);
    let late = cluster.command(1, &["watch", "k"]);
    let (text, json) = (["no quorum:", "quorum restored:"], [r#"{"quorum":false}"#, r#"{"quorum":true}"#]);
    let watches = [(&*shell, text), (&key, text), (&late, text), (&prefix, json)];
    for (watch, [lost, _]) in watches {
        watch.logs(lost);
    }

    cluster.start(2).seats(true, 2);
    cluster.run(1, &["set", "k", "after"]).done();
    for (watch, [_, restored]) in watches {
        watch.logs(restored);
        watch.until("the new value", |printed| printed.text().contains("after").then_some(()));
        assert!(!watch.printed().text().contains("quorum"));
    }

    // Without any seat, there is none to ask for its status.
    let before = key.printed().err.len();
    drop(shell);
    cluster.kill(2);
    key.until("another notice", |printed| printed.err[before..].concat().contains(text[0]).then_some(()));
}
