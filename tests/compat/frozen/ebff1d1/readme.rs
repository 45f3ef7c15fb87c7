#[tokio::main]
pub(crate) async fn main() -> Result<(), Box<dyn std::error::Error>> {
    // Two other processes take seats 2 and 3.
    let node = paxoskv::native("demo").seat(1).start().await?;

    node.cluster().update("starts", |count: Option<u64>| count.unwrap_or(0) + 1).await?;

    let guard = node.cluster().lock("printer").await?;
    println!("locked with fencing token {}", guard.token());
    guard.release().await?;

    node.leave().await;
    Ok(())
}
