//! The cluster over HTTP: real nodes, and a client that knows nothing but HTTP.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

use paxoskv_harness::http::{Answer, ask, ask_with_pause, send, watch};
use paxoskv_harness::processes::{Cluster, Signal, run, until, write_secret};
use serde_json::{Value as Json, json};

use super::sessions::body_for;

const NONE: &[(&str, &str)] = &[];

fn kind(kind: &str) -> [(&str, &str); 1] {
    [("content-type", kind)]
}

#[test]
fn a_key_is_put_once_and_read_in_three_forms() {
    let cluster = Cluster::up(&[]);
    let at =
        |seat, request: &str, headers: &[_], body: &[u8]| ask(&cluster.address(seat), request, headers, body);
    let put = at(1, "PUT /v1/kv/config/theme", NONE, b"dark").is(200).json();
    assert_eq!(put, json!({ "value": "dark", "generation": 0, "won": true }));
    let put = at(2, "PUT /v1/kv/config/theme", &kind("application/json"), b"{\"a\":1}").is(200).json();
    assert_eq!(put, json!({ "value": "dark", "generation": 0, "won": false }));
    // The same key as elsewhere.
    assert_eq!(cluster.run(3, &["get", "config/theme"]).done().line(), "dark");

    let bytes = [0, 1, 254, 255];
    at(1, "PUT /v1/kv/bytes?erasable", &kind("application/octet-stream"), &bytes).is(200).json();
    let raw = at(3, "GET /v1/kv/bytes", &[("accept", "application/octet-stream")], b"").is(200);
    assert_eq!((raw.body.as_slice(), raw.header("paxoskv-generation")), (bytes.as_slice(), Some("0")));
    let cbor = at(3, "GET /v1/kv/bytes", &[("accept", "application/cbor")], b"").is(200);
    assert_eq!(cbor.body, b"\x44\x00\x01\xfe\xff");

    assert_eq!(at(2, "DELETE /v1/kv/bytes", NONE, b"").is(200).json(), json!({ "erased": true }));
    let absent = at(1, "GET /v1/kv/bytes", NONE, b"").is(404);
    assert_eq!(absent.header("content-type"), Some("application/problem+json"));
    assert_eq!(absent.json()["code"], "Absent");
    let permanent = at(1, "DELETE /v1/kv/config/theme", NONE, b"").is(409).json();
    assert_eq!(permanent["status"], 409);
    assert!(permanent["detail"].as_str().unwrap().contains(r#"key "config/theme""#), "{permanent}");
    assert_eq!(at(1, "PUT /v1/kv/bytes", NONE, b"2").is(200).json()["generation"], 1);

    // An erase that is repeated means the same value as before.
    at(1, "PUT /v1/kv/again?erasable", NONE, b"1").is(200).json();
    assert_eq!(
        at(1, "DELETE /v1/kv/again?generation=0", NONE, b"").is(200).json(),
        json!({ "erased": true })
    );
    at(1, "PUT /v1/kv/again?erasable", NONE, b"2").is(200).json();
    assert_eq!(at(1, "DELETE /v1/kv/again?generation=0", NONE, b"").is(404).status, 404);
    at(1, "DELETE /v1/kv/again?generation=1", NONE, b"").is(200).json();
    // What is there is found, however short the time to wait is.
    assert_eq!(at(2, "GET /v1/kv/config/theme?wait=0s", NONE, b"").is(200).json()["value"], "dark");
    assert_eq!(at(2, "GET /v1/kv/nothing?wait=1ms", NONE, b"").is(404).status, 404);
    // A value that is no bytes is put all the same, and told as JSON.
    let number = at(1, "PUT /v1/kv/number?erasable", &[("accept", "application/octet-stream")], b"7").is(200);
    assert_eq!((number.json()["value"].as_u64(), number.header("paxoskv-won")), (Some(7), Some("true")));
    at(1, "DELETE /v1/kv/number", NONE, b"").is(200).json();

    let page = at(1, "GET /v1/keys?limit=1", NONE, b"").is(200).json();
    assert_eq!(page["keys"][0]["key"], "bytes");
    let next = page["next"].as_str().unwrap().replace('"', "%22");
    let page = at(1, &format!("GET /v1/keys?limit=1&after={next}"), NONE, b"").is(200).json();
    assert_eq!((&page["keys"][0]["key"], &page["next"]), (&"config/theme".into(), &Json::Null));

    let wrong = [
        ("PUT /v1/kv/x", &kind("application/json")[..], &b"{"[..], 400),
        ("PUT /v1/kv/x", NONE, b"", 400),
        ("PUT /v1/kv/x", &kind("image/png"), b"x", 415),
        ("PUT /v1/kv/x?forever", NONE, b"x", 400),
        ("PUT /v1/kv/x?until=soon", NONE, b"x", 400),
        ("PUT /v1/kv/x?bucket=$end", NONE, b"x", 400),
        ("PUT /v1/kv/x?bound_to=nothing", NONE, b"x", 409),
        ("POST /v1/kv/x", NONE, b"x", 405),
        ("GET /v1/nothing", NONE, b"", 404),
    ];
    for (request, headers, body, status) in wrong {
        let answer = at(1, request, headers, body);
        assert_eq!(
            (answer.status, &answer.json()["status"]),
            (status, &status.into()),
            "{request}: {answer:?}"
        );
    }
    let long = vec![b'x'; (1 << 20) + 1];
    assert_eq!(at(1, "PUT /v1/kv/x", &kind("text/plain"), &long).is(413).json()["code"], "TooLarge");
    cluster.unharmed();
}

#[test]
fn a_node_that_leaves_answers_what_it_was_asked_before() {
    let cluster = Cluster::up(&[]);
    let address = cluster.address(1);
    let leave = || {
        cluster.node(1).signal(Signal::SIGTERM);
        until("it turns others away", || {
            let health = ask(&address, "GET /healthz", NONE, b"");
            (health.status == 503 && health.json()["code"] == "Closed").then_some(())
        });
    };
    ask_with_pause(&address, "PUT /v1/kv/late", b"1234", leave).is(200);
    assert_eq!(cluster.run(2, &["get", "late"]).done().line(), "1234");
}

#[test]
fn a_client_without_a_node_holds_a_lock_for_as_long_as_it_renews_it() {
    let cluster = Cluster::up(&[]);
    let at = |seat, request: &str| ask(&cluster.address(seat), request, NONE, b"");
    let first = at(1, "POST /v1/locks/printer?ttl=2s").is(200).json();
    assert_eq!(at(2, "POST /v1/locks/printer?wait=0s").is(409).json()["code"], "Taken");
    let renew = format!("PUT /v1/sessions/{}", first["session"].as_str().unwrap());
    std::thread::scope(|scope| {
        // The rival waits for longer than the TTL.
        let rival = scope.spawn(|| at(2, "POST /v1/locks/printer?wait=3s"));
        until("the rival's answer", || {
            at(1, &renew).is(200).json();
            rival.is_finished().then_some(())
        });
        assert_eq!(rival.join().unwrap().is(409).json()["code"], "Taken");
    });
    // Nobody renews it any more.
    let second = at(2, "POST /v1/locks/printer?wait=30s").is(200).json();
    assert!(second["token"].as_u64() > first["token"].as_u64(), "{first} {second}");
    assert_eq!(at(1, &renew).is(404).json()["code"], "Absent");

    let session = second["session"].as_str().unwrap();
    assert_eq!(at(2, "DELETE /v1/locks/printer").is(400).status, 400);
    assert_eq!(at(2, &format!("DELETE /v1/locks/other?session={session}")).is(404).status, 404);
    assert_eq!(at(2, &format!("DELETE /v1/locks/printer?session={session}")).is(204).status, 204);
    at(3, "POST /v1/locks/printer?wait=0s&by=anna").is(200).json();
    let locks = at(3, "GET /v1/locks").is(200).json();
    let lock = &locks["locks"][0];
    assert_eq!((&lock["name"], &lock["value"]), (&"printer".into(), &"anna".into()));
    assert!(lock["since"].as_str().unwrap().starts_with("20"), "{lock}");
    let taken = at(3, "POST /v1/locks/printer?wait=0s").is(409).json();
    let holder = lock["session"].as_str().unwrap();
    assert_eq!(taken["detail"], format!(r#"the lock "printer" is held by "anna" in session {holder}"#));
    let sessions = at(3, "GET /v1/sessions").is(200).json();
    let session = sessions["sessions"].as_array().unwrap().iter().find(|of| of["session"] == lock["session"]);
    assert_eq!(session.unwrap()["holds"][0]["lock"], "printer", "{sessions}");

    let readers = [1, 2].map(|seat| at(seat, "POST /v1/locks/store?shared=true").is(200).json());
    until("the refusal counts both readers", || {
        let taken = at(3, "POST /v1/locks/store?wait=0s").is(409).json();
        assert_eq!(taken["code"], "Taken");
        taken["detail"].as_str()?.ends_with(" and 1 more").then_some(())
    });
    for (seat, reader) in [1, 2].into_iter().zip(&readers) {
        let session = reader["session"].as_str().unwrap();
        assert_eq!(at(seat, &format!("DELETE /v1/locks/store?session={session}")).is(204).status, 204);
    }
    at(3, "POST /v1/locks/store?wait=30s").is(200).json();

    let office = ask(&cluster.address(1), "POST /v1/elections/chief", NONE, b"anna").is(200).json();
    assert_eq!(at(2, "POST /v1/elections/chief?wait=0s").is(400).status, 400, "without a value");
    let second = ask(&cluster.address(2), "POST /v1/elections/chief?wait=0s", NONE, b"bert");
    assert_eq!(second.is(409).json()["code"], "Taken");
    let leader = at(3, "GET /v1/elections/chief").is(200).json();
    assert_eq!(leader, json!({ "value": "anna", "generation": office["token"] }));
    assert_eq!(at(2, "GET /v1/elections").is(200).json()["elections"][0]["value"], "anna");
    assert!(cluster.run(2, &["locks"]).done().text().contains("election chief"));
    let session = office["session"].as_str().unwrap();
    assert_eq!(at(1, &format!("DELETE /v1/elections/chief?session={session}")).is(204).status, 204);
    assert_eq!(at(3, "GET /v1/elections/chief").is(404).status, 404);
    ask(&cluster.address(2), "POST /v1/elections/chief?wait=0s", NONE, b"bert").is(200).json();
}

#[test]
fn keys_that_are_bound_to_a_client_s_session_are_vacant_once_it_is_silent() {
    let cluster = Cluster::up(&[]);
    let at = |request: &str, body: &[u8]| ask(&cluster.address(1), request, NONE, body);
    let session = at("POST /v1/sessions?ttl=1s", b"").is(201).json()["session"].as_str().unwrap().to_owned();
    at(&format!("PUT /v1/kv/here?session={session}"), b"1").is(200).json();
    let mut events = watch(&cluster.address(2), "GET /v1/watch/here", NONE);
    assert_eq!(events.next_event(), ("0".into(), json!({ "generation": 0, "value": 1 })));
    assert_eq!(events.next_event(), ("1-".into(), json!({ "generation": 1, "vacant": true })));
    at(&format!("PUT /v1/kv/here?session={session}"), b"2").is(409).json();

    at("PUT /v1/kv/here", b"3").is(200).json();
    // Who comes back is told of what is new alone.
    let mut events = watch(&cluster.address(3), "GET /v1/watch/here", &[("last-event-id", "1-")]);
    assert_eq!(events.next_event(), ("1".into(), json!({ "generation": 1, "value": 3 })));
    let mut events = watch(&cluster.address(3), "GET /v1/watch?prefix=he", NONE);
    let (seen, state) = events.next_event();
    assert_eq!(state, json!({ "key": "here", "generation": 1, "value": 3 }));
    at("PUT /v1/kv/help", b"4").is(200).json();
    let mut events =
        watch(&cluster.address(3), "GET /v1/watch?prefix=he", &[("last-event-id", seen.as_str())]);
    // It is told of all keys again, in whatever order.
    let mut keys = [events.next_event().1, events.next_event().1].map(|state| state["key"].to_string());
    keys.sort_unstable();
    assert_eq!(keys, [r#""help""#, r#""here""#]);
    // A client can end its session itself.
    let session = at("POST /v1/sessions?ttl=1m", b"").is(201).json()["session"].as_str().unwrap().to_owned();
    at(&format!("PUT /v1/kv/brief?session={session}"), b"1").is(200).json();
    assert_eq!(at(&format!("DELETE /v1/sessions/{session}"), b"").is(204).status, 204);
    assert_eq!(at("GET /v1/kv/brief", b"").is(404).status, 404);
}

#[test]
fn a_pass_permits_what_it_says_and_nothing_else() {
    let cluster = Cluster::new(&[]);
    let file = cluster.folder().join("secret").display().to_string();
    write_secret(&file, "0123456789abcdef");
    let mut cluster = cluster;
    for seat in 1..=3 {
        cluster.start_by(&cluster.arguments(seat).with("--secret-file", &file));
    }
    cluster.complete();
    let pass = |options: &[&str]| {
        let signed = run(&[&["ticket", "--secret-file", &file], options].concat()).done();
        format!("Bearer {}", signed.line())
    };
    let at = |pass: Option<&str>, request: &str, body: &[u8]| -> Answer {
        let headers: Vec<_> = pass.iter().map(|pass| ("authorization", *pass)).collect();
        ask(&cluster.address(1), request, &headers, body)
    };
    let all = pass(&["--for", "1h"]);
    at(Some(&all), "PUT /v1/kv/config/theme", b"dark").is(200).json();
    assert_eq!(at(None, "GET /v1/kv/config/theme", b"").is(401).json()["code"], "Refused");
    assert_eq!(at(None, "GET /readyz", b"").is(200).status, 200);

    let reads = pass(&["--read-only", "--prefix", "config/", "--for=1h"]);
    assert_eq!(at(Some(&reads), "GET /v1/kv/config/theme", b"").is(200).json()["value"], "dark");
    at(Some(&reads), "GET /v1/keys?prefix=config/", b"").is(200).json();
    let forbidden = [
        "PUT /v1/kv/config/theme",
        "DELETE /v1/kv/config/theme",
        "GET /v1/kv/users",
        "GET /v1/keys",
        "GET /v1/keys?prefix=conf",
        "GET /v1/keys?prefix=config/&bucket=other",
        "GET /v1/watch",
        "GET /v1/watch/users",
        "POST /v1/sessions",
        "POST /v1/locks/config/a",
        "POST /v1/elections/config/a",
        "GET /v1/status",
        "GET /metrics",
    ];
    for request in forbidden {
        let answer = at(Some(&reads), request, body_for(request));
        assert_eq!(answer.status, 403, "{request}: {answer:?}");
    }
    // Whoever sees a lock does not have it.
    let lock = at(Some(&all), "POST /v1/locks/config/a", b"").is(200).json();
    let renew = format!("PUT /v1/sessions/{}", lock["session"].as_str().unwrap());
    let writes = pass(&["--prefix", "config/", "--for=1h"]);
    for pass in [&reads, &writes] {
        assert_eq!(at(Some(pass), &renew, b"").is(403).json()["code"], "Refused");
    }
    at(Some(&pass(&["--for", "2h"])), &renew, b"").is(200).json();
    let bucket = pass(&["--bucket", "b", "--for=1h"]);
    at(Some(&bucket), "PUT /v1/kv/any?bucket=b", b"1").is(200).json();
    assert_eq!(at(Some(&bucket), "GET /v1/kv/config/theme", b"").is(403).status, 403);
    // A key that only looks like one of those that the pass is for.
    let tagged = "GET /v1/kv/%7B%22$cbor%22:%22c168636f6e6669672f61%22%7D";
    assert_eq!(at(Some(&reads), tagged, b"").is(403).status, 403);
    for wrong in [reads.replace("Bearer pass1.", "Bearer pass1.A"), pass(&["--for", "0s"])] {
        at(Some(&wrong), "GET /v1/kv/config/theme", b"").is(401).json();
    }
}

#[test]
fn a_node_describes_what_it_serves_and_how_it_is() {
    let mut cluster = Cluster::up(&[]);
    let at =
        |cluster: &Cluster, request: &str, headers: &[_]| ask(&cluster.address(1), request, headers, b"");
    let description = at(&cluster, "GET /openapi.json", NONE).is(200).json();
    for (path, methods) in description["paths"].as_object().unwrap() {
        for method in methods.as_object().unwrap().keys() {
            let request =
                format!("{} {}?no-such-parameter", method.to_uppercase(), path.replace(['{', '}'], ""));
            let answer = at(&cluster, &request, NONE);
            assert_ne!(answer.status, 405, "{request}: {answer:?}");
            assert!(answer.status != 404 || answer.json()["code"] == "Absent", "{request}: {answer:?}");
        }
    }
    assert_eq!(at(&cluster, "GET /v1/status", NONE).is(200).json()["cluster_size"], 3);
    at(&cluster, "GET /v1/kv/x", NONE).is(404).json();
    let metrics = String::from_utf8(at(&cluster, "GET /metrics", NONE).is(200).body).unwrap();
    for line in [
        "paxoskv_quorum 1",
        "paxoskv_seats_up 3",
        r#"paxoskv_http_requests_total{method="GET",route="/v1/kv/{*key}",status="404"}"#,
    ] {
        assert!(metrics.contains(line), "{line}: {metrics}");
    }
    // All that the dashboard shows is there.
    let dashboard: Json = serde_json::from_str(include_str!("../../../../packaging/grafana.json")).unwrap();
    for panel in dashboard["panels"].as_array().unwrap() {
        for target in panel["targets"].as_array().unwrap() {
            let query = target["expr"].as_str().unwrap();
            let names = query.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
            for name in names.filter(|name| name.starts_with("paxoskv_")) {
                assert!(metrics.contains(&format!("\n{name}")), "{name}: {metrics}");
            }
        }
    }
    // A page of another site cannot ask.
    assert_eq!(at(&cluster, "GET /v1/status", &[("origin", "http://evil.example")]).status, 403);

    cluster.kill(2);
    cluster.kill(3);
    cluster.node(1).seats(false, 1);
    assert_eq!(at(&cluster, "GET /readyz", NONE).is(503).json()["code"], "NoQuorum");
    assert_eq!(at(&cluster, "GET /healthz", NONE).is(200).status, 200);
    let late = at(&cluster, "GET /v1/kv/x?timeout=300ms", NONE).is(503);
    assert_eq!((late.json()["code"].as_str(), late.header("retry-after")), (Some("NoQuorum"), Some("1")));
    assert!(late.json()["detail"].as_str().unwrap().contains(r#""x""#), "{late:?}");
    let waiting = watch(&cluster.address(1), "GET /v1/watch", NONE);
    assert_eq!(waiting.head.header("paxoskv-quorum"), Some("false"));
}

/// Any page can have its own name point to a node, and then asks as if it came from there.
#[test]
fn only_names_that_are_allowed_lead_to_a_node() {
    let cluster = Cluster::up(&["--allow-host", "db.example"]);
    let at = |host| ask(&cluster.address(1), "GET /v1/status", &[("host", host)], b"");
    at("db.example").is(200);
    let refused = at("evil.example").is(403);
    assert!(String::from_utf8_lossy(&refused.body).contains("allow the name"), "{refused:?}");
}

#[test]
fn clients_that_ask_too_much_or_are_too_slow_are_told_so() {
    let cluster = Cluster::up(&[]);
    let address = cluster.address(1);
    let waiting: Vec<_> =
        (0..400).map(|_| send(&address, "GET /v1/kv/nothing?wait=50s", NONE, b"")).collect();
    let refused = until("it has no room for another", || {
        let answer = ask(&address, "GET /v1/kv/nothing?wait=1ms", NONE, b"");
        (answer.status == 429).then_some(answer)
    });
    assert_eq!(
        (refused.json()["code"].as_str(), refused.header("retry-after")),
        (Some("Overloaded"), Some("1"))
    );
    ask(&address, "GET /healthz", NONE, b"").is(200);
    drop(waiting);

    let mut stream = TcpStream::connect(&address).unwrap();
    write!(stream, "PUT /v1/kv/late HTTP/1.1\r\nhost: {address}\r\ncontent-length: 4\r\n\r\n12").unwrap();
    let mut status = String::new();
    BufReader::new(stream).read_line(&mut status).unwrap();
    assert!(status.contains(" 408 "), "the rest of the value did not come: {status}");
    cluster.unharmed();
}
