//! Without a quorum, only local listings succeed, over HTTP and in the CLI.

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::Cluster;

const ROUTES: [&str; 4] = ["keys", "locks", "elections", "sessions"];

#[test]
fn listings_without_a_quorum_fail_unless_local() {
    let mut cluster = Cluster::up(&[]);
    for write in ["PUT /v1/kv/key", "POST /v1/locks/lock?ttl=1h", "POST /v1/elections/election?ttl=1h"] {
        crate::http::sessions::at(&cluster, 2, write).is(200);
    }
    let address = cluster.address(1);
    let get = |route: &str, query: &str| ask(&address, &format!("GET /v1/{route}?{query}"), &[], b"");
    let check = |query: &str| {
        for route in ROUTES {
            let answer = get(route, query).is(200);
            let body = answer.json();
            assert!(body[route][0].is_object(), "{body}");
            assert!(body.get("stale").is_none(), "{body}");
        }
    };
    check("");
    check("consistent");

    cluster.kill(2);
    cluster.kill(3);
    cluster.node(1).seats(false, 1);
    check("local");
    for route in ROUTES {
        for query in ["timeout=100ms", "consistent&timeout=100ms"] {
            assert_eq!(get(route, query).is(503).json()["code"], "NoQuorum");
        }
        get(route, "consistent&local").is(400);
    }
    for command in ["keys", "locks", "sessions"] {
        let [default, consistent, local] =
            [&["--timeout=1s"][..], &["--consistent", "--timeout=1s"], &["--local"]]
                .map(|options| cluster.command(1, &[&[command], options].concat()))
                .map(|process| process.end());
        for printed in [default, consistent] {
            printed.failed(4);
            assert_eq!(printed.text(), "");
        }
        assert_ne!(local.done().text(), "");
    }
}
