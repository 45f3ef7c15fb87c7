//! `If-None-Match`, and preconditions that can never hold.

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::Cluster;

use super::sessions::body_for;

#[test]
fn preconditions_follow_rfc_9110() {
    let cluster = Cluster::up(&[]);
    // The request, If-Match, If-None-Match, the status, and a part of the body.
    for (request, if_match, if_none_match, status, text) in [
        ("GET /v1/kv/k", "", "*", 404, ""),
        ("DELETE /v1/kv/k", "", "*", 404, "never"),
        ("PUT /v1/kv/k?set", "", "*", 200, r#""revision":0"#),
        ("PUT /v1/kv/k?set", "", "*", 412, r#""won":false"#),
        ("PUT /v1/kv/k", "", "*", 412, ""),
        ("PUT /v1/kv/k", "", "'0.1'", 200, r#""won":false"#),
        ("PUT /v1/kv/k?set", "", "'0.1'", 200, r#""revision":1"#),
        ("PUT /v1/kv/k?set", "", "'7.7', W/'0.1'", 412, ""),
        ("PUT /v1/kv/k", "*", "'0.1'", 412, ""),
        ("PUT /v1/kv/k", "'0.1'", "*", 412, "never"),
        ("PUT /v1/kv/k", "'0.1'", "'0.1'", 412, "never"),
        ("PUT /v1/kv/k", "W/'0.1'", "", 412, "weak"),
        ("PUT /v1/kv/k", "", "0.1", 400, "quotes"),
        ("GET /v1/kv/k", "", "W/'0.1'", 304, ""),
        ("HEAD /v1/kv/k", "", "*", 304, ""),
        ("GET /v1/kv/k", "'0.1'", "'0.0'", 200, ""),
        ("GET /v1/kv/k", "'0.0'", "*", 412, "0.1"),
        ("DELETE /v1/kv/k", "", "*", 412, "never"),
        ("DELETE /v1/kv/k", "'1'", "", 412, "never"),
        ("DELETE /v1/kv/k?generation=1", "'0.1'", "", 412, "never"),
        ("DELETE /v1/kv/k", "", "'0.1'", 412, r#""erased":false"#),
        ("DELETE /v1/kv/k", "", "'0.0'", 200, ""),
        ("PUT /v1/kv/k?set", "", "'0.1'", 200, r#""generation":1"#),
        ("PUT /v1/kv/once", "", "*", 200, ""),
        ("PUT /v1/kv/once", "", "*", 412, ""),
        ("POST /v1/locks/a?ttl=1h", "", "*", 200, ""),
        ("POST /v1/locks/a", "", "*", 412, "Taken"),
        ("DELETE /v1/locks/a", "", "*", 412, "never"),
        ("GET /v1/elections/a", "", "*", 404, ""),
        ("POST /v1/elections/a?ttl=1h", "", "*", 200, ""),
        ("POST /v1/elections/a", "", "*", 412, "Taken"),
        ("POST /v1/sessions", "", "*", 412, "never"),
        ("POST /v1/sessions", "", "'a'", 201, ""),
        ("GET /v1/keys", "", "'a'", 200, ""),
        ("GET /v1/watch/k", "", "*", 304, ""),
        ("GET /", "", "*", 304, ""),
    ] {
        let tags = [if_match, if_none_match].map(|tags| tags.replace('\'', "\""));
        let mut headers = vec![("if-match", &*tags[0]), ("if-none-match", &*tags[1])];
        headers.retain(|(_, tags)| !tags.is_empty());
        let answer = ask(&cluster.address(1), request, &headers, body_for(request));
        let body = String::from_utf8_lossy(&answer.body);
        assert!(
            answer.status == status && body.contains(text),
            "{request} {headers:?}: {} {body}",
            answer.status
        );
        if status == 304 && request.contains("/kv/") {
            assert_eq!(answer.header("etag"), Some(r#""0.1""#));
        }
    }
}
