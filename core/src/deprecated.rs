//! Deprecated aliases for names from an earlier release.
// `docs/operations/older-releases.md` lists the names that have no alias.
#![allow(deprecated)]

use std::time::Duration;

use futures::{Stream, TryStreamExt};

use crate::api::{Cluster, EncodeKey, EncodeValue, Erase, Get, IntoKey, IntoValue, Owner, Put, Watch};
use crate::recipes::{Election, Leadership, LockGuard, Registering};
use crate::settings::Settings;
use crate::types::{Bucket, Error, Key, Roster, Value};

/// Aliases at the crate's root.
pub(crate) mod root {
    use crate::types::{Bootstrap, ClusterId, Incarnation};

    #[doc(hidden)]
    #[deprecated = "use `Incarnation`"]
    pub type Life = Incarnation;

    #[doc(hidden)]
    #[deprecated = "use `Bootstrap`"]
    pub type Founding = Bootstrap;

    #[doc(hidden)]
    #[deprecated = "use `ClusterId`"]
    pub type FoundingId = ClusterId;

    #[doc(hidden)]
    #[deprecated = "use `wire`"]
    pub mod message {
        pub use crate::wire::*;

        pub type Held = crate::paxos::AcceptorState;
    }

    #[doc(hidden)]
    #[deprecated = "use `replica`"]
    pub mod node {
        pub use crate::replica::{Input, Output, Setup};
        pub use crate::types::{Grant, Loss, SessionState};

        pub type Node = crate::replica::Replica;
    }
}

/// Aliases in `transport`.
pub(crate) mod transport {
    #[doc(hidden)]
    #[deprecated = "use `CloseReason`"]
    pub type Closing = crate::transport::CloseReason;
}

/// Aliases in `recipes`.
pub(crate) mod recipes {
    #[doc(hidden)]
    #[deprecated = "use `LockGuard`, `Leadership` or `NameRegistration`"]
    pub type Held = crate::recipes::LockGuard;

    #[doc(hidden)]
    #[deprecated = "use `Registering`"]
    pub type Register = crate::recipes::Registering;
}

// For callers that pass a `Result` to `Put::bound_to_key_in`, and for the `_cbor` methods.
#[doc(hidden)]
impl IntoKey for Result<Key, Error> {}
#[doc(hidden)]
impl IntoValue for Result<Value, Error> {}

impl EncodeKey for Result<Key, Error> {
    fn into_key(self) -> Self {
        self
    }
}

impl EncodeValue for Result<Value, Error> {
    fn into_value(self) -> Self {
        self
    }
}

#[doc(hidden)]
impl Cluster {
    #[deprecated = "use `put`, which takes a `Key` and a `Value` too"]
    pub fn put_cbor(&self, key: Result<Key, Error>, value: Result<Value, Error>) -> Put {
        self.put(key, value)
    }

    #[deprecated = "use `get`, which takes a `Key` too"]
    pub fn get_cbor(&self, key: Result<Key, Error>) -> Get {
        self.get(key)
    }

    #[deprecated = "use `erase`, which takes a `Key` too"]
    pub fn erase_cbor(&self, key: Result<Key, Error>) -> Erase {
        self.erase(key)
    }

    #[deprecated = "use `owner`, which takes a `Key` too"]
    pub fn owner_cbor(&self, key: Result<Key, Error>) -> Owner {
        self.owner(key)
    }

    #[deprecated = "use `watch`, which takes a `Key` too"]
    pub fn watch_cbor(&self, key: Result<Key, Error>) -> Watch {
        self.watch(key)
    }

    #[deprecated = "use `register`, which takes a `Value` too"]
    pub fn register_cbor(&self, name: impl Into<String>, value: Result<Value, Error>) -> Registering {
        self.register(name, value)
    }

    /// The two-argument `keys`, with its item type.
    #[deprecated = "use `keys(prefix).bucket(name)`"]
    pub fn keys_in(
        &self,
        bucket: Bucket,
        prefix: &str,
    ) -> impl Stream<Item = Result<crate::wire::Listed, Error>> + Send + use<> {
        self.keys(prefix).bucket(bucket.name()).map_ok(|listed| crate::wire::Listed {
            key: listed.key,
            generation: listed.found.generation(),
            entry: listed.found.entry().clone(),
        })
    }
}

#[doc(hidden)]
impl Election {
    #[deprecated = "use `campaign(value).timeout(timeout)`"]
    pub async fn campaign_cbor(
        &self,
        value: Result<Value, Error>,
        timeout: Option<Duration>,
    ) -> Result<recipes::Held, Error> {
        let campaign = self.campaign(value);
        let Leadership(holding) = match timeout {
            Some(timeout) => campaign.timeout(timeout).await?,
            None => campaign.await?,
        };
        Ok(LockGuard(holding))
    }
}

#[doc(hidden)]
impl Settings {
    #[deprecated = "use `links_with_unauthenticated`"]
    pub fn links_with_strangers(&self) -> usize {
        self.links_with_unauthenticated()
    }
}

#[doc(hidden)]
impl Roster {
    #[deprecated = "use `empty`"]
    pub fn unfounded(cluster_size: u8) -> Self {
        Self::empty(cluster_size)
    }
}
