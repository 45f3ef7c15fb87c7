//! The sending side of a state transfer.
//!
//! A store's undecided votes can be larger than any queue. So the sender splits a snapshot of them into parts and sends
//! the first, and the receiver requests each further part when it has the one before.

use std::sync::Arc;
use std::time::Duration;

use crate::replica::peers::Membership;
use crate::replica::registers::Registers;
use crate::replica::runtime::{Context, Outbox, Page};
use crate::replica::time::constants::snapshots::IDLE_TIMEOUT;
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::types::Epoch;
use crate::wire::{Message, Undecided};

/// For each link, the snapshot whose last part has not been sent yet, and when its latest part was sent.
#[derive(Clone, Default)]
pub(crate) struct Snapshots(Map<LinkId, (Arc<Snapshot>, Duration)>);

/// This store's state at one moment. The fields are those of [`Message::State`].
struct Snapshot {
    number: u64,
    epoch: Epoch,
    votes: bool,
    learned: u64,
    /// Never empty, although the only part may be.
    parts: Vec<Vec<Undecided>>,
}

impl Snapshot {
    /// Lists the undecided votes, and the last change up to which the receiver has to catch up.
    fn take(cx: &mut Context, membership: &Membership, registers: &mut Registers) -> Self {
        let undecided = if cx.rules.take_over_undecided() {
            registers.undecided.list(registers.records(), &registers.attempts)
        } else {
            Vec::new()
        };
        let mut rest = undecided.into_iter().peekable();
        let mut parts = Vec::new();
        while parts.is_empty() || rest.peek().is_some() {
            let mut page = Page::new(&cx.settings);
            let mut fits = |vote: &Undecided| page.add(vote.register.id.bytes(), Some(&vote.entry));
            parts.push(std::iter::from_fn(|| rest.next_if(&mut fits)).collect());
        }
        Self {
            number: cx.next_query().number,
            epoch: membership.epoch(),
            votes: !membership.is_sealed(),
            learned: registers.table.journal.flush_changes(),
            parts,
        }
    }

    /// Sends a part, and returns whether more follow. The outbox holds it until the snapshot's state and this store's
    /// seal are durable.
    fn send(&self, outbox: &mut Outbox, link: LinkId, part: u32) -> bool {
        let Self { number, epoch, votes, learned, .. } = *self;
        let undecided = self.parts[part as usize].clone();
        let more = part as usize + 1 < self.parts.len();
        outbox.send(&[link], &Message::State { number, part, more, epoch, votes, learned, undecided });
        more
    }
}

impl Snapshots {
    /// Takes a new snapshot and starts to send it on these links.
    pub(crate) fn offer(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        registers: &mut Registers,
        links: &[LinkId],
    ) {
        let snapshot = Arc::new(Snapshot::take(cx, membership, registers));
        for link in links.iter().copied() {
            self.0.remove(&link);
            if !cx.rules.pull_state_in_pages() {
                (0..).find(|part| !snapshot.send(&mut cx.outbox, link, *part));
            } else if snapshot.send(&mut cx.outbox, link, 0) {
                self.0.insert(link, (Arc::clone(&snapshot), cx.now));
            }
        }
    }

    /// Answers a request for a part. Sends the first part if `wanted` is `None` or belongs to an earlier snapshot.
    /// Returns false if no snapshot is being sent on the link.
    pub(crate) fn resume(&mut self, cx: &mut Context, link: LinkId, wanted: Option<Part>) -> bool {
        let Some((snapshot, sent)) = self.0.get_mut(&link) else { return false };
        *sent = cx.now;
        let exists =
            |part: &Part| part.number == snapshot.number && (part.index as usize) < snapshot.parts.len();
        if !snapshot.send(&mut cx.outbox, link, wanted.filter(exists).map_or(0, |part| part.index)) {
            self.0.remove(&link);
        }
        true
    }

    /// Frees the snapshots of peers that have stopped requesting parts, such as spares.
    pub(crate) fn expire(&mut self, outbox: &Outbox) {
        self.0.retain(|link, (_, sent)| !outbox.has_arrived(*link, sent.saturating_add(IDLE_TIMEOUT)));
    }

    /// The peer on this link needs no more parts: it votes, or the link is down.
    pub(crate) fn forget(&mut self, link: LinkId) {
        self.0.remove(&link);
    }
}

/// Names one part of one snapshot.
#[derive(Clone, Copy)]
pub(crate) struct Part {
    pub(crate) number: u64,
    pub(crate) index: u32,
}
