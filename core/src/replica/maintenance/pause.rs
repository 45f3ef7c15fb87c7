//! A seat's part in a pause, during which no key changes.
//!
//! The coordinator of a backup or a compaction sends each [`Step`], and continues once enough seats have acknowledged
//! it. Reads and the renewals of TTL sessions go on.
//!
//! The coordinator first waits until it and a quorum have caught up with each other, so that little is left for the
//! pause. It gives each step a second or ten paces, and allows more for catching up after each failure. It
//! extends the pause meanwhile. A seat resumes when it loses the coordinator's link, or after a silence of that length,
//! and in the second case refuses new pauses for as long again.
// See `docs/internals/protocol.md#backups`.

use std::time::Duration;

use crate::paxos::QueryId;
use crate::replica::durability::catch_up::Progress;
use crate::replica::durability::{CatchUp, Store};
use crate::replica::registers::Registers;
use crate::replica::runtime::{Context, LONG_MESSAGE, Sender};
use crate::replica::time::constants::pause::MAX_SILENCE;
use crate::rules::Rules;
use crate::transport::LinkId;
use crate::types::{Bootstrap, Epoch, NextRoster, SESSIONS, Seat};
use crate::wire::Message;

/// How long a seat waits for a silent coordinator. After that, no other pause starts for the same time.
pub(super) fn max_pause(cx: &Context) -> Duration {
    cx.paced(MAX_SILENCE, 10)
}

/// The most proposals of other seats that are kept until a pause ends. Proposers resend the rest.
const MAX_DEFERRED: usize = 4_096;

/// A step of a pause. A backup goes through `Drain`, `Hold` and `Resume`, and a compaction through `DrainToFreeze`,
/// `Hold` and `Freeze`. The numbers are sent on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Propose nothing new. Acknowledged once all that this seat has proposed or accepted is decided.
    Drain = 1,
    /// Accept nothing, and defer proposals.
    Hold = 2,
    /// End the pause. Acknowledged only by a seat that has held throughout: a restart forgets the pause.
    Resume = 3,
    /// Like `Drain`. Only seats that support `Freeze` acknowledge it.
    DrainToFreeze = 4,
    /// For the rest of the epoch, also after a restart, propose and accept only renewals and the next roster. It is
    /// requested with [`Message::Bind`].
    Freeze = 5,
    /// The coordinator is still at work. This is not acknowledged.
    Extend = 6,
}

impl Step {
    pub(crate) fn from_wire(number: u32) -> Option<Self> {
        let all = [Self::Drain, Self::Hold, Self::Resume, Self::DrainToFreeze, Self::Freeze, Self::Extend];
        all.into_iter().find(|step| *step as u32 == number)
    }
}

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Pause {
    /// One for each coordinator that has a pause in progress.
    requests: Vec<Request>,
    /// When a pause last timed out. The wait for the next follows the current pace, which may have recovered since.
    timed_out_at: Option<Duration>,
    deferred: Vec<Deferred>,
    /// When this seat was frozen, or has last heard from that coordinator.
    frozen_since: Option<Duration>,
}

/// An Accept that arrived while this seat accepts nothing.
#[derive(Clone)]
pub(crate) struct Deferred {
    pub(crate) from: Sender,
    pub(crate) message: Message,
}

#[derive(Clone)]
struct Request {
    from: Sender,
    query: QueryId,
    step: Step,
    /// When the coordinator last sent a step.
    heard: Duration,
    is_acknowledged: bool,
    is_for_compaction: bool,
    /// In [`Step::Freeze`]: how far this seat must first catch up with the coordinator.
    target: Option<Progress>,
}

impl Request {
    fn is_holding(&self) -> bool {
        self.step == Step::Hold && self.is_acknowledged
    }
}

impl Pause {
    fn position(&self, from: Sender, query: QueryId) -> Option<usize> {
        self.requests.iter().position(|request| (request.from.seat, request.query) == (from.seat, query))
    }

    /// A coordinator requests a step. Returns the deferred proposals if that ends the last pause.
    pub(crate) fn handle(
        &mut self,
        cx: &mut Context,
        registers: &mut Registers,
        from: Sender,
        query: QueryId,
        step: Step,
    ) -> Vec<Deferred> {
        let position = self.position(from, query);
        if let Some(request) = position.map(|at| &mut self.requests[at]) {
            request.heard = cx.now;
            if (request.step, step) == (Step::Freeze, Step::Extend) {
                self.frozen_since = self.frozen_since.and(Some(cx.now));
            }
        }
        let may_start = self.timed_out_at.is_none_or(|at| cx.now >= at.saturating_add(max_pause(cx)));
        match (position, step) {
            (None, Step::Drain | Step::DrainToFreeze) if may_start => {
                let is_for_compaction = step == Step::DrainToFreeze;
                let request = Request {
                    from,
                    query,
                    step,
                    heard: cx.now,
                    is_acknowledged: false,
                    is_for_compaction,
                    target: None,
                };
                self.requests.push(request);
                registers.set_paused(true);
            }
            (Some(at), Step::Hold) if matches!(self.requests[at].step, Step::Drain | Step::DrainToFreeze) => {
                (self.requests[at].step, self.requests[at].is_acknowledged) = (step, false);
            }
            (Some(at), Step::Resume) => {
                if self.requests.swap_remove(at).is_holding() {
                    from.reply(cx, Message::Paused { query, step: step as u32, learned: 0 });
                }
                return self.end_if_unwanted(registers);
            }
            _ => {}
        }
        Vec::new()
    }

    /// A coordinator requests [`Step::Freeze`]. That is ignored unless this seat has held until now.
    pub(crate) fn handle_freeze(&mut self, from: Sender, query: QueryId, coordinator: Progress) {
        if let Some(request) = self.position(from, query).map(|at| &mut self.requests[at])
            && request.is_holding()
        {
            (request.step, request.is_acknowledged, request.target) =
                (Step::Freeze, false, Some(coordinator));
        }
    }

    /// How far this seat has to catch up with a coordinator.
    pub(crate) fn target(&self, seat: Seat) -> Option<Progress> {
        self.requests.iter().filter(|request| request.from.seat == seat).find_map(|request| request.target)
    }

    /// This seat was frozen before it restarted.
    pub(crate) fn restore_frozen(&mut self, registers: &mut Registers) {
        self.frozen_since = Some(Duration::ZERO);
        registers.set_paused(true);
    }

    pub(crate) fn is_active(&self) -> bool {
        !self.requests.is_empty() || self.is_frozen()
    }

    pub(crate) fn is_frozen(&self) -> bool {
        self.frozen_since.is_some()
    }

    /// Whether this seat has been frozen for so long that the coordinator must have failed.
    pub(super) fn is_abandoned(&self, cx: &Context) -> bool {
        self.frozen_since.is_some_and(|since| cx.now >= since.saturating_add(max_pause(cx)))
    }

    /// Acknowledges the steps that are complete.
    pub(crate) fn advance(
        &mut self,
        cx: &mut Context,
        registers: &mut Registers,
        store: &mut Store,
        epoch: Epoch,
        catch_up: &CatchUp,
    ) {
        let must_drain = cx.rules.drain_before_freeze();
        if self.requests.iter().all(|request| request.is_acknowledged)
            || must_drain && registers.has_undecided()
        {
            return;
        }
        // This seat's proposals can still be chosen while other seats accept.
        let is_proposing = must_drain && registers.attempts.is_proposing(registers.records());
        // A frozen seat depends on the next roster. If one was accepted earlier and one of its stores is lost, it can
        // neither be finished nor replaced.
        let next = NextRoster::register(epoch);
        let may_freeze = !registers.records().has_entry(&next) && !registers.has_attempt(&next);
        for request in self.requests.iter_mut().filter(|request| !request.is_acknowledged) {
            debug_assert_eq!(request.target.is_some(), request.step == Step::Freeze);
            let is_complete = match request.target {
                Some(target) => catch_up.knows(cx, target) || !cx.rules.catch_up_before_freeze(),
                None => request.step == Step::Hold || !is_proposing,
            };
            if !is_complete || request.is_for_compaction && !may_freeze {
                continue;
            }
            if request.step == Step::Freeze {
                debug_assert!(
                    !registers.has_undecided() || !must_drain,
                    "a seat is frozen only once it has drained"
                );
                self.frozen_since.get_or_insert(cx.now);
                store.freeze(cx.rules, epoch);
            }
            let (step, learned) = (request.step as u32, registers.table.journal.flush_changes());
            request.is_acknowledged = true;
            request.from.reply(cx, Message::Paused { query: request.query, step, learned });
        }
        if self.is_frozen() && !cx.rules.bound_seats_are_silent() {
            self.end(registers);
        }
    }

    /// Returns false for an Accept that has to wait for the end of the pause.
    #[inline]
    pub(crate) fn admit(&mut self, rules: Rules, from: Sender, message: &Message) -> bool {
        let Message::Accept { query, ref register, ballot, ref entry } = *message else { return true };
        let holds = |request: &Request| request.is_holding() || request.step == Step::Freeze;
        let is_held = (self.requests.iter().any(holds) || self.is_frozen()) && rules.pause_for_backup();
        let is_renewal = || entry.revision() > 0 && register.id.is_in(SESSIONS);
        if !is_held || is_renewal() || Bootstrap::ends_epoch(&register.id).is_some() {
            return true;
        }
        // This seat never resends a message to itself, so that is always kept.
        let fits = entry.value.cbor().len() <= LONG_MESSAGE && self.deferred.len() < MAX_DEFERRED;
        if fits || from.link.is_none() {
            let message = Message::Accept { query, register: register.clone(), ballot, entry: entry.clone() };
            self.deferred.push(Deferred { from, message });
        }
        false
    }

    /// Ends the pauses of silent coordinators, and returns the deferred proposals.
    pub(crate) fn tick(&mut self, cx: &Context, registers: &mut Registers) -> Vec<Deferred> {
        self.timed_out_at.take_if(|at| cx.now >= at.saturating_add(max_pause(cx)));
        let before = self.requests.len();
        self.requests.retain(|request| cx.now < request.heard.saturating_add(max_pause(cx)));
        if self.requests.len() < before {
            self.timed_out_at = Some(cx.now);
        }
        self.end_if_unwanted(registers)
    }

    /// Ends the pauses that were requested on a link, and returns the deferred proposals.
    pub(crate) fn link_lost(&mut self, registers: &mut Registers, link: LinkId) -> Vec<Deferred> {
        self.requests.retain(|request| request.from.link != Some(link));
        self.end_if_unwanted(registers)
    }

    fn end_if_unwanted(&mut self, registers: &mut Registers) -> Vec<Deferred> {
        if self.is_active() { Vec::new() } else { self.end(registers) }
    }

    /// Ends all pauses, and returns the deferred proposals.
    pub(crate) fn end(&mut self, registers: &mut Registers) -> Vec<Deferred> {
        self.requests.clear();
        self.frozen_since = None;
        registers.set_paused(false);
        std::mem::take(&mut self.deferred)
    }
}
