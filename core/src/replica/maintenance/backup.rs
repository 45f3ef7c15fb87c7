//! Backups: what all keys held at one moment (`docs/internals/protocol.md#backups`).
//!
//! A seat that is asked for one has all seats [pause](super::pause). Once a quorum holds, and this seat has caught up with it, what
//! this store knows is all that was chosen so far. It is copied, and the pause is over. Whoever asked then reads the copy, page by
//! page.

use std::time::Duration;

use super::pause::{DRAIN, HOLD, LONGEST, RESUME, tell_all};
use crate::paxos::QueryId;
use crate::replica::Replica;
use crate::replica::client::Requests;
use crate::replica::durability::CatchUp;
use crate::replica::peers::Electorate;
use crate::replica::registers::Registers;
use crate::replica::runtime::Sender;
use crate::replica::runtime::{Context, Event, Origin, Page, Timer};
use crate::sorted::{Gather, Map};
use crate::types::{Error, KeyId, SavedKey, Seat, Seats, StoreId};
use crate::wire::{Claim, Message, Outcome};

/// How long a copy is kept for whoever reads it, and how many are.
const KEPT: Duration = Duration::from_secs(60);
const COPIES: usize = 4;

/// How long a seat that is linked has to reply, before the others go on without it.
const PATIENCE: Duration = Duration::from_millis(250);

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Backups {
    wanted: Vec<Origin>,
    pausing: Option<Pausing>,
    copies: Vec<Copied>,
}

/// A pause that was asked for.
#[derive(Clone)]
struct Pausing {
    query: QueryId,
    since: Duration,
    step: u32,
    /// The seats that have taken this step, their stores, and how much these have learned.
    seats: Map<Seat, (StoreId, u64)>,
    /// The copy, the seats that held when it was made, and how many requests there were by then.
    copy: Option<(Copied, Seats, usize)>,
}

#[derive(Clone)]
struct Copied {
    number: u64,
    /// In the order of listings.
    keys: Vec<SavedKey>,
    read: Duration,
}

impl Backups {
    /// Somebody wants a new backup.
    pub(crate) fn want(&mut self, cx: &mut Context, electorate: &Electorate, origin: Origin) {
        self.wanted.push(origin);
        if self.pausing.is_none() {
            self.begin(cx, electorate);
        }
    }

    fn begin(&mut self, cx: &mut Context, electorate: &Electorate) {
        if electorate.may_vote() {
            let (query, since) = (cx.next_query(), cx.now);
            self.pausing = Some(Pausing { query, since, step: DRAIN, seats: Map::new(), copy: None });
            tell_all(cx, electorate, Message::Pause { query, step: DRAIN });
        }
    }

    /// Time has passed. A pause that came to nothing is tried again, after as long without one.
    pub(crate) fn tick(&mut self, cx: &mut Context, electorate: &Electorate, requests: &Requests) {
        self.copies.retain(|copy| cx.now < copy.read.saturating_add(KEPT));
        let is_over = |pausing: &Pausing| cx.now >= pausing.since.saturating_add(LONGEST * 2);
        if self.pausing.as_ref().is_none_or(is_over) {
            self.pausing = None;
            self.wanted.retain(|origin| requests.has(*origin));
            if !self.wanted.is_empty() {
                self.begin(cx, electorate);
            }
        }
    }

    /// A seat has taken a step.
    fn record(&mut self, (query, step): (QueryId, u32), seat: Seat, store: StoreId, learned: u64) {
        let is_it = |pausing: &&mut Pausing| (pausing.query, pausing.step) == (query, step);
        if let Some(pausing) = self.pausing.as_mut().filter(is_it) {
            pausing.seats.insert(seat, (store, learned));
        }
    }

    /// The roster has changed: who paused before is of no use any more.
    pub(crate) fn begin_anew(&mut self) {
        self.pausing = None;
    }

    /// Goes on to the next step, if this one is done. In the second this store's keys are copied, once these are all there are.
    pub(crate) fn check(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &Registers,
        catch_up: &CatchUp,
    ) {
        let Some(pausing) = self.pausing.as_mut() else { return };
        let (quorum, time) = (electorate.quorum(), cx.now.saturating_sub(pausing.since));
        if time >= LONGEST {
            return;
        }
        match pausing.step {
            // If one that is linked is missing, it may need the votes of the others to be done.
            DRAIN => {
                let all = pausing.seats.len() > electorate.voters().len();
                if !(all || time >= PATIENCE && pausing.seats.len() >= quorum) && cx.rules.pause_for_backup()
                {
                    return;
                }
            }
            HOLD => {
                let (me, known) = (cx.me.store, &pausing.seats);
                let knows =
                    |(store, learned): (StoreId, u64)| store == me || catch_up.has_caught_up(store, learned);
                let held: Seats = known.iter().filter(|(_, of)| knows(**of)).map(|(seat, _)| *seat).collect();
                if held.count() < quorum && cx.rules.pause_for_backup() {
                    return;
                }
                let copy = Copied {
                    number: cx.random.number(),
                    keys: registers.records().saved_keys().collect(),
                    read: cx.now,
                };
                pausing.copy = Some((copy, held, self.wanted.len()));
            }
            _ => {
                let held = pausing.copy.as_ref().map(|(_, held, _)| *held).unwrap_or_default();
                let kept = pausing.seats.keys().filter(|seat| held.contains(**seat)).count();
                if kept >= quorum || !cx.rules.pause_for_backup() {
                    self.finish(cx, electorate);
                }
                return;
            }
        }
        pausing.step += 1;
        pausing.seats = Map::new();
        let (query, step) = (pausing.query, pausing.step);
        tell_all(cx, electorate, Message::Pause { query, step });
    }

    /// Keeps the copy as a backup, and answers those who had asked for it by then.
    fn finish(&mut self, cx: &mut Context, electorate: &Electorate) {
        let Some((copy, _, count)) = self.pausing.take().and_then(|pausing| pausing.copy) else { return };
        let number = copy.number;
        if self.copies.len() >= COPIES
            && let Some(oldest) = (0..COPIES).min_by_key(|at| self.copies[*at].read)
        {
            self.copies.remove(oldest);
        }
        self.copies.push(copy);
        // Requests that came later may be from callers who know of things that are not in it.
        let origins: Vec<Origin> = self.wanted.drain(..count).gather();
        for origin in origins {
            let page = self.page(cx, number, None);
            cx.emit(Event::Answer(origin, page));
        }
        if !self.wanted.is_empty() {
            self.begin(cx, electorate);
        }
    }

    /// A page of a backup, with the keys after that one.
    pub(crate) fn page(&mut self, cx: &Context, number: u64, after: Option<&KeyId>) -> Outcome {
        let copy = self.copies.iter_mut().find(|copy| copy.number == number);
        let Some(copy) = copy else {
            let why = "this seat does not have that backup any more: begin another one".into();
            return Outcome::Failed { error: Error::Refused { why } };
        };
        copy.read = cx.now;
        let start = after.map_or(0, |after| copy.keys.partition_point(|key| key.id <= *after));
        let (mut keys, mut page) = (Vec::new(), Page::new(&cx.settings));
        for key in &copy.keys[start..] {
            if !page.add(key.id.bytes(), key.entry.as_ref()) {
                return Outcome::Backup { number, keys, more: true };
            }
            keys.push(key.clone());
        }
        Outcome::Backup { number, keys, more: false }
    }
}

impl Replica {
    /// Handles a message about pauses; gives back any other.
    pub(crate) fn handle_pause(&mut self, from: Sender, message: Message) -> Option<Message> {
        let is_of_pause =
            matches!(message, Message::Pause { .. } | Message::Paused { .. } | Message::Bind { .. });
        if is_of_pause && from.link.is_none() {
            // The next step is taken with the next input, which may be long in coming where there is one seat.
            self.cx.timers.set(self.cx.now, Timer::CheckLeases);
        }
        match message {
            Message::Pause { query, step } if self.peers.electorate().may_vote() => {
                let waiting = self.pause.handle(&mut self.cx, &mut self.registers, (from, query, step));
                self.go_on(waiting);
            }
            Message::Bind { query, learned } => {
                let claim = self.claim_of(from)?;
                self.pause.bind(from, query, (claim.store, learned));
                if let Some(link) = from.link {
                    self.catch_up.consider(&mut self.cx, &self.store, link, claim, learned);
                }
            }
            Message::Paused { query, step, learned } => {
                let claim = self.claim_of(from)?;
                self.backups.record((query, step), claim.seat, claim.store, learned);
                self.compaction.record((query, step), claim.seat, (claim.store, learned));
                if let Some(link) = from.link {
                    self.catch_up.consider(&mut self.cx, &self.store, link, claim, learned);
                }
            }
            Message::Pause { .. } => {}
            message => return Some(message),
        }
        None
    }

    fn claim_of(&self, from: Sender) -> Option<Claim> {
        match from.link {
            Some(link) => self.peers.hello(link).and_then(|hello| hello.claim),
            None => self.cx.me.claim(),
        }
    }

    /// A pause is over: what has waited for that is taken in.
    pub(crate) fn go_on(&mut self, waiting: Vec<(Sender, Message)>) {
        for (from, message) in waiting {
            self.handle_seat(from, message);
        }
    }
}

// The last step is no step of a pause, but its end.
const _: () = assert!(DRAIN + 1 == HOLD && HOLD + 1 == RESUME);
