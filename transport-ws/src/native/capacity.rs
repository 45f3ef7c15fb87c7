//! Building blocks for admission control. The `paxoskv` crate shares them; they are not a stable API.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use paxoskv_links::dialing::spared;
use tokio::sync::watch;
use tokio::time::Instant;

/// The minimum time between two log lines about one limit.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Nothing here is left half-updated, so poisoning is harmless.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A warning that clients can trigger at any rate.
#[derive(Debug, Default)]
pub struct ThrottledLog(Mutex<(u64, Option<Instant>)>);

impl ThrottledLog {
    /// Counts an occurrence, and logs it with the total unless one was logged recently.
    pub fn warn(&self, message: impl Display) {
        let (count, logged) = &mut *lock(&self.0);
        *count += 1;
        if logged.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            *logged = Some(Instant::now());
            tracing::warn!(count = *count, "{message}");
        }
    }
}

/// Tells a task to give up its resources.
#[derive(Clone, Debug, Default)]
pub struct Eviction(watch::Sender<bool>);

impl Eviction {
    /// Gives the signal.
    pub fn trigger(&self) {
        self.0.send_replace(true);
    }

    /// Resolves once the signal is given, as it is when a [`Place`] is evicted.
    pub async fn wait(&self) {
        self.0.subscribe().wait_for(|evicted| *evicted).await.ok();
    }
}

/// Work that waits for a client, oldest first.
///
/// Under a plain limit, stalled clients would keep all places. Here they lose them to new clients.
#[derive(Clone, Debug, Default)]
pub struct Queue(Arc<Mutex<Entries>>);

#[derive(Debug, Default)]
struct Entries {
    by_age: BTreeMap<u64, Entry>,
    last_id: u64,
    /// The sum of the entries' weights.
    weight: usize,
}

#[derive(Debug)]
struct Entry {
    since: Instant,
    weight: usize,
    eviction: Eviction,
}

/// An entry in a [`Queue`], which is removed on drop.
#[derive(Debug)]
pub struct Place {
    queue: Queue,
    id: u64,
}

impl Queue {
    /// Adds an entry. The caller enforces the limit.
    pub fn enter(&self, weight: usize, eviction: &Eviction) -> Place {
        let entries = &mut *lock(&self.0);
        entries.last_id += 1;
        entries.weight += weight;
        let entry = Entry { since: Instant::now(), weight, eviction: eviction.clone() };
        entries.by_age.insert(entries.last_id, entry);
        Place { queue: self.clone(), id: entries.last_id }
    }

    /// Returns the total weight of all entries.
    pub fn weight(&self) -> usize {
        lock(&self.0).weight
    }

    /// Evicts the oldest entry if it has waited for at least `grace`, and returns whether it did.
    pub fn evict(&self, grace: Duration) -> bool {
        lock(&self.0).evict(0, grace)
    }

    /// Like [`evict`](Self::evict), but spares a few of the oldest entries, so that some slow clients always finish.
    pub(super) fn make_way(&self, grace: Duration) -> bool {
        let entries = &mut *lock(&self.0);
        entries.evict(spared(entries.by_age.len()), grace)
    }
}

impl Entries {
    fn evict(&mut self, position: usize, grace: Duration) -> bool {
        let due = self.by_age.iter().nth(position).filter(|(_, entry)| entry.since.elapsed() >= grace);
        let Some(entry) = due.map(|(id, _)| *id).and_then(|id| self.by_age.remove(&id)) else { return false };
        self.weight -= entry.weight;
        entry.eviction.trigger();
        true
    }
}

impl Place {
    /// Returns how long the entry has waited, or zero if it was evicted.
    pub(super) fn age(&self) -> Duration {
        lock(&self.queue.0).by_age.get(&self.id).map_or(Duration::ZERO, |entry| entry.since.elapsed())
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let entries = &mut *lock(&self.queue.0);
        if let Some(entry) = entries.by_age.remove(&self.id) {
            entries.weight -= entry.weight;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn some_entries_outlast_any_number_of_newcomers() {
        let (queue, signals) = (Queue::default(), [(); 40].map(|()| Eviction::default()));
        let _places = signals.each_ref().map(|signal| {
            assert!(queue.weight() < 8 || queue.make_way(Duration::ZERO));
            queue.enter(1, signal)
        });
        let left: Vec<_> = (0..40).filter(|n| signals[*n].wait().now_or_never().is_none()).collect();
        assert_eq!(left, [0, 1, 34, 35, 36, 37, 38, 39]);
    }

    #[test]
    fn evicts_the_oldest_entry_after_its_grace() {
        let (queue, signals) = (Queue::default(), [(); 3].map(|()| Eviction::default()));
        let [first, second, _third] = signals.each_ref().map(|signal| queue.enter(5, signal));
        drop(first);
        assert!(!queue.evict(Duration::MAX));
        assert!(queue.evict(Duration::ZERO));
        assert_eq!(signals.map(|signal| signal.wait().now_or_never().is_some()), [false, true, false]);
        drop(second);
        assert_eq!(queue.weight(), 5);
    }
}
