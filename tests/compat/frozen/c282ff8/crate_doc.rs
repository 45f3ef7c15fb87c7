#[tokio::main(flavor = "current_thread")]
pub(crate) async fn main() -> Result<(), Box<dyn std::error::Error>> {
// A cluster of one, in memory, on any free port.
let node = paxoskv::native("demo").cluster_size(1).seat(1).memory().listen("127.0.0.1:0").start().await?;

let chosen = node.put("leader", "me").await?;
assert!(chosen.won());
// Write-once: whoever puts later gets the value that was chosen.
assert_eq!(node.put("leader", "you").await?.value::<String>()?, "me");

node.leave().await;
Ok(()) }
