//! How a thief clears the gate of a [marked](super::marked) lock, so that the counter can take it.
//!
//! The entry there is a *reader*, which is erasable and about to take a place, or a *writer*. A writer holds the lock
//! once all places are vacant, and until then is a waiter.

use super::line::entry::read_slots;
use super::loss_notice::LossNotice;
use super::marked::{gate, place};
use super::stealing::{Thief, end_session, loss_notice};
use super::tenure::Tenure;
use crate::api::call::Call;
use crate::api::{Consistency, Found};
use crate::types::Error;
use crate::wire::Op;

impl<'a> Thief<'a> {
    /// Reads the holders of a lock that has a marker.
    ///
    /// The entry at the gate may have ended before the places were read. It is then never seen again, nor evicted.
    pub(super) async fn at_gate(call: &Call, tenure: &'a Tenure, name: &'a str) -> Result<Self, Error> {
        let at_gate = call.state(Op::Get { id: gate(name)? }).await?.found;
        let mut victims = sharers(call, name).await?;
        if victims.is_empty() {
            victims.extend(at_gate.filter(|found| !found.entry().is_erasable()));
        }
        let mut thief = Self::of_holders(call, tenure, victims).await?;
        thief.gate_of = Some(name);
        Ok(thief)
    }

    pub(super) async fn evict_from_gate(&self, call: &Call, name: &str, rival: &Found) -> Result<(), Error> {
        let is_foreign_writer = !rival.entry().is_erasable() && !self.is_sibling(rival);
        let Some(latch) = self.latch_of(rival).filter(|_| is_foreign_writer) else {
            return self.evict_holder(call, rival).await;
        };
        if loss_notice(call, rival).await? == LossNotice::ByClaim {
            return call.end(latch).await;
        }
        let before = sharers(call, name).await?;
        if !before.is_empty() {
            call.end(latch).await?;
            // The request was never granted if a shared holder has outlasted it. One that came later proves nothing.
            if sharers(call, name).await?.iter().any(|sharer| before.contains(sharer)) {
                return Ok(());
            }
        }
        end_session(call, rival).await
    }
}

/// The entries in a lock's places.
async fn sharers(call: &Call, name: &str) -> Result<Vec<Found>, Error> {
    let places = read_slots(call, place(name, 0)?, place(name, u64::MAX)?, Consistency::Quorum).await?;
    Ok(places.into_iter().map(|place| place.found).collect())
}
