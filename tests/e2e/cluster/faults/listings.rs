//! Listings at a node without a quorum are marked as stale, over HTTP and in the CLI.

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::Cluster;

const ROUTES: [&str; 4] = ["keys", "locks", "elections", "sessions"];

#[test]
fn listings_without_a_quorum_are_marked_or_fail() {
    let mut cluster = Cluster::up(&[]);
    for write in ["PUT /v1/kv/key", "POST /v1/locks/lock?ttl=1h", "POST /v1/elections/election?ttl=1h"] {
        ask(&cluster.address(2), write, &[], b"1").is(200);
    }
    let address = cluster.address(1);
    let get = |route: &str, query: &str| ask(&address, &format!("GET /v1/{route}?{query}"), &[], b"");
    let check = |query: &str, is_stale: bool| {
        for route in ROUTES {
            let answer = get(route, query).is(200);
            let body = answer.json();
            assert!(body[route][0].is_object(), "{body}");
            assert_eq!(body["stale"].as_bool(), is_stale.then_some(true), "{body}");
            assert_eq!(answer.header("paxoskv-warning").is_some(), is_stale, "{route}?{query}");
        }
    };
    check("", false);
    check("consistent", false);

    cluster.kill(2);
    cluster.kill(3);
    cluster.node(1).seats(false, 1);
    check("", true);
    check("local", false);
    for route in ROUTES {
        assert_eq!(get(route, "consistent&timeout=100ms").is(503).json()["code"], "NoQuorum");
        get(route, "consistent&local").is(400);
    }
    for command in ["keys", "locks", "sessions"] {
        let [stale, local, consistent] = [&[][..], &["--local"], &["--consistent", "--timeout=1s"]]
            .map(|options| cluster.command(1, &[&[command, "--json"], options].concat()))
            .map(|process| process.end());
        assert!(
            stale.out[0].contains(r#""stale":true"#) && stale.err[0].contains("may be stale"),
            "{stale:?}"
        );
        assert!(!local.out[0].contains("stale") && local.err.is_empty(), "{local:?}");
        assert_eq!(stale.status, Some(0));
        consistent.failed(4);
    }
}
