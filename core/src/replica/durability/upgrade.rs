//! Whether all seats support swaps (`docs/internals/protocol.md#enabling-swaps`).
//!
//! Safety does not depend on the answer. It only keeps a swap from locking out a seat that is not upgraded yet.

use std::time::Duration;

use crate::replica::compat::swaps_unsupported;
use crate::replica::peers::{Membership, Peers};
use crate::replica::runtime::Context;
use crate::sorted::Gather;
use crate::types::{Error, Seat, StoreId};

/// How long requests wait for a seat that this one has never met, as happens just after the bootstrap.
const CONNECT_WAIT: Duration = Duration::from_secs(1);

/// What this store knows about the releases of the others.
#[derive(Clone, Default)]
pub(crate) struct Upgrade {
    /// The stores that supported swaps when they were last linked. It is stored, so they count while they are down.
    upgraded: Vec<StoreId>,
    is_dirty: bool,
    /// The stores that did not.
    outdated: Vec<StoreId>,
    /// A store that is in neither list, and when the wait for it ends.
    awaited: Option<(StoreId, Duration)>,
}

impl Upgrade {
    pub(super) fn load(&mut self, upgraded: Vec<StoreId>) {
        self.upgraded = upgraded;
    }

    /// The upgraded stores, if they have changed since they were last in a batch.
    pub(super) fn take_dirty(&mut self) -> Option<&Vec<StoreId>> {
        std::mem::take(&mut self.is_dirty).then_some(&self.upgraded)
    }

    /// Records the releases of the linked seats, and forgets stores that are neither linked nor in the roster.
    pub(crate) fn review(&mut self, cx: &Context, membership: &Membership, peers: &Peers) {
        let links = peers.seat_links().into_iter();
        let linked =
            links.filter_map(|link| Some((peers.hello(link)?.claim?.store, cx.lacks_swaps(link)))).gather();
        let is_absent_holder = |store: &StoreId| {
            holders(membership).any(|(_, holder)| holder == *store)
                && linked.iter().all(|(other, _)| other != store)
        };
        self.upgraded.retain(is_absent_holder);
        self.outdated.retain(is_absent_holder);
        for (store, is_outdated) in linked {
            if is_outdated { &mut self.outdated } else { &mut self.upgraded }.push(store);
        }
        self.is_dirty = true;
    }

    /// Whether swaps may be enabled, or `None` if it is too early to tell.
    pub(crate) fn verdict(
        &mut self,
        cx: &Context,
        membership: &Membership,
        peers: &Peers,
    ) -> Option<Result<(), Error>> {
        let electorate = peers.electorate();
        if !electorate.may_vote() || !electorate.has_quorum() {
            return None;
        }
        if let Some((seat, _)) = holders(membership).find(|(_, store)| self.outdated.contains(store)) {
            return Some(Err(swaps_unsupported(&format!("{seat} runs an older release"))));
        }
        let is_unknown =
            |(_, store): &(Seat, StoreId)| *store != cx.me.store && !self.upgraded.contains(store);
        let Some((seat, store)) = holders(membership).find(is_unknown) else {
            // An older store that has just lost its seat may still be needed for the state transfer.
            return membership.previous().is_none().then_some(Ok(()));
        };
        self.awaited.take_if(|(awaited, _)| *awaited != store);
        let (_, until) = *self.awaited.get_or_insert((store, cx.after(CONNECT_WAIT)));
        (cx.now >= until)
            .then(|| Err(swaps_unsupported(&format!("{seat} is down and its release is unknown"))))
    }
}

fn holders(membership: &Membership) -> impl Iterator<Item = (Seat, StoreId)> {
    Seat::all(membership.seats()).filter_map(|seat| Some((seat, membership.roster().holder(seat)?)))
}
