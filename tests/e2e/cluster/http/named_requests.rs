//! Requests for locks that the client names, and whose sessions it renews itself.

use paxoskv_harness::http::Connection;
use paxoskv_harness::processes::{Cluster, until};

use super::sessions::{at, session_of};

#[test]
fn a_numbered_request_is_released_at_any_node() {
    let cluster = Cluster::up(&[]);
    let session = session_of(&at(&cluster, 1, "POST /v1/sessions?ttl=10m"));
    for (number, path) in ["locks/a?", "locks/b?shared=true&", "elections/c?"].into_iter().enumerate() {
        let name = format!("session={session}&request={number}");
        let plain = path.replace("shared=true&", "");
        at(&cluster, 2, &format!("POST /v1/{path}{name}")).is(200);
        at(&cluster, 1, &format!("POST /v1/{plain}wait=0s")).is(409);
        at(&cluster, 3, &format!("DELETE /v1/{plain}{name}")).is(204);
        assert_eq!(at(&cluster, 3, &format!("POST /v1/{path}{name}")).is(409).json()["code"], "LeaseEnded");
        at(&cluster, 1, &format!("POST /v1/{plain}wait=10s")).is(200);
    }
    at(&cluster, 1, &format!("PUT /v1/sessions/{session}")).is(200);
}

#[test]
fn a_session_for_a_claim_ends_with_it() {
    let cluster = Cluster::up(&[]);
    let session = session_of(&at(&cluster, 1, "POST /v1/sessions?ttl=10m&claim=true"));
    let lock = format!("/v1/locks/a?session={session}&request=own");
    at(&cluster, 2, &format!("POST {lock}&renew=false")).is(200);
    at(&cluster, 3, &format!("DELETE {lock}")).is(204);
    at(&cluster, 1, "POST /v1/locks/a?wait=0s").is(200);
    let renew = format!("PUT /v1/sessions/{session}");
    until("the session has ended", || (at(&cluster, 1, &renew).status == 404).then_some(()));
}

#[test]
fn a_number_belongs_to_one_lock() {
    let cluster = Cluster::up(&[]);
    let session = session_of(&at(&cluster, 1, "POST /v1/sessions?ttl=10m"));
    let send = |request| at(&cluster, 1, &format!("{request}?session={session}&request=0"));
    send("POST /v1/locks/a").is(200);
    for request in ["POST /v1/locks/b", "DELETE /v1/locks/b", "DELETE /v1/elections/a"] {
        assert_eq!(send(request).is(409).json()["code"], "InvalidArgument");
    }
    at(&cluster, 2, "POST /v1/locks/a?wait=0s").is(409);
    send("DELETE /v1/locks/a").is(204);
}

#[test]
fn bad_names_are_refused() {
    let cluster = Cluster::up(&[]);
    let session = session_of(&at(&cluster, 1, "POST /v1/sessions?ttl=10m"));
    for name in ["-1", "16777216", "first", ""] {
        at(&cluster, 1, &format!("POST /v1/locks/a?session={session}&request={name}")).is(400);
    }
    for query in ["request=0", "renew=false", &format!("session={session}&request=own")] {
        assert_eq!(
            at(&cluster, 1, &format!("POST /v1/locks/a?{query}")).is(409).json()["code"],
            "Unsupported"
        );
    }
}

#[test]
fn a_waiter_that_renews_itself_is_sent_away_by_a_node_without_a_quorum() {
    let mut cluster = Cluster::up(&[]);
    at(&cluster, 1, "POST /v1/locks/a?ttl=10m").is(200);
    let session = session_of(&at(&cluster, 1, "POST /v1/sessions?ttl=10m"));
    cluster.kill(2);
    cluster.kill(3);
    let wait = format!("POST /v1/locks/a?session={session}&renew=false&wait=1h");
    let [plain, streamed] =
        [("request=0", "application/json"), ("request=1&timeout=1s", "text/event-stream")]
            .map(|(more, kind)| {
                Connection::to(&cluster.address(1)).send(&format!("{wait}&{more}"), &[("accept", kind)], b"")
            })
            .map(|pending| pending.response().read_to_end());
    // Behind a load balancer, only a new connection can lead to another node.
    assert_eq!([plain.header("connection"), streamed.header("connection")], [Some("close"); 2]);
    assert_eq!(plain.is(504).json()["code"], "NoQuorum");
    assert!(String::from_utf8_lossy(&streamed.is(200).body).contains("NoQuorum"));
}
