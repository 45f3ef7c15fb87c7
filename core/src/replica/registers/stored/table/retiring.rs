//! Pages of ended leases and rosters that a later record covers.
//!
//! Pages of ended leases have three levels, and a bit on an upper level stands for a whole page below. But few pages
//! fill by themselves, because a put that loses or is abandoned never ends its lease. So a compaction ends the rest:
//!
//! 1. A page is **spent** if no entry has one of its leases, and its issuer's next page is unchanged for the retention
//!    time, and at least a minute. A TTL session's state also counts for the latch of the claim that opened it.
//! 2. With a quorum frozen, the coordinator knows every entry that is chosen in this epoch. It checks the spent pages
//!    again, and lists them in the roster.
//! 3. A store sets their upper bits in the batch in which it learns that roster, and drops the pages later. Every voter
//!    of a later epoch has those bits, if only by catching up, so a late put gets `LeaseEnded`.
//!
//! Unless it is full, a page needs **perishable** nonces, which a prefix marks. Observers discard unused ones after
//! 30 s or without a quorum. Nonces that may wait longer for an entry have no such prefix: those of older releases, of
//! cloned puts, and of sessions without a TTL and their claims.
//!
//! The roster also repeats the floor, and names the epoch since which all rosters have had the same seats. It
//! **covers** those: a store in any of their epochs skips to it, and drops its votes for them. After the retention time
//! a store drops covered rosters, except the one under which it last voted. Requests for them get the covering roster.
//!
//! Three kinds of record have to stay, because a silent node may only be cut off:
//!
//! * The last page of each issuer. Without it, a delayed put could revive an ended lease.
//! * `$grace` keys, whose entries only their owner ends. If one seat dropped an entry while another still granted that
//!   level, the first could pass an incomplete state to a successor, which would suspect the owner too early.
//! * The markers of locks. A client that has seen the marker uses the gate, while a new one would take the vacant key.
// See `docs/internals/protocol.md#retiring-pages-and-rosters`.

use super::Table;
use super::records::{KeyRecord, Records};
use crate::replica::runtime::{Context, Page};
use crate::rules::Rules;
use crate::sorted::Gather;
use crate::types::{
    Bootstrap, ENDED, Ended, Entry, Epoch, Generation, KeyId, Lease, NextRoster, Retired, RetiringRoster,
    Roster, Span, Value, page_key, page_of,
};

impl Records {
    /// Whether this store has learned the end of a lease.
    pub(crate) fn has_ended(&self, lease: &Lease) -> bool {
        self.has_bit_from(0, lease)
    }

    /// Whether a higher level says that all leases of a page have ended.
    pub(crate) fn is_retired(&self, span: &Span) -> bool {
        self.has_bit_from(span.level + 1, &span.first)
    }

    /// Whether a page has the latches of an ended session's numbered requests. No entry has one without that session.
    pub(crate) fn is_orphaned(&self, span: &Span) -> bool {
        span.session().is_some_and(|session| self.has_ended(&session.lease()))
    }

    fn has_bit_from(&self, level: u32, lease: &Lease) -> bool {
        (level..self.levels).any(|level| {
            let (page, bit) = page_key(level, lease);
            let page = self.by_parts(ENDED, &page).and_then(|record| record.held.learned(Generation(0)));
            page.is_some_and(|entry| Ended::has(&entry.value, bit))
        })
    }

    /// Must be called for each page that is loaded or merged.
    pub(crate) fn include_level(&mut self, span: &Span) {
        self.levels = self.levels.max(span.level + 1);
    }

    fn rosters_from(&self, first: Epoch) -> impl Iterator<Item = (Epoch, &KeyRecord)> {
        let keys = self.keys_from(NextRoster::register(first));
        keys.map_while(|(id, slot)| Bootstrap::ends_epoch(id).zip(self.get(slot)))
    }

    /// The next learned roster after the register `id` and the epoch that it ends, if it stands for that register too.
    pub(crate) fn covering_roster(&self, id: &KeyId) -> Option<(Epoch, &Entry)> {
        let epoch = Bootstrap::ends_epoch(id)?;
        let mut later = self.rosters_from(epoch.next());
        let (ends, entry) =
            later.find_map(|(ends, record)| Some((ends, record.held.learned(Generation(0))?)))?;
        (RetiringRoster::of(id, &entry.value)?.retired.since <= epoch).then_some((ends, entry))
    }
}

impl Table {
    /// Drops an old row if another covers it, or notes a page as spent. Nonces from before change number `perished` are
    /// too old for a first entry.
    pub(crate) fn retire(&mut self, cx: &Context, row: &KeyId, perished: u64, voted_in: Epoch) {
        if let Some(epoch) = Bootstrap::ends_epoch(row) {
            // A restart reads the floor from the roster under which this store last voted.
            if epoch.next() != voted_in && self.records.covering_roster(row).is_some() {
                self.discard(cx.now, row);
            }
            return;
        }
        let Some(span) = Span::of(row).filter(|span| span.level < Span::TOP) else { return };
        if self.records.is_retired(&span) || self.records.is_orphaned(&span) {
            return self.discard(cx.now, row);
        }
        let is_spent = (span.is_perishable() || self.ended_on(row).is_full())
            && self.next_page(&span).is_some_and(|next| next.last_change() <= perished)
            && !self.is_in_use(cx.rules, &span);
        self.spent.extend(is_spent.then(|| row.clone()));
    }

    /// The issuer's next page. All nonces in `span` were issued before its last change.
    fn next_page(&self, span: &Span) -> Option<&KeyRecord> {
        let leases = span.leases();
        for (id, slot) in self.records.keys_from(page_of(leases.end()).0) {
            if !leases.contains(&Span::of(id).filter(|next| next.has_issuer_of(span))?.first) {
                return self.records.get(slot);
            }
        }
        None
    }

    /// A claim that waits has no entry yet, but the session that was opened for it has one.
    fn is_in_use(&self, rules: Rules, span: &Span) -> bool {
        let has_entry = |span: &Span| self.leases.among(&span.leases()).next().is_some();
        (has_entry(span) || span.openers().as_ref().is_some_and(has_entry)) && rules.retire_unused_only()
    }

    /// The roster that ends a compaction. There is a `floor` only if a quorum is frozen, and this store therefore knows
    /// every entry that is ever chosen in this epoch.
    pub(crate) fn next_roster(&self, cx: &Context, roster: &Roster, floor: Option<Generation>) -> Value {
        let next = roster.same_seats(floor.unwrap_or(Generation(0)));
        if !cx.rules.compactions_retire() {
            return next.to_value();
        }
        let (mut capacity, mut pages) = (Page::new(&cx.settings), Vec::new());
        for page in self.spent.iter().filter(|_| floor.is_some() || !cx.rules.retire_when_frozen()) {
            let is_unused = Span::of(page).is_some_and(|span| !self.is_in_use(cx.rules, &span));
            if is_unused && capacity.add_bytes(page.bytes().len() + 8) {
                pages.push(page.clone());
            }
        }
        let NextRoster { cluster_size, seats, removed, floor } = next;
        let id = NextRoster::register(roster.epoch.before());
        let since =
            match self.records.learned_once(&id).and_then(|entry| RetiringRoster::of(&id, &entry.value)) {
                Some(previous) if previous.seats == seats => previous.retired.since,
                // Backups keep the floor in the place of the first roster, so every store needs that.
                _ => roster.epoch.max(Epoch(1)),
            };
        let (floor, retired) = (floor.max(roster.floor), Retired { since, pages });
        Value::from_wire(&RetiringRoster { cluster_size, seats, removed, floor, retired })
    }

    /// Drops the promises and votes for rosters that this store has skipped. Nobody could finish their ballots.
    pub(crate) fn drop_skipped_rosters(&mut self, cx: &Context, since: Epoch) {
        let open =
            self.records.rosters_from(since).filter(|(_, record)| record.held.newest_learned().is_none());
        for id in open.map(|(_, record)| record.id.clone()).gather() {
            if self.records.covering_roster(&id).is_some() {
                self.discard(cx.now, &id);
            }
        }
    }
}
