//! The whole world at one moment.

mod crash;

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use paxoskv_core::wire::{Message, Outcome, write_frame};
use paxoskv_core::{CallId, KeyVersion, RequestId};

use super::Small;
use super::disk::Disk;
use super::history::{self, Called};
use super::host::{Done, Host};
use super::messages::{Shown, matters};
use super::plan::{Goal, On};

/// A message on its way.
#[derive(Debug)]
pub(super) struct Envelope {
    pub(super) print: u64,
    pub(super) from: u8,
    pub(super) to: u8,
    pub(super) message: Message,
    pub(super) frame: Vec<u8>,
}

/// What was learned in a version of something.
pub(super) type Chosen = (On, KeyVersion, RequestId);

/// The whole world at one moment. Two are the same where their nodes have the same digests.
#[derive(Clone)]
pub struct World {
    /// The seats, and last the owner of the session.
    pub(super) hosts: Vec<Arc<Host>>,
    /// A set, in the order of prints: a message that is sent twice at a time is there once.
    pub(super) flying: Vec<Arc<Envelope>>,
    pub(super) history: Vec<Called>,
    pub(super) chosen: Vec<Chosen>,
    /// How often each seat's attempts were late or outbid.
    pub(super) tried: [u8; 3],
    /// How often each seat has crashed.
    pub(super) crashes: [u8; 3],
    /// The disks, where seats may crash.
    pub(super) disks: Vec<Disk>,
    /// What has gone wrong.
    pub(super) wrong: Option<String>,
}

impl PartialEq for World {
    fn eq(&self, other: &Self) -> bool {
        let print = |world: &Self| {
            let mut hasher = DefaultHasher::new();
            world.hash(&mut hasher);
            hasher.finish()
        };
        print(self) == print(other)
    }
}

impl Hash for World {
    fn hash<H: Hasher>(&self, state: &mut H) {
        for host in &self.hosts {
            host.digest().hash(state);
        }
        for envelope in &self.flying {
            envelope.print.hash(state);
        }
        (&self.history, &self.chosen, self.tried, &self.wrong).hash(state);
        (self.crashes, &self.disks).hash(state);
    }
}

impl std::fmt::Debug for World {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} on their way, {:?}", self.flying.len(), self.history)
    }
}

/// The index of a seat's host.
pub(super) fn index(seat: u8) -> usize {
    usize::from(seat) - 1
}

impl World {
    pub(super) fn host(&mut self, seat: u8) -> &mut Host {
        Arc::make_mut(&mut self.hosts[index(seat)])
    }

    /// The first message on its way from one seat to another.
    pub(super) fn on_its_way(&self, from: u8, to: u8) -> Option<u64> {
        let mut flying = self.flying.iter().filter(|flying| (flying.from, flying.to) == (from, to));
        flying.next().map(|flying| flying.print)
    }

    /// The operation that a seat's client has called and that is not over, by its index.
    pub(super) fn open(&self, seat: u8) -> Option<usize> {
        self.history.iter().rposition(|called| called.seat == seat && !called.over)
    }

    /// How many operations a seat's client has called.
    pub(super) fn called(&self, seat: u8) -> usize {
        self.history.iter().filter(|called| called.seat == seat).count()
    }

    /// Whether a seat's attempts may be late or outbid once more.
    pub(super) fn may_try(&self, model: &Small, seat: u8) -> bool {
        self.tried[index(seat)] < model.plan.tries[index(seat)]
    }

    /// Carries out the outputs of a seat.
    pub(super) fn carry_out(&mut self, model: &Small, seat: u8, mut done: Done) {
        self.record_written(seat, &mut done);
        let mut late = false;
        // Lost: no store is copied here, and a restarted seat is accepted without them.
        done.sent.retain(|(_, message)| !matches!(message, Message::Runs { .. }));
        for (link, message) in done.sent {
            let to = link.0 as u8;
            match &message {
                // The home seat is late, or the Forward is lost.
                Message::Forward { .. } if !model.plan.forwards => late = true,
                _ if model.plan.apart.is_some_and(|pair| pair.contains(&seat) && pair.contains(&to)) => {}
                // A node that has crashed has no session.
                Message::Left { incarnation } if *incarnation != model.owner => {}
                // Lost: it only delays requests, which the model does anyway.
                Message::Queued { .. } if !model.plan.has_turns => {}
                // All that comes of a round that is not explored is lost.
                Message::Prepare { ballot, .. } | Message::PrepareRevision { ballot, .. }
                    if ballot.round.0 > model.plan.rounds => {}
                Message::Decided { register, .. } | Message::DecidedRevision { register, .. }
                    if !model.plan.decisions_to_all
                        && self.hosts[index(to)].node().attempts(&register.id).is_none() => {}
                _ => self.send(seat, to, message),
            }
        }
        for (call, outcome) in done.replies {
            self.record_answer(model, seat, call, outcome);
        }
        self.check_chosen(model, seat);
        if late && let Some(done) = self.host(seat).expire() {
            self.carry_out(model, seat, done);
        }
    }

    fn send(&mut self, from: u8, to: u8, message: Message) {
        let mut hasher = DefaultHasher::new();
        let frame = write_frame(std::slice::from_ref(&message));
        (from, to, &frame).hash(&mut hasher);
        let print = hasher.finish();
        if let Err(at) = self.flying.binary_search_by_key(&print, |flying| flying.print) {
            self.flying.insert(at, Arc::new(Envelope { print, from, to, message, frame }));
        }
    }

    /// Drops messages that can change nothing any more: they might as well be lost.
    pub(super) fn forget(&mut self, model: &Small) {
        let (matter, lost) = std::mem::take(&mut self.flying)
            .into_iter()
            .partition(|flying| self.matters(model, flying.from, flying.to, &flying.message));
        self.flying = matter;
        if model.tries_idle {
            let mistaken = Vec::into_iter(lost).find(|lost: &Arc<Envelope>| !self.is_idle(model, lost));
            self.wrong = mistaken
                .map(|lost| format!("taken for idle: {}", Shown(&lost.message)))
                .or(self.wrong.take());
        }
    }

    fn matters(&self, model: &Small, from: u8, to: u8, message: &Message) -> bool {
        if matches!(message, Message::Rejected { .. }) && !self.may_try(model, to) {
            return false;
        }
        let node = |at| self.hosts[index(at)].node();
        matters(&model.rules, message, node(from), node(to))
    }

    /// Whether a message changes nothing where it arrives, and nothing comes of what is answered.
    fn is_idle(&self, model: &Small, envelope: &Envelope) -> bool {
        let Envelope { from, to, message, frame, .. } = envelope;
        // Some of it is lost on purpose; and with a slow disk all answers wait for it.
        let lost = match message {
            Message::Decided { .. } | Message::DecidedRevision { .. } => !model.plan.decisions_to_all,
            Message::Pull { .. } => true,
            // A repeated tombstone only brings a lazy write forward.
            Message::PrepareRevision { base, .. } if base.is_tombstone() => true,
            Message::Rejected { .. } => !self.may_try(model, *to),
            _ => self.may_crash(model, *to),
        };
        if lost {
            return true;
        }
        let mut host = Host::clone(&self.hosts[index(*to)]);
        let done = host.handle_frame(*from, frame);
        let answered = done.sent.iter().any(|(link, answer)| self.matters(model, *to, link.0 as u8, answer));
        host.digest() == self.hosts[index(*to)].digest() && done.replies.is_empty() && !answered
    }

    fn record_answer(&mut self, model: &Small, seat: u8, call: CallId, outcome: Outcome) {
        let Some(called) = self.history.get_mut(call.0 as usize) else { return };
        if called.over {
            return; // its caller does not wait for it any more
        }
        if !called.finish(&outcome) {
            self.wrong = Some(format!("seat {seat} was answered {outcome:?}"));
        }
        // An expiry has no receipt, and nobody reads its outcome.
        if model.plan.has_ttl && matches!(called.goal, Goal::Erase(..)) {
            called.answer = None;
        }
        if self.wrong.is_none()
            && let Err(what) = history::check(&self.history)
        {
            self.wrong = Some(what);
        }
    }

    /// A register has one chosen entry, at whichever seat it is learned.
    fn check_chosen(&mut self, model: &Small, seat: u8) {
        for (on, id) in model.names.all() {
            let Some(acceptor) = self.hosts[index(seat)].node().acceptor(id) else { continue };
            let generation = acceptor.generation;
            let Some(entry) = acceptor.learned(generation) else { continue };
            let version = KeyVersion { generation, revision: entry.first_revision() };
            match self.chosen.binary_search_by_key(&(on, version), |(on, version, _)| (*on, *version)) {
                Ok(at) if self.chosen[at].2 != entry.writer() => {
                    self.wrong = Some(format!("two entries chosen in {on:?}, version {version}"));
                }
                Ok(_) => {}
                Err(at) => self.chosen.insert(at, (on, version, entry.writer())),
            }
        }
    }
}
