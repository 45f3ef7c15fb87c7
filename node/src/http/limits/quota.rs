//! The limit on live TTL sessions that one node has opened.
//!
//! A session can expire or be closed at any node, and watching each would use up the core's request limit. So the node
//! keeps only their IDs, and reads a sample of them once the limit is reached.

use std::collections::HashSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use axum::http::StatusCode;
use futures::future::try_join_all;
use paxoskv_core::{Cluster, Error, SessionId};

use crate::http::Deadline;
use crate::http::problem::Problem;

/// The maximum number of sessions. Requests that are already in flight can exceed it.
const MOST: usize = 10_000;

/// The number of sessions read at once. If none of them has ended, nearly all others are live too.
const SAMPLE: usize = 128;

/// The sessions that this node has opened since it started, unless they are known to have ended.
#[derive(Default)]
pub(in crate::http) struct Quota {
    /// Hash order is unrelated to age, so consecutive IDs are a fair sample.
    opened: Mutex<HashSet<SessionId>>,
    /// The position of the next sample. Locked while one is read.
    cursor: tokio::sync::Mutex<usize>,
}

impl Quota {
    fn opened(&self) -> MutexGuard<'_, HashSet<SessionId>> {
        self.opened.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(in crate::http) fn add(&self, id: SessionId) {
        self.opened().insert(id);
    }

    pub(in crate::http) fn remove(&self, id: SessionId) {
        self.opened().remove(&id);
    }

    /// Checks that another session may be opened.
    pub(in crate::http) async fn check(&self, cluster: &Cluster, deadline: Deadline) -> Result<(), Problem> {
        let has_ended =
            |id| async move { Ok(cluster.session_info(id).timeout(deadline.left()).await?.is_none()) };
        if self.free_capacity(has_ended).await? {
            return Ok(());
        }
        let why = format!("this node has opened {MOST} live sessions: close some, or use another node");
        Err(Problem::new(StatusCode::TOO_MANY_REQUESTS, "Overloaded", why))
    }

    async fn free_capacity<F>(&self, has_ended: impl Fn(SessionId) -> F) -> Result<bool, Error>
    where
        F: Future<Output = Result<bool, Error>>,
    {
        let mut cursor = self.cursor.lock().await;
        while self.opened().len() >= MOST {
            let sample: Vec<_> = self.opened().iter().cycle().skip(*cursor).take(SAMPLE).copied().collect();
            *cursor = (*cursor + SAMPLE) % MOST;
            let ended = try_join_all(sample.iter().copied().map(&has_ended)).await?;
            if !ended.contains(&true) {
                return Ok(false);
            }
            sample.into_iter().zip(ended).filter(|(_, ended)| *ended).for_each(|(id, _)| self.remove(id));
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    /// Opens up to 30,000 sessions, of which the first `live` never end. Returns how many were admitted.
    fn admitted(live: u64) -> u64 {
        let (quota, first) = (Quota::default(), format!("{:032}.0.0", 1).parse::<SessionId>().unwrap());
        let has_ended = |id: SessionId| std::future::ready(Ok(id.n >= live));
        for n in 0..30_000 {
            if !quota.free_capacity(has_ended).now_or_never().unwrap().unwrap() {
                return n;
            }
            quota.add(SessionId { n, ..first });
            assert!(quota.opened().len() <= MOST);
        }
        30_000
    }

    #[test]
    fn only_live_sessions_count_towards_the_limit() {
        assert_eq!([0, 5_000, u64::MAX].map(admitted), [30_000, 30_000, 10_000]);
    }
}
