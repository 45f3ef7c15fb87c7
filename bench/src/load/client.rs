//! What a system has to offer so that it can be called.

use std::future::Future;

use anyhow::{Result, bail};

use super::keys::name;

/// The version of a mutable key. A system without generations uses generation 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Version {
    pub(crate) generation: u64,
    pub(crate) revision: u64,
}

/// A system's own client, as its documentation recommends it. Callers share clones.
pub(crate) trait Client: Clone + Send + Sync + 'static {
    /// Puts a value for a key that has none, and returns when that is as durable as the system makes it. It is an error
    /// if the key has a value.
    fn put(&self, key: &str, value: &str) -> impl Future<Output = Result<()>> + Send;

    /// Whether a key has a value, as of now.
    fn get(&self, key: &str) -> impl Future<Output = Result<bool>> + Send;

    /// Like `put`, but the key is vacant once this client is gone.
    fn put_leased(&self, _key: &str, _value: &str) -> impl Future<Output = Result<()>> + Send {
        async { bail!("this system has no keys that end with a client") }
    }

    /// Waits until a key is vacant that is bound to another client, and puts it.
    fn take_over(&self, _key: &str) -> impl Future<Output = Result<()>> + Send {
        async { bail!("this system has no keys that end with a client") }
    }

    /// Like `put`, for a key that will be swapped.
    fn put_mutable(&self, _key: &str, _value: &str) -> impl Future<Output = Result<Version>> + Send {
        async { bail!("swaps are not measured for this system") }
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

    /// The key of a number. Different numbers have different keys, of 16 bytes.
    fn key(&self, number: u64) -> String {
        name(number)
    }
}
