//! The application that is measured. It embeds a [`Store`], and runs clients on it when the driver tells it to.

mod clients;
pub mod protocol;
mod store;

use anyhow::{Context, Result};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

use clients::Clients;
use protocol::{Instance, Request, Status};
pub use store::Store;

/// Starts the instance that the first argument describes, and answers requests until standard input ends.
pub fn run<S: Store>() -> Result<()> {
    let instance = std::env::args().nth(1).context("this program is started by embedded-driver")?;
    tokio::runtime::Runtime::new()?.block_on(serve::<S>(serde_json::from_str(&instance)?))
}

async fn serve<S: Store>(instance: Instance) -> Result<()> {
    let store = S::start(instance).await?;
    let mut clients = Clients::default();
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        match serde_json::from_str(&line)? {
            Request::Start(load) => clients = Clients::start(&store, &load),
            Request::Status => {
                let status = Status {
                    leader: store.leader().await?,
                    running: clients.running(),
                    all_served_at: clients.all_served_at(),
                };
                println!("{}", serde_json::to_string(&status)?);
            }
            Request::Stop => {
                let outcome = std::mem::take(&mut clients).stop().await;
                println!("{}", serde_json::to_string(&outcome)?);
            }
        }
    }
    Ok(())
}
