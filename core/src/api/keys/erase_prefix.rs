//! Erasing all keys with a prefix.

use std::future::{IntoFuture, ready};

use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt, stream};

use super::erase::latch_of;
use super::listing::{Keys, Listed};
use super::sliding::free_session;
use crate::api::Cluster;
use crate::api::call::{BoxFuture, Call, Caller, Limit, bucket_method, timeout_method};
use crate::codec::Reader;
use crate::types::{Bucket, Error};

/// The number of erases in flight.
const CONCURRENCY: usize = 64;

impl Cluster {
    /// Erases the string keys that start with `prefix`, except for those that are not erasable.
    ///
    /// This is a listing and an erase of each key, so it is **not atomic**: a key that
    /// is created meanwhile may remain. After an error some keys may be erased, and a repeat erases the rest.
    /// It finishes even if writers keep adding keys.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the prefix is empty.
    ///
    /// # Examples
    ///
    /// ```
    /// # async fn example(cluster: paxoskv_core::Cluster) -> Result<(), paxoskv_core::Error> {
    /// let report = cluster.erase_prefix("jobs/").await?;
    /// println!("erased {:?}, but not {:?}", report.erased, report.permanent);
    /// # Ok(())
    /// # }
    /// ```
    pub fn erase_prefix(&self, prefix: &str) -> ErasePrefix {
        ErasePrefix { caller: self.caller(), bucket: Ok(Bucket::default()), prefix: prefix.to_owned() }
    }
}

/// What [`Cluster::erase_prefix`] has done with one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Erasure {
    /// The key had an entry, which has now ended.
    Erased(String),
    /// The key is neither erasable nor mutable. It stays, unless it has another lease.
    Permanent(String),
}

/// The result of [`Cluster::erase_prefix`], in the order of a listing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct EraseReport {
    /// See [`Erasure::Erased`].
    pub erased: Vec<String>,
    /// See [`Erasure::Permanent`].
    pub permanent: Vec<String>,
}

impl Extend<Erasure> for EraseReport {
    fn extend<T: IntoIterator<Item = Erasure>>(&mut self, erasures: T) {
        for erasure in erasures {
            match erasure {
                Erasure::Erased(key) => self.erased.push(key),
                Erasure::Permanent(key) => self.permanent.push(key),
            }
        }
    }
}

/// An erase by prefix and its options. Created by [`Cluster::erase_prefix`].
#[must_use = "an erase does nothing until it is awaited"]
pub struct ErasePrefix {
    caller: Caller,
    bucket: Result<Bucket, Error>,
    prefix: String,
}

impl ErasePrefix {
    timeout_method!(caller);
    bucket_method!(bucket);

    /// Yields each key as it is done, instead of collecting a report. The timeout starts now.
    pub fn into_stream(self) -> BoxStream<'static, Result<Erasure, Error>> {
        let bucket = match self.prefix.as_str() {
            "" => Err(Error::invalid("the prefix is empty, which would erase every key: give a longer one")),
            _ => self.bucket,
        };
        let bucket = match bucket {
            Ok(bucket) => bucket,
            Err(error) => return stream::once(ready(Err(error))).boxed(),
        };
        let call = self.caller.begin();
        let caller = Caller { cluster: call.cluster.clone(), limit: Limit::Until(call.due) };
        let keys = Keys::new(caller, &self.prefix).bucket(bucket.name());
        let erases = keys.enumerate().map(move |(earlier, listed)| {
            erase(call.clone(), if earlier == 0 { listed } else { listed.map_err(Error::after_write) })
        });
        erases.buffered(CONCURRENCY).boxed()
    }
}

async fn erase(call: Call, listed: Result<Listed, Error>) -> Result<Erasure, Error> {
    let Listed { key, found } = listed?;
    // Decoding it with serde would add to the browser package.
    let key = Reader::new(key.cbor())
        .text()
        .map_err(|_| Error::invalid("a listed key is not a string"))?
        .to_owned();
    let Ok(latch) = latch_of(&found) else { return Ok(Erasure::Permanent(key)) };
    call.end(latch).await.map_err(Error::after_write)?;
    free_session(&call, &found).await;
    Ok(Erasure::Erased(key))
}

impl IntoFuture for ErasePrefix {
    type Output = Result<EraseReport, Error>;
    type IntoFuture = BoxFuture<EraseReport>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move { self.into_stream().try_collect().await })
    }
}
