//! Judges what clients were told about locks, leaderships and sessions. It sees no message and no disk.
//!
//! * A grant and the claims with lower tokens that clients still rely on fit the lowest of their limits. That is 1 for an
//!   exclusive claim. The exception is a claim that a thief or another client's release may have ended, whose holder
//!   learns of that afterwards.
//! * Fencing tokens are unique and rise.
//! * A session is not reported gone while its client may rely on it. Afterwards it neither renews nor wins anything.

use std::collections::BTreeMap;
use std::fmt;
use std::rc::Weak;

use paxoskv_core::recipes::Holding;
use paxoskv_core::{Generation, SessionId};

use super::Checked;
use paxoskv_support::virtual_time::VirtualTimer;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    Lock(&'static str),
    Election,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    Wait,
    Try,
    WaitShared,
    TryShared,
    WaitCounting(u32),
    TryCounting(u32),
    Steal,
}

impl Mode {
    pub(super) fn is_shared(self) -> bool {
        matches!(self, Self::WaitShared | Self::TryShared)
    }

    pub(super) fn is_try(self) -> bool {
        matches!(self, Self::Try | Self::TryShared | Self::TryCounting(_))
    }

    /// The limit of a counting lock.
    pub(super) fn limit(self) -> Option<u32> {
        if let Self::WaitCounting(limit) | Self::TryCounting(limit) = self { Some(limit) } else { None }
    }

    /// The most holders that there may be while this one is among them.
    fn holders(self) -> usize {
        if self.is_shared() { usize::MAX } else { self.limit().map_or(1, |limit| limit as usize) }
    }
}

/// How a client knows that it holds a claim.
pub(super) enum Belief {
    None,
    Guard(Weak<Holding>),
    /// It counts the TTL from its last renewal.
    Ttl,
}

/// The times at which a call started and returned. The latter is `u64::MAX` until then.
#[derive(Clone, Copy)]
struct Span {
    began: u64,
    ended: u64,
}

/// A request, and its grant if it has a token.
struct Claim {
    number: usize,
    target: Target,
    mode: Mode,
    span: Span,
    session: Option<SessionId>,
    token: Option<Generation>,
    belief: Belief,
}

impl Claim {
    fn follows(&self, other: &Self) -> bool {
        self.target == other.target && other.token.is_some() && self.token > other.token
    }

    fn deposes(&self, other: &Self) -> bool {
        self.follows(other) && self.mode.holders().min(other.mode.holders()) == 1
    }
}

impl fmt::Display for Claim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "request {} ({:?}, {:?}, {:?})", self.number, self.target, self.mode, self.token)
    }
}

/// A call of `release_for` or `resign_for`.
struct Release {
    target: Target,
    session: SessionId,
    token: Option<Generation>,
    span: Span,
}

#[derive(Default)]
struct Session {
    /// One TTL after the last successful renewal was sent.
    valid_until: u64,
    /// Whether it was opened by itself. The session of a claim may end with that claim.
    is_standalone: bool,
    is_closed: bool,
    gone_since: Option<u64>,
}

pub(super) struct Oracle {
    clock: VirtualTimer,
    claims: Vec<Claim>,
    releases: Vec<Release>,
    sessions: BTreeMap<SessionId, Session>,
}

impl Oracle {
    pub(super) fn new(clock: VirtualTimer) -> Self {
        Self { clock, claims: Vec::new(), releases: Vec::new(), sessions: BTreeMap::new() }
    }

    fn span(&self) -> Span {
        Span { began: self.clock.micros(), ended: u64::MAX }
    }

    fn session(&mut self, id: SessionId) -> &mut Session {
        self.sessions.entry(id).or_default()
    }

    pub(super) fn sessions(&self) -> impl Iterator<Item = SessionId> {
        self.sessions.keys().copied()
    }

    /// The tokens of all requests, in the order of the requests.
    pub(super) fn tokens(&self) -> Vec<Option<Generation>> {
        self.claims.iter().map(|claim| claim.token).collect()
    }

    /// The modes in which `target` has been requested.
    pub(super) fn requests(&self, target: Target) -> impl Iterator<Item = Mode> {
        self.claims.iter().filter(move |claim| claim.target == target).map(|claim| claim.mode)
    }

    /// Records the start of a request, and returns its number.
    pub(super) fn request(&mut self, target: Target, mode: Mode, session: Option<SessionId>) -> usize {
        let (number, span) = (self.claims.len(), self.span());
        self.claims.push(Claim { number, target, mode, span, session, token: None, belief: Belief::None });
        number
    }

    pub(super) fn returned(&mut self, number: usize) {
        self.claims[number].span.ended = self.clock.micros();
    }

    pub(super) fn granted(
        &mut self,
        number: usize,
        session: SessionId,
        token: Generation,
        belief: Belief,
    ) -> Checked {
        self.won(session, self.claims[number].span.began)?;
        let new = &mut self.claims[number];
        (new.session, new.token, new.belief) = (Some(session), Some(token), belief);
        let new = &self.claims[number];
        for old in self.claims.iter().filter(|old| old.target == new.target && old.number != number) {
            if old.token == new.token || old.token > new.token && old.span.ended < new.span.began {
                return Err(format!("tokens do not rise: {new} follows {old}"));
            }
        }
        self.check_exclusion()
    }

    /// The client no longer relies on the claim.
    pub(super) fn give_up(&mut self, number: usize) {
        self.claims[number].belief = Belief::None;
    }

    /// Records the start of a release, and returns its number.
    pub(super) fn release(&mut self, target: Target, session: SessionId, token: Option<Generation>) -> usize {
        self.releases.push(Release { target, session, token, span: self.span() });
        self.releases.len() - 1
    }

    /// A release that fails instead can still take effect at any time.
    pub(super) fn released(&mut self, number: usize) {
        self.releases[number].span.ended = self.clock.micros();
    }

    pub(super) fn opened(&mut self, id: SessionId) {
        self.session(id).is_standalone = true;
    }

    pub(super) fn closing(&mut self, id: SessionId) {
        self.session(id).is_closed = true;
    }

    /// A call that was sent at `sent` has succeeded, which takes a live session.
    pub(super) fn won(&mut self, id: SessionId, sent: u64) -> Checked {
        match self.session(id).gone_since.filter(|gone| *gone <= sent) {
            Some(gone) => Err(format!("a gone session is back: {id}, gone since {gone}")),
            None => Ok(()),
        }
    }

    pub(super) fn renewed(&mut self, id: SessionId, sent: u64, ttl: u64) -> Checked {
        self.won(id, sent)?;
        let session = self.session(id);
        session.valid_until = session.valid_until.max(sent + ttl);
        self.check_exclusion()
    }

    pub(super) fn gone(&mut self, id: SessionId) -> Checked {
        let now = self.clock.micros();
        let is_standalone = self.session(id).is_standalone;
        let mut claims = self.claims.iter().filter(|claim| claim.session == Some(id));
        let is_needed =
            is_standalone || claims.any(|claim| self.is_held(claim) && !self.may_be_released(claim));
        if is_needed && self.is_valid(id) && !self.may_be_robbed(id) {
            return Err(format!("a session is gone within its TTL: {id}"));
        }
        self.session(id).gone_since.get_or_insert(now);
        Ok(())
    }

    pub(super) fn is_gone(&self, id: SessionId) -> bool {
        self.sessions.get(&id).is_some_and(|session| session.gone_since.is_some())
    }

    fn is_valid(&self, id: SessionId) -> bool {
        let is_valid = |session: &Session| !session.is_closed && self.clock.micros() < session.valid_until;
        self.sessions.get(&id).is_some_and(is_valid) && !self.is_gone(id)
    }

    fn is_held(&self, claim: &Claim) -> bool {
        match &claim.belief {
            Belief::None => false,
            Belief::Guard(guard) => guard.upgrade().is_some_and(|guard| guard.is_held()),
            Belief::Ttl => claim.session.is_some_and(|id| self.is_valid(id)),
        }
    }

    /// Whether the client may rely on the claim, and nobody else can have ended it.
    pub(super) fn is_certain(&self, number: usize) -> bool {
        let claim = &self.claims[number];
        self.is_held(claim)
            && !self.may_be_released(claim)
            && !claim.session.is_some_and(|id| self.may_be_robbed(id))
    }

    /// Whether a conflicting request has been granted with a higher token. The holder must then learn of its loss.
    pub(super) fn is_deposed(&self, number: usize) -> bool {
        self.claims.iter().any(|other| other.deposes(&self.claims[number]))
    }

    fn check_exclusion(&self) -> Checked {
        let certain: Vec<&Claim> = self.claims.iter().filter(|claim| self.is_certain(claim.number)).collect();
        for new in &self.claims {
            let earlier = || certain.iter().filter(|old| new.follows(old));
            if earlier().count()
                >= earlier().map(|old| old.mode.holders()).fold(new.mode.holders(), usize::min)
            {
                let held: Vec<String> = earlier().map(ToString::to_string).collect();
                return Err(format!(
                    "too many holders: the grant of {new} leaves no room for {}",
                    held.join(" and ")
                ));
            }
        }
        Ok(())
    }

    /// A thief ends only sessions that it sees at its lock while its own request lasts.
    fn may_be_robbed(&self, id: SessionId) -> bool {
        self.claims.iter().filter(|thief| thief.mode == Mode::Steal).any(|thief| {
            self.claims.iter().any(|victim| {
                (victim.session, victim.target) == (Some(id), thief.target)
                    && victim.number != thief.number
                    && victim.span.began <= thief.span.ended
            })
        })
    }

    fn may_be_released(&self, claim: &Claim) -> bool {
        self.releases.iter().any(|release| {
            (Some(release.session), release.target) == (claim.session, claim.target)
                && release.token.is_none_or(|token| Some(token) == claim.token)
                && claim.span.began < release.span.ended
        })
    }
}
