//! Watches whose client stops reading stay within the limit on unread responses, and end with their pass.

use std::process::Command;

use paxoskv_harness::processes::{Cluster, program, write_secret};
use paxoskv_harness::tls::Authority;
use serde_json::json;

const PROTOCOLS: [&str; 3] = ["http1", "http2", "socket"];

fn play(scenario: &str, over: &str) -> Cluster {
    let (authority, mut cluster) = (Authority::new(), Cluster::default());
    let (issued, secret) = (authority.issue("node", "IP:127.0.0.1"), cluster.folder().join("secret"));
    write_secret(&secret, "a secret for the tests of unread watches");
    let arguments =
        crate::integrations::tls::single(&cluster, &issued).with("--secret-file", secret.display());
    cluster.start_by(&arguments).seats(true, 1);
    let url = format!("https://{}", cluster.address(1));
    let given = json!({ "program": program(), "secret": secret, "over": over, "nodes": [{ "url": url }] });
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/cluster/integrations/http_client/unread.mjs");
    let output = Command::new("timeout")
        .args(["180", "node", "--experimental-websocket", script, scenario, &given.to_string()])
        .env("NODE_EXTRA_CA_CERTS", authority.ca_file())
        .output()
        .unwrap();
    assert!(output.status.success(), "{over}: {}", String::from_utf8_lossy(&output.stderr));
    cluster
}

#[test]
fn the_oldest_are_closed_at_the_memory_limit() {
    for over in PROTOCOLS {
        play("memory", over).node(1).logs("closed a connection that does not read its responses");
    }
}

#[test]
fn they_end_when_their_pass_expires() {
    std::thread::scope(|scope| {
        for over in PROTOCOLS {
            scope.spawn(move || drop(play("expiry", over)));
        }
    });
}
