//! Learning the decisions that this seat has missed.
//!
//! Each seat numbers its changes, and its pings carry the latest number. A seat that is behind pulls the list of later
//! changes, page by page, and fetches the entries that it lacks. All of this runs in the background. Safety depends on
//! it in one case: a restarted home seat must catch up before it uses round 0 (`round_zero`). In all other cases a seat
//! asks a quorum for what it has not learned.
//!
//! Numbers are announced once durable, and never reused. A busy seat also pulls whenever 512 of its keys have changed,
//! so that no long list delays its requests.
//!
//! A key that changes moves to a later page, so a seat has caught up only at the end of the list. Pages wait for
//! durability, or a crash could move a key back to a page already sent. They name keys in full, since a client could
//! make short hashes collide.

use std::time::Duration;

use super::store::Store;
use crate::replica::registers::{PER_ROW, Records, Table};
use crate::replica::runtime::{Context, Event, Outbox, Page};
use crate::replica::time::constants::catch_up::LOADED_FOR;
use crate::sorted::{Gather, Map};
use crate::transport::LinkId;
use crate::types::{Register, StoreId};
use crate::wire::{Claim, Decision, Message};

/// A seat also pulls once this many different keys have changed, which is about the length of the list that it gets.
/// The list of a whole ping interval could delay requests, and its keys would have left the CPU's cache.
const PULL_EVERY: usize = 512;

/// After this many changes, a seat counts as under load for [`LOADED_FOR`].
const LOADED_AFTER: u64 = 512;

/// The bytes that a pull fetches between the ends of two batches, before it waits for the one in progress. Otherwise a
/// slow disk would get the whole store in its next batch, and votes would wait for that.
const PER_BATCH: usize = 4 << 20;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct CatchUp {
    /// The pull in progress on each link.
    pulls: Map<LinkId, Pull>,
    /// For each other store, the change number that this seat has caught up to since it started. Only the last page of
    /// a list counts: before that, a key may have changed again and moved to a later page.
    caught_up: Map<StoreId, u64>,
    /// This seat's own change number when `loaded_until` was set.
    loaded_at: u64,
    loaded_until: Duration,
    /// Until this store has a copy: for each voter, a change number by which it had all of the cluster's data.
    complete_at: Map<StoreId, u64>,
}

/// How much a store had learned at some moment.
#[derive(Clone, Copy, Hash)]
pub(crate) struct Progress {
    pub(crate) store: StoreId,
    /// The number of its last change.
    pub(crate) learned: u64,
}

/// The list of decisions in a [`Message::RevisedPage`].
pub(crate) struct DecisionPage {
    pub(crate) after: u64,
    pub(crate) upto: u64,
    pub(crate) more: bool,
    pub(crate) items: Vec<Decision>,
    /// The revision of each item. Those that are missing are 0.
    pub(crate) revisions: Vec<u64>,
}

#[derive(Clone)]
struct Pull {
    /// When the pull started or last made progress.
    since: Duration,
    store: StoreId,
    /// The change number that the current page reaches.
    upto: u64,
    /// Whether another page follows.
    more: bool,
    /// The page's unknown registers that are not requested yet.
    wanted: Map<Register, Wanted>,
    /// The registers that are requested and have not arrived. Empty only if `wanted` is empty too.
    in_flight: Map<Register, Wanted>,
    /// The memory, in bytes, of the rows requested since the last batch ended.
    fetched: usize,
    /// Whether the request for `in_flight` waits for the batch in progress.
    is_held: bool,
}

#[derive(Clone, Copy)]
struct Wanted {
    /// The size of the value.
    bytes: u32,
    /// The lowest revision that will do. A late reply to an earlier fetch can have a lower one.
    revision: u64,
}

impl Pull {
    /// Requests at most one page of `wanted`, so that the replies do not delay other messages for long.
    fn fetch(&mut self, cx: &mut Context, link: LinkId) {
        let mut page = Page::new(&cx.settings);
        while let Some((register, wanted)) =
            self.wanted.first_key_value().map(|(register, wanted)| (register.clone(), *wanted))
        {
            if !page.add_bytes(register.id.bytes().len().saturating_add(wanted.bytes as usize)) {
                break;
            }
            self.wanted.remove(&register);
            self.in_flight.insert(register, wanted);
        }
        self.is_held = !self.in_flight.is_empty() && self.fetched > PER_BATCH && cx.outbox.is_persisting();
        if !self.is_held {
            self.send_fetch(cx, link);
        }
    }

    fn send_fetch(&mut self, cx: &mut Context, link: LinkId) {
        if !self.in_flight.is_empty() {
            for (register, wanted) in &self.in_flight {
                let row = (PER_ROW + register.id.bytes().len()).saturating_add(wanted.bytes as usize);
                self.fetched = self.fetched.saturating_add(row);
            }
            let registers = self.in_flight.keys().cloned().gather();
            cx.outbox.send(&[link], &Message::Fetch { registers });
        }
    }
}

impl CatchUp {
    /// Continues the pulls that have waited for a batch.
    pub(crate) fn persisted(&mut self, cx: &mut Context) {
        for (link, pull) in &mut self.pulls {
            pull.fetched = 0;
            if std::mem::take(&mut pull.is_held) {
                pull.since = cx.now;
                pull.send_fetch(cx, *link);
            }
        }
    }

    /// Tracks this seat's load, and returns true once for every [`PULL_EVERY`] changed keys.
    pub(crate) fn take_early_pull(&mut self, cx: &Context, table: &mut Table) -> bool {
        let last_change = table.journal.last_change();
        if last_change - self.loaded_at >= LOADED_AFTER {
            (self.loaded_at, self.loaded_until) = (last_change, cx.after(LOADED_FOR));
        }
        table.journal.take_changed_keys(PULL_EVERY)
    }

    pub(crate) fn is_loaded(&self, now: Duration) -> bool {
        now < self.loaded_until
    }

    /// Starts a pull if this seat has not caught up to a peer's last change, `learned`. Restarts a stalled pull.
    pub(crate) fn pull_if_behind(
        &mut self,
        cx: &mut Context,
        store: &Store,
        link: LinkId,
        claim: Claim,
        learned: u64,
    ) {
        let seen = store.seen(claim.store);
        let timeout = cx.settings.retry_after.max(cx.recent_pace()).saturating_mul(4);
        // On a slow link a reply can outlast the timeout, and repeating the request would delay it further.
        let busy = |pull: &Pull| {
            let waits = cx.now < pull.since.saturating_add(timeout);
            waits || pull.is_held || !cx.outbox.has_arrived(link, pull.since)
        };
        if !self.has_caught_up(claim.store, learned) && !self.pulls.get(&link).is_some_and(busy) {
            let (since, wanted, in_flight) = (cx.now, Map::new(), Map::new());
            let pull = Pull {
                since,
                store: claim.store,
                upto: seen,
                more: false,
                wanted,
                in_flight,
                fetched: 0,
                is_held: false,
            };
            self.pulls.insert(link, pull);
            cx.outbox.send(&[link], &Message::Pull { after: seen });
        }
    }

    /// Whether this seat knows everything that another store had learned by change number `learned`.
    pub(crate) fn has_caught_up(&self, store: StoreId, learned: u64) -> bool {
        learned == 0 || self.caught_up.get(&store).is_some_and(|upto| *upto >= learned)
    }

    /// Like [`has_caught_up`](Self::has_caught_up), but always true for this seat's own store.
    pub(crate) fn knows(&self, cx: &Context, Progress { store, learned }: Progress) -> bool {
        store == cx.me.store || self.has_caught_up(store, learned)
    }

    /// Whether this seat is more than a page behind the peer on a link.
    pub(crate) fn has_more_pages(&self, link: LinkId) -> bool {
        self.pulls.get(&link).is_some_and(|pull| pull.more)
    }

    /// Whether a pull is in progress.
    pub(crate) fn is_busy(&self) -> bool {
        !self.pulls.is_empty()
    }

    /// The number of registers on the current pages that have not arrived yet.
    pub(crate) fn missed(&self) -> usize {
        self.pulls.values().map(|pull| pull.wanted.len() + pull.in_flight.len()).sum()
    }

    /// Makes this seat pull again on its next link to that store, even if there is nothing new: the pull is how the
    /// peer learns that this seat has caught up.
    pub(crate) fn link_lost(&mut self, link: LinkId, store: Option<StoreId>) {
        self.pulls.remove(&link);
        if let Some(store) = store {
            self.caught_up.remove(&store);
        }
    }

    /// Fetches the registers on a peer's page that this seat does not know.
    pub(crate) fn handle_page(
        &mut self,
        cx: &mut Context,
        store: &mut Store,
        records: &Records,
        link: LinkId,
        DecisionPage { after, upto, more, items, revisions }: DecisionPage,
    ) {
        let Some(pull) = self.pulls.get_mut(&link) else { return };
        // A late or repeated page is the reply to an earlier pull.
        if pull.upto != after || !pull.in_flight.is_empty() {
            return;
        }
        pull.since = cx.now;
        pull.upto = upto.max(after);
        pull.more = more;
        let revisions =
            revisions.into_iter().filter(|_| cx.rules.catch_up_with_revisions()).chain(std::iter::repeat(0));
        for (item, revision) in items.iter().zip(revisions) {
            if !records.knows(&item.register, revision) && !has_expired(records, &item.register) {
                pull.wanted.insert(item.register.clone(), Wanted { bytes: item.bytes, revision });
            }
        }
        pull.fetch(cx, link);
        self.finish_page(cx, store, link);
    }

    /// Advances the pulls that wait for a register, now learned up to `revision`: `u64::MAX` if it is over.
    pub(crate) fn record_known(
        &mut self,
        cx: &mut Context,
        store: &mut Store,
        register: &Register,
        revision: u64,
    ) {
        let mut done = Vec::new();
        for (link, pull) in &mut self.pulls {
            if pull.in_flight.get(register).is_some_and(|wanted| wanted.revision <= revision) {
                pull.in_flight.remove(register);
                pull.since = cx.now;
                if pull.in_flight.is_empty() {
                    pull.fetch(cx, *link);
                }
                done.push(*link);
            }
        }
        for link in done {
            self.finish_page(cx, store, link);
        }
    }

    /// Requests the next page, or ends the pull, once all registers of the current page are known.
    fn finish_page(&mut self, cx: &mut Context, store: &mut Store, link: LinkId) {
        let Some(pull) = self.pulls.get(&link).filter(|pull| pull.in_flight.is_empty()) else { return };
        debug_assert!(pull.wanted.is_empty(), "a page counts as seen only once all of it is known");
        store.see(cx.now, pull.store, pull.upto);
        if pull.more {
            cx.outbox.send(&[link], &Message::Pull { after: pull.upto });
        } else {
            if self.caught_up.insert(pull.store, pull.upto).is_none() {
                cx.emit(Event::CaughtUp(link));
            }
            self.check_copy(cx.now, store);
            self.pulls.remove(&link);
        }
    }
}

impl CatchUp {
    /// Records the ping of a seat that votes. Any other may itself have only a part of the data.
    pub(crate) fn record_voter(&mut self, cx: &Context, store: &mut Store, voter: StoreId, learned: u64) {
        if !store.has_copy() && learned > 0 {
            self.complete_at.entry(voter).or_insert(learned);
            self.check_copy(cx.now, store);
        }
    }

    pub(crate) fn is_pulling(&self, link: LinkId) -> bool {
        self.pulls.contains_key(&link)
    }

    /// Whether a pull from a store has reached the end of its list since the two were linked.
    pub(crate) fn has_pulled_all_of(&self, store: StoreId) -> bool {
        self.caught_up.contains_key(&store)
    }

    /// Whether this store has pulled every change that the store on a link has announced.
    pub(crate) fn is_level_with(&self, link: LinkId, store: StoreId) -> bool {
        self.has_pulled_all_of(store) && !self.is_pulling(link)
    }

    fn check_copy(&self, now: Duration, store: &mut Store) {
        if self.complete_at.iter().any(|(voter, learned)| self.has_caught_up(*voter, *learned)) {
            store.record_copy(now);
        }
    }
}

/// Whether this store has learned a register's only revision, and the end of one of its leases. It then frees the key
/// by itself. Otherwise each seat would also fetch the keys of a dropped bucket from a seat that is ahead.
fn has_expired(records: &Records, Register { id, generation }: &Register) -> bool {
    let entry = records.find(id).and_then(|slot| records.learned(slot, *generation));
    entry.is_some_and(|entry| entry.stamp().is_none() && records.is_expired(entry))
}

/// Sends a peer a page of the changes after number `after`. Returns that peer's progress in percent.
pub(crate) fn handle_pull(cx: &mut Context, table: &mut Table, link: LinkId, after: u64) -> u32 {
    let last = table.journal.flush_changes();
    let page = table.journal.learned_page(&cx.settings, &table.records, after);
    let more = matches!(page, Message::RevisedPage { more: true, .. });
    cx.outbox.send(&[link], &page);
    let percent = after.saturating_mul(100) / last.max(1);
    if more { u32::try_from(percent).unwrap_or(99).min(99) } else { 100 }
}

/// Sends a peer the chosen entry of each register, or the key's generation if that is later.
pub(crate) fn handle_fetch(outbox: &mut Outbox, records: &Records, link: LinkId, wanted: Vec<Register>) {
    for register in wanted {
        let slot = records.find(&register.id);
        let generation = slot.map_or_else(|| records.floor_of(&register.id), |slot| records.generation(slot));
        if generation > register.generation {
            outbox.send(&[link], &Message::Stale { register, generation });
        } else if let Some(entry) = slot.and_then(|slot| records.learned(slot, register.generation)).cloned()
        {
            outbox.send(&[link], &Message::Chosen { register, entry });
        } else if records.is_obsolete(&register.id) {
            // The row has expired since it was listed.
            outbox.send(&[link], &Message::Stale { generation: register.generation.next(), register });
        }
    }
}

#[cfg(test)]
#[cfg(not(target_family = "wasm"))]
mod tests;
