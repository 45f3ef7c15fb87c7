//! Closed-loop clients, which run as tasks on the current runtime.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::future::{join_all, try_join_all};
use tokio::sync::OnceCell;
use tokio::task::coop::consume_budget;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::client::{Client, Version};
use super::figures::{Cpu, Figures, Tally};
use super::keys::{Keys, name};
use super::workload::{Op, Turn, VALUE};

/// Clients run for this long before measurement starts.
const RAMP: Duration = Duration::from_millis(150);

/// The timeout for requests that are in flight at the end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

/// A caller pauses after an error, so as not to spin.
const PAUSE: Duration = Duration::from_millis(20);

/// The number of keys that gets read.
const POOL: usize = 1000;

/// The number of concurrent puts during setup.
const FILLERS: usize = 1024;

/// Measures one turn, with its tasks spread over `clients`.
pub(crate) async fn measure<C: Client>(
    clients: &[C],
    keys: &Arc<Keys>,
    turn: &Turn,
    cpu: impl Fn() -> Result<Cpu>,
) -> Result<Figures> {
    let pool = pool(clients, keys, turn.workload.op).await?;
    let mut own_keys = own_keys(clients, keys, turn).await?;
    let from = Instant::now() + RAMP;
    let to = from + turn.time;
    let value: Arc<str> = "v".repeat(VALUE).into();
    let callers = (0..turn.workload.callers).zip(clients.iter().cycle().skip(turn.round % clients.len()));
    let callers = callers.map(|(_, client)| {
        let (client, keys, op) = (client.clone(), keys.clone(), turn.workload.op);
        let (own_key, version) = own_keys.pop().unwrap_or_default();
        let caller = Caller { client, keys, op, own_key, pool: pool.clone(), value: value.clone(), from, to };
        tokio::spawn(caller.run(version))
    });
    let callers: Vec<_> = callers.collect();
    sleep_until(from).await;
    let before = cpu()?;
    sleep_until(to).await;
    let after = cpu()?;
    let mut all = Tally::default();
    for tally in join_all(callers).await {
        all.add(tally.context("a caller panicked")?);
    }
    Ok(all.figures(turn.time, before, after))
}

/// Puts keys until `count` are stored.
pub(crate) async fn fill<C: Client>(clients: &[C], keys: &Arc<Keys>, count: u64) -> Result<()> {
    put_many(clients, |client| async move {
        while keys.count() < count {
            client.put(&name(keys.fresh()), &"v".repeat(VALUE)).await?;
        }
        Ok(())
    })
    .await
}

async fn put_many<'a, C: Client, F: Future<Output = Result<()>>>(
    clients: &'a [C],
    work: impl Fn(&'a C) -> F,
) -> Result<()> {
    let fillers = clients.iter().cycle().take(FILLERS).map(work);
    try_join_all(fillers).await.map(drop).context("cannot create the keys")
}

/// Creates `count` mutable keys under a new prefix, and returns it.
async fn fill_prefix(client: &impl Client, keys: &Keys, count: usize) -> Result<String> {
    const DIGITS: usize = 4;
    let (prefix, value) = (format!("{}/", &name(keys.fresh())[DIGITS + 1..]), "v".repeat(VALUE));
    let names: Vec<String> = (0..count).map(|n| format!("{prefix}{n:0DIGITS$}")).collect();
    let puts: Vec<_> = names.iter().map(|key| client.put_mutable(key, &value)).collect();
    try_join_all(puts).await.context("cannot create the keys")?;
    Ok(prefix)
}

/// The prefix to list, or the keys to get, which are created on first use.
async fn pool<C: Client>(clients: &[C], keys: &Arc<Keys>, op: Op) -> Result<Arc<[String]>> {
    let cell: &OnceCell<_> = match op {
        Op::Put | Op::Swap => return Ok([].into()),
        Op::List(count) => return Ok([fill_prefix(&clients[0], keys, count).await?].into()),
        Op::GetLearned => &keys.learned,
        Op::GetMutable => &keys.mutable,
    };
    let make = async || {
        let names: Vec<String> = (0..POOL).map(|_| name(keys.fresh())).collect();
        let left = std::sync::Mutex::new(names.iter());
        put_many(clients, |client| {
            let left = &left;
            async move {
                // The lock is not held while the call is under way.
                while let Some(key) = left.lock().ok().and_then(|mut left| left.next()) {
                    match op {
                        Op::GetMutable => client.put_mutable(key, &"v".repeat(VALUE)).await.map(drop)?,
                        _ => client.put(key, &"v".repeat(VALUE)).await?,
                    }
                }
                Ok(())
            }
        })
        .await?;
        Ok::<_, anyhow::Error>(names.into())
    };
    cell.get_or_try_init(make).await.cloned()
}

/// Creates a mutable key for each client, if the turn measures swaps.
async fn own_keys<C: Client>(clients: &[C], keys: &Keys, turn: &Turn) -> Result<Vec<(String, Version)>> {
    let count = if turn.workload.op == Op::Swap { turn.workload.callers } else { 0 };
    let mut puts = Vec::new();
    for client in clients.iter().cycle().take(count) {
        let key = name(keys.fresh());
        puts.push(async move { client.put_mutable(&key, "first").await.map(|version| (key, version)) });
    }
    try_join_all(puts).await
}

/// One caller.
struct Caller<C> {
    client: C,
    keys: Arc<Keys>,
    op: Op,
    /// The key that it swaps; empty for other operations.
    own_key: String,
    pool: Arc<[String]>,
    value: Arc<str>,
    /// Requests that complete in this interval are measured.
    from: Instant,
    to: Instant,
}

impl<C: Client> Caller<C> {
    async fn run(self, version: Version) -> Tally {
        let mut tally = Tally::default();
        if timeout_at(self.to + DRAIN_TIMEOUT, self.call_on(&mut tally, version)).await.is_err() {
            tally.fail(format!("a call had no answer {} s after the end", DRAIN_TIMEOUT.as_secs()));
        }
        tally
    }

    /// Sends requests one at a time until the turn ends.
    async fn call_on(&self, tally: &mut Tally, mut version: Version) {
        loop {
            // Cached reads never yield, so one task would starve the others.
            consume_budget().await;
            let key = self.key();
            let called = Instant::now();
            if called >= self.to {
                return;
            }
            let result = self.call(&key, &mut version).await;
            let returned = Instant::now();
            match result {
                Ok(()) if (self.from..=self.to).contains(&returned) => {
                    tally.record(returned - self.from, returned - called);
                }
                Ok(()) => {}
                Err(error) => {
                    tally.fail(format!("{error:#}"));
                    sleep(PAUSE).await;
                }
            }
        }
    }

    fn key(&self) -> Cow<'_, str> {
        match self.op {
            Op::Put => name(self.keys.fresh()).into(),
            Op::Swap => self.own_key.as_str().into(),
            Op::GetLearned | Op::GetMutable | Op::List(_) => {
                self.pool.get(fastrand::usize(..self.pool.len())).map_or("", String::as_str).into()
            }
        }
    }

    async fn call(&self, key: &str, version: &mut Version) -> Result<()> {
        match self.op {
            Op::Put => self.client.put(key, &self.value).await,
            Op::Swap => self.client.swap(key, *version, &self.value).await.map(|new| *version = new),
            Op::List(count) => {
                let listed = self.client.list(key).await?;
                anyhow::ensure!(listed == count, "a listing has {listed} of {count} keys");
                Ok(())
            }
            _ if self.client.get(key).await? => Ok(()),
            _ => anyhow::bail!("the key {key} was put, and has no value"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::Mutex;

    use super::*;
    use crate::load::Workload;

    /// A store whose calls take a millisecond.
    #[derive(Clone, Default)]
    struct Slow(Arc<Mutex<BTreeSet<String>>>);

    impl Client for Slow {
        async fn put(&self, key: &str, _: &str) -> Result<()> {
            sleep(Duration::from_millis(1)).await;
            anyhow::ensure!(self.0.lock().unwrap().insert(key.to_owned()), "it has a value");
            Ok(())
        }

        async fn get(&self, key: &str) -> Result<bool> {
            sleep(Duration::from_millis(1)).await;
            Ok(self.0.lock().unwrap().contains(key))
        }
    }

    async fn figures(op: Op, callers: usize) -> Result<Figures> {
        let turn = Turn { workload: Workload::new(op, callers), time: Duration::from_secs(1), round: 1 };
        let store = Slow::default();
        measure(&[store.clone(), store], &Arc::default(), &turn, || Ok(Cpu::default())).await
    }

    #[tokio::test(start_paused = true)]
    async fn callers_wait_for_an_answer_before_they_ask_again() {
        for (op, callers) in [(Op::Put, 1), (Op::Put, 7), (Op::GetLearned, 3)] {
            let figures = figures(op, callers).await.unwrap();
            assert_eq!(figures.errors, 0, "{:?}", figures.error);
            let expected = callers * 1000;
            assert!((expected - 2 * callers..=expected + callers).contains(&figures.count), "{figures:?}");
            assert!((1000.0..2500.0).contains(&figures.p50_us), "{figures:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn rejects_unsupported_operations() {
        let error = figures(Op::Swap, 1).await.unwrap().error.unwrap();
        assert!(error.contains("swaps are not measured"), "{error}");
    }
}
