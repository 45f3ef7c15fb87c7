//! Reads with a default value.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use serde::de::DeserializeOwned;

use crate::api::call::BoxFuture;
use crate::api::{Cluster, Found, Get, IntoKey};
use crate::types::Error;

impl Cluster {
    /// Reads and decodes a key's value, returning `default` if the key is vacant.
    ///
    /// # Errors
    /// The errors of [`get`](Self::get), and [`Error::Undecodable`] if the value is not a `V`.
    pub fn get_or<V: DeserializeOwned>(&self, key: impl IntoKey, default: V) -> GetOr<V> {
        GetOr { get: Some(self.get(key)), found: None, default: Some(default) }
    }
}

/// The future of [`Cluster::get_or`].
#[must_use = "a get does nothing until it is awaited"]
pub struct GetOr<V> {
    /// Becomes `found` at the first poll.
    get: Option<Get>,
    found: Option<BoxFuture<Option<Found>>>,
    /// `None` once the future has completed.
    default: Option<V>,
}

impl<V> Unpin for GetOr<V> {}

impl<V: DeserializeOwned> Future for GetOr<V> {
    type Output = Result<V, Error>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        if let Some(get) = self.get.take() {
            self.found = Some(get.into_future());
        }
        let Some(found) = &mut self.found else { return Poll::Pending };
        let found = ready!(found.poll_unpin(cx));
        self.found = None;
        match (found?, self.default.take()) {
            (Some(found), _) => Poll::Ready(found.value()),
            (None, default) => default.map(Ok).map_or(Poll::Pending, Poll::Ready),
        }
    }
}
