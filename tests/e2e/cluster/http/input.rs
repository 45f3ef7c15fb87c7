//! Every parameter, header and body field of a request takes effect, or is refused or warned about by name.

use std::collections::BTreeSet;

use paxoskv_harness::http::{Answer, ask, send};
use paxoskv_harness::processes::Cluster;

use crate::http::access::Operation;
use crate::http::sessions::{at, session_of};

/// The inputs that the response's warnings name.
fn warned(answer: &Answer) -> Vec<String> {
    let lines = answer.headers.get_all("paxoskv-warning").iter();
    let texts = lines.map(|line| serde_json::from_slice::<String>(line.as_bytes()).unwrap());
    texts.map(|text| text.split_once(": ").unwrap().0.to_owned()).collect()
}

#[test]
fn every_route_names_input_that_it_does_not_take() {
    let cluster = Cluster::up(&[]);
    let operations = Operation::all(&cluster.address(1));
    let all = |place| operations.iter().flat_map(move |operation| operation.parameters(place));
    let mut count = 0;
    for operation in &operations {
        let mut names = |name: &str, query: &str, headers: &[(&str, &str)], body: &[u8]| {
            count += 1;
            let request = operation.request(&format!("n{count}"), "none", query);
            let answer = send(&cluster.address(1), &request, headers, body).response().head;
            assert!(warned(&answer).contains(&name.to_lowercase()), "{request} ignores {name}: {answer:?}");
        };
        for name in BTreeSet::from_iter(all("query").chain(["misspelt"])) {
            if !operation.parameters("query").contains(&name) {
                names(name, &format!("{name}=true"), &[], operation.body());
            }
        }
        let standard = ["If-Unmodified-Since", "Range", "Content-Encoding", "Paxoskv-Ttl"];
        for name in BTreeSet::from_iter(all("header").chain(standard)) {
            if !operation.parameters("header").contains(&name) && name != "If-None-Match" {
                names(name, "", &[(name, "*")], operation.body());
            }
        }
        if operation.body().is_empty() {
            for (name, body) in [("ttl", r#"{"ttl":"1m"}"#), ("wait", "ttl=1m&wait=1s"), ("body", "anna")] {
                names(name, "", &[], body.as_bytes());
            }
        }
    }
    let many: Vec<_> = (0..40).map(|n| format!("{n}%0D%0A%22%5C%C3%A9{}", "x".repeat(100))).collect();
    let warnings = warned(&at(&cluster, 1, &format!("GET /healthz?{}", many.join("&"))).is(200));
    assert_eq!((warnings.len(), warnings[0].len()), (13, 40));
}

#[test]
fn adjusted_input_gets_a_warning_and_exact_input_none() {
    let cluster = Cluster::up(&[]);
    for (request, body, expected) in [
        ("POST /v1/sessions?ttl=10ms", "", "ttl"),
        ("POST /v1/sessions?ttl=1h&wait=2h", "", "wait"),
        ("POST /v1/locks/a?ttl=2h", "", "ttl"),
        ("POST /v1/locks/b?wait=2h", "", "wait"),
        ("POST /v1/locks/c?wait=500ms", "", "wait"),
        ("POST /v1/locks/d?name=e", "", "name"),
        ("POST /v1/locks/f?by=%FF", "", "by"),
        ("POST /v1/locks/g?wait=0s&ttl=1h&by=me&shared", "", ""),
        ("POST /v1/elections/a?shared=true&by=me", "1", "shared by"),
        ("GET /v1/keys?limit=0", "", "limit"),
        ("GET /v1/keys?limit=1001&timeout=2h", "", "limit timeout"),
        ("PUT /v1/kv/a?set&mutable=false&erasable=0", "1", "mutable erasable"),
        ("PUT /v1/kv/b?erasable=false&wait=1m", "1.5\n", ""),
        ("PUT /v1/kv/c", "1.10", "body"),
        ("PUT /v1/kv/large", &format!("[{}1.10]", "1,".repeat(5_000)), "body"),
        ("PUT /v1/kv/d", r#"{"a":1,}"#, "body"),
        ("PUT /v1/kv/e", "// comment\n[1]", "body"),
        ("PUT /v1/kv/12345e6", "1", "key"),
    ] {
        let answer = ask(&cluster.address(1), request, &[], body.as_bytes());
        assert_eq!((answer.status / 100, &*warned(&answer).join(" ")), (2, expected), "{request}");
    }
}

#[test]
fn media_types_follow_rfc_9110() {
    let cluster = Cluster::up(&[]);
    let one = &cluster.address(1);
    at(&cluster, 1, "PUT /v1/kv/number").is(200);
    for (accept, kind, warning) in [
        ("application/cbor;q=0, application/json", "json", ""),
        ("application/cbor;q=0.9, application/json", "json", ""),
        ("application/cbor, application/json", "cbor", ""),
        ("application/json;q=0, */*", "cbor", ""),
        ("Application/CBOR; v=1", "cbor", ""),
        ("application/json; charset=utf-8", "json", ""),
        (r#"text/html;a="b,application/cbor,", application/*;q=0.1"#, "json", ""),
        ("application/octet-stream, application/json;q=0.5", "json", ""),
        ("application/octet-stream", "problem+json", ""),
        ("*, application/cbor", "cbor", "accept"),
        ("text/html", "json", "accept"),
    ] {
        let answer = ask(one, "GET /v1/kv/number", &[("accept", accept)], b"");
        assert_eq!(answer.header("content-type").unwrap(), format!("application/{kind}"), "{accept}");
        assert_eq!(warned(&answer).concat(), warning, "{accept}");
    }
    let lines = [("accept", "text/html"), ("accept", "application/cbor")];
    assert_eq!(ask(one, "GET /v1/kv/number", &lines, b"").body, [1]);
    for request in ["GET /v1/status", "PUT /v1/kv/refused"] {
        ask(one, request, &[("accept", "application/json;q=0")], b"1").is(406);
    }
    at(&cluster, 1, "GET /v1/kv/refused").is(404);
    for (kind, warning) in [
        (r#"Text/Plain ; Charset="UTF-8""#, ""),
        ("text/plain; charset=utf-16", "content-type"),
        ("text/plain; utf-8", "content-type"),
    ] {
        let answer = ask(one, "PUT /v1/kv/text?set", &[("content-type", kind)], b"1.10").is(200);
        assert_eq!((answer.json()["value"].as_str(), &*warned(&answer).concat()), (Some("1.10"), warning));
    }
    assert_eq!(warned(&ask(one, "GET /v1/status", &[("authorization", "Bearer a")], b"")), ["authorization"]);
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
            assert_eq!(warned(&answer) == ["prefix"], more);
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
    assert_eq!(warned(&ask(&ours.address(2), "PUT /v1/kv/b", &meant, b"1").is(200)).concat(), "");
    assert_eq!(ask(&theirs.address(1), "PUT /v1/kv/b", &meant, b"1").is(409).json()["code"], "Refused");
    assert_ne!(at(&theirs, 1, "GET /v1/kv/b").is(404).header(meant[0].0).unwrap(), meant[0].1);
}
