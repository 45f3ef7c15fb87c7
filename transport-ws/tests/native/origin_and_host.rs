//! Cross-origin pages and DNS rebinding are rejected with a reason.

use crate::help::*;

use reqwest::{Client, RequestBuilder, Response};

async fn node() -> Node {
    let mut config = quick();
    config.allow_origins = vec!["https://app.example".into()];
    config.allow_hosts = vec!["node.example".into()];
    Node::listening(config).await
}

fn get(node: &Node) -> RequestBuilder {
    Client::builder().no_proxy().timeout(PATIENCE).build().unwrap().get(format!("http://{}/ws", node.at))
}

async fn upgrade(node: &Node, host: &str, origin: Option<&str>) -> Response {
    let mut request = get(node)
        .header("host", host)
        .header("connection", "Upgrade")
        .header("upgrade", "websocket")
        .header("sec-websocket-version", "13")
        .header("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ==");
    if let Some(origin) = origin {
        request = request.header("origin", origin);
    }
    request.send().await.unwrap()
}

async fn comes_in(node: &Node, host: &str, origin: Option<&str>) {
    let response = upgrade(node, host, origin).await;
    assert_eq!(response.status(), 101);
    assert_eq!(response.headers()["sec-websocket-accept"], "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="); // RFC 6455 §1.3
}

async fn is_turned_away(node: &Node, host: &str, origin: Option<&str>, reason: &str) {
    let response = upgrade(node, host, origin).await;
    assert_eq!(response.status(), 403);
    let body = response.text().await.unwrap();
    assert_says(&body, reason);
    assert!(!body.contains('\n'), "one line");
}

#[tokio::test]
async fn programs_and_own_pages_and_allowed_pages_come_in() {
    let node = node().await;
    let at = node.at.to_string();
    comes_in(&node, &at, None).await;
    comes_in(&node, &at, Some(&format!("http://{at}"))).await;
    comes_in(&node, &at, Some("https://app.example")).await;
    comes_in(&node, "node.example", Some("https://app.example")).await;
    comes_in(&node, "localhost:1", Some("http://localhost:1")).await;
}

#[tokio::test]
async fn pages_of_others_are_turned_away() {
    let node = node().await;
    let at = node.at.to_string();
    for origin in ["https://evil.example", "null", "http://127.0.0.1:1", "http://app.example"] {
        is_turned_away(&node, &at, Some(origin), "is not allowed here").await;
    }
}

#[tokio::test]
async fn a_name_that_was_rebound_to_this_machine_is_turned_away() {
    let node = node().await;
    let port = node.at.port();
    let host = format!("evil.example:{port}");
    // With DNS rebinding, `Origin` matches `Host`.
    is_turned_away(
        &node,
        &host,
        Some(&format!("http://{host}")),
        "is not allowed: use the node's IP address",
    )
    .await;
    // Another node sends no `Origin`, and may use any host name.
    comes_in(&node, "node-2:7401", None).await;
}

#[tokio::test]
async fn a_request_that_is_no_upgrade_gets_an_answer_that_says_so() {
    let node = node().await;
    assert_eq!(get(&node).send().await.unwrap().status(), 426);
}
