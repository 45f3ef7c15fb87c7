//! A single-threaded node with storage that is not `Send`, running on an executor from the `futures` crate.
//!
//! The driver is an ordinary future. It is `Send` if its storage, transport and timer are, but does not require that. A
//! browser tab runs its node in the same way.

use std::cell::Cell;
use std::error::Error;
use std::rc::Rc;

use futures::executor::LocalPool;
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::{MemoryStorage, SystemTimer};
use paxoskv_core::storage::{Batch, Loaded, StorageError};
use paxoskv_core::{Cluster, Storage};

/// Counts its writes in an `Rc`, which makes it `!Send`.
struct Counted {
    inner: MemoryStorage,
    writes: Rc<Cell<u32>>,
}

impl Storage for Counted {
    async fn open(&mut self) -> Result<Loaded, StorageError> {
        self.inner.open().await
    }

    async fn apply(&mut self, batch: Batch) -> Result<(), StorageError> {
        self.writes.set(self.writes.get() + 1);
        self.inner.apply(batch).await
    }
}

fn main() {
    if let Err(error) = run() {
        eprintln!("error: {error}");
        std::process::exit(1);
    }
}

pub(crate) fn run() -> Result<(), Box<dyn Error>> {
    let writes = Rc::new(Cell::new(0));
    let (cluster, driver) = Cluster::builder("demo")
        .cluster_size(1)
        .seat(1)
        .storage(Counted { inner: MemoryStorage::new(), writes: writes.clone() })
        .timer(SystemTimer::new())
        .entropy([7; 32]) // use a real random source in production
        .build()?;

    // The node and the application share one thread.
    let mut pool = LocalPool::new();
    pool.spawner().spawn_local(async {
        if let Err(error) = driver.await {
            eprintln!("the node has stopped: {error}");
        }
    })?;
    pool.run_until(async {
        let chosen = cluster.put("colour", "blue").await?;
        println!("{} was chosen after {} writes", chosen.value::<String>()?, writes.get());
        cluster.leave().await;
        Ok(())
    })
}
