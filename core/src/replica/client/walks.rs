//! Requests that walk through many keys: prefix watches and listings.
//!
//! Any number of keys can lie between two that a request wants, so a walk can take many cycles.
//!
//! An observer sends a cursor to the seat that issued it. After 5 s without changes, that seat syncs and sends an empty
//! page, so the observer lists again elsewhere only if the seat is cut off or slow.
// See `docs/internals/protocol.md#prefix-watches`.

use std::mem::take;
use std::ops::RangeInclusive;
use std::time::Duration;

use super::listing::{self, Freshness, Listing, MAX_PAGE_KEYS, MAX_VISITS, has_prefix};
use crate::replica::durability::{CatchUp, Syncs};
use crate::replica::peers::Electorate;
use crate::replica::registers::Registers;
use crate::replica::runtime::{Context, Event, Origin, Page, Slot};
use crate::replica::time::constants::walks::CONFIRM_AFTER;
use crate::types::{Bucket, Incarnation, Key};
use crate::wire::{Change, Cursor, ListingToken, Outcome, Position};

/// The work for watchers and listings after which a cycle does no more, in bytes sent.
pub(super) const CYCLE_BUDGET: usize = 1 << 20;

/// What visiting a key or a watcher counts as.
pub(super) const VISIT: usize = CYCLE_BUDGET / MAX_VISITS;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Walks {
    /// In the order in which they are served.
    all: Vec<Walk>,
    /// False if no walk is due.
    pub(super) has_due: bool,
    pub(crate) syncs: Syncs,
}

/// Where a request starts.
pub(super) enum Start {
    Keys(Option<Key>),
    /// See [`Op::List`](crate::wire::Op::List).
    List {
        after: Option<Key>,
        synced: Option<Incarnation>,
    },
    Range {
        keys: RangeInclusive<Key>,
        syncs: bool,
    },
    Changes(Option<Cursor>),
}

#[derive(Clone)]
struct Walk {
    origin: Origin,
    bucket: Bucket,
    prefix: String,
    stage: Stage,
    is_due: bool,
    /// Its change is the last that the watcher has seen, that is in `items`, or that does not concern it.
    position: Position,
    items: Vec<Change>,
    page: Page,
}

#[derive(Clone)]
enum Stage {
    Keys(Listing),
    /// Another process has issued the watcher's cursor.
    Foreign,
    /// The watcher may have seen later states than this seat has, so it starts again after this sync.
    Syncing(u64),
    /// The watcher gets a reply even if nothing has changed.
    Replying,
    /// It has waited for a change since this time.
    Waiting(Duration),
    /// It gets a reply once this sync has shown that the seat is not cut off.
    Confirming(u64),
}

/// The position before all changes.
fn first_position(registers: &Registers, is_synced: bool) -> Position {
    Position { change: 0, deletions: registers.sweep.deletions(), is_synced }
}

/// Whether this seat still has every change after a position that its watcher needs.
fn is_usable(registers: &Registers, position: Position) -> bool {
    (position.deletions == registers.sweep.deletions() || position.change >= registers.sweep.deleted_upto())
        && position.change <= registers.table.journal.last_change()
}

impl Walks {
    pub(super) fn start(
        &mut self,
        cx: &Context,
        registers: &Registers,
        origin: Origin,
        bucket: Bucket,
        prefix: String,
        start: Start,
    ) {
        let first = first_position(registers, false);
        let range = if let Start::Range { keys, .. } = &start { Some(Box::new(keys.clone())) } else { None };
        let token = match start {
            Start::List { synced: Some(synced), .. } => ListingToken::from_wire(synced, cx.me.incarnation()),
            _ => None,
        };
        let cutoff = token.and_then(|token| token.cutoff);
        let listing = |after, freshness| {
            (Stage::Keys(Listing { after, range, items: Vec::new(), freshness, cutoff }), first)
        };
        let mut syncing = || Freshness::Syncing(self.syncs.request(cx));
        let (stage, position) = match start {
            Start::Keys(after) => listing(after, Freshness::Local),
            Start::List { after, synced: Some(_), .. }
                if token.is_some() || !cx.rules.pages_sync_elsewhere() =>
            {
                listing(after, Freshness::Synced)
            }
            Start::List { after, .. } => listing(after, syncing()),
            Start::Range { syncs, .. } => listing(None, if syncs { syncing() } else { Freshness::Local }),
            Start::Changes(None) => (Stage::Replying, first),
            Start::Changes(Some(cursor)) => match Position::from_wire(cursor, cx.me.incarnation()) {
                None => (Stage::Foreign, first),
                // Compaction may have deleted the rest of a listing since its last page.
                Some(position) if position.change < registers.sweep.deleted_upto() => {
                    (Stage::Replying, position)
                }
                Some(position) => (Stage::Waiting(cx.now), position),
            },
        };
        let (items, page) = (Vec::new(), Page::new(&cx.settings));
        self.all.push(Walk { origin, bucket, prefix, stage, is_due: true, position, items, page });
        self.has_due = true;
    }

    /// Removes a request without answering it.
    pub(super) fn forget(&mut self, origin: Origin) {
        if let Some(at) = self.all.iter().position(|walk| walk.origin == origin) {
            self.all.remove(at);
        }
    }

    /// Starts a sync for the observers that have waited for long.
    pub(crate) fn tick(&mut self, cx: &Context) {
        for walk in &mut self.all {
            if let (Stage::Waiting(since), Origin::Observer(..)) = (&walk.stage, walk.origin)
                && cx.now.saturating_sub(*since) >= CONFIRM_AFTER
            {
                walk.stage = Stage::Confirming(self.syncs.request(cx));
            }
        }
    }

    /// Wakes the watchers that these changes may concern, and moves the others past them.
    pub(super) fn record_changes(&mut self, registers: &Registers, changed: &[Slot]) {
        for walk in self.all.iter_mut().filter(|walk| !walk.is_due) {
            walk.is_due = match changed {
                [slot] => registers.records().id(*slot).is_some_and(|id| id.is_in(walk.bucket.name())),
                _ => true,
            };
            self.has_due |= walk.is_due;
            if !walk.is_due {
                walk.position.change = registers.table.journal.last_change();
            }
        }
    }

    /// Advances the syncs, and the walks until `spent` reaches the cycle's budget.
    pub(super) fn advance(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        catch_up: &CatchUp,
        spent: &mut usize,
    ) {
        self.syncs.reply(cx, registers);
        self.serve_due(cx, registers, spent);
        if self.syncs.advance(cx, electorate, registers.records(), catch_up) {
            self.all.iter_mut().for_each(|walk| walk.is_due = true);
            self.has_due = true;
            self.serve_due(cx, registers, spent);
        }
    }

    fn serve_due(&mut self, cx: &mut Context, registers: &mut Registers, spent: &mut usize) {
        if *spent >= CYCLE_BUDGET || !take(&mut self.has_due) {
            return;
        }
        let mut at = 0;
        while let Some(walk) = self.all.get_mut(at) {
            if *spent >= CYCLE_BUDGET {
                // The others go first in the next cycle.
                let mut others = self.all.split_off(at);
                others.append(&mut self.all);
                (self.all, self.has_due) = (others, true);
                return;
            }
            if take(&mut walk.is_due)
                && let Some(outcome) = walk.advance(cx, registers, &mut self.syncs, spent)
            {
                cx.emit(Event::Answer(self.all.remove(at).origin, outcome));
            } else {
                self.has_due |= walk.is_due;
                at += 1;
            }
        }
    }
}

impl Walk {
    fn advance(
        &mut self,
        cx: &Context,
        registers: &mut Registers,
        syncs: &mut Syncs,
        spent: &mut usize,
    ) -> Option<Outcome> {
        match &mut self.stage {
            Stage::Keys(listing) => {
                if let Freshness::Syncing(request) = listing.freshness {
                    if !syncs.is_done(request) {
                        return None;
                    }
                    listing.freshness = Freshness::Synced;
                }
                let mut visits = 0;
                let (page, records) = (&mut self.page, registers.records());
                let more = listing::list(page, records, &self.bucket, &self.prefix, listing, &mut visits);
                *spent += visits * VISIT + self.page.used(&cx.settings);
                self.is_due = true;
                let (more, items) = (more?, take(&mut listing.items));
                return Some(match listing.freshness {
                    Freshness::Synced => {
                        if more && listing.cutoff.is_none() {
                            listing.cutoff = registers.table.records.additions.cut_off();
                        }
                        let synced = ListingToken { cutoff: listing.cutoff }.to_wire(cx.me.incarnation());
                        Outcome::List { items, more, synced }
                    }
                    _ => Outcome::Keys { items, more },
                });
            }
            Stage::Syncing(request) if !syncs.is_done(*request) => return None,
            Stage::Syncing(_) => {
                self.position = first_position(registers, true);
                (self.stage, self.items, self.page) = (Stage::Replying, Vec::new(), Page::new(&cx.settings));
            }
            stage if matches!(stage, Stage::Foreign) || !is_usable(registers, self.position) => {
                self.stage = Stage::Syncing(syncs.request(cx));
                return None;
            }
            Stage::Confirming(request) if syncs.is_done(*request) => self.stage = Stage::Replying,
            _ => {}
        }
        let more = self.fill_page(registers, spent)?;
        if self.items.is_empty() && !matches!(self.stage, Stage::Replying) {
            return None;
        }
        *spent += self.page.used(&cx.settings);
        Some(Outcome::Changes {
            cursor: self.position.to_wire(cx.me.incarnation()),
            items: take(&mut self.items),
            more,
        })
    }

    /// Returns whether more changes follow the page, or `None` if that takes another cycle.
    fn fill_page(&mut self, registers: &Registers, spent: &mut usize) -> Option<bool> {
        for (visits, record) in registers.records().changed_after(self.position.change).enumerate() {
            if visits == MAX_VISITS {
                self.is_due = true;
                return None;
            }
            *spent += VISIT;
            let id = record.id();
            if id.is_in(self.bucket.name()) && has_prefix(id.key(), &self.prefix) {
                let (version, entry) = registers.records().state_of(record);
                // A tombstone is skipped. The key changes again when its lease ends.
                if entry.is_some() || record.held().learned(version.generation).is_none() {
                    if self.items.len() == MAX_PAGE_KEYS || !self.page.add(id.key(), entry) {
                        return Some(true);
                    }
                    let (key, generation) = (id.to_key(), version.generation);
                    self.items.push(Change { key, generation, entry: entry.cloned() });
                }
            }
            self.position.change = record.last_change();
        }
        self.position.change = registers.table.journal.last_change();
        Some(false)
    }
}
