//! Updates that can decline to write.

use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::swap::Update;
use crate::api::{Chosen, Cluster, Found, IntoKey, Session};
use crate::types::{Error, SessionId, Value};

impl Cluster {
    /// Like [`update`](Self::update), but `change` returns `None` to leave the key as it is.
    ///
    /// The result is that of a [`swap`](Self::swap). If `change` declined, [`Chosen::won`] is `false` and the result
    /// has the value that it saw, or is `None` for a vacant key. Only a decision on a linearizable read is final, so
    /// `change` may be called again after it has declined.
    ///
    /// # Examples
    ///
    /// ```
    /// # async fn example(cluster: paxoskv_core::Cluster) -> Result<(), paxoskv_core::Error> {
    /// let stock = cluster.update_if("stock", |stock: Option<u32>| stock?.checked_sub(1)).await?;
    /// if !stock.is_some_and(|stock| stock.won()) {
    ///     println!("sold out");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The errors of [`update`](Self::update).
    pub fn update_if<'a, T: Serialize + DeserializeOwned>(
        &self,
        key: impl IntoKey,
        mut change: impl FnMut(Option<T>) -> Option<T> + Send + 'a,
    ) -> UpdateIf<'a> {
        let declined_on = Arc::new(Mutex::new(None));
        let seen = Arc::clone(&declined_on);
        let change = move |old: Option<&Found>| {
            let Some(new) = change(old.map(Found::value).transpose()?) else {
                *seen.lock().unwrap_or_else(PoisonError::into_inner) = old.cloned();
                return Err(declined());
            };
            Value::replacing(old.map(Found::cbor), &new)
        };
        UpdateIf { update: Update::new(self, key.into_key(), Box::new(change)), declined_on }
    }
}

/// Stops the update, which returns its function's error only if that was given a linearizable read.
fn declined() -> Error {
    Error::invalid("the update's function has declined")
}

/// A conditional read-modify-write, with the options of an [`Update`]. Created by [`Cluster::update_if`].
#[must_use = "an update does nothing until it is awaited"]
pub struct UpdateIf<'a> {
    update: Update<'a>,
    /// The entry that the function has declined last.
    declined_on: Arc<Mutex<Option<Found>>>,
}

macro_rules! options_of_update {
    ($($option:ident($($argument:ident: $type:ty),*))*) => {$(
        #[doc = concat!("See [`Update::", stringify!($option), "`].")]
        pub fn $option(self, $($argument: $type),*) -> Self {
            Self { update: self.update.$option($($argument),*), ..self }
        }
    )*};
}

impl UpdateIf<'_> {
    options_of_update! {
        timeout(timeout: Duration)
        bucket(name: &str)
        bound_to(session: &Session)
        bound_to_peer(session: SessionId)
        bound_to_key(key: impl IntoKey)
        bound_to_key_in(bucket: &str, key: impl IntoKey)
        until(moment: SystemTime)
        expires_in(time: Duration)
        ttl(ttl: Duration)
        change_ttl(ttl: Duration)
    }
}

impl<'a> IntoFuture for UpdateIf<'a> {
    type Output = Result<Option<Chosen>, Error>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send + 'a>>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            match self.update.await {
                Err(error) if error == declined() => Ok(self
                    .declined_on
                    .lock()
                    .unwrap_or_else(PoisonError::into_inner)
                    .take()
                    .map(Chosen::lost)),
                written => written.map(Some),
            }
        })
    }
}
