//! The interface to a benchmarked system.

use std::future::Future;
use std::time::Duration;

use anyhow::{Result, bail};

/// The TTL of the session behind a leased key, and how often it is renewed in that time.
pub(crate) const TTL: Duration = Duration::from_secs(10);
pub(crate) const RENEWALS_PER_TTL: u32 = 3;

/// The version of a mutable key. A system without generations uses generation 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Version {
    pub(crate) generation: u64,
    pub(crate) revision: u64,
}

/// A system's own client, as its documentation recommends it. Callers share clones.
pub(crate) trait Client: Clone + Send + Sync + 'static {
    /// Creates a key, with the system's usual durability. It is an error if the key exists.
    fn put(&self, key: &str, value: &str) -> impl Future<Output = Result<()>> + Send;

    /// Whether a key has a value, as of now.
    fn get(&self, key: &str) -> impl Future<Output = Result<bool>> + Send;

    /// Fetches the current keys and values under a prefix, and returns their number.
    fn list(&self, _prefix: &str) -> impl Future<Output = Result<usize>> + Send {
        async { bail!("listings are not measured for this system") }
    }

    /// Like `put`, but the key is vacant once this client is gone.
    fn put_leased(&self, _key: &str, _value: &str) -> impl Future<Output = Result<()>> + Send {
        async { bail!("this system has no leases") }
    }

    /// Waits until another client's leased key expires, and puts it.
    fn take_over(&self, _key: &str) -> impl Future<Output = Result<()>> + Send {
        async { bail!("this system has no leases") }
    }

    /// Like `put`, for a key that will be swapped.
    fn put_mutable(&self, key: &str, value: &str) -> impl Future<Output = Result<Version>> + Send {
        async { self.put(key, value).await.map(|()| Version::default()) }
    }

    /// The number of requests that this client itself has hedged.
    fn hedged(&self) -> u64 {
        0
    }

    /// Replaces a value and returns its new version. It is an error if the key does not have the expected version.
    fn swap(
        &self,
        _key: &str,
        _expected: Version,
        _value: &str,
    ) -> impl Future<Output = Result<Version>> + Send {
        async { bail!("swaps are not measured for this system") }
    }
}
