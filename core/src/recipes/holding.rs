//! Locks, offices and names are held by virtue of a session.

use std::future::IntoFuture;
use std::sync::{Mutex, PoisonError};

use futures::StreamExt;
use futures::future::{Either, select};

use crate::api::{Chosen, Cluster, Messages, Put, Session};
use crate::driver::Deadline;
use crate::types::{Effect, Error, Generation, Grant, Loss, SessionId, SessionState};

/// Something that is held by virtue of a session of its own, until it is released, dropped or lost. A
/// [`LockGuard`](super::LockGuard), a [`Leadership`](super::Leadership) and a
/// [`NameRegistration`](super::NameRegistration) can each be made into one.
#[derive(Debug)]
#[must_use = "what is dropped is not held"]
pub struct Holding {
    session: Session,
    grant: Grant,
    token: Generation,
}

impl Holding {
    pub(super) fn new(session: Session, grant: Grant, token: Generation) -> Self {
        Self { session, grant, token }
    }

    /// Holds by a session from now on, for a recipe of one's own, which has its own fencing tokens. `None` where the session is suspended, or
    /// has ended.
    pub fn by(session: Session) -> Option<Self> {
        Grant::new(session.state()).map(|grant| Self::new(session, grant, Generation(0)))
    }

    /// The same with another fencing token.
    pub(super) fn with_token(self, token: Generation) -> Self {
        Self { token, ..self }
    }

    /// The fencing token: higher for each holder.
    pub fn token(&self) -> Generation {
        self.token
    }

    /// The session that this is bound to.
    pub fn session(&self) -> &Session {
        &self.session
    }

    /// Whether it is still held, as far as this node can know. True never longer than until it may be lost, also where
    /// the node's driver was not run for a while; but a lock can be [stolen](crate::recipes::Lock::steal).
    pub fn is_held(&self) -> bool {
        self.grant.loss(self.session.state()).is_none()
    }

    /// Resolves when it is lost: with [`Loss::Suspended`] before anybody else can be granted it, or with
    /// [`Loss::Ended`]. A loss is final, also where the session comes back.
    pub fn lost(&self) -> impl Future<Output = Loss> + use<> {
        let grant = self.grant;
        self.session.until(move |state| grant.loss(state))
    }

    /// The messages to its session, until it is released or lost.
    pub fn messages(&self) -> Messages {
        Box::pin(self.session.messages().take_until(self.lost()))
    }

    /// Gives it up; resolves when that is decided. To drop it has the same effect, some time later.
    ///
    /// # Errors
    /// [`Error::Closed`] where the node has left.
    pub async fn release(self) -> Result<(), Error> {
        self.session.close().await
    }

    /// Gives it up as a step of another call.
    pub(super) async fn close_until(self, due: Deadline) -> Result<(), Error> {
        self.session.close_until(due).await
    }
}

/// A kind of holding: a type of its own for each, so that a lock cannot be given for an office.
macro_rules! holding {
    ($(#[$doc:meta])* $name:ident, $what:literal) => {
        $(#[$doc])*
        #[derive(Debug)]
        #[must_use = "what is dropped is not held"]
        pub struct $name(pub(crate) $crate::recipes::Holding);

        impl $name {
            #[doc = concat!("The fencing token: higher for each holder of ", $what, ".")]
            pub fn token(&self) -> $crate::types::Generation {
                self.0.token()
            }

            #[doc = concat!("The session that ", $what, " is bound to.")]
            pub fn session(&self) -> &$crate::api::Session {
                self.0.session()
            }

            #[doc = concat!("Whether ", $what, " is still held, as far as this node can know, by the clock of its timer.")]
            /// True never longer than until it may be lost, also where the node's driver was not run for a while.
            pub fn is_held(&self) -> bool {
                self.0.is_held()
            }

            #[doc = concat!("Resolves when ", $what, " is lost:")]
            /// with [`Loss::Suspended`](crate::Loss::Suspended) before anybody else can be granted it, or with
            /// [`Loss::Ended`](crate::Loss::Ended). A loss is final, also where the session comes back.
            pub async fn lost(&self) -> $crate::types::Loss {
                self.0.lost().await
            }

            #[doc = concat!("The messages to the session of ", $what, ", until that is released or lost.")]
            pub fn messages(&self) -> $crate::api::Messages {
                self.0.messages()
            }

            #[doc = concat!("Gives ", $what, " up; resolves when that is decided.")]
            /// To drop it has the same effect, some time later.
            ///
            /// # Errors
            /// [`Error::Closed`](crate::Error::Closed) where the node has left.
            pub async fn release(self) -> Result<(), $crate::types::Error> {
                self.0.release().await
            }
        }

        impl From<$name> for $crate::recipes::Holding {
            fn from(this: $name) -> Self {
                this.0
            }
        }
    };
}

pub(super) use holding;

/// The outcome of a try to be granted something.
pub(super) enum Try {
    Granted(Holding),
    /// Another has it.
    Taken(Chosen),
    /// The own session did not last.
    Interrupted,
}

/// The outcome of a try whose put has come back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Granted,
    Taken,
    Interrupted,
}

/// Decides what a put grants, by how the session is after it: a node that was suspended in between may have been
/// suspected by a quorum, so another may have been granted the same since, and the put's
/// win may be older than that.
fn verdict(grant: Grant, after: SessionState, won: bool) -> Verdict {
    match grant.loss(after) {
        Some(_) => Verdict::Interrupted,
        None if won => Verdict::Granted,
        None => Verdict::Taken,
    }
}

/// The session by which something is to be held, once that is open.
pub(super) type Opened = Mutex<Option<SessionId>>;

/// Tries to be granted what a put stands for, with a session of its own, until then.
pub(super) async fn try_for(
    cluster: &Cluster,
    due: Deadline,
    opened: &Opened,
    put: Put,
) -> Result<Try, Error> {
    let session = cluster.open_session().due(due).await?;
    let Some(grant) = Grant::new(session.state()) else { return Ok(Try::Interrupted) };
    *opened.lock().unwrap_or_else(PoisonError::into_inner) = Some(session.id());
    let put = put.bound_to(&session).due(due);
    #[cfg(test)]
    if !checks_before_grant() {
        let chosen = put.await?;
        let Some(grant) = Grant::new(session.state()) else { return Ok(Try::Interrupted) };
        return Ok(Try::Granted(Holding { session, grant, token: chosen.generation() }));
    }
    let Some(chosen) = put_unless_lost(&session, grant, put).await? else { return Ok(Try::Interrupted) };
    Ok(match verdict(grant, session.state(), chosen.won()) {
        Verdict::Granted => Try::Granted(Holding { session, grant, token: chosen.generation() }),
        Verdict::Taken => Try::Taken(chosen),
        Verdict::Interrupted => Try::Interrupted,
    })
}

/// Awaits a put for as long as the grant is not lost.
pub(super) async fn put_unless_lost(
    session: &Session,
    grant: Grant,
    put: Put,
) -> Result<Option<Chosen>, Error> {
    let lost = std::pin::pin!(session.until(move |state| grant.loss(state)));
    match select(put.into_future(), lost).await {
        Either::Left((Err(Error::LeaseEnded), _)) | Either::Right(_) => Ok(None),
        // Nothing comes of it any more: the session is dropped with the call.
        Either::Left((Err(error), _)) => Err(error.with_effect(Effect::None)),
        Either::Left((Ok(chosen), _)) => Ok(Some(chosen)),
    }
}

/// Tries until the own session lasts. With a put that waits for its turn it is granted then, or taken for ever.
pub(super) async fn wait_for(
    cluster: &Cluster,
    due: Deadline,
    opened: &Opened,
    put: Put,
) -> Result<Try, Error> {
    loop {
        match try_for(cluster, due, opened, put.clone()).await? {
            Try::Interrupted => {}
            other => return Ok(other),
        }
    }
}

#[cfg(test)]
thread_local! {
    /// Taken out by the test that shows what this rule is for.
    pub(super) static CHECKS_BEFORE_GRANT: std::cell::Cell<bool> = const { std::cell::Cell::new(true) };
}

#[cfg(test)]
fn checks_before_grant() -> bool {
    CHECKS_BEFORE_GRANT.get()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_win_counts_where_the_session_was_not_suspended_meanwhile() {
        let good = SessionState::default();
        let grant = Grant::new(good).unwrap();
        assert_eq!(verdict(grant, good, true), Verdict::Granted);
        assert_eq!(verdict(grant, good, false), Verdict::Taken);
        let suspended = SessionState { suspended: true, suspensions: 1, ended: false };
        let resumed = SessionState { suspended: false, ..suspended };
        let ended = SessionState { ended: true, ..good };
        for after in [suspended, resumed, ended] {
            assert_eq!(verdict(grant, after, true), Verdict::Interrupted, "{after:?}");
        }
    }
}
