#[tokio::main(flavor = "current_thread", start_paused = true)]
pub(crate) async fn main() -> Result<(), paxoskv::Error> {
let cluster = paxoskv::testing::TestCluster::new(3).await;
let first = cluster.node(1).lock("printer").await?;

cluster.partition(&[1]);
let second = cluster.node(2).lock("printer").await?;
assert!(!first.is_held() && second.token() > first.token());
Ok(()) }
