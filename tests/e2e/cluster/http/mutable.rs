//! Mutable keys and conditional erases over HTTP.

use std::sync::Barrier;

use paxoskv_harness::http::{Answer, ask, watch};
use paxoskv_harness::processes::Cluster;
use serde_json::json;

use super::sessions::body_for;

fn plain(address: &str, request: &str, body: &str) -> Answer {
    ask(address, request, &[], body.as_bytes())
}

fn if_match(address: &str, request: &str, tags: &str, body: &str) -> Answer {
    ask(address, request, &[("if-match", tags)], body.as_bytes())
}

/// Runs `client` on `count` threads that start together.
fn together<T: Send>(count: usize, client: impl Fn(usize) -> T + Sync) -> Vec<T> {
    let (start, client) = (&Barrier::new(count), &client);
    std::thread::scope(|scope| {
        let run = |n| {
            scope.spawn(move || {
                start.wait();
                client(n)
            })
        };
        let threads: Vec<_> = (0..count).map(run).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}

#[test]
fn conditional_writes_take_a_ttl() {
    let cluster = Cluster::up(&[]);
    let [one, two] = &[1, 2].map(|seat| cluster.address(seat));
    for won in [true, false] {
        assert_eq!(plain(one, "PUT /v1/kv/k?mutable&ttl=1h", "a").is(200).json()["won"], won);
    }
    for (query, tag, status, ttl) in [
        ("ttl=1ms", r#""0.0""#, 400, "3600000"),
        ("change_ttl", r#""0.0""#, 400, "3600000"),
        ("ttl=2h", r#""0.0""#, 409, "3600000"),
        ("ttl=1h", r#""0.0""#, 200, "3600000"),
        ("ttl=2h&change_ttl", r#""0.0""#, 412, "3600000"),
        ("ttl=2h&change_ttl", r#""0.1""#, 200, "7200000"),
    ] {
        if_match(one, &format!("PUT /v1/kv/k?{query}"), tag, "b").is(status);
        assert_eq!(plain(two, "GET /v1/kv/k", "").header("paxoskv-ttl-ms"), Some(ttl), "{query}");
    }
}

#[test]
fn swaps_and_erases_report_the_current_version() {
    let mut cluster = Cluster::up(&[]);
    let [one, two] = &[1, 2].map(|seat| cluster.address(seat));
    let (put, delete) = ("PUT /v1/kv/k?bucket=b", "DELETE /v1/kv/k?bucket=b");
    for (request, tags) in [(put, r#""0.0""#), (put, "*"), (delete, r#""0.0""#), (delete, "*")] {
        let body = if request == put { "a" } else { "" };
        assert_eq!(if_match(one, request, tags, body).is(412).json()["code"], "Absent");
    }
    assert_eq!(plain(one, &format!("{put}&mutable"), "a").is(200).header("etag"), Some(r#""0.0""#));
    assert_eq!(plain(two, &format!("{put}&mutable"), "x").is(200).json()["won"], false);
    for (value, status, won) in [("b", 200, true), ("c", 412, false)] {
        let swapped = if_match(two, put, r#""0.0""#, value).is(status);
        assert_eq!(swapped.json(), json!({ "value": "b", "generation": 0, "revision": 1, "won": won }));
        assert_eq!(swapped.header("etag"), Some(r#""0.1""#));
    }
    let bare = ask(one, "GET /v1/kv/k?bucket=b", &[("accept", "application/octet-stream")], b"").is(200);
    assert_eq!((&*bare.body, bare.header("etag")), (&b"b"[..], Some(r#""0.1""#)));
    let kept = if_match(one, delete, r#""0.0""#, "").is(412).json();
    assert_eq!(kept, json!({ "value": "b", "generation": 0, "revision": 1, "erased": false }));
    if_match(one, &format!("{delete}&generation=1"), "*", "").is(412);
    assert_eq!(if_match(one, delete, r#""0.1""#, "").is(200).json(), json!({ "erased": true }));
    assert_eq!(plain(two, &format!("{put}&set"), "d").is(200).header("etag"), Some(r#""1.0""#));
    if_match(one, put, r#""0.0""#, "e").is(412);

    for option in ["set", "until=1h", "bound_to=k", "session=x"] {
        if_match(one, &format!("{put}&{option}"), "*", "e").is(400);
    }
    ask(one, &format!("{put}&set"), &[("if-none-match", "*")], b"e").is(412);
    assert_eq!(plain(one, &format!("{put}&set&until=1h"), "e").is(409).json()["code"], "InvalidArgument");

    assert_eq!(plain(one, "PUT /v1/kv/once", "a").is(200).header("etag"), None);
    for tags in [r#""0.0""#, r#""7.7""#, "*"] {
        assert_eq!(if_match(one, "PUT /v1/kv/once", tags, "b").is(409).json()["code"], "WriteOnce");
    }
    assert_eq!(plain(one, "PUT /v1/kv/once?set", "b").is(409).json()["code"], "WriteOnce");
    if_match(one, "DELETE /v1/kv/once", "*", "").is(409);

    cluster.kill(2);
    cluster.kill(3);
    if_match(one, &format!("{put}&timeout=200ms"), r#""1.0""#, "f").is(504);
}

#[test]
fn if_match_follows_the_http_grammar() {
    let cluster = Cluster::up(&[]);
    let one = &cluster.address(1);
    plain(one, "PUT /v1/kv/k?set", "0").is(200);
    let malformed = ["", ",", "0.0", r#""0.0"#, r#""0.0" "0.1""#, r#"*, "0.0""#, r#"w/"0.0""#, r#""0.0", x"#];
    let unmatched = [r#"W/"0.0""#, r#""00.0""#, r#""0""#, r#""""#, r#""a,0.0""#, r#""0.1", "1.0""#, r#""é""#];
    for (all, status) in [(&malformed[..], 400), (&unmatched, 412)] {
        for tags in all {
            assert_eq!(if_match(one, "PUT /v1/kv/k", tags, "1").status, status, "{tags}");
            assert_eq!(if_match(one, "DELETE /v1/kv/k", tags, "").status, status, "{tags}");
        }
    }
    for (tags, revision) in [("*", 1), (r#""9.9" ,, "0.1","#, 2), (r#"W/"0.2", "a,b", "0.2""#, 3)] {
        assert_eq!(if_match(one, "PUT /v1/kv/k", tags, "1").is(200).json()["revision"], revision);
    }
    // `*` does not lose to a concurrent swap.
    assert_eq!(together(4, |_| if_match(one, "PUT /v1/kv/k", "*", "1").status), [200; 4]);
    ask(one, "DELETE /v1/kv/k", &[("if-match", r#""0.0""#), ("if-match", r#""0.7""#)], b"").is(200);
}

#[test]
fn other_origins_can_use_tags_and_nothing_is_cached() {
    let origin = ("origin", "http://app.example");
    let cluster = Cluster::up(&["--allow-origin", origin.1]);
    let one = &cluster.address(1);
    let preflight = ask(one, "OPTIONS /v1/kv/k", &[origin, ("access-control-request-method", "PUT")], b"");
    for header in ["if-match", "paxoskv-swap-id", "paxoskv-cluster-id"] {
        assert!(preflight.header("access-control-allow-headers").unwrap().contains(header), "{header}");
    }
    for (request, status) in [("GET /v1/kv/k", 404), ("PUT /v1/kv/k?set", 200), ("GET /v1/kv/k", 200)] {
        let answer = ask(one, request, &[origin], body_for(request)).is(status);
        assert_eq!(answer.header("cache-control"), Some("no-store"));
        for header in ["etag", "paxoskv-cluster-id"] {
            assert!(answer.header("access-control-expose-headers").unwrap().contains(header), "{header}");
        }
    }
}

#[test]
fn a_changing_value_is_never_vacant() {
    let cluster = Cluster::up(&[]);
    let [one, two, three] = &[1, 2, 3].map(|seat| cluster.address(seat));
    let set = |value: u64| plain(one, "PUT /v1/kv/config?set", &value.to_string()).is(200);
    set(0);
    let mut watches = ["GET /v1/watch/config", "GET /v1/watch?prefix=c"].map(|get| watch(two, get, &[]));
    std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            for revision in 0..20 {
                for watch in &mut watches {
                    let (id, state) = watch.next_event();
                    assert_eq!(id, format!("0.{revision}"));
                    assert_eq!([state["value"].as_u64(), state["revision"].as_u64()], [Some(revision); 2]);
                }
                set(revision + 1);
            }
        });
        while !writer.is_finished() {
            plain(three, "GET /v1/kv/config", "").is(200);
        }
    });
    let resume = |id| watch(three, "GET /v1/watch/config", &[("last-event-id", id)]);
    let mut current = resume("0.20");
    assert_eq!(resume("0.19").next_event().0, "0.20");
    set(21);
    assert_eq!(current.next_event().0, "0.21");
}

#[test]
fn a_counter_loses_no_increment() {
    let cluster = Cluster::up(&[]);
    let addresses = [1, 2, 3].map(|seat| cluster.address(seat));
    together(6, |client| {
        let address = &addresses[client % 3];
        let (mut seen, mut wins) = (plain(address, "PUT /v1/kv/n?mutable", "0").is(200), 0);
        while wins < 25 {
            let next = seen.json()["value"].as_u64().unwrap() + 1;
            seen = if_match(
                address,
                "PUT /v1/kv/n?timeout=50s",
                seen.header("etag").unwrap(),
                &next.to_string(),
            );
            assert!([200, 412].contains(&seen.status), "{seen:?}");
            wins += u32::from(seen.status == 200);
        }
    });
    let total = plain(&addresses[0], "GET /v1/kv/n", "").json();
    assert_eq!(total, json!({ "value": 150, "generation": 0, "revision": 150 }));
}

#[test]
fn one_of_two_simultaneous_erases_wins() {
    let cluster = Cluster::up(&[]);
    let addresses = [1, 2, 3].map(|seat| cluster.address(seat));
    for (kind, query, headers, lost) in
        [("erasable", "?generation=0", &[][..], 404), ("mutable", "", &[("if-match", r#""0.0""#)], 412)]
    {
        for round in 0..100 {
            plain(&addresses[0], &format!("PUT /v1/kv/{kind}{round}?{kind}"), "1").is(200);
            let request = format!("DELETE /v1/kv/{kind}{round}{query}");
            let mut statuses = together(2, |n| ask(&addresses[n * round % 3], &request, headers, b"").status);
            statuses.sort_unstable();
            assert_eq!(statuses, [200, lost], "{request}");
        }
    }
}

#[test]
fn a_repeat_with_a_swap_id_reports_the_true_result_at_any_node() {
    let mut cluster = Cluster::up(&[]);
    let [one, two, three] = &[1, 2, 3].map(|seat| cluster.address(seat));
    let write = |address, method: &str, version: &str, id: &str| {
        let (tag, id) = (format!("\"{version}\""), format!("0011223344556677889{id}"));
        let body = if method == "PUT" { &b"mine"[..] } else { b"" };
        ask(
            address,
            &format!("{method} /v1/kv/k?timeout=50s"),
            &[("if-match", &tag), ("paxoskv-swap-id", &id)],
            body,
        )
    };
    plain(one, "PUT /v1/kv/k?set", "first").is(200);
    let won = write(one, "PUT", "0.0", "a.1").is(200).json();
    write(one, "PUT", "0.0", "b.1").is(412);
    for _ in 0..3 {
        plain(two, "PUT /v1/kv/k?set", "later").is(200);
    }
    cluster.kill(1);
    // A proxy repeats a request without marking it.
    for id in ["a.1;retry", "a.1"] {
        assert_eq!(write(two, "PUT", "0.0", id).is(200).json(), won);
    }
    assert_eq!(write(three, "PUT", "0.0", "b.1;retry").is(412).json()["revision"], 4);
    // The first attempt may never have arrived.
    assert_eq!(write(three, "PUT", "0.4", "a.2;retry").is(200).json()["revision"], 5);

    assert_eq!(write(two, "DELETE", "0.4", "b.2").is(412).json()["erased"], false);
    write(two, "DELETE", "0.5", "a.3").is(200);
    write(three, "DELETE", "0.5", "a.3;retry").is(200);
    assert_eq!(write(three, "DELETE", "0.5", "b.3").is(412).json()["code"], "Absent");

    for method in ["PUT", "DELETE"] {
        for (version, id) in [("1.0", ".1"), ("1.0", "a.x"), ("1.0", "a.4;again"), (r#"1.0", "1.1"#, "a.4")] {
            let refused = write(two, method, version, id).is(400).json();
            assert!(refused["detail"].as_str().unwrap().contains("Paxoskv-Swap-Id"), "{refused}");
        }
    }
    ask(two, "PUT /v1/kv/k?set", &[("paxoskv-swap-id", "00112233445566778899.1")], b"1").is(400);
}
