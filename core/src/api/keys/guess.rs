//! The entry that a set or an update tries to replace without reading it first. If it is outdated, the swap loses.
//!
//! It comes from a seat, never from an observer's memory: a swap of an entry that was erased long ago cannot always
//! learn that it has lost.
// See `docs/internals/protocol.md#guessed-versions`.

use std::sync::{Mutex, PoisonError};

use crate::api::call::Call;
use crate::api::found::Found;
use crate::sorted::Table;
use crate::types::{Error, KeyId};
use crate::wire::Op;

/// How many keys an observer remembers, at most.
const SLOTS: u64 = 1 << 14;

/// The hashes of keys that this observer has overwritten lately, each in the slot that it selects.
#[derive(Default)]
pub(in crate::api) struct Overwritten(Mutex<Table<u64, u64>>);

impl Overwritten {
    /// Returns whether the key was known.
    fn record(&self, id: &KeyId) -> bool {
        let hash = id.fnv();
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(hash % SLOTS, hash) == Some(hash)
    }
}

impl Call {
    /// An observer asks only about keys that it has overwritten lately, or each new key would cost it a round trip.
    pub(in crate::api) async fn guess(&self, id: &KeyId) -> Result<Option<Found>, Error> {
        let shared = &self.cluster.shared;
        match self.busy_entry(id) {
            None if shared.has_seat || shared.overwritten.record(id) => self.ask_seat(id.clone()).await,
            busy => Ok(busy),
        }
    }

    /// The mutable entry that a near seat has learned.
    pub(in crate::api) async fn ask_seat(&self, id: KeyId) -> Result<Option<Found>, Error> {
        Ok(self.state(Op::Guess { id }).await?.found.filter(|found| found.revision().is_some()))
    }
}
