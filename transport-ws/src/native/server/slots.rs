//! Decides which connections stay open.
//!
//! A connection is *busy* while the node works on one of its requests, or while it carries an event stream or a link.
//! The handlers limit those. At all other times it is *idle*: the node is waiting for the client to send or to read.
//! Idle connections give way to new ones, because a health check looks like any other client until its request arrives.
//!
//! That happens when no connection is left, or 2,048 are idle. The oldest quarter, up to 16, never give way, so that a
//! crowd of slow clients makes progress. HTTP/1.1 connections are kept alive only while a quarter of all connections
//! are free and fewer than 1,024 are idle.
//!
//! A link's handshake likewise gives way after 500 ms. Above the link limit, so does a peer that completes the
//! handshake but does not introduce itself.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use paxoskv_links::dialing::Overtime;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep, timeout};

use super::probes::Probes;
use crate::native::capacity::{Eviction, Place, Queue, ThrottledLog, lock};

/// How long an idle connection is safe from eviction, so that a burst of clients cannot evict each other unheard.
const GRACE: Duration = Duration::from_millis(100);

/// How often to retry while all idle connections are within their grace.
const RETRY: Duration = Duration::from_millis(5);

/// The bytes charged for a response besides its body, which limits the number of stalled HTTP/2 streams.
const RESPONSE_OVERHEAD: usize = 16 << 10;

/// The bytes charged for a part of a stream besides its data.
const PART_OVERHEAD: usize = 512;

/// The connections of one listener.
#[derive(Debug)]
pub(super) struct Slots {
    free: Arc<Semaphore>,
    /// The number of free connections below which none is kept alive.
    headroom: usize,
    max_idle: usize,
    max_unread: usize,
    idle: Queue,
    unread: Queue,
    overtime: Mutex<Overtime<Instant>>,
    idle_log: ThrottledLog,
    unread_log: ThrottledLog,
    full_log: ThrottledLog,
}

impl Slots {
    pub(super) fn new(max_connections: usize, max_idle: usize, max_unread: usize) -> Arc<Self> {
        let max_connections = max_connections.min(Semaphore::MAX_PERMITS);
        Arc::new(Self {
            free: Arc::new(Semaphore::new(max_connections)),
            headroom: max_connections.div_ceil(4),
            max_idle,
            max_unread,
            idle: Queue::default(),
            unread: Queue::default(),
            overtime: Mutex::default(),
            idle_log: ThrottledLog::default(),
            unread_log: ThrottledLog::default(),
            full_log: ThrottledLog::default(),
        })
    }

    /// Finds a slot for a new connection. Returns `None` if all connections are busy.
    pub(super) async fn admit(self: &Arc<Self>) -> Option<Arc<Slot>> {
        let permit = loop {
            let idle = self.idle.weight();
            if idle < self.max_idle
                && let Ok(permit) = Arc::clone(&self.free).try_acquire_owned()
            {
                break permit;
            }
            if idle == 0 {
                self.full_log.warn("overloaded: refused a connection, because all others are busy");
                return None;
            }
            if !self.evict_idle() {
                sleep(RETRY).await;
            } else if let Ok(permit) = timeout(GRACE, Arc::clone(&self.free).acquire_owned()).await {
                break permit.ok()?;
            }
        };
        let eviction = Eviction::default();
        let state = Mutex::new(State { busy: 0, idle: Some(self.idle.enter(1, &eviction)) });
        Some(Arc::new(Slot {
            slots: Arc::clone(self),
            _permit: permit,
            eviction,
            probes: Arc::default(),
            state,
        }))
    }

    /// Closes one of the connections that have been idle for longest, and returns whether there was one.
    pub(super) fn evict_idle(&self) -> bool {
        let evicted = self.idle.make_way(GRACE);
        if evicted {
            self.idle_log.warn("overloaded: closed an idle or slow connection to admit a new one");
        }
        evicted
    }
}

/// One connection's share of the capacity. The socket holds it, also after an upgrade.
#[derive(Debug)]
pub struct Slot {
    slots: Arc<Slots>,
    _permit: OwnedSemaphorePermit,
    /// Closes the connection. After an upgrade, the handler has to wait for it.
    pub eviction: Eviction,
    pub(super) probes: Arc<Probes>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// The number of reasons for being busy. Briefly negative if a request's body outlives its handler.
    busy: isize,
    idle: Option<Place>,
}

impl Slot {
    fn add(&self, change: isize) {
        let mut state = lock(&self.state);
        state.busy += change;
        if state.busy > 0 {
            state.idle = None;
        } else if state.idle.is_none() {
            state.idle = Some(self.slots.idle.enter(1, &self.eviction));
        }
    }

    /// The listener's extra time for TLS handshakes.
    pub(super) fn overtime(&self) -> MutexGuard<'_, Overtime<Instant>> {
        lock(&self.slots.overtime)
    }

    /// Whether there is room to wait for another request.
    ///
    /// Eviction alone would not do: clients that send a request within each `GRACE` could keep all others out.
    pub(super) fn may_stay_open(&self) -> bool {
        let Slots { free, headroom, idle, max_idle, .. } = &*self.slots;
        free.available_permits() >= *headroom && idle.weight() < max_idle / 2
    }

    /// Runs `work`. Meanwhile, the connection is closed if the client's machine goes silent.
    pub async fn probe_during<T>(&self, work: impl Future<Output = T>) -> T {
        let _probing = self.probes.start();
        work.await
    }

    /// Marks the connection as busy for the rest of its life.
    pub(in crate::native) fn keep(&self) {
        self.add(1);
    }

    /// Marks the connection as busy with a request.
    pub(super) fn busy(self: &Arc<Self>) -> Mark {
        self.add(1);
        Mark(Arc::clone(self), 1)
    }

    /// Suspends a request's [`busy`](Self::busy) mark.
    pub(super) fn stalled(self: &Arc<Self>) -> Mark {
        self.add(-1);
        Mark(Arc::clone(self), -1)
    }

    /// Accounts for a response until it is sent. At the limit, the connections with the oldest ones are closed.
    pub(super) fn unread(&self, bytes: u64) -> Place {
        // A body larger than any of the node's own is probably streamed from a file.
        self.charge(bytes.min(self.slots.max_unread as u64 / 8) as usize + RESPONSE_OVERHEAD)
    }

    /// Accounts for a part of a streaming response, or a WebSocket message, under the same limit as whole responses.
    pub fn unread_part(&self, bytes: usize) -> Place {
        self.charge(bytes + PART_OVERHEAD)
    }

    fn charge(&self, bytes: usize) -> Place {
        let Slots { unread, unread_log, .. } = &*self.slots;
        while unread.weight() > self.slots.max_unread && unread.evict(Duration::ZERO) {
            unread_log.warn("overloaded: closed a connection that does not read its responses");
        }
        unread.enter(bytes, &self.eviction)
    }

    /// Resolves once the connection has been idle for `time` without interruption.
    pub(super) async fn idle_for(&self, time: Duration) {
        let mut idle = Duration::ZERO;
        while idle < time {
            sleep(time.saturating_sub(idle)).await;
            idle = lock(&self.state).idle.as_ref().map_or(Duration::ZERO, Place::age);
        }
    }
}

/// A change to a connection's state that is undone on drop.
pub(super) struct Mark(Arc<Slot>, isize);

impl Drop for Mark {
    fn drop(&mut self) {
        self.0.add(-self.1);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn evicts_stalled_connections_but_never_busy_ones() {
        let slots = Slots::new(1, 1, 512 << 20);
        let slot = slots.admit().await.unwrap();
        let busy = slot.busy();
        assert!(slots.admit().await.is_none());
        let marks = (busy, slot.stalled());
        tokio::spawn(async move {
            slot.eviction.wait().await;
            drop(marks);
        });
        assert!(slots.admit().await.is_some());
    }

    #[tokio::test]
    async fn evicts_the_connection_with_the_oldest_unread_response() {
        let slots = Slots::new(2, 2, 512 << 20);
        let [deaf, other] = [slots.admit().await.unwrap(), slots.admit().await.unwrap()];
        let _unread = [(); 8].map(|()| deaf.unread(u64::MAX));
        assert!(deaf.eviction.wait().now_or_never().is_none());
        let _next = other.unread(1);
        assert_eq!([deaf, other].map(|slot| slot.eviction.wait().now_or_never()), [Some(()), None]);
    }
}
