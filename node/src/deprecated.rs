//! The names of release c282ff8, as aliases of the current API.
// `docs/operations/older-releases.md` lists the names that have no alias.
#![allow(deprecated)]

/// Core items that remain re-exported at the crate root.
pub(crate) mod root {
    #[doc(hidden)]
    pub use paxoskv_core::{
        Ballot, CallId, Founding, FoundingId, Grant, Life, Moment, Register, Round, Seated, Seats, message,
        node, paxos, quorum,
    };

    #[cfg(feature = "_ws")]
    pub use super::native_node::NodeElection;
}

/// Aliases in `storage`.
#[cfg(feature = "disk")]
pub(crate) mod storage {
    #[doc(hidden)]
    #[deprecated = "use `LogStorage`"]
    pub type RedbStorage = crate::storage::LogStorage;
}

/// Lets a `NativeNode` be used as its `Cluster`. These methods shadow the `Cluster` methods that take other arguments.
#[cfg(feature = "_ws")]
mod native_node {
    use std::ops::Deref;
    use std::time::Duration;

    use futures::Stream;
    use paxoskv_core::recipes::{Election, Held};
    use paxoskv_core::wire::Listed;
    use paxoskv_core::{Bucket, Cluster, Error, Value, WatchPrefix};
    use serde::Serialize;

    use crate::native::NativeNode;

    #[doc(hidden)]
    impl Deref for NativeNode {
        type Target = Cluster;
        fn deref(&self) -> &Cluster {
            self.cluster()
        }
    }

    #[doc(hidden)]
    impl NativeNode {
        #[deprecated = "use `cluster().keys(prefix).bucket(name)`"]
        pub fn keys(
            &self,
            bucket: Bucket,
            prefix: &str,
        ) -> impl Stream<Item = Result<Listed, Error>> + Send + use<> {
            self.cluster().keys_in(bucket, prefix)
        }

        #[deprecated = "use `cluster().watch_prefix(prefix).bucket(name)`"]
        pub fn watch_prefix(&self, bucket: Bucket, prefix: &str) -> WatchPrefix {
            self.cluster().watch_prefix(prefix).bucket(bucket.name())
        }

        #[deprecated = "use `cluster().election(name)`"]
        pub fn election(&self, name: impl Into<String>) -> NodeElection {
            NodeElection(self.cluster().election(name))
        }
    }

    /// An election whose `campaign` takes the timeout as an argument.
    #[doc(hidden)]
    #[derive(Clone, Debug)]
    pub struct NodeElection(Election);

    impl NodeElection {
        #[deprecated = "use `cluster().election(name).campaign(value).timeout(timeout)`"]
        pub async fn campaign<V: Serialize + ?Sized>(
            &self,
            value: &V,
            timeout: Option<Duration>,
        ) -> Result<Held, Error> {
            self.0.campaign_cbor(Value::new(value), timeout).await
        }
    }

    impl Deref for NodeElection {
        type Target = Election;
        fn deref(&self) -> &Election {
            &self.0
        }
    }
}
