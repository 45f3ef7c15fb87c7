//! The latches of numbered requests.
//!
//! A latch's nonce has 13 bytes of its session's nonce and 3 of the number. So any node can derive it, and a store can
//! tell from a page of such latches to which session it belongs.
// See `docs/internals/protocol.md#numbered-requests`.

use super::ended::PERISHABLE;
use super::{Error, Lease, SessionId, Span};

/// The bytes of a number. A session's nonce starts with as many that are the same for all.
const WIDTH: usize = PERISHABLE.len();

/// Identifies one request for a lock or leadership among those of a TTL session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestNumber(u32);

impl RequestNumber {
    /// Checks a number.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] unless it is below 2²⁴.
    pub fn new(number: u64) -> Result<Self, Error> {
        let number = u32::try_from(number).ok().filter(|number| number >> (8 * WIDTH) == 0);
        let why = "a request's number must be below 16,777,216: open a new session and start again";
        number.map(Self).ok_or_else(|| Error::invalid(why))
    }

    /// `None` unless the session has a TTL and a perishable nonce, and was not opened for a claim.
    pub(crate) fn latch(self, session: SessionId) -> Option<Lease> {
        let nonce = (u128::from_be_bytes(session.incarnation.node.0) | u128::from(session.n)).to_be_bytes();
        let is_fit = nonce.starts_with(&PERISHABLE) && session == SessionId::of_nonce(nonce, false);
        let nonce = (u128::from_be_bytes(nonce) << (8 * WIDTH) | u128::from(self.0)).to_be_bytes();
        is_fit.then_some(Lease::Latch { nonce })
    }
}

impl Span {
    /// The session whose numbered requests would have this page's latches. For other latches it is one that nobody has.
    pub(crate) fn session(&self) -> Option<SessionId> {
        let Lease::Latch { nonce } = self.first else { return None };
        let mut nonce = (u128::from_be_bytes(nonce) >> (8 * WIDTH)).to_be_bytes();
        nonce[..WIDTH].copy_from_slice(&PERISHABLE);
        // A page of the top level covers several sessions.
        (self.level < Self::TOP).then(|| SessionId::of_nonce(nonce, false))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{first_perishable, page_on};

    #[test]
    fn a_page_of_latches_names_its_session() {
        let nonce = (first_perishable([0xa5; 16], true) + 7).to_be_bytes();
        let session = SessionId::of_nonce(nonce, false);
        for number in [0, 1_023, 1_024, (1 << 24) - 1] {
            let latch = RequestNumber::new(number).unwrap().latch(session).unwrap();
            let sessions = [0, 1, 2].map(|level| Span::of(&page_on(level, &latch).0).unwrap().session());
            assert_eq!(sessions, [Some(session), Some(session), None]);
        }
        assert!(RequestNumber::new(1 << 24).is_err());
        for other in [SessionId::of_nonce(nonce, true), SessionId::of_nonce([0xa5; 16], false)] {
            assert_eq!(RequestNumber(1).latch(other), None);
        }
    }
}
