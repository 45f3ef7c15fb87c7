//! The requests for one lock, and the invariants of its grants.

use std::rc::{Rc, Weak};
use std::time::Duration;

use paxoskv_core::Generation;
use paxoskv_core::recipes::LockGuard;

/// How a client asks for the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Mode {
    Wait,
    Try,
    WaitShared,
    TryShared,
    Steal,
}

impl Mode {
    fn conflicts_with(self, other: Self) -> bool {
        [self, other].iter().any(|mode| !matches!(mode, Self::WaitShared | Self::TryShared))
    }
}

#[derive(Debug)]
struct Request {
    mode: Mode,
    began: Duration,
    /// When it returned or was cancelled.
    ended: Option<Duration>,
    grant: Option<(Generation, Weak<LockGuard>)>,
}

/// All requests so far.
#[derive(Default)]
pub(super) struct Holders(Vec<Request>);

impl Holders {
    pub(super) fn begin(&mut self, mode: Mode, now: Duration) -> usize {
        self.0.push(Request { mode, began: now, ended: None, grant: None });
        self.0.len() - 1
    }

    /// Records a request's end, and checks its grant against all earlier ones.
    pub(super) fn end(
        &mut self,
        at: usize,
        now: Duration,
        guard: Option<&Rc<LockGuard>>,
    ) -> Result<(), String> {
        self.0[at].ended = Some(now);
        let Some(guard) = guard else { return Ok(()) };
        let (new, token) = (&self.0[at], guard.token());
        for old in &self.0 {
            let Some((old_token, old_guard)) = &old.grant else { continue };
            let is_held = old_guard.upgrade().is_some_and(|guard| guard.is_held());
            let conflicts = old.mode.conflicts_with(new.mode);
            // A robbed holder learns of it late, and may even get its grant after the thief.
            let may_be_late =
                self.0.iter().any(|thief| could_rob(thief, new)) && old.ended >= Some(new.began);
            let is_ordered = old.ended < Some(new.began) || conflicts && !may_be_late;
            if token == *old_token || is_ordered && token < *old_token {
                return Err(format!("{new:?} gets token {token} at {now:?}, after {old:?}"));
            }
            let deposed = if token < *old_token { new } else { old };
            let is_robbed = self.0.iter().any(|thief| could_rob(thief, deposed));
            if conflicts && is_held && guard.is_held() && !is_robbed {
                return Err(format!("{new:?} gets the lock at {now:?}, while {old:?} holds it"));
            }
        }
        self.0[at].grant = Some((token, Rc::downgrade(guard)));
        Ok(())
    }

    /// Whether a conflicting request has been granted with a higher token. The holder must then learn of its loss.
    pub(super) fn is_deposed(&self, at: usize) -> bool {
        let token = |request: &Request| request.grant.as_ref().map(|(token, _)| *token);
        let own = &self.0[at];
        self.0.iter().any(|other| other.mode.conflicts_with(own.mode) && token(other) > token(own))
    }

    /// The tokens of all requests, in the order of the requests.
    pub(super) fn tokens(&self) -> Vec<Option<Generation>> {
        self.0.iter().map(|request| request.grant.as_ref().map(|(token, _)| *token)).collect()
    }
}

/// A thief ends only sessions that it sees while its own request lasts.
fn could_rob(thief: &Request, victim: &Request) -> bool {
    thief.mode == Mode::Steal
        && !std::ptr::eq(thief, victim)
        && thief.ended.is_none_or(|at| at >= victim.began)
}
