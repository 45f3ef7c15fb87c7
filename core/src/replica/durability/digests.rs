//! Comparing decided entries with those of the other seats.
//!
//! Stores differ only if a disk has lost a durable write. A seat compares only the changes that it has already pulled,
//! so lag is never a difference. No vote depends on the result.
//!
//! A key differs if, compared with the other seat's entry, this seat has:
//!
//! * another entry at the same version, or another request ID in the same generation;
//! * an earlier version, or nothing;
//! * a later generation, although that entry is permanent.
//!
//! A busy key moves beyond the changes that were pulled. But if it stays different, one seat's row stands still, and
//! both directions are compared. Ended entries are skipped, and so are the records that each store drops in its own
//! time: ended leases, receipts, intents, barriers' slots and the states of TTL sessions.
//!
//! Entries are read from disk only at a start. So a pass begins when either seat starts, and then follows the changes.
//! It repeats every minute while keys differ. `paxoskv check` restarts the passes, and reads their results, through
//! the seats' health reports.
//!
//! A seat requests digests one page of changes at a time. That covers up to about 8,000 small entries or 1 MiB a
//! second. Above about 500 changes a second, requests take priority and it slows to about 250 entries.
// See `docs/internals/protocol.md#durability`.

use std::cmp::Ordering;
use std::time::Duration;

use tracing::{error, info};

use crate::codec::encode;
use crate::replica::registers::{Records, Table};
use crate::replica::runtime::{Context, Page};
use crate::replica::time::constants::digests::{PAUSE, REPEAT_AFTER};
use crate::settings::Settings;
use crate::transport::LinkId;
use crate::types::{Bootstrap, Comparison, Entry, KeyId, Register, Roster, fnv_of};
use crate::wire::{Claim, Digest, DigestPage, Message};

/// The most digests in a page under load. Requests that wait behind a full page would be hedged.
const PAGE_UNDER_LOAD: usize = 64;

/// The limits of the list of differing keys, which must fit in a frame for all seats together.
const MAX_LISTED: usize = 100;
const MAX_LISTED_BYTES: usize = 8 << 10;

/// The passes over the other stores of the roster. They outlast links, so that a difference stays visible.
#[derive(Clone, Default)]
pub(crate) struct Digests(Vec<Pass>);

/// A pass over one store's changes. Once complete, it goes on with later changes.
#[derive(Clone)]
pub(crate) struct Pass {
    claim: Claim,
    /// Echoed in each page. It changes whenever earlier requests become invalid.
    number: u64,
    found: Comparison,
    /// The change number at which the pass is complete. It is fixed once this seat has caught up.
    target: Option<u64>,
    /// The number of differing keys before this pass. It counts until the pass is complete.
    found_before: u64,
    /// When the outstanding request was sent.
    asked: Option<Duration>,
    not_before: Duration,
    repeat_at: Duration,
    /// Whether a client waits for the result, so that there are no pauses.
    is_urgent: bool,
}

impl Digests {
    /// The pass over a store. Entries are read from disk only at a start, so each opening gets a new one.
    pub(crate) fn pass(&mut self, claim: Claim) -> &mut Pass {
        let index = self.0.iter().position(|pass| pass.claim.store == claim.store).unwrap_or_else(|| {
            self.0.push(Pass::new(claim));
            self.0.len() - 1
        });
        let pass = &mut self.0[index];
        if std::mem::replace(&mut pass.claim, claim) != claim {
            pass.restart();
        }
        pass
    }

    pub(crate) fn forget_removed(&mut self, roster: &Roster) {
        self.0.retain(|pass| roster.holder(pass.claim.seat) == Some(pass.claim.store));
    }

    /// The largest number of keys in which this store differs from another.
    pub(crate) fn differing(&self) -> u64 {
        self.0.iter().map(Pass::differing).max().unwrap_or(0)
    }

    pub(crate) fn report(&self) -> Vec<Comparison> {
        self.0.iter().map(|pass| Comparison { differing: pass.differing(), ..pass.found.clone() }).collect()
    }

    /// Starts all passes again, without pauses. Concurrent clients share a pass.
    pub(crate) fn hurry(&mut self) {
        for pass in self.0.iter_mut().filter(|pass| !pass.is_urgent) {
            pass.restart();
            pass.is_urgent = true;
        }
    }
}

impl Pass {
    fn new(claim: Claim) -> Self {
        Self {
            claim,
            number: 0,
            found: Comparison::new(claim.seat),
            target: None,
            found_before: 0,
            asked: None,
            not_before: Duration::ZERO,
            repeat_at: Duration::ZERO,
            is_urgent: false,
        }
    }

    fn differing(&self) -> u64 {
        self.found.differing.max(self.found_before)
    }

    fn restart(&mut self) {
        let (number, found_before, is_urgent) = (self.number + 1, self.differing(), self.is_urgent);
        *self = Self { number, found_before, is_urgent, ..Self::new(self.claim) };
    }

    /// Requests the next page if it is due. This seat has pulled the other's changes up to `seen`.
    pub(crate) fn advance(&mut self, cx: &mut Context, link: LinkId, seen: u64, has_caught_up: bool) {
        if self.found.is_complete && self.differing() > 0 && cx.now >= self.repeat_at {
            self.restart();
        }
        if cx.now < self.not_before || self.asked.is_some_and(|sent| !cx.outbox.has_arrived(link, sent)) {
            return;
        }
        if !self.found.is_complete && self.target.is_none() && has_caught_up {
            (self.target, self.number) = (Some(seen), self.number + 1);
        }
        if self.target.is_some() || self.found.position < seen {
            let (after, upto) = (self.found.position, self.target.unwrap_or(seen));
            cx.outbox.send(&[link], &Message::Compare { pass: self.number, after, upto });
            self.asked = Some(cx.now);
            self.not_before = cx.after(cx.settings.retry_after.max(cx.recent_pace()).saturating_mul(4));
        }
    }

    pub(crate) fn handle_page(&mut self, cx: &Context, records: &Records, page: &DigestPage) {
        let is_expected = (page.pass, page.after) == (self.number, self.found.position);
        let Some(asked) = self.asked.take_if(|_| is_expected) else { return };
        let (seat, before) = (self.claim.seat, self.found.differing);
        for theirs in page.items.iter().filter(|theirs| differs(records, theirs)) {
            self.record(&theirs.register.id);
        }
        if before == 0 && self.found.differing > 0 {
            error!(
                "decided entries differ from those of {seat}, so a disk has lost durable writes: run `paxoskv check`"
            );
        }
        self.found.position = page.upto;
        if !page.more && self.target.take().is_some() {
            (self.found.is_complete, self.is_urgent, self.repeat_at) = (true, false, cx.after(REPEAT_AFTER));
            if std::mem::take(&mut self.found_before) > 0 && self.found.differing == 0 {
                info!("decided entries no longer differ from those of {seat}");
            }
        }
        // A slow link stays free for three quarters of the time.
        let pause = cx.now.saturating_sub(asked).saturating_mul(3).clamp(PAUSE, REPEAT_AFTER);
        self.not_before = if self.is_urgent { cx.now } else { cx.after(pause) };
    }

    fn record(&mut self, id: &KeyId) {
        let Comparison { differing, keys, .. } = &mut self.found;
        if !keys.contains(id) {
            *differing += 1;
            let bytes: usize = keys.iter().map(|id| id.bytes().len()).sum();
            if keys.len() < MAX_LISTED && bytes < MAX_LISTED_BYTES {
                keys.push(id.clone());
            }
        }
    }
}

/// Other rows are local to a store, or are dropped by each store in its own time.
fn is_compared(id: &KeyId) -> bool {
    !id.is_system() || id.is_library() && !id.can_be_obsolete() || Bootstrap::decides_seats(id)
}

fn digest(register: Register, entry: &Entry) -> Digest {
    Digest {
        register,
        revision: entry.revision(),
        is_permanent: entry.is_permanent(),
        request: fnv_of(&entry.request.0),
        entry: fnv_of(&encode(entry)),
    }
}

/// Whether this store contradicts an entry whose change it has pulled. It must hold that entry or a successor.
fn differs(records: &Records, theirs: &Digest) -> bool {
    let Register { id, generation } = &theirs.register;
    let record = records.by_id(id);
    if let Some(entry) = record.and_then(|record| record.held().learned(*generation)) {
        return match entry.revision().cmp(&theirs.revision) {
            Ordering::Less => !records.is_expired(entry),
            Ordering::Equal => fnv_of(&encode(entry)) != theirs.entry,
            Ordering::Greater => fnv_of(&entry.request.0) != theirs.request,
        };
    }
    let is_over =
        record.map_or_else(|| records.floor_of(id), |record| records.generation_of(record)) > *generation;
    id.is_forgettable() && (theirs.is_permanent || !is_over)
}

/// One page of the digests of this store's changes after number `after`, up to number `upto`.
pub(crate) fn page(
    settings: &Settings,
    table: &Table,
    pass: u64,
    after: u64,
    upto: u64,
    is_loaded: bool,
) -> DigestPage {
    // A store that has lost writes has not reached `upto`, and will use those numbers again.
    let upto = upto.min(table.journal.last_change());
    let (mut capacity, mut items, mut reached) = (Page::new(settings), Vec::new(), after);
    for record in table.records.changed_after(after).take_while(|record| record.last_change() <= upto) {
        let entry = table.records.state_of(record).1.filter(|_| is_compared(record.id()));
        // Values and vacant keys count too, because the page also limits the work of one cycle.
        if is_loaded && items.len() == PAGE_UNDER_LOAD || !capacity.add(record.id().bytes(), entry) {
            return DigestPage { pass, after, upto: reached, more: true, items };
        }
        reached = record.last_change();
        if let Some(entry) = entry {
            items.push(digest(record.register(), entry));
        }
    }
    DigestPage { pass, after, upto, more: false, items }
}
