//! An operator finds out who holds a lock, and evicts one holder.

use paxoskv_harness::http::send;
use paxoskv_harness::processes::{Cluster, Shell, until};
use serde_json::{Value as Json, json};

use super::sessions::at;

fn holders(cluster: &Cluster) -> Vec<Json> {
    at(cluster, 1, "GET /v1/locks?consistent").is(200).json()["locks"].as_array().unwrap().clone()
}

#[test]
fn ending_a_session_without_a_ttl_evicts_only_its_holder() {
    let cluster = Cluster::up(&["--session-grace", "1m"]);
    let [stuck, mut other] = [1, 2].map(|seat| {
        let options =
            ["lock", "pool", "--at", &cluster.address(seat), "--limit=2", "--session-grace=1m", "--"];
        let holder = Shell::start(&[&options[..], &["sh", "-c", "echo held; exec cat"]].concat());
        assert_eq!(holder.prints(0), "held");
        holder
    });
    let before = holders(&cluster);
    let session = before[0]["session"].as_str().unwrap();
    let refusal =
        |request: String| at(&cluster, 3, &request).is(404).json()["detail"].as_str().unwrap().to_owned();
    assert!(refusal(format!("PUT /v1/sessions/{session}")).contains("has no TTL"));
    assert!(refusal(format!("DELETE /v1/locks/pool?session={session}")).contains("DELETE /v1/sessions/"));

    at(&cluster, 3, &format!("DELETE /v1/sessions/{session}")).is(204);
    assert_eq!(holders(&cluster), before[1..]);
    assert!(stuck.end().failed(5).contains("lost the lock \"pool\""));
    assert!(refusal(format!("DELETE /v1/sessions/{session}")).contains("holds nothing"));
    other.close().done();
}

#[test]
fn listings_have_modes_limits_and_waiters() {
    let cluster = Cluster::up(&[]);
    for lock in ["a?by=anna", "b?shared=true", "c?limit=2"] {
        at(&cluster, 1, &format!("POST /v1/locks/{lock}&ttl=10m")).is(200);
    }
    let _writer = send(&cluster.address(2), "POST /v1/locks/c?wait=10m", &[], b"");
    let mut listed =
        until("a waiter", || Some(holders(&cluster)).filter(|all| all.iter().any(|it| it["waiters"] == 1)));
    listed.sort_by_key(|lock| lock["name"].to_string());
    let details: Vec<_> = listed.iter().map(|it| json!([it["mode"], it["limit"], it["waiters"]])).collect();
    assert_eq!(
        details,
        [json!(["exclusive", 1, null]), json!(["shared", null, 0]), json!(["counting", 2, 1])]
    );
    for command in ["locks", "sessions"] {
        let text = cluster.run(3, &[command]).done().text();
        for words in
            ["  anna  since ", "  shared, 0 waiting  since ", "  counting, limit 2, 1 waiting  since "]
        {
            assert!(text.contains(words), "{text}");
        }
    }
}
