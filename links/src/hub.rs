//! The link table and other state shared by a transport's tasks.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use paxoskv_core::transport::{CloseReason, Event, LinkId};
use tokio::sync::watch;

use crate::end::LinkEnd;
use crate::goodbye::Goodbye;
use crate::inbox::{Events, Inbox, Stopped};
use crate::outbox::Outbox;
use crate::outstanding::Outstanding;
use crate::random::Nonce;
use crate::settings::LinkSettings;

/// The links of one transport. `T` is the transport's own data for each link.
#[derive(Debug)]
pub struct Hub<T> {
    /// Limits and timeouts.
    pub settings: LinkSettings,
    inbox: Inbox,
    outstanding: Arc<Outstanding>,
    /// The number of incoming connections refused.
    turned_away: AtomicU64,
    /// The number of links closed for invalid input.
    invalid: AtomicU64,
    leaving: AtomicBool,
    links: Mutex<HashMap<LinkId, Entry<T>>>,
    last_link: AtomicU64,
}

#[derive(Debug)]
struct Entry<T> {
    outbox: Arc<Outbox>,
    connection: Nonce,
    about: T,
    /// Its sender is dropped when the link is down.
    alive: watch::Receiver<()>,
}

/// A registered link, ready to be passed to [`carry`](crate::link::carry).
#[derive(Debug)]
pub struct OpenLink {
    /// The link's ID.
    pub link: LinkId,
    pub(crate) outbox: Arc<Outbox>,
    /// Dropped when the link is down.
    pub(crate) alive: watch::Sender<()>,
}

impl<T> Hub<T> {
    /// Creates an empty hub and the receiver for its events.
    #[must_use]
    pub fn new(settings: LinkSettings) -> (Self, Events) {
        let (inbox, events) = Inbox::new(settings.inbound_bytes);
        let hub = Self {
            settings,
            inbox,
            outstanding: Arc::default(),
            turned_away: AtomicU64::new(0),
            invalid: AtomicU64::new(0),
            leaving: AtomicBool::new(false),
            links: Mutex::default(),
            last_link: AtomicU64::new(0),
        };
        (hub, events)
    }

    fn links(&self) -> MutexGuard<'_, HashMap<LinkId, Entry<T>>> {
        // The map is never left half-updated, so poisoning is harmless.
        self.links.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the counters of unsent and dropped frames across all links.
    #[must_use]
    pub fn outstanding(&self) -> &Arc<Outstanding> {
        &self.outstanding
    }

    /// Sends an event to the core, waiting for queue capacity if necessary.
    ///
    /// # Errors
    ///
    /// Returns [`Stopped`] if the transport has been dropped.
    pub async fn notify(&self, event: Event) -> Result<(), Stopped> {
        self.inbox.notify(event).await
    }

    /// Sends an event to the core, or drops it if the queue is full.
    ///
    /// Use this for events that unauthenticated peers can trigger.
    pub fn try_notify(&self, event: Event) {
        self.inbox.try_notify(event);
    }

    /// Waits until the transport is dropped.
    pub async fn stopped(&self) {
        self.inbox.stopped().await;
    }

    /// Returns `true` if the node is leaving or the transport has been dropped. No new links should be made then.
    #[must_use]
    pub fn is_leaving(&self) -> bool {
        self.leaving.load(Ordering::Relaxed) || self.inbox.is_stopped()
    }

    /// Returns `true` if the link limit has been reached.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.links().len() >= self.settings.max_links
    }

    /// Registers a link, or returns `None` if the link limit has been reached.
    pub fn enter(&self, connection: Nonce, about: T) -> Option<OpenLink> {
        let mut links = self.links();
        if links.len() >= self.settings.max_links {
            return None;
        }
        let link = LinkId(self.last_link.fetch_add(1, Ordering::Relaxed) + 1);
        let outbox = Arc::new(Outbox::new(&self.settings, &self.outstanding));
        let (sender, alive) = watch::channel(());
        links.insert(link, Entry { outbox: Arc::clone(&outbox), connection, about, alive });
        Some(OpenLink { link, outbox, alive: sender })
    }

    /// Unregisters a link that has gone down.
    pub(crate) fn leave(&self, link: LinkId) {
        self.links().remove(&link);
    }

    /// Returns the link with the given connection ID.
    #[must_use]
    pub fn link_of(&self, connection: &Nonce) -> Option<LinkId> {
        self.links().iter().find(|(_, entry)| entry.connection == *connection).map(|(link, _)| *link)
    }

    /// Returns the link that was kept, if `of` is the end of a duplicate.
    ///
    /// If the peer chose the link to keep, it is returned only while it is up.
    #[must_use]
    pub fn kept_instead(&self, of: &LinkEnd) -> Option<LinkId> {
        match of {
            LinkEnd::ClosedHere(CloseReason::Duplicate { kept }) => Some(*kept),
            of => of.kept_there().and_then(|connection| self.link_of(&connection)),
        }
    }

    /// Returns the links whose transport data satisfies `is_wanted`.
    pub fn find(&self, is_wanted: impl Fn(&T) -> bool) -> Vec<LinkId> {
        self.links().iter().filter(|(_, entry)| is_wanted(&entry.about)).map(|(link, _)| *link).collect()
    }

    /// Reads a link's transport data, unless the link is down.
    pub fn about<R>(&self, link: LinkId, read: impl FnOnce(&T) -> R) -> Option<R> {
        self.links().get(&link).map(|entry| read(&entry.about))
    }

    /// Waits until `link` is down.
    pub async fn until_down(&self, link: LinkId) {
        let alive = self.links().get(&link).map(|entry| entry.alive.clone());
        if let Some(mut alive) = alive {
            while alive.changed().await.is_ok() {}
        }
    }

    fn outbox(&self, link: LinkId) -> Option<Arc<Outbox>> {
        self.links().get(&link).map(|entry| Arc::clone(&entry.outbox))
    }

    /// Queues a frame. The frame is dropped if the link is down, its queue is full or the frame is too large.
    pub fn send(&self, link: LinkId, frame: Vec<u8>) {
        let Some(outbox) = self.outbox(link) else { return };
        let why = if frame.len() > self.settings.max_frame {
            "it exceeds the size limit"
        } else if !outbox.push(frame) {
            "the peer is too slow and the send queue is full"
        } else {
            return;
        };
        let count = self.outstanding.drop_one();
        if is_worth_logging(count) {
            tracing::warn!(link = link.0, count, "dropped a frame: {why}");
        }
    }

    /// Starts closing a link. [`CloseReason::Leaving`] also marks the whole hub as leaving.
    pub fn close(&self, link: LinkId, closing: CloseReason) {
        if closing == CloseReason::Leaving {
            self.leaving.store(true, Ordering::Relaxed);
        }
        if let Some(outbox) = self.outbox(link) {
            outbox.close(closing);
        }
    }

    /// The goodbye for a link that the core closes.
    #[must_use]
    pub(crate) fn goodbye(&self, closing: &CloseReason) -> Goodbye {
        let kept = match closing {
            CloseReason::Duplicate { kept } => self.links().get(kept).map(|entry| entry.connection),
            _ => None,
        };
        Goodbye::closing(closing, kept)
    }

    /// Logs, with rate limiting, that a link is closed for invalid input. Otherwise it would reconnect without a trace.
    pub(crate) fn log_invalid(&self, link: LinkId, reason: &str) {
        let count = self.invalid.fetch_add(1, Ordering::Relaxed) + 1;
        if is_worth_logging(count) {
            tracing::warn!(link = link.0, reason, count, "closing a link");
        }
    }

    /// Counts a refused incoming connection and logs it, with rate limiting.
    pub fn count_turned_away(&self, from: &str, reason: &str) {
        let count = self.turned_away.fetch_add(1, Ordering::Relaxed) + 1;
        if is_worth_logging(count) {
            tracing::warn!(from, reason, count, "refused a connection");
        }
    }

    /// Counts and logs a refused incoming connection, and notifies the core if the event queue has capacity.
    pub fn turned_away(&self, from: &str, reason: &str) {
        self.count_turned_away(from, reason);
        let reason = format!("{from}: {reason}");
        self.try_notify(Event::Unreachable { address: String::new(), reason, refused: true });
    }
}

/// Whether to log the `n`th occurrence of a potentially frequent event.
fn is_worth_logging(n: u64) -> bool {
    n < 4 || n.is_power_of_two()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_happens_often_is_logged_ever_more_rarely() {
        let logged: Vec<u64> = (1..=20).filter(|n| is_worth_logging(*n)).collect();
        assert_eq!(logged, [1, 2, 3, 4, 8, 16]);
    }

    #[test]
    fn links_are_bounded_and_found_by_their_connection_while_they_are_up() {
        let (hub, _events) = Hub::new(LinkSettings { max_links: 2, ..LinkSettings::default() });
        let first = hub.enter([1; 32], "a").unwrap().link;
        let second = hub.enter([2; 32], "b").unwrap().link;
        assert!(hub.is_full() && hub.enter([3; 32], "c").is_none());
        assert_eq!((hub.link_of(&[1; 32]), hub.link_of(&[3; 32])), (Some(first), None));
        assert_eq!(hub.find(|name| *name == "b"), [second]);
        let duplicate = CloseReason::Duplicate { kept: second };
        let goodbye = hub.goodbye(&duplicate);
        let there = LinkEnd::ClosedThere(Some(goodbye.code), goodbye.reason);
        assert_eq!(hub.kept_instead(&there), Some(second));
        assert_eq!(hub.kept_instead(&LinkEnd::ClosedHere(duplicate)), Some(second));
        hub.leave(second);
        assert_eq!(hub.kept_instead(&there), None);
        assert!(hub.enter([3; 32], "c").is_some_and(|open| open.link != second));
    }
}
