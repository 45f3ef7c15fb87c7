//! Every parameter, header and body of a request takes effect, or is refused by name.

use std::collections::BTreeSet;

use paxoskv_harness::http::{Answer, ask, send};
use paxoskv_harness::processes::Cluster;

use crate::http::access::Operation;
use crate::http::sessions::{at, session_of};

#[track_caller]
fn assert_refused(answer: &Answer, request: &str, words: &str) {
    assert!([400, 415].contains(&answer.status), "{request} ignores {words}: {answer:?}");
    assert!(answer.json()["detail"].as_str().unwrap().contains(words), "{request}, {words}: {answer:?}");
}

#[test]
fn every_route_refuses_input_that_it_does_not_take() {
    let cluster = Cluster::up(&[]);
    let mut operations = Operation::all(&cluster.address(1));
    for probe in ["GET /healthz", "GET /readyz"] {
        ask(&cluster.address(1), &format!("{probe}?monitor=1"), &[("if-match", "*")], b"").is(200);
        operations.retain(|operation| operation.route != probe);
    }
    let all = |place| operations.iter().flat_map(move |operation| operation.parameters(place));
    for operation in &operations {
        let refuses = |words: &str, query: &str, headers: &[(&str, &str)], body: &[u8]| {
            let request = operation.request("n", "none", query);
            let response = send(&cluster.address(1), &request, headers, body).response();
            // A watch that was accepted has no end.
            assert_ne!(response.head.status, 200, "{request} ignores {words}");
            assert_refused(&response.read_to_end(), &request, words);
        };
        for name in BTreeSet::from_iter(all("query").chain(["misspelt"])) {
            if !operation.parameters("query").contains(&name) {
                refuses(&format!("{name:?}"), &format!("{name}=true"), &[], operation.body());
            }
        }
        let others =
            ["If-Unmodified-Since", "Content-Range", "Content-Encoding", "Idempotency-Key", "Paxoskv-Ttl"];
        for name in BTreeSet::from_iter(all("header").chain(others)) {
            if !operation.parameters("header").contains(&name) && name != "If-None-Match" {
                refuses(&name.to_lowercase(), "", &[(name, "*")], operation.body());
            }
        }
        if operation.body().is_empty() {
            for body in [r#"{"ttl":"1m"}"#, "ttl=1m&wait=1s", "anna"] {
                refuses("takes no body", "", &[], body.as_bytes());
            }
        }
    }
    for list in ["keys", "locks", "elections"] {
        assert_eq!(at(&cluster, 1, &format!("GET /v1/{list}")).is(200).json()[list], serde_json::json!([]));
    }
}

#[test]
fn input_is_honoured_or_refused() {
    let cluster = Cluster::up(&[]);
    let one = &cluster.address(1);
    let session = session_of(&at(&cluster, 1, "POST /v1/sessions?ttl=1h"));
    for (request, body, words) in [
        ("POST /v1/sessions?ttl=10ms", "", "24 hours"),
        ("POST /v1/sessions?ttl=25h&claim", "", "24 hours"),
        ("POST /v1/locks/a?ttl=25h", "", "24 hours"),
        ("POST /v1/elections/a?ttl=999ms", "1", "24 hours"),
        ("POST /v1/locks/a?name=b", "", "name"),
        ("POST /v1/locks/a?by=%FF", "", "UTF-8"),
        (&format!("DELETE /v1/locks/a?session={session}&request=0&token=0"), "", "token"),
        ("GET /v1/keys?timeout=2h", "", "timeout"),
        ("GET /v1/locks?timeout=soon", "", "timeout"),
        ("PUT /v1/kv/a?set&mutable=false", "1", "mutable"),
        ("PUT /v1/kv/a?mutable&erasable=0", "1", "erasable"),
        ("PUT /v1/kv/a?bound_to_bucket=b", "1", "bound_to"),
        ("PUT /v1/kv/a", "1.10", "Content-Type"),
        ("PUT /v1/kv/a", r#"{"a":1,}"#, "Content-Type"),
        ("PUT /v1/kv/a", &format!("[{}]", "1,".repeat(5_000)), "Content-Type"),
        ("POST /v1/elections/a", "// comment\n[1]", "Content-Type"),
        ("PUT /v1/kv/12345e6", "1", "double quotes"),
        ("PUT /v1/kv/a?bound_to=1.10", "1", "double quotes"),
        ("GET /v1/watch/1.10", "", "double quotes"),
    ] {
        assert_refused(&ask(one, request, &[], body.as_bytes()), request, words);
    }
    for (request, headers) in [
        ("GET /v1/kv/a", &[("if-match", "0.0")][..]),
        ("GET /v1/watch/a", &[("last-event-id", "?")]),
        ("GET /v1/kv/a", &[("authorization", "Bearer a"), ("authorization", "Bearer b")]),
        ("POST /v1/locks/a?wait=1h", &[("if-none-match", "*")]),
        ("POST /v1/locks/a?wait=1h&timeout=10ms", &[("accept", "text/event-stream")]),
    ] {
        assert_eq!(send(one, request, headers, b"").response().head.status, 400, "{request} {headers:?}");
    }
    at(&cluster, 1, "GET /v1/kv/a").is(404);
    for (request, body) in [
        ("POST /v1/sessions?wait=2h", "{}"),
        ("POST /v1/locks/a?wait=2h", "null"),
        ("POST /v1/locks/b?wait=500ms", ""),
        ("GET /v1/keys?limit=0&after=", ""),
        ("GET /v1/keys?limit=1001&after=1.10", ""),
        ("PUT /v1/kv/a?erasable=false&wait=1m", "1.5\n"),
        ("PUT /v1/kv/%5Bdraft%5D", "[1.10]"),
        ("PUT /v1/kv/0.000001", "{user}:7"),
    ] {
        assert_eq!(ask(one, request, &[("range", "bytes=0-")], body.as_bytes()).status / 100, 2, "{request}");
    }
    assert_eq!(at(&cluster, 1, "POST /v1/locks/long?ttl=24h").is(200).json()["ttl_ms"], 86_400_000);
}

#[test]
fn media_types_follow_rfc_9110() {
    let cluster = Cluster::up(&[]);
    let one = &cluster.address(1);
    at(&cluster, 1, "PUT /v1/kv/number").is(200);
    for (accept, kind) in [
        ("application/cbor;q=0, application/json", "json"),
        ("application/cbor;q=0.9, application/json", "json"),
        ("application/cbor, application/json", "cbor"),
        ("application/json;q=0, */*", "cbor"),
        ("Application/CBOR; v=1", "cbor"),
        ("application/json; charset=utf-8", "json"),
        (r#"text/html;a="b,application/cbor,", application/*;q=0.1"#, "json"),
        ("application/octet-stream, application/json;q=0.5", "json"),
        ("application/octet-stream", "problem+json"),
        ("*, application/cbor", "cbor"),
        ("text/html", "json"),
    ] {
        let answer = ask(one, "GET /v1/kv/number", &[("accept", accept)], b"");
        assert_eq!(answer.header("content-type").unwrap(), format!("application/{kind}"), "{accept}");
    }
    let lines = [("accept", "text/html"), ("accept", "application/cbor")];
    assert_eq!(ask(one, "GET /v1/kv/number", &lines, b"").body, [1]);
    for request in ["GET /v1/status", "PUT /v1/kv/refused"] {
        ask(one, request, &[("accept", "application/json;q=0")], b"1").is(406);
    }
    at(&cluster, 1, "GET /v1/kv/refused").is(404);
    let set = |kind| ask(one, "PUT /v1/kv/text?set", &[("content-type", kind)], b"1.10");
    assert_eq!(set(r#"Text/Plain ; Charset="UTF-8""#).is(200).json()["value"], "1.10");
    set("text/plain; charset=utf-16").is(415);
    assert!(at(&cluster, 1, "POST /v1/status").is(405).header("allow").unwrap().contains("GET"));
}

#[test]
fn a_truncated_list_says_so_and_a_prefix_reaches_the_rest() {
    let cluster = Cluster::up(&[]);
    for name in ["a", "b", "c", "d", "e"] {
        let request = format!("POST /v1/elections/{name}?ttl=1h&wait=50s");
        ask(&cluster.address(1), &request, &[], &vec![b'x'; 900_000]).is(200);
    }
    for list in ["elections", "sessions"] {
        for (query, count, more) in [("", 4, true), ("?prefix=e", 1, false)] {
            let answer = at(&cluster, 1, &format!("GET /v1/{list}{query}")).is(200);
            let body = answer.json();
            assert_eq!((body[list].as_array().unwrap().len(), body["more"].as_bool()), (count, Some(more)));
        }
    }
}

#[test]
fn a_name_that_a_path_cannot_carry_goes_in_the_query() {
    let cluster = Cluster::up(&[]);
    for list in ["locks", "elections"] {
        let session = session_of(&at(&cluster, 1, &format!("POST /v1/{list}/-?name=..&ttl=1h")));
        assert_eq!(at(&cluster, 1, &format!("GET /v1/{list}")).json()[list][0]["name"], "..");
        at(&cluster, 2, &format!("DELETE /v1/{list}/-?name=..&session={session}")).is(204);
    }
}

#[test]
fn a_request_for_another_cluster_has_no_effect() {
    let [ours, theirs] = [(); 2].map(|()| Cluster::up(&[]));
    let written = at(&ours, 1, "PUT /v1/kv/a").is(200);
    let meant = [("paxoskv-cluster-id", written.header("paxoskv-cluster-id").unwrap())];
    ask(&ours.address(2), "PUT /v1/kv/b", &meant, b"1").is(200);
    assert_eq!(ask(&theirs.address(1), "PUT /v1/kv/b", &meant, b"1").is(409).json()["code"], "Refused");
    assert_ne!(at(&theirs, 1, "GET /v1/kv/b").is(404).header(meant[0].0).unwrap(), meant[0].1);
}
