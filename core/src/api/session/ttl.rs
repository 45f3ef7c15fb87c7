//! Calls on a TTL session that any node can make, given the session's ID.

use std::future::IntoFuture;
use std::time::Duration;

use super::renewal::{Renewal, read};
use super::role::OnDrop;
use crate::api::call::{BoxFuture, Call, Caller, due_method, timeout_method};
use crate::api::{Cluster, Session};
use crate::types::{Error, SessionId, SessionInfo};

impl Cluster {
    /// Renews a [TTL session](crate::OpenSession::ttl) once, and resolves to its TTL.
    ///
    /// The session then lasts at least that long from when this call *started*, unless it is ended explicitly.
    ///
    /// # Errors
    /// [`Error::LeaseEnded`] if the session has ended, which is final, or [`Error::InvalidArgument`] if it has no TTL.
    pub fn renew_session(&self, session: SessionId) -> SessionCall<Duration> {
        SessionCall::new(
            self,
            move |call| async move { Ok(Renewal::renew(&call, session, None).await?.ttl()) },
        )
    }

    /// Renews a [TTL session](crate::OpenSession::ttl), and keeps renewing it while the returned value exists.
    ///
    /// Dropping that value does not end the session, but [`Session::close`] does.
    ///
    /// # Errors
    /// The errors of [`renew_session`](Self::renew_session).
    pub fn resume_session(&self, session: SessionId) -> SessionCall<Session> {
        SessionCall::new(self, move |call| async move {
            Ok(Session::renewing(&call.cluster, Renewal::renew(&call, session, None).await?, OnDrop::Keep))
        })
    }

    /// Reads the TTL and the label of a [TTL session](crate::OpenSession::ttl). Resolves to `None` if it has ended.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] if the session has no TTL.
    pub fn session_info(&self, session: SessionId) -> SessionCall<Option<SessionInfo>> {
        SessionCall::new(self, move |call| async move {
            Ok(read(&call, session).await?.map(|state| SessionInfo::of(state.entry())))
        })
    }
}

/// A call on a session that is named by its ID, such as [`Cluster::renew_session`].
#[must_use = "this does nothing until it is awaited"]
pub struct SessionCall<T> {
    caller: Caller,
    run: Box<dyn FnOnce(Call) -> BoxFuture<T> + Send>,
}

impl<T> SessionCall<T> {
    pub(crate) fn new<F>(cluster: &Cluster, run: impl FnOnce(Call) -> F + Send + 'static) -> Self
    where
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        Self { caller: cluster.caller(), run: Box::new(|call| Box::pin(run(call))) }
    }

    timeout_method!(caller);
    due_method!(caller);
}

impl<T: 'static> IntoFuture for SessionCall<T> {
    type Output = Result<T, Error>;
    type IntoFuture = BoxFuture<T>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move { (self.run)(self.caller.begin()).await })
    }
}
