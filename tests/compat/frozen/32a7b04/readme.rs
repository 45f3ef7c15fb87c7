use std::time::Duration;

#[tokio::main]
pub(crate) async fn main() -> Result<(), Box<dyn std::error::Error>> {
    // Seat 1 of the cluster "demo", with its store in a folder and its port on loopback.
    let node = paxoskv::native("demo").seat(1).start().await?;
    let cluster = node.cluster();

    let chosen = cluster.put("leader", "anna").timeout(Duration::from_secs(10)).await?;
    println!("{} leads, token {}", chosen.value::<String>()?, chosen.generation());

    let found = cluster.get("leader").await?;
    assert!(found.is_some());
    node.leave().await;
    Ok(())
}
