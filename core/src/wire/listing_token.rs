//! What a seat needs to continue a listing.
//!
//! It travels as the `synced` of [`Outcome::List`](super::Outcome::List). Clients route by its node
//! and return it unchanged, and any process but its issuer syncs again. So only the issuer reads its boot number.

use crate::types::Incarnation;

/// The moment after which a listing omits new keys. Each process numbers these from 1.
#[derive(Clone, Copy)]
pub(crate) struct Cutoff(pub(crate) u32);

/// See the [module](self).
#[derive(Clone, Copy)]
pub(crate) struct ListingToken {
    /// A listing gets one when it needs a second page.
    pub(crate) cutoff: Option<Cutoff>,
}

impl ListingToken {
    pub(crate) fn to_wire(self, issuer: Incarnation) -> Incarnation {
        let cutoff = self.cutoff.map_or(0, |cutoff| u64::from(cutoff.0));
        Incarnation { boot: issuer.boot ^ (cutoff << 32), ..issuer }
    }

    /// Returns `None` if another process has issued the token.
    pub(crate) fn from_wire(synced: Incarnation, me: Incarnation) -> Option<Self> {
        let cutoff = ((synced.boot ^ me.boot) >> 32) as u32;
        let token = Self { cutoff: (cutoff > 0).then_some(Cutoff(cutoff)) };
        (token.to_wire(me) == synced).then_some(token)
    }
}
