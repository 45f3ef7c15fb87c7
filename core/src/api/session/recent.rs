//! Lets a remote client's requests share a renewal.
//!
//! An HTTP request counts as a renewal. One that queues needs none of its own if its node sent a successful one within
//! half of the margin that seats add to the TTL.
// See `docs/internals/protocol.md#claims-in-ttl-sessions`.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::api::call::Call;
use crate::rules::Rules;
use crate::timer::Moment;
use crate::types::{Error, SessionId, SessionInfo};

/// Keeps the search short. A session that is left out is renewed each time.
const MAX_SESSIONS: usize = 1024;

/// The renewals that this node has just made for requests.
#[derive(Default)]
pub(in crate::api) struct Recent(Mutex<Vec<Renewed>>);

struct Renewed {
    session: SessionId,
    ttl: Duration,
    /// The session outlasts a request by its TTL if that arrives before this moment.
    covers_until: Moment,
}

impl Call {
    fn recent(&self) -> MutexGuard<'_, Vec<Renewed>> {
        self.cluster.shared.recent.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The session's TTL, if it cannot expire within that time from now. It may have been closed.
    pub(crate) fn just_renewed(&self, session: SessionId) -> Option<Duration> {
        let now = self.cluster.shared.published.moment();
        let covers = |renewed: &&Renewed| renewed.session == session && now.is_before(renewed.covers_until);
        self.recent().iter().find(covers).map(|renewed| renewed.ttl)
    }

    /// Renews the session for this request and for those that follow within half of the seats' margin.
    pub(crate) async fn renew_for_requests(&self, session: SessionId) -> Result<Duration, Error> {
        let sent = self.cluster.shared.published.moment();
        let ttl = self.cluster.renew_session(session).due(self.due).await?;
        let mut recent = self.recent();
        recent.retain(|renewed| sent.is_before(renewed.covers_until));
        if recent.len() < MAX_SESSIONS {
            let parts = if Rules::of_thread().shared_renewals_keep_a_margin() { 2 } else { 1 };
            recent.push(Renewed { session, ttl, covers_until: sent.after(SessionInfo::margin(ttl) / parts) });
        }
        Ok(ttl)
    }
}
