#[tokio::main(flavor = "current_thread")]
pub(crate) async fn main() -> Result<(), Box<dyn std::error::Error>> {
// A single-seat cluster, in memory, on any free port.
let node = paxoskv::native("demo").cluster_size(1).seat(1).memory().listen("127.0.0.1:0").start().await?;

let cluster = node.cluster();
let chosen = cluster.put("leader", "me").await?;
assert!(chosen.won());
// Keys are write-once by default: a later put returns the first value.
assert_eq!(cluster.put("leader", "you").await?.value::<String>()?, "me");

node.leave().await;
Ok(()) }
