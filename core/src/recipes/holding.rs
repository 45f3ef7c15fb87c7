//! The common part of locks, leaderships and names: each is held through a session.

use std::future::IntoFuture;
use std::pin::pin;
use std::sync::{Mutex, PoisonError};

use futures::future::{Either, select};
use futures::{FutureExt, StreamExt, stream};

use super::inbox::Inbox;
use super::tenure::Tenure;
use crate::api::call::Call;
use crate::api::{Chosen, Claim, Found, Messages, Put, Session};
use crate::types::{Effect, Error, Generation, Grant, Lease, Loss, SessionId, SessionState};

/// A claim that is held through its own session until it is released, dropped or lost.
///
/// [`LockGuard`](super::LockGuard), [`Leadership`](super::Leadership) and [`NameRegistration`](super::NameRegistration)
/// all convert into this type, so that code can handle them alike.
#[derive(Debug)]
#[must_use = "dropping this releases it immediately"]
pub struct Holding {
    session: Session,
    grant: Grant,
    token: Generation,
    /// Receives messages in place of a TTL session.
    inbox: Option<Inbox>,
    /// Set once the application has this. It is dropped last, so that a drain ends only after the release has started.
    claim: Option<Claim>,
}

impl Holding {
    pub(super) fn new(session: Session, grant: Grant, token: Generation) -> Self {
        Self { session, grant, token, inbox: None, claim: None }
    }

    /// Wraps a session for use in a custom recipe. The holding is lost as soon as the session is suspended or ends.
    ///
    /// Returns `None` if the session is suspended or has ended, or if it has no TTL and was ever suspended: its end may
    /// then be under way. The [`token`](Self::token) is 0, so the recipe must provide its own fencing tokens.
    pub fn by(session: Session) -> Option<Self> {
        let (grant, claim, name) =
            (session.grant()?, Claim::new(session.cluster()), session.id().to_string());
        Some(Self::new(session, grant, Generation(0)).in_use(claim, name))
    }

    /// Makes a drain wait for this.
    pub(super) fn in_use(self, claim: Claim, name: String) -> Self {
        claim.start_use(name, self.session.grant_checker(self.grant));
        Self { claim: Some(claim), ..self }
    }

    /// Marks it as handed to the caller.
    pub(super) fn granted(mut self) -> Self {
        self.session.mark_known();
        self
    }

    pub(super) fn inbox(&mut self) -> &mut Option<Inbox> {
        &mut self.inbox
    }

    /// Returns the fencing token, which increases with each holder.
    pub fn token(&self) -> Generation {
        self.token
    }

    /// Returns the session through which this is held.
    pub fn session(&self) -> &Session {
        &self.session
    }

    /// Returns `true` if this is still held, as far as this node can know.
    ///
    /// This reads the clock, so it turns `false` in time even if the driver has not been polled. It cannot detect a
    /// [steal](crate::recipes::Lock::steal) until the node is notified.
    pub fn is_held(&self) -> bool {
        self.grant.loss(self.session.state()).is_none()
    }

    /// Waits until this is lost, and returns the reason.
    ///
    /// [`Loss::Suspended`] means that the node lost contact with a quorum, and is reported before anyone else can be
    /// granted the claim, unless the process is paused. [`Loss::Ended`] means that the session has ended. A loss is
    /// final, even if the session resumes.
    pub fn lost(&self) -> impl Future<Output = Loss> + use<> {
        let grant = self.grant;
        self.session.until(move |state| grant.loss(state))
    }

    /// Returns `true` if this is lost, or its node is [draining](crate::Cluster::drain).
    pub fn should_stop(&self) -> bool {
        self.session.cluster().is_draining() || !self.is_held()
    }

    /// Waits until [`should_stop`](Self::should_stop) is `true`.
    pub fn stopping(&self) -> impl Future<Output = ()> + use<> {
        select(self.session.cluster().draining(), self.lost()).map(drop)
    }

    /// Streams the messages sent to the session, until this is released or [should stop](Self::should_stop).
    pub fn messages(&self) -> Messages {
        let messages = self.inbox.as_ref().map_or_else(|| self.session.messages(), Inbox::messages);
        // Unlike `take_until`, this drops the inner stream at the end, which leaves later requests to the next holder.
        let until_stop =
            stream::unfold((self.stopping(), messages), |(mut stopping, mut messages)| async move {
                let Either::Right((message, _)) = select(&mut stopping, messages.next()).await else {
                    return None;
                };
                Some((message?, (stopping, messages)))
            });
        Box::pin(until_stop.fuse())
    }

    /// Releases this, and waits until the cluster has chosen the release. Dropping releases it in the background.
    ///
    /// # Errors
    /// [`Error::Closed`] if the node has left.
    pub async fn release(self) -> Result<(), Error> {
        self.claim.iter().for_each(Claim::end_use);
        let (lost, claim) = (self.lost(), self.claim);
        match select(pin!(self.session.close()), lost).await {
            Either::Left((result, _)) => result,
            Either::Right((Loss::Ended, closing)) => closing.await,
            Either::Right((Loss::Suspended, closing)) => {
                // There may be no quorum, and a drain has nothing left to wait for.
                drop(claim);
                closing.await
            }
        }
    }

    /// Drops this value without releasing the claim. See [`Session::detach`].
    pub fn detach(self) -> SessionId {
        self.session.detach()
    }
}

/// Defines a newtype around `Holding`, so that a lock cannot be passed where a leadership is expected.
macro_rules! holding {
    ($(#[$doc:meta])* $name:ident, $what:literal) => {
        $(#[$doc])*
        #[derive(Debug)]
        #[must_use = "dropping this releases it immediately"]
        pub struct $name(pub(crate) $crate::recipes::Holding);

        impl $name {
            #[doc = concat!("Returns the fencing token, which increases with each holder of ", $what, ".")]
            ///
            /// Send it with every request to the protected resource: see [fencing tokens](crate::recipes).
            pub fn token(&self) -> $crate::types::Generation {
                self.0.token()
            }

            #[doc = concat!("Returns the session through which ", $what, " is held.")]
            pub fn session(&self) -> &$crate::api::Session {
                self.0.session()
            }

            #[doc = concat!("Returns `true` if ", $what, " is still held, as far as this node can know.")]
            ///
            /// This reads the node's timer, so it turns `false` in time even if the driver has not been polled. The
            /// process can still be paused right after the check, so only the [`token`](Self::token) makes a write
            /// safe.
            pub fn is_held(&self) -> bool {
                self.0.is_held()
            }

            #[doc = concat!("Waits until ", $what, " is lost, and returns the reason.")]
            ///
            /// * [`Loss::Suspended`](crate::Loss::Suspended): the node lost contact with a quorum. This is reported
            ///   before anyone else can take over, unless the process is paused.
            /// * [`Loss::Ended`](crate::Loss::Ended): the session has ended, and there may already be a new holder.
            ///
            /// A loss is final, even if the session resumes. Stop the protected work and drop this value, so that
            /// others can take over.
            pub async fn lost(&self) -> $crate::types::Loss {
                self.0.lost().await
            }

            #[doc = concat!("Returns `true` if ", $what, " is lost, or its node is draining.")]
            ///
            /// Check this between the steps of long work, and drop this value when it is `true`. A
            /// [drain](crate::Cluster::drain) waits for that, so the current step can finish undisturbed.
            pub fn should_stop(&self) -> bool {
                self.0.should_stop()
            }

            /// Waits until [`should_stop`](Self::should_stop) is `true`.
            pub async fn stopping(&self) {
                self.0.stopping().await;
            }

            #[doc = concat!("Streams the messages sent to the holder, until ", $what, " is released or lost.")]
            ///
            /// The stream also ends when the node [drains](crate::Cluster::drain).
            pub fn messages(&self) -> $crate::api::Messages {
                self.0.messages()
            }

            #[doc = concat!("Releases ", $what, ", and waits until the cluster has chosen the release.")]
            ///
            /// This waits for a quorum, up to any [default timeout](crate::Builder::default_timeout). After that, or if
            /// the value is dropped, the release continues in the background.
            ///
            /// # Errors
            /// [`Error::Closed`](crate::Error::Closed) if the node has left.
            pub async fn release(self) -> Result<(), $crate::types::Error> {
                self.0.release().await
            }

            #[doc = concat!("Drops this value without releasing ", $what, ".")]
            ///
            /// See [`Session::detach`](crate::Session::detach).
            pub fn detach(self) -> $crate::types::SessionId {
                self.0.detach()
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

/// The outcome of one acquisition attempt.
pub(super) enum Try {
    Granted(Holding),
    /// The key has another entry. The attempt's session comes along if it can serve the next step.
    Taken(Found, Option<Session>),
    /// Someone else holds the claim, and the request does not wait.
    Declined,
    /// The attempt's session was suspended or ended.
    Interrupted,
}

impl Try {
    pub(super) fn granted(self) -> Option<Holding> {
        if let Self::Granted(holding) = self { Some(holding) } else { None }
    }
}

/// The outcome of an attempt whose put has returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Granted,
    Taken,
    Interrupted,
}

/// Interprets a put's result, given the session's state afterwards. A win does not count if the node was suspended in
/// the meantime: a quorum may since have ended the session and granted the key to someone else.
fn verdict(grant: Grant, after: SessionState, won: bool) -> Verdict {
    match grant.loss(after) {
        Some(_) => Verdict::Interrupted,
        None if won => Verdict::Granted,
        None => Verdict::Taken,
    }
}

/// The lease that only the current attempt's entry has, once its session is open.
pub(super) type Opened = Mutex<Option<Lease>>;

/// Makes one attempt: opens a session and runs `put` attached to it.
pub(super) async fn try_for(call: &Call, tenure: &Tenure, opened: &Opened, put: Put) -> Result<Try, Error> {
    let session = tenure.open(call).await?;
    let Some(grant) = session.grant() else { return Ok(Try::Interrupted) };
    tenure.enter(call).await;
    *opened.lock().unwrap_or_else(PoisonError::into_inner) = Some(session.own_lease());
    let put = put.bound_to(&session).due(call.due);
    // A put that has found a counter can still win once that is erased. The next attempt must not wait for its entry.
    let put = tenure.request_id(call).into_iter().fold(put, Put::with_request);
    #[cfg(feature = "broken-rules")]
    if !crate::rules::Rules::of_thread().check_before_grant() {
        let chosen = put.await?;
        let Some(grant) = Grant::new(session.state()) else { return Ok(Try::Interrupted) };
        return Ok(Try::Granted(Holding::new(session, grant, chosen.generation())));
    }
    let Some(chosen) = put_unless_lost(&session, grant, put).await? else { return Ok(Try::Interrupted) };
    Ok(match verdict(grant, session.state(), chosen.won()) {
        Verdict::Granted => Try::Granted(Holding::new(session, grant, chosen.generation())),
        Verdict::Taken => Try::Taken(chosen.found().clone(), Some(session)),
        Verdict::Interrupted => Try::Interrupted,
    })
}

/// Runs a put, returning `None` if the grant is lost first.
async fn put_unless_lost(session: &Session, grant: Grant, put: Put) -> Result<Option<Chosen>, Error> {
    let lost = pin!(session.until(move |state| grant.loss(state)));
    match select(put.into_future(), lost).await {
        // Another attempt would use the same session.
        Either::Left((Err(Error::LeaseEnded), _)) if session.serves_all_attempts() => Err(Error::LeaseEnded),
        Either::Left((Err(Error::LeaseEnded), _)) | Either::Right(_) => Ok(None),
        // The put has no lasting effect, because the session is dropped with the call.
        Either::Left((Err(error), _)) => Err(error.with_effect(Effect::None)),
        Either::Left((Ok(chosen), _)) => Ok(Some(chosen)),
    }
}

/// Retries until an attempt is not interrupted. A queued put is then either granted or has found a marker or counter.
pub(super) async fn wait_for(call: &Call, tenure: &Tenure, opened: &Opened, put: Put) -> Result<Try, Error> {
    loop {
        match try_for(call, tenure, opened, put.clone()).await? {
            Try::Interrupted => {}
            other => return Ok(other),
        }
    }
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
