//! Helpers for transport tests.
#![allow(clippy::expect_used, reason = "test helpers panic on failure")]

use std::future::poll_fn;
use std::time::Duration;

use paxoskv_core::Transport;
use paxoskv_core::transport::{Event, LinkId};

use crate::runtime::timeout;
use crate::secret::Secret;
use crate::settings::LinkSettings;

/// The timeout for any single wait in a test.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// Creates a secret from `text`.
///
/// # Panics
///
/// Panics if `text` is empty.
#[must_use]
pub fn secret(text: &str) -> Option<Secret> {
    Some(Secret::new(text.as_bytes()).expect("a secret"))
}

/// Returns settings with short redial delays.
#[must_use]
pub fn quick_retries() -> LinkSettings {
    LinkSettings {
        backoff_start: Duration::from_millis(10),
        backoff_cap: Duration::from_millis(100),
        refused_pause: Duration::from_millis(100),
        ..LinkSettings::default()
    }
}

/// Wraps a transport so that a test can await its events.
#[derive(Debug)]
pub struct Observed<T> {
    /// The transport under test.
    pub transport: T,
}

impl<T: Transport> Observed<T> {
    /// Waits for the next event.
    ///
    /// # Panics
    ///
    /// Panics if no event arrives within [`PATIENCE`].
    pub async fn event(&mut self) -> Event {
        let next = poll_fn(|cx| self.transport.poll_event(cx));
        timeout(PATIENCE, next).await.expect("timed out waiting for an event")
    }

    /// Discards events until `wanted` returns `Some`, and returns that value.
    pub async fn until<F>(&mut self, mut wanted: impl FnMut(&Event) -> Option<F>) -> F {
        loop {
            let event = self.event().await;
            if let Some(found) = wanted(&event) {
                return found;
            }
        }
    }

    /// Waits for the next link to come up.
    pub async fn up(&mut self) -> LinkId {
        self.until(|event| match event {
            Event::Up { link, .. } => Some(*link),
            _ => None,
        })
        .await
    }

    /// Waits for the link `of` to go down, and returns the reason.
    pub async fn down(&mut self, of: LinkId) -> String {
        self.until(|event| match event {
            Event::Down { link, reason, .. } if *link == of => Some(reason.clone()),
            _ => None,
        })
        .await
    }

    /// Waits for the next frame.
    pub async fn frame(&mut self) -> (LinkId, Vec<u8>) {
        self.until(|event| match event {
            Event::Frame { link, bytes } => Some((*link, bytes.clone())),
            _ => None,
        })
        .await
    }

    /// Waits for the next refusal, and returns its address and reason.
    pub async fn refusal(&mut self) -> (String, String) {
        self.unreached(true).await
    }

    /// Waits for the next connection failure that is not a refusal, and returns its address and reason.
    pub async fn unreachable(&mut self) -> (String, String) {
        self.unreached(false).await
    }

    async fn unreached(&mut self, by_refusal: bool) -> (String, String) {
        self.until(|event| match event {
            Event::Unreachable { address, reason, refused } if *refused == by_refusal => {
                Some((address.clone(), reason.clone()))
            }
            _ => None,
        })
        .await
    }

    /// Flushes the transport.
    ///
    /// # Panics
    ///
    /// Panics if flushing takes longer than [`PATIENCE`].
    pub async fn flush(&mut self) {
        timeout(PATIENCE, poll_fn(|cx| self.transport.poll_flush(cx))).await.expect("timed out flushing");
    }

    /// Asserts that no event arrives within `time`.
    ///
    /// # Panics
    ///
    /// Panics if an event arrives.
    pub async fn nothing_for(&mut self, time: Duration) {
        let next = poll_fn(|cx| self.transport.poll_event(cx));
        if let Ok(event) = timeout(time, next).await {
            panic!("expected no event, got {event:?}");
        }
    }
}

/// Asserts that `text` contains `words`.
///
/// # Panics
///
/// Panics, showing both strings, if it does not.
pub fn assert_says(text: &str, words: &str) {
    assert!(text.contains(words), "{text:?} does not contain {words:?}");
}
