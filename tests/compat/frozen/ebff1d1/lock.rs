//! Runs work under a lock, and stops it if the lock is lost.
//!
//! A holder loses its lock if its node is partitioned or paused for too long. The work therefore races against
//! `guard.lost()`, and passes the fencing token to the resource, which can then reject a stale holder.

use std::error::Error;
use std::time::Duration;

use paxoskv::{Cluster, native};

const TIMEOUT: Duration = Duration::from_secs(20);

/// The protected resource. It remembers the highest token that it has seen and rejects lower ones.
#[derive(Default)]
struct Printer {
    highest: u64,
}

impl Printer {
    fn print(&mut self, token: u64, page: &str) -> Result<(), String> {
        if token < self.highest {
            return Err(format!("token {token} is too old: {} has printed since", self.highest));
        }
        self.highest = token;
        println!("printed with token {token}: {page}");
        Ok(())
    }
}

async fn print_two_pages(cluster: &Cluster, printer: &mut Printer) -> Result<(), Box<dyn Error>> {
    let guard = cluster.lock("printer").timeout(TIMEOUT).await?;
    let token = guard.token().0;
    tokio::select! {
        // Check for loss first, so that no work runs once the lock is known to be lost.
        biased;
        loss = guard.lost() => return Err(format!("the lock was lost: {loss:?}").into()),
        printed = async {
            printer.print(token, "page 1")?;
            tokio::time::sleep(Duration::from_millis(50)).await;
            printer.print(token, "page 2")
        } => printed?,
    }
    // Dropping the guard also releases the lock, but `release` waits until the release is chosen.
    guard.release().await?;
    Ok(())
}

#[tokio::main]
pub(crate) async fn main() -> Result<(), Box<dyn Error>> {
    // A single-seat cluster on any free port. In a larger cluster, any node can take the lock.
    let node = native("demo").cluster_size(1).seat(1).memory().listen("127.0.0.1:0").start().await?;
    let mut printer = Printer::default();
    print_two_pages(node.cluster(), &mut printer).await?;
    let first = printer.highest;
    print_two_pages(node.cluster(), &mut printer).await?;
    assert!(printer.highest > first, "each holder has a higher token");
    assert!(printer.print(first, "a page that comes too late").is_err());
    node.leave().await;
    Ok(())
}
