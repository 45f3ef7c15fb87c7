//! The tickets and passes of releases.

use paxoskv_harness::http::ask;
use paxoskv_harness::processes::{Cluster, write_secret};
use paxoskv_links::ticket::Ticket;
use serde_json::Value as Json;

use super::fixtures::{NAME, fixture, read_json};

/// Two of three seats, with the name and the secret of these credentials.
fn cluster_for(credentials: &Json) -> Cluster {
    let mut cluster = Cluster::default().named(NAME);
    let secret = cluster.folder().join("secret");
    write_secret(&secret, credentials["secret"].as_str().unwrap());
    for seat in 1..=2 {
        cluster.start_by(&cluster.arguments(seat).with("--secret-file", secret.display()));
    }
    cluster.node(1).seats(true, 2);
    cluster
}

#[test]
fn accepts_the_tickets_of_all_releases() {
    for commit in ["c282ff8", "32a7b04", "ebff1d1", "25931697", "50c40b7e", "9b4f515e", "f597ab10"] {
        let credentials = read_json(&fixture(commit, "credentials.json"));
        let text = credentials["ticket"].as_str().unwrap();
        let ticket: Ticket = text.parse().unwrap();
        assert_eq!((ticket.cluster.as_str(), ticket.cluster_size), (NAME, 3));
        assert!(!ticket.addresses.is_empty() && ticket.addresses.iter().all(|at| at.contains("127.0.0.1")));
        // `--at` replaces the ticket's addresses, where nothing listens any more.
        assert_eq!(cluster_for(&credentials).json(1, &["put", "k", "v", "--ticket", text])["won"], true);
    }
}

#[test]
fn released_passes_permit_what_they_did() {
    ["32a7b04", "ebff1d1", "25931697", "50c40b7e", "9b4f515e", "f597ab10"]
        .into_iter()
        .for_each(assert_passes);
}

#[test]
fn a_released_metrics_pass_permits_only_metrics() {
    ["25931697", "50c40b7e", "9b4f515e", "f597ab10"].into_iter().for_each(assert_metrics_pass);
}

fn assert_metrics_pass(commit: &str) {
    let credentials = read_json(&fixture(commit, "credentials.json"));
    let cluster = cluster_for(&credentials);
    let bearer = format!("Bearer {}", credentials["passes"]["metrics"].as_str().unwrap());
    for (request, status) in [("GET /metrics", 200), ("GET /v1/kv/k", 403), ("DELETE /v1/kv/k", 403)] {
        ask(&cluster.address(1), request, &[("authorization", &bearer)], b"").is(status);
    }
}

fn assert_passes(commit: &str) {
    let credentials = read_json(&fixture(commit, "credentials.json"));
    let cluster = cluster_for(&credentials);
    for (pass, request, status) in [
        ("full", "PUT /v1/kv/config/a", 200),
        ("full", "PUT /v1/kv/other", 200),
        ("read_config", "GET /v1/kv/config/a", 200),
        ("read_config", "GET /v1/kv/other", 403),
        ("read_config", "PUT /v1/kv/config/b", 403),
        ("bucket_team", "PUT /v1/kv/a?bucket=team", 200),
        ("bucket_team", "GET /v1/kv/other", 403),
        ("expired", "GET /v1/kv/other", 401),
    ] {
        let bearer = format!("Bearer {}", credentials["passes"][pass].as_str().unwrap());
        let body: &[u8] = if request.starts_with("PUT") { b"1" } else { b"" };
        let answer = ask(&cluster.address(1), request, &[("authorization", &bearer)], body);
        assert_eq!(answer.status, status, "{request} with {pass}: {answer:?}");
    }
}
