//! Uses PaxosKV beside common crates, and checks that it has not changed how they behave.

use std::error::Error;
use std::time::Duration;

use axum::{Router, routing::get};
use chrono::{DateTime, Utc};
use uuid::Uuid;

#[tokio::main]
#[allow(deprecated, reason = "applications and their dependencies still call the default builders")]
async fn main() -> Result<(), Box<dyn Error>> {
    // These panic unless exactly one provider is enabled.
    rustls::ClientConfig::builder();
    rustls::ServerConfig::builder();

    assert_eq!(serde_json::json!({ "b": 1, "a": 2 }).to_string(), r#"{"a":2,"b":1}"#);
    let stored = paxoskv::json::from_text(r#"{"b":1,"a":2}"#)?;
    assert_eq!(stored, b"\xa2\x61b\x01\x61a\x02");
    assert_eq!(paxoskv::json::display(&stored), r#"{"b":1,"a":2}"#);

    std::fs::create_dir_all("redb")?;
    std::fs::write("redb/store.redb", "")?;
    let node = paxoskv::native("consumer").cluster_size(1).seat(1).data("redb").listen("127.0.0.1:0");
    let refusal = node.start().await.err().ok_or("a redb store was passed over")?;
    assert!(refusal.to_string().contains("the feature `redb`"), "{refusal}");

    tokio::time::timeout(Duration::from_secs(120), over_tls()).await?
}

async fn over_tls() -> Result<(), Box<dyn Error>> {
    let routes = Router::new().route("/hello", get(async || "hello"));
    let seat = paxoskv::native("consumer").cluster_size(1).seat(1).data("data").listen("127.0.0.1:0");
    let seat = seat.join_nobody().tls("cert.pem", "key.pem").routes(routes).start().await?;
    let address = seat.address().ok_or("the node is not listening")?;
    let observer = paxoskv::native("consumer").cluster_size(1).ca_file("cert.pem");
    let observer = observer.join(format!("wss://{address}")).start().await?;

    let job = (Uuid::new_v4(), Utc::now());
    observer.cluster().put("job", &job).await?;
    let found = seat.cluster().get("job").await?.ok_or("the key is vacant")?;
    assert_eq!(found.value::<(Uuid, DateTime<Utc>)>()?, job);

    let root = reqwest::Certificate::from_pem(&std::fs::read("cert.pem")?)?;
    let client = reqwest::Client::builder().no_proxy().tls_certs_only([root]).build()?;
    assert_eq!(client.get(format!("https://{address}/hello")).send().await?.text().await?, "hello");

    observer.leave().await;
    seat.leave().await;
    Ok(())
}
