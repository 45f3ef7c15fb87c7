//! Unique names.

use super::draining::unless_draining;
use super::holding::{Holding, holding};
use super::taking::{Otherwise, request_key};
use super::tenure::{Tenure, tenure_methods};
use crate::api::call::{BoxFuture, Caller, timeout_method};
use crate::api::{Cluster, Get, IntoValue};
use crate::types::{Error, Value};

holding! {
    /// A registered name, held until it is released, dropped or lost. Created by [`Registering::try_now`].
    NameRegistration, "the name"
}

/// A request to register a name. Created by [`Cluster::register`].
#[must_use = "a name is not registered until `try_now` is awaited"]
pub struct Registering {
    caller: Caller,
    name: String,
    tenure: Tenure,
    value: Result<Value, Error>,
}

impl Cluster {
    /// Prepares to register a name that is unique in the cluster. Call [`Registering::try_now`] to register it.
    ///
    /// `value` typically says how to reach the holder, and any node can read it with [`whereis`](Self::whereis). The
    /// name becomes free when the holder releases it or fails.
    pub fn register(&self, name: impl Into<String>, value: impl IntoValue) -> Registering {
        Registering {
            caller: self.caller(),
            name: name.into(),
            value: value.into_value(),
            tenure: Tenure::default(),
        }
    }

    /// Looks up the value that a name is registered with. Resolves to `None` if the name is free.
    pub fn whereis(&self, name: &str) -> Get {
        self.get(name).library("$name")
    }
}

impl Registering {
    timeout_method!(caller);
    tenure_methods!();

    /// Registers the name, or returns `None` if it is taken.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the value cannot be encoded as CBOR, or [`Error::TooLarge`] if it or the name is
    /// too large.
    pub async fn try_now(self) -> Result<Option<NameRegistration>, Error> {
        Ok(self.run().await?.map(NameRegistration))
    }

    fn run(self) -> BoxFuture<Option<Holding>> {
        let (cluster, name) = (self.caller.cluster.clone(), self.name.clone());
        let request = Box::pin(async move {
            let call = self.caller.begin();
            request_key(call, self.tenure, "$name", self.name, self.value?, Otherwise::GiveUp).await
        });
        unless_draining(cluster, name, request)
    }
}
