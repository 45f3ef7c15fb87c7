//! One try of a swap, a set, an update or a conditional erase.

use super::lanes::Lane;
use crate::api::Cluster;
use crate::api::call::{Call, unexpected};
use crate::api::found::{Chosen, Found};
use crate::types::{Error, Key, KeyId, KeyVersion, Value};
use crate::wire::{Op, Outcome};

impl Call {
    /// Replaces one version of a key with a value, or with a tombstone.
    pub(super) async fn replace(
        &self,
        id: KeyId,
        expected: KeyVersion,
        value: Option<Value>,
    ) -> Result<Outcome, Error> {
        let key = (!id.is_system()).then(|| id.fnv());
        let mut lane = self.cluster.lane(key);
        let request = lane.next_request();
        let outcome = self.run(Op::Swap { id, expected, value, request, is_retry: false }).await;
        lane.lost_on = key.filter(|_| is_loss(&outcome));
        outcome
    }

    /// Erases an entry unless it has left this version. It does not report which of the two has happened.
    pub(crate) async fn erase_version(&self, id: KeyId, version: KeyVersion) -> Result<(), Error> {
        match self.replace(id, version, None).await {
            Ok(_) | Err(Error::LeaseEnded) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// One try of a set or update. The entry that a loser gets can be stale.
    pub(super) async fn revise(
        &self,
        lane: &mut Lane<'_>,
        id: &KeyId,
        base: &Found,
        value: Value,
    ) -> Result<Option<Chosen>, Error> {
        let (expected, request) = (base.version(), lane.next_request());
        let outcome = self
            .run(Op::Update { id: id.clone(), expected, value, request, is_retry: false, skipped: 0 })
            .await;
        lane.lost_on = is_loss(&outcome).then(|| id.fnv());
        swapped(id.to_key(), outcome?)
    }

    /// Returns `None` if the key is vacant.
    pub(crate) async fn swap(
        &self,
        id: KeyId,
        expected: KeyVersion,
        value: Value,
    ) -> Result<Option<Chosen>, Error> {
        self.check_value("value", &value).await?;
        swapped(id.to_key(), self.replace(id, expected, Some(value)).await?)
    }
}

impl Cluster {
    /// See [`Lanes::take`](super::lanes::Lanes::take).
    fn lane(&self, key: Option<u64>) -> Lane<'_> {
        self.shared.lanes.take(key, || self.random())
    }

    /// The lane for the tries of a set or update.
    pub(super) fn lane_for_call(&self, id: &KeyId) -> Lane<'_> {
        let mut lane = self.lane(Some(id.fnv()));
        lane.begin_call();
        lane
    }
}

pub(super) fn is_loss(swap: &Result<Outcome, Error>) -> bool {
    matches!(swap, Ok(Outcome::Value { won: false, .. } | Outcome::Absent { .. } | Outcome::Offer { .. }))
}

pub(super) fn swapped(key: Key, outcome: Outcome) -> Result<Option<Chosen>, Error> {
    match outcome {
        Outcome::Value { entry, generation, won } => Ok(Some(Chosen::new(key, entry, generation, won))),
        Outcome::Absent { .. } => Ok(None),
        other => Err(unexpected(&other)),
    }
}
