use paxoskv::reexports::futures::TryStreamExt;
use paxoskv::{Cluster, Error};

#[derive(serde::Serialize, serde::Deserialize)]
struct Limits {
    users: u32,
}

async fn follow(cluster: Cluster, current: tokio::sync::watch::Sender<Limits>) -> Result<(), Error> {
    let mut states = cluster.watch("limits");
    while let Some(state) = states.try_next().await? {
        match state.found.map(|found| found.value()) {
            Some(Ok(limits)) => drop(current.send_replace(limits)),
            Some(Err(error)) => eprintln!("keeping the old limits: {error}"),
            None => {}
        }
    }
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let peers = ["localhost:7401", "localhost:7402", "localhost:7403"];
    let node = paxoskv::native("rust-configuration").peers(peers).start().await?;

    let default = Limits { users: 100 };
    node.cluster().put("limits", &default).mutable().await?;
    let (sender, mut limits) = tokio::sync::watch::channel(default);
    let following = tokio::spawn(follow(node.cluster().clone(), sender));

    while limits.changed().await.is_ok() {
        println!("at most {} users", limits.borrow_and_update().users);
    }
    Ok(following.await??)
}
