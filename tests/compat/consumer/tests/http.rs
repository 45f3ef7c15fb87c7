//! The HTTP API without `serde_json/preserve_order`, which the workspace's test tools enable.

use std::error::Error;
use std::time::Duration;

#[tokio::test]
#[allow(deprecated, reason = "applications and their dependencies still call the default builders")]
async fn responses_keep_the_order_of_members() -> Result<(), Box<dyn Error>> {
    rustls::ClientConfig::builder();
    let node = paxoskv::native("consumer").cluster_size(1).seat(1).memory().listen("127.0.0.1:0");
    let node = node.join_nobody().http().start().await?;
    let api = format!("http://{}/v1", node.address().ok_or("the node is not listening")?);
    let client = reqwest::Client::builder().no_proxy().timeout(Duration::from_secs(120)).build()?;

    let value = r#"{"z":[{"y":1,"x":2}],"a":null}"#;
    let put = client.put(format!("{api}/kv/k")).header("content-type", "application/json").body(value);
    assert_eq!(put.send().await?.text().await?, format!(r#"{{"value":{value},"generation":0,"won":true}}"#));
    assert_eq!(
        client.get(format!("{api}/keys")).send().await?.text().await?,
        format!(r#"{{"keys":[{{"key":"k","value":{value},"generation":0}}],"next":null}}"#)
    );
    Ok(())
}
