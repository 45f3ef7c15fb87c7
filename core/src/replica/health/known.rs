//! What a seat knows of each store's quota.

use crate::types::Limits;
use crate::wire::Claim;

/// What a seat knows of the quota of one opening of a store.
#[derive(Clone)]
pub(crate) struct KnownQuota {
    pub(super) claim: Claim,
    /// What the store has room for now. It equals `highest` while the store is not linked.
    pub(super) bytes: u64,
    /// The most that it has had, or would have without other programs on its disk.
    pub(super) highest: u64,
    /// Whether the store holds a seat.
    pub(super) is_member: bool,
    /// Whether the store is this one, or linked to it.
    pub(super) is_up: bool,
    /// What the store itself has last announced.
    pub(super) limits: Option<Limits>,
}

/// The known quotas, including this store's.
#[derive(Clone, Default)]
pub(crate) struct Quotas(pub(super) Vec<KnownQuota>);

impl Quotas {
    /// The index of a store's entry.
    pub(super) fn position(&self, claim: Option<Claim>) -> Option<usize> {
        self.0.iter().position(|known| Some(known.claim) == claim)
    }

    /// What a store has room for now, in bytes.
    pub(crate) fn of(&self, claim: Option<Claim>) -> Option<u64> {
        self.position(claim).map(|index| self.0[index].bytes)
    }
}
