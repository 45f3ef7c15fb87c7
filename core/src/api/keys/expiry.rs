//! When an entry expires.

use std::time::Duration;

use super::sliding::own_session;
use crate::api::call::Call;
use crate::api::session::renewal;
use crate::api::{Cluster, Found, SessionCall};
use crate::types::{Error, Lease, SessionId, SessionInfo};
use crate::wire::Op;

/// The time limits of an entry. See [`Cluster::expiry`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Expiry {
    /// Its earliest deadline, as time since the Unix epoch by the seats' clocks.
    pub deadline: Option<Duration>,
    /// How long it lasts after each renewal, which is not the time that remains. Zero if its session has ended.
    pub ttl: Option<Duration>,
}

impl Cluster {
    /// Looks up an entry's [deadline](crate::Put::expires_in), and its own [TTL](crate::Put::ttl) or its session's.
    ///
    /// A key's TTL can change, so it is read from a quorum. Without one, this returns the last that the seat knows.
    pub fn expiry(&self, found: &Found) -> SessionCall<Expiry> {
        let (leases, own) = (found.leases().to_vec(), own_session(found));
        SessionCall::new(self, move |call| async move {
            let deadlines = leases.iter().filter_map(|lease| match lease {
                Lease::Deadline { unix_ms, .. } => Some(Duration::from_millis(*unix_ms)),
                _ => None,
            });
            let mut expiry = Expiry { deadline: deadlines.min(), ttl: None };
            for lease in &leases {
                if let Some(session) = lease.session().filter(|session| session.has_ttl()) {
                    let ttl = Box::pin(ttl_of(&call, session, own == Some(session))).await?;
                    expiry.ttl = Some(expiry.ttl.map_or(ttl, |other| other.min(ttl)));
                }
            }
            Ok(expiry)
        })
    }
}

async fn ttl_of(call: &Call, session: SessionId, is_own: bool) -> Result<Duration, Error> {
    let known = call.state(Op::Peek { id: session.state_key() }).await?.found;
    let can_change = |state: &Found| is_own || state.entry().is_state_of_key_session();
    let state = match known.filter(|state| !can_change(state) || call.cluster.shared.published.lacks_quorum())
    {
        None => renewal::read(call, session).await?,
        known => known.filter(|state| state.cbor() != SessionInfo::closed().cbor()),
    };
    Ok(state.map_or(Duration::ZERO, |state| SessionInfo::of(state.entry()).ttl))
}
