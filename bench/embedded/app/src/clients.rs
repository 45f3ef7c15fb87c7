//! The clients inside an instance.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use anyhow::{Result, ensure};
use tokio::task::{JoinHandle, yield_now};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::protocol::{Call, Load, Operation, Outcome, now};
use crate::store::Store;

const VALUE: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

/// A write is sent again after this long, so that no client waits for a store's own, longer timeout.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(10);

/// How long the last calls may take once the clients are told to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// Running clients.
#[derive(Default)]
pub(crate) struct Clients(Vec<(Arc<Client>, JoinHandle<Result<()>>)>);

impl Clients {
    pub(crate) fn start(store: &impl Store, load: &Load) -> Self {
        let spawn = |&number| {
            let client = Arc::new(Client { number, ..Client::default() });
            (client.clone(), tokio::spawn(client.repeat(store.clone(), load.operation, load.limit)))
        };
        Self(load.clients.iter().map(spawn).collect())
    }

    pub(crate) fn running(&self) -> usize {
        self.0.iter().filter(|(_, task)| !task.is_finished()).count()
    }

    pub(crate) fn all_served_at(&self) -> u64 {
        self.0.iter().map(|(client, _)| client.served_at.load(Relaxed)).min().unwrap_or(u64::MAX)
    }

    pub(crate) async fn stop(self) -> Outcome {
        self.0.iter().for_each(|(client, _)| client.stopping.store(true, Relaxed));
        let deadline = Instant::now() + STOP_TIMEOUT;
        let mut outcome = Outcome::default();
        for (client, mut task) in self.0 {
            match timeout_at(deadline, &mut task).await {
                Ok(Ok(Ok(()))) => {}
                Ok(Ok(Err(error))) => outcome.errors.push(format!("{error:#}")),
                Ok(Err(panic)) => outcome.errors.push(panic.to_string()),
                Err(_) => outcome.errors.push("a call did not return".to_owned()),
            }
            task.abort();
            outcome.calls.append(&mut *client.calls.lock().await);
            outcome.retries += client.retries.load(Relaxed);
        }
        outcome
    }
}

/// The state of a client. It is outside the task, so that it can be read when a call hangs.
#[derive(Default)]
struct Client {
    number: u32,
    stopping: AtomicBool,
    /// When the latest completed call started.
    served_at: AtomicU64,
    retries: AtomicU64,
    calls: tokio::sync::Mutex<Vec<Call>>,
}

impl Client {
    async fn repeat<S: Store>(
        self: Arc<Self>,
        store: S,
        operation: Operation,
        limit: Option<u64>,
    ) -> Result<()> {
        let own_lock = format!("lock-{}", self.number);
        for count in (0..limit.unwrap_or(u64::MAX)).take_while(|_| !self.stopping.load(Relaxed)) {
            let start = now();
            let time = match operation {
                Operation::Put | Operation::Set => {
                    self.write(&store, operation, &format!("{:06}{count:010}", self.number)).await?;
                    start..now()
                }
                Operation::OwnLock => {
                    let guard = store.lock(&own_lock).await?;
                    S::unlock(guard).await?;
                    start..now()
                }
                Operation::SharedLock => {
                    let guard = store.lock("shared").await?;
                    let taken = now();
                    yield_now().await;
                    let held = taken..now();
                    S::unlock(guard).await?;
                    held
                }
            };
            self.served_at.store(start, Relaxed);
            if limit.is_none() {
                self.calls.lock().await.push(Call { client: self.number, time });
            }
        }
        Ok(())
    }

    /// Retries until the write is acknowledged, or [`Clients::stop`] aborts the task.
    async fn write(&self, store: &impl Store, operation: Operation, key: &str) -> Result<()> {
        let attempt = || async {
            match operation {
                Operation::Set => store.set(key, VALUE).await.map(|()| true),
                _ => store.put(key, VALUE).await,
            }
        };
        let mut is_retry = false;
        loop {
            match timeout(WRITE_TIMEOUT, attempt()).await {
                Ok(Ok(written)) => {
                    // A retry may find the key of an earlier attempt.
                    ensure!(written || is_retry, "the new key {key} exists");
                    return Ok(());
                }
                Ok(Err(error)) => {
                    eprintln!("a write failed: {error:#}");
                    sleep(RETRY_PAUSE).await;
                }
                Err(_) => {}
            }
            is_retry = true;
            self.retries.fetch_add(1, Relaxed);
        }
    }
}
