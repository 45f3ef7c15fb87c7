//! Opening sessions.

use std::future::IntoFuture;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures::channel::oneshot;

use super::Session;
use super::renewal::{Purpose, Renewal};
use super::role::{OnDrop, Role};
use crate::api::call::{BoxFuture, Caller, due_method, timeout_method};
use crate::api::{IntoValue, Shared};
use crate::driver::Command;
use crate::types::{Effect, Error, SessionId, Value};

/// The node's own session, opened on first use.
#[derive(Default)]
pub(in crate::api) struct OwnSession(Mutex<Option<SessionId>>);

impl OwnSession {
    /// Returns the current session, first replacing it with `opened` if it is missing or has ended. This is atomic, so
    /// concurrent callers get the same session.
    pub(in crate::api) fn settle(
        &self,
        opened: Option<SessionId>,
        has_ended: impl FnOnce(SessionId) -> bool,
    ) -> Option<SessionId> {
        let mut own = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if own.is_none_or(has_ended) {
            *own = opened;
        }
        *own
    }
}

/// A call that opens a session. Created by [`Cluster::open_session`](crate::Cluster::open_session) and
/// [`Cluster::session`](crate::Cluster::session).
#[must_use = "a session is not opened until this is awaited"]
pub struct OpenSession {
    caller: Caller,
    /// Whether to return the node's own session instead of a new one.
    own: bool,
    ttl: Option<Duration>,
    label: Option<Result<Value, Error>>,
}

impl OpenSession {
    pub(in crate::api) fn new(caller: Caller, own: bool) -> Self {
        Self { caller, own, ttl: None, label: None }
    }

    timeout_method!(caller);
    due_method!(caller);

    /// Opens a session that the cluster holds for `ttl` after each renewal, whatever happens to this node.
    ///
    /// The TTL is from 1 second to 24 hours. The node renews the session three times per TTL while the [`Session`]
    /// exists, and any node can [renew](crate::Cluster::renew_session) it by its ID. It is suspended once a TTL has
    /// passed since the last successful renewal was sent, and a healthy cluster ends it within a second of that.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl = Some(ttl);
        self
    }

    /// Stores a value of up to 16 KiB with a TTL session, for [`session_info`](crate::Cluster::session_info).
    pub fn label(mut self, label: impl IntoValue) -> Self {
        self.label = Some(label.into_value());
        self
    }

    async fn run(self) -> Result<Session, Error> {
        let call = self.caller.begin();
        match (self.ttl, self.label.transpose()?) {
            (None, None) => {}
            (None, Some(_)) => return Err(Error::invalid("only a session with a TTL can have a label")),
            (Some(_), _) if self.own => {
                return Err(Error::invalid("the node's own session cannot have a TTL: open a new session"));
            }
            (Some(ttl), label) => {
                return Ok(Session::renewing(
                    &call.cluster,
                    Box::pin(Renewal::open(&call, ttl, label, Purpose::Any)).await?,
                    OnDrop::End,
                ));
            }
        }
        let shared = &call.cluster.shared;
        let session = |id, on_drop| Session::new(&call.cluster, id, Role::Connected, on_drop);
        let settle = |opened| shared.own_session.settle(opened, |id| shared.published.session(id.n).ended);
        if let Some(id) = self.own.then(|| settle(None)).flatten() {
            return Ok(session(id, OnDrop::Keep));
        }
        let (id, (reply, answer)) = (shared.next_call(), oneshot::channel());
        shared.send(Command::OpenSession { call: id, due: call.due, reply })?;
        let mut answer = Opening { shared, answer };
        let opened =
            shared.answer(id, &mut answer.answer).await?.map_err(|error| error.with_effect(Effect::None))?;
        let opened = session(opened, OnDrop::End);
        if !self.own {
            return Ok(opened);
        }
        match settle(Some(opened.id())) {
            // Another call was faster; this call's session is dropped.
            Some(id) if id != opened.id() => Ok(session(id, OnDrop::Keep)),
            _ => Ok(session(opened.detach(), OnDrop::Keep)),
        }
    }
}

/// Closes the new session if the call's future is dropped before it receives the reply.
struct Opening<'a> {
    shared: &'a Shared,
    answer: oneshot::Receiver<Result<SessionId, Error>>,
}

impl Drop for Opening<'_> {
    fn drop(&mut self) {
        // From here on the driver fails to send the answer, and closes the session itself.
        self.answer.close();
        if let Ok(Some(Ok(session))) = self.answer.try_recv() {
            self.shared.send(Command::CloseSession { n: session.n }).ok();
        }
    }
}

impl IntoFuture for OpenSession {
    type Output = Result<Session, Error>;
    type IntoFuture = BoxFuture<Session>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}
