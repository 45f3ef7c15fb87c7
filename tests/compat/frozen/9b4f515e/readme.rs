#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let peers = ["localhost:7401", "localhost:7402", "localhost:7403"];
    let node = paxoskv::native("rust-demo").peers(peers).start().await?;

    let guard = node.cluster().lock("report").await?;
    println!("my turn, with token {}", guard.token());
    guard.release().await?;

    tokio::signal::ctrl_c().await?; // the others need its vote
    node.leave().await;
    Ok(())
}
