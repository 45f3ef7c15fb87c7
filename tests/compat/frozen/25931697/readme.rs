#[tokio::main]
async fn main() {
    if let Err(error) = run().await {
        eprintln!("error: {error}");
        std::process::exit(1);
    }
}

async fn run() -> Result<(), Box<dyn std::error::Error>> {
    // Two other processes take seats 2 and 3.
    let node = paxoskv::native("demo").seat(1).start().await?;

    let guard = node.cluster().lock("printer").await?;
    println!("locked with fencing token {}", guard.token());
    guard.release().await?;

    node.leave().await;
    Ok(())
}
