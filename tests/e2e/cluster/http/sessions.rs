//! Sessions, locks and elections over HTTP, which the cluster holds whatever happens to single nodes.

use paxoskv_harness::http::{Answer, ask, send};
use paxoskv_harness::processes::{Cluster, Signal, run, until, write_secret};

/// Sends a request, with a body if it needs one.
pub(crate) fn at(cluster: &Cluster, seat: u8, request: &str) -> Answer {
    ask(&cluster.address(seat), request, &[], body_for(request))
}

/// A value if the request needs one, and otherwise no body.
pub(crate) fn body_for(request: &str) -> &'static [u8] {
    let has_value = request.starts_with("PUT /v1/kv") || request.starts_with("POST /v1/elections");
    if has_value { b"1" } else { b"" }
}

#[track_caller]
pub(crate) fn session_of(answer: &Answer) -> String {
    let body = answer.json();
    body["session"].as_str().unwrap_or_else(|| panic!("{body}")).to_owned()
}

#[test]
fn a_lock_outlives_the_node_that_granted_it() {
    let mut cluster = Cluster::up(&[]);
    for signal in [Signal::SIGTERM, Signal::SIGKILL, Signal::SIGSTOP] {
        let session = session_of(&at(&cluster, 1, "POST /v1/locks/a?ttl=10m"));
        at(&cluster, 1, &format!("POST /v1/elections/b?session={session}")).is(200);
        match signal {
            Signal::SIGSTOP => cluster.node(1).signal(signal),
            _ => drop(cluster.stop(1, signal)),
        }
        cluster.node(2).seats(true, 2);
        assert_eq!(at(&cluster, 2, "POST /v1/locks/a?wait=3s").is(409).json()["code"], "Taken");
        let renew = format!("PUT /v1/sessions/{session}");
        assert_eq!(at(&cluster, 3, &renew).is(200).json()["ttl_ms"], 600_000);
        if signal == Signal::SIGSTOP {
            cluster.node(1).signal(Signal::SIGCONT);
        }
        cluster.start_all();
        at(&cluster, 1, &renew).is(200);
        at(&cluster, 1, "GET /v1/elections/b").is(200);
        at(&cluster, 2, &format!("DELETE /v1/locks/a?session={session}")).is(204);
        at(&cluster, 3, "GET /v1/elections/b").is(200);
        at(&cluster, 2, &format!("DELETE /v1/sessions/{session}")).is(204);
        at(&cluster, 3, &renew).is(404);
    }
}

#[test]
fn a_lock_survives_a_lost_quorum_and_a_restart_of_all_nodes() {
    let mut cluster = Cluster::up(&[]);
    let session = session_of(&at(&cluster, 1, "POST /v1/locks/a?ttl=10m"));
    at(&cluster, 1, "POST /v1/locks/abandoned?ttl=3s").is(200);
    cluster.kill(2);
    cluster.kill(3);
    until("seat 1 has no quorum", || (at(&cluster, 1, "GET /readyz").status == 503).then_some(()));
    let renew = format!("PUT /v1/sessions/{session}?");
    let release = format!("DELETE /v1/locks/a?session={session}&");
    for request in [&renew, &release, &format!("DELETE /v1/sessions/{session}?")] {
        at(&cluster, 1, &format!("{request}timeout=200ms")).is(503);
    }
    cluster.kill(1);
    cluster.start_all();
    assert_eq!(at(&cluster, 2, "POST /v1/locks/abandoned?wait=50s").is(200).json()["token"], 1);
    at(&cluster, 2, "POST /v1/locks/a?wait=0s").is(409);
    at(&cluster, 3, &renew).is(200);
    at(&cluster, 2, &release).is(204);
    at(&cluster, 1, "POST /v1/locks/a?wait=0s").is(200);
}

#[test]
fn one_session_holds_several_locks() {
    let cluster = Cluster::up(&[]);
    let at = |seat, request: &str| at(&cluster, seat, request);
    let session = session_of(&at(1, "POST /v1/sessions?ttl=10m"));
    at(2, &format!("PUT /v1/kv/k?set&session={session}")).is(200);
    let claims = [("locks/a", ""), ("locks/b", "&shared=true"), ("elections/c", "")];
    for (path, mode) in claims {
        let target = format!("/v1/{path}?session={session}");
        assert_eq!(at(1, &format!("POST {target}&ttl=5s")).is(409).json()["code"], "InvalidArgument");
        at(1, &format!("POST {target}&token=0")).is(400);
        let first = at(2, &format!("POST {target}{mode}")).is(200).json();
        assert_eq!((first["session"].as_str(), first["ttl_ms"].as_u64()), (Some(&*session), Some(600_000)));
        // A repeated request neither adopts the claim nor releases it.
        assert_eq!(at(3, &format!("POST {target}&wait=0s")).is(409).json()["code"], "Taken");
        let release = format!("DELETE {target}&token={}", first["token"]);
        at(3, &release).is(204);
        at(1, &format!("POST {target}{mode}")).is(200);
        at(2, &release).is(404);
    }
    for (path, _) in claims {
        at(3, &format!("POST /v1/{path}?wait=0s")).is(409);
    }
    at(3, "GET /v1/kv/k").is(200);
    at(3, &format!("DELETE /v1/sessions/{session}")).is(204);
    at(2, &format!("DELETE /v1/sessions/{session}")).is(404);
    at(1, "GET /v1/kv/k").is(404);
    for (path, _) in claims {
        assert_eq!(at(1, &format!("POST /v1/{path}?session={session}")).is(409).json()["code"], "LeaseEnded");
        at(1, &format!("POST /v1/{path}")).is(200);
    }
}

#[test]
fn a_session_that_a_claim_opened_ends_with_it() {
    let cluster = Cluster::up(&[]);
    let at = |seat, request: &str| at(&cluster, seat, request);
    for (path, mode) in [("locks/a", ""), ("locks/a", "&shared=true"), ("locks/a", ""), ("elections/c", "")] {
        let held = at(1, &format!("POST /v1/{path}?ttl=10m{mode}"));
        let (session, token) = (session_of(&held), held.json()["token"].as_u64().unwrap());
        at(2, &format!("PUT /v1/kv/k?set&session={session}")).is(200);
        at(2, &format!("DELETE /v1/{path}?session={session}&token={}", token + 1)).is(404);
        assert_eq!(at(3, &format!("PUT /v1/kv/k?set&session={session}")).is(200).json()["revision"], 1);
        at(3, &format!("DELETE /v1/{path}?session={session}&token={token}")).is(204);
        at(1, "GET /v1/kv/k").is(404);
        at(2, &format!("PUT /v1/sessions/{session}")).is(404);
    }
}

#[test]
fn a_session_is_renewed_for_a_waiter_only_while_it_holds_nothing() {
    let cluster = Cluster::up(&[]);
    let at = |seat, request: &str| at(&cluster, seat, request);
    at(1, "POST /v1/locks/kept?ttl=10m").is(200);
    // Nobody renews this lock, so the next request waits for twice its own TTL.
    at(1, "POST /v1/locks/a?ttl=8s").is(200);
    let session = session_of(&at(2, "POST /v1/sessions?ttl=4s"));
    at(3, &format!("POST /v1/locks/a?session={session}&wait=50s")).is(200);
    // The session holds a lock now, so this request does not keep it alive.
    let _waiter =
        send(&cluster.address(2), &format!("POST /v1/locks/kept?session={session}&wait=1h"), &[], b"");
    at(1, &format!("PUT /v1/kv/k?session={session}")).is(200);
    until("the session's expiry", || (at(1, "GET /v1/kv/k").status == 404).then_some(()));
}

#[test]
fn every_node_checks_the_scope_of_a_pass() {
    let mut cluster = Cluster::new(&[]);
    let file = cluster.folder().join("secret").display().to_string();
    write_secret(&file, "0123456789abcdef");
    for seat in 1..=3 {
        cluster.start_by(&cluster.arguments(seat).with("--secret-file", &file));
    }
    cluster.complete();
    let scopes = [
        "--for 1h",
        "--prefix a/ --for 2h",
        "--prefix a/ --for 1h",
        "--prefix a --for 1h",
        "--prefix a/ --read-only --for 1h",
    ];
    let [all, owner, same, wider, reader] = &scopes.map(|scope| {
        let arguments: Vec<_> =
            ["ticket", "--secret-file", &file].into_iter().chain(scope.split(' ')).collect();
        format!("Bearer {}", run(&arguments).done().line())
    });
    let at = |seat, pass: &str, request: &str| {
        ask(&cluster.address(seat), request, &[("authorization", pass)], body_for(request))
    };
    for (opener, user) in
        [("sessions", same), ("locks/a/0", same), ("elections/a/0", same), ("sessions", all)]
    {
        let session = session_of(&at(1, owner, &format!("POST /v1/{opener}?ttl=10m")));
        at(2, owner, &format!("POST /v1/locks/b?session={session}")).is(403);
        for (request, status) in [
            ("PUT /v1/sessions/", 200),
            ("POST /v1/locks/a/1?session=", 200),
            ("POST /v1/elections/a/1?session=", 200),
            ("DELETE /v1/locks/a/1?session=", 204),
            ("DELETE /v1/elections/a/1?session=", 204),
            ("DELETE /v1/sessions/", 204),
        ] {
            let statuses =
                [wider, reader, user].map(|pass| at(2, pass, &format!("{request}{session}")).status);
            assert_eq!(statuses, [403, 403, status], "{opener}: {request}");
        }
        at(3, owner, &format!("PUT /v1/sessions/{session}")).is(404);
    }
    for (pass, key, status) in [(reader, "a/k", 403), (owner, "b", 403), (owner, "a/k", 200)] {
        for mode in ["mutable", "set"] {
            at(1, pass, &format!("PUT /v1/kv/{key}?{mode}")).is(status);
        }
        for method in ["PUT", "DELETE"] {
            let headers = [("authorization", pass.as_str()), ("if-match", "*")];
            let request = format!("{method} /v1/kv/{key}");
            ask(&cluster.address(2), &request, &headers, body_for(&request)).is(status);
        }
    }
    let without_ttl = format!("DELETE /v1/sessions/{}.1.0", "ab".repeat(16));
    assert_eq!([owner, reader, all].map(|pass| at(1, pass, &without_ttl).status), [403, 403, 404]);
    at(1, all, "GET /v1/keys?bucket=$session").is(400);
}

#[test]
fn stealing_ends_the_holders_session_and_its_keys() {
    let cluster = Cluster::up(&[]);
    for kind in ["locks", "elections"] {
        let first = at(&cluster, 1, &format!("POST /v1/{kind}/a?ttl=1h")).is(200);
        let session = session_of(&first);
        at(&cluster, 1, &format!("PUT /v1/kv/parent?bucket=b&session={session}")).is(200);
        at(&cluster, 1, "PUT /v1/kv/child?bound_to=parent&bound_to_bucket=b").is(200);
        let second = at(&cluster, 2, &format!("POST /v1/{kind}/a?steal=true&wait=0s")).is(200);
        assert!(second.json()["token"].as_u64() > first.json()["token"].as_u64());
        at(&cluster, 3, &format!("PUT /v1/sessions/{session}")).is(404);
        at(&cluster, 3, "GET /v1/kv/child").is(404);
    }
}

#[test]
fn only_a_claim_that_tries_once_takes_a_timeout() {
    let cluster = Cluster::up(&[]);
    for path in ["locks/a", "elections/a"] {
        at(&cluster, 1, &format!("POST /v1/{path}?wait=0s&timeout=1m&ttl=10m")).is(200);
        at(&cluster, 1, &format!("POST /v1/{path}?wait=0s&timeout=1m")).is(409);
        at(&cluster, 1, &format!("POST /v1/{path}?wait=5s&timeout=1m")).is(400);
    }
}
