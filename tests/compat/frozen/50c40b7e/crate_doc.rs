#[tokio::main(flavor = "current_thread")]
pub(crate) async fn main() -> Result<(), Box<dyn std::error::Error>> {
// A single-seat cluster, in memory, on any free port.
let node = paxoskv::native("demo").cluster_size(1).seat(1).memory().listen("127.0.0.1:0").start().await?;
let cluster = node.cluster();

// Keys are write-once by default: a later put returns the first value.
assert!(cluster.put("leader", "me").await?.won());
assert_eq!(cluster.put("leader", "you").await?.value::<String>()?, "me");

// A key that is created by `set` can change.
cluster.set("limit", &10).await?;
let raised = cluster.update("limit", |limit: Option<u32>| limit.unwrap_or(0) + 1).await?;
assert_eq!(raised.value::<u32>()?, 11);

// A lock passes on when its holder releases it or fails.
let guard = cluster.lock("printer").await?;
println!("locked with fencing token {}", guard.token());
guard.release().await?;

node.leave().await;
Ok(()) }
