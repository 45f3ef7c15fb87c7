//! A moment in which nothing is decided, for a backup or a compaction (`docs/internals/protocol.md#backups`).
//!
//! It has three steps, and the seat that wants it goes on to the next one once enough seats have replied:
//!
//! 1. A seat proposes nothing new, and replies once all that it has proposed or accepted is decided.
//! 2. It accepts nothing any more, and replies. What it is asked to accept waits here.
//! 3. The pause is over. A seat replies if it has kept to it all the time: it may have started anew, and know nothing of it.
//!
//! For a compaction the seat is *bound* instead of the third step: in this epoch it proposes and accepts nothing any more but the next
//! roster, also after a restart.

use std::time::Duration;

use crate::paxos::QueryId;
use crate::replica::durability::{CatchUp, Store};
use crate::replica::peers::Electorate;
use crate::replica::registers::Registers;
use crate::replica::runtime::Sender;
use crate::replica::runtime::{Context, Event, LONG};
use crate::types::{Bootstrap, Epoch, NextRoster, StoreId};
use crate::wire::Message;

/// The longest pause, however many ask for one, and the least time between two such. Whoever asks ends it much sooner, unless it
/// is gone.
pub(crate) const LONGEST: Duration = Duration::from_secs(1);

/// How many proposals of other seats wait for the end of a pause. They send them again.
const WAITING: usize = 4_096;

/// The steps of a pause.
pub(crate) const DRAIN: u32 = 1;
pub(crate) const HOLD: u32 = 2;
pub(crate) const RESUME: u32 = 3;
/// Like [`DRAIN`], for seats that can be bound. Older releases do not reply to it.
pub(crate) const DRAIN_TO_BIND: u32 = 4;
/// The reply to [`Message::Bind`].
pub(crate) const BIND: u32 = 5;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Pause {
    asked: Vec<Asked>,
    /// When the first of these asked.
    since: Duration,
    /// Until when nobody can have another pause.
    not_before: Duration,
    /// Proposals that came while this seat accepts nothing.
    waiting: Vec<(Sender, Message)>,
    /// Since when this seat has been bound.
    bound: Option<Duration>,
}

/// A seat that has asked for a pause, and how far that has got.
#[derive(Clone)]
struct Asked {
    from: Sender,
    query: QueryId,
    step: u32,
    has_reply: bool,
    /// Whether it is for a compaction.
    binds: bool,
    /// The store, and the number of its change, up to which this seat has to learn before it is bound.
    learns: Option<(StoreId, u64)>,
}

impl Pause {
    /// A seat asks this one to take the next step. Returns what has waited for the end of the last pause.
    pub(crate) fn handle(
        &mut self,
        cx: &mut Context,
        registers: &mut Registers,
        (from, query, step): (Sender, QueryId, u32),
    ) -> Vec<(Sender, Message)> {
        let known = self.asked.iter().position(|asked| (asked.from.seat, asked.query) == (from.seat, query));
        match (known, step) {
            (None, DRAIN | DRAIN_TO_BIND) if cx.now >= self.not_before => {
                if self.asked.is_empty() {
                    self.since = cx.now;
                }
                self.asked.push(Asked {
                    from,
                    query,
                    step,
                    has_reply: false,
                    binds: step == DRAIN_TO_BIND,
                    learns: None,
                });
                registers.set_paused(true);
            }
            (Some(known), HOLD) if [DRAIN, DRAIN_TO_BIND].contains(&self.asked[known].step) => {
                (self.asked[known].step, self.asked[known].has_reply) = (step, false);
            }
            (Some(known), RESUME) => {
                let asked = self.asked.swap_remove(known);
                if asked.step == HOLD && asked.has_reply {
                    from.reply(cx, Message::Paused { query, step, learned: 0 });
                }
                if self.asked.is_empty() && self.bound.is_none() {
                    return self.end(registers);
                }
            }
            _ => {}
        }
        Vec::new()
    }

    /// A seat asks this one to be bound, once it knows what `store` has learned. It must have kept the pause until now.
    pub(crate) fn bind(&mut self, from: Sender, query: QueryId, learns: (StoreId, u64)) {
        let is_it = |asked: &&mut Asked| (asked.from.seat, asked.query) == (from.seat, query);
        if let Some(asked) = self.asked.iter_mut().find(is_it)
            && asked.step == HOLD
            && asked.has_reply
        {
            (asked.step, asked.has_reply, asked.learns) = (BIND, false, Some(learns));
        }
    }

    /// This seat was bound before it started.
    pub(crate) fn recall_bound(&mut self, registers: &mut Registers) {
        self.bound = Some(Duration::ZERO);
        registers.set_paused(true);
    }

    pub(crate) fn is_bound(&self) -> bool {
        self.bound.is_some()
    }

    /// Whether this seat has been bound for so long that whoever asked for it must have failed.
    pub(crate) fn is_bound_for_long(&self, cx: &Context) -> bool {
        self.bound.is_some_and(|since| cx.now >= since.saturating_add(LONGEST))
    }

    /// Replies where a step is done.
    pub(crate) fn consider(
        &mut self,
        cx: &mut Context,
        registers: &mut Registers,
        (store, epoch, catch_up): (&mut Store, Epoch, &CatchUp),
    ) {
        if self.asked.iter().all(|asked| asked.has_reply) || registers.has_undecided() {
            return;
        }
        // While others accept things, what this seat has proposed can still be decided.
        let proposes = registers.attempts.is_proposing(registers.records());
        let own = cx.me.store;
        let is_done = |asked: &&mut Asked| match asked.learns {
            Some((of, learned)) => of == own || catch_up.has_caught_up(of, learned),
            None => asked.step == HOLD || !proposes,
        };
        for asked in self.asked.iter_mut().filter(|asked| !asked.has_reply).filter(is_done) {
            // A bound seat can do nothing without a next roster, and one that was given up may be impossible by now.
            let is_begun = |next| registers.records().has_entry(&next) || registers.has_attempt(&next);
            if asked.binds && is_begun(NextRoster::register(epoch)) {
                continue;
            }
            if asked.step == BIND {
                debug_assert!(!registers.has_undecided(), "a seat is frozen only once it has drained");
                self.bound.get_or_insert(cx.now);
                store.bind(epoch);
            }
            let learned = registers.table.journal.flush_changes();
            asked.has_reply = true;
            asked.from.reply(cx, Message::Paused { query: asked.query, step: asked.step, learned });
        }
        if self.bound.is_some() && !cx.rules.bound_seats_are_silent() {
            self.end(registers);
        }
    }

    /// Keeps a message for later that would have this seat accept something. Gives it back if it need not wait.
    pub(crate) fn keep(&mut self, cx: &Context, from: Sender, message: Message) -> Option<Message> {
        let Message::Accept { register, entry, .. } = &message else { return Some(message) };
        let holds = |asked: &Asked| asked.step == HOLD && asked.has_reply || asked.step == BIND;
        let holds = self.asked.iter().any(holds) || self.bound.is_some();
        if !holds || !cx.rules.pause_for_backup() || Bootstrap::ends_epoch(&register.id).is_some() {
            return Some(message);
        }
        // A message of this seat to itself is not sent again.
        let is_small = entry.value.cbor().len() <= LONG && self.waiting.len() < WAITING;
        if is_small || from.link.is_none() {
            self.waiting.push((from, message));
        }
        None
    }

    /// Ends pauses that have lasted for too long. Returns what has waited for that.
    pub(crate) fn tick(&mut self, cx: &Context, registers: &mut Registers) -> Vec<(Sender, Message)> {
        if self.asked.is_empty() || self.bound.is_some() || cx.now < self.since.saturating_add(LONGEST) {
            return Vec::new();
        }
        self.not_before = cx.after(LONGEST);
        self.end(registers)
    }

    /// All pauses are over.
    pub(crate) fn end(&mut self, registers: &mut Registers) -> Vec<(Sender, Message)> {
        self.asked.clear();
        self.bound = None;
        registers.set_paused(false);
        std::mem::take(&mut self.waiting)
    }
}

/// Says something to all seats that vote, this one included.
pub(crate) fn tell_all(cx: &mut Context, electorate: &Electorate, message: Message) {
    cx.outbox.send(electorate.voter_links(), &message);
    cx.emit(Event::ToSelf(message));
}
