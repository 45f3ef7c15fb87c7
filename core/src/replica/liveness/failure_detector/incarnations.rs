//! The incarnations that a seat knows, and which of them it suspects.
//!
//! An incarnation is one run of a node. It has *left*, permanently, once it announces that or a later run of the same
//! node sends a `Hello`. This seat *suspects* it once it has no link and has been silent for `session_grace`. Both are
//! local, volatile views. Only their consequence, the end of a session, is decided by consensus.
// See `docs/internals/protocol.md#leases`.

use std::time::Duration;

use crate::replica::runtime::Context;
use crate::replica::time::constants::incarnations::MIN_RETENTION;
use crate::sorted::{Gather, Map};
use crate::timer::earlier;
use crate::types::{Incarnation, NodeId};

/// How many pauses of this process can restart one silence. A starved seat may never run for a whole grace period.
const MAX_PAUSES: usize = 8;

#[derive(Clone, Default)]
pub(super) struct Incarnations {
    known: Map<Incarnation, Known>,
    /// The latest known boot of each node.
    latest: Map<NodeId, u64>,
    /// The earliest time from which silence counts. Since then this seat has been running with its vote.
    counting_since: Duration,
    /// Silence counts from no earlier than this either, because owners may rely on a longer grace than this seat's.
    not_before: Duration,
    /// The ends of the last pauses of this process, oldest first.
    resumed: [Duration; MAX_PAUSES],
    /// Since when this seat has had a quorum.
    quorum_since: Option<Duration>,
}

#[derive(Clone)]
pub(super) struct Known {
    pub(super) links: usize,
    /// The latest contact: a relayed heartbeat, the break of a link, or the last frame of a link that timed out.
    /// An extended heartbeat puts it in the future.
    heard: Duration,
    pub(super) left: bool,
}

impl Incarnations {
    fn get_or_insert(&mut self, incarnation: Incarnation, now: Duration) -> &mut Known {
        self.known.entry(incarnation).or_insert(Known { links: 0, heard: now, left: false })
    }

    /// Discards the silence measured so far.
    pub(super) fn restart_grace(&mut self, cx: &Context) {
        if cx.rules.grace_from_quorum() {
            self.counting_since = cx.now;
        }
    }

    pub(super) fn delay_grace(&mut self, delay: Duration) {
        self.counting_since = self.counting_since.saturating_add(delay);
    }

    pub(super) fn count_from(&mut self, time: Duration) {
        self.not_before = self.not_before.max(time);
    }

    pub(super) fn record_resumed(&mut self, cx: &Context) {
        if cx.rules.grace_from_quorum() {
            self.resumed.copy_within(1.., 0);
            self.resumed[MAX_PAUSES - 1] = cx.now;
        }
    }

    pub(super) fn has_quorum(&self) -> bool {
        self.quorum_since.is_some()
    }

    pub(super) fn set_quorum(&mut self, now: Duration, has_quorum: bool) {
        self.quorum_since = has_quorum.then(|| self.quorum_since.unwrap_or(now));
    }

    /// Records a new link. Returns the node's earlier incarnations, which the link proves to have left.
    pub(super) fn linked(&mut self, cx: &Context, incarnation: Incarnation) -> Vec<Incarnation> {
        self.get_or_insert(incarnation, cx.now).links += 1;
        let latest = self.latest.entry(incarnation.node).or_insert(incarnation.boot);
        *latest = incarnation.boot.max(*latest);
        if !cx.rules.later_boot_ends() {
            return Vec::new();
        }
        let earlier = Incarnation { boot: 0, ..incarnation }..Incarnation { boot: *latest, ..incarnation };
        self.known.range(earlier).filter(|(_, known)| !known.left).map(|(earlier, _)| *earlier).gather()
    }

    pub(super) fn unlinked(&mut self, cx: &Context, incarnation: Incarnation, since: Duration) {
        let known = self.get_or_insert(incarnation, cx.now);
        known.links = known.links.saturating_sub(1);
        known.heard = if cx.rules.latest_contact_counts() { known.heard.max(since) } else { since };
    }

    /// Records a heartbeat that another seat has relayed.
    pub(super) fn heard(&mut self, cx: &Context, incarnation: Incarnation) {
        if cx.rules.relayed_heartbeats() {
            let known = self.get_or_insert(incarnation, cx.now);
            known.heard = known.heard.max(cx.now);
        }
    }

    /// Counts no silence until `extension` has passed.
    pub(super) fn extend(&mut self, cx: &Context, incarnation: Incarnation, extension: Duration) {
        if !extension.is_zero() && cx.rules.extensions_delay_suspicion() {
            let known = self.get_or_insert(incarnation, cx.now);
            known.heard = known.heard.max(cx.after(extension));
        }
    }

    pub(super) fn mark_left(&mut self, now: Duration, incarnation: Incarnation) {
        self.get_or_insert(incarnation, now).left = true;
    }

    /// Whether an incarnation has certainly stopped.
    pub(super) fn has_left(&self, cx: &Context, incarnation: &Incarnation) -> bool {
        let later = self.latest.get(&incarnation.node).is_some_and(|latest| *latest > incarnation.boot)
            || incarnation.node == cx.me.node && incarnation.boot < cx.me.boot;
        later && cx.rules.later_boot_ends() || self.known.get(incarnation).is_some_and(|known| known.left)
    }

    /// How long an incarnation has been silent: `Duration::MAX` if it has left, and `None` if it is linked or this seat
    /// cannot judge.
    pub(super) fn silent_for(&self, cx: &Context, incarnation: &Incarnation) -> Option<Duration> {
        self.silence(cx, incarnation, None)
    }

    /// Like [`silent_for`](Self::silent_for), but it also counts from `linked_since`, the start of a link to a seat
    /// that has a quorum. That seat would have relayed the heartbeats.
    pub(super) fn silence(
        &self,
        cx: &Context,
        incarnation: &Incarnation,
        linked_since: Option<Duration>,
    ) -> Option<Duration> {
        if *incarnation == cx.me.incarnation() {
            return None;
        }
        if self.has_left(cx, incarnation) {
            return Some(Duration::MAX);
        }
        // A link to another incarnation of the node says nothing about this one. Only a mutation test counts it.
        let of_node =
            Incarnation { boot: 0, ..*incarnation }..=Incarnation { boot: u64::MAX, ..*incarnation };
        if !cx.rules.later_boot_ends() && self.known.range(of_node).any(|(_, known)| known.links > 0) {
            return None;
        }
        let known = self.known.get(incarnation);
        let connected = if cx.rules.grace_from_quorum() {
            earlier(self.quorum_since, linked_since)?
        } else {
            Duration::ZERO
        };
        if known.is_some_and(|known| known.links > 0) {
            return None;
        }
        let heard = known.map_or(Duration::ZERO, |known| known.heard).max(self.not_before);
        let (since, [oldest, .., latest]) = (heard.max(self.counting_since).max(connected), self.resumed);
        let is_starved = since < oldest;
        Some(cx.now.saturating_sub(if is_starved { oldest } else { since.max(latest) }))
    }

    pub(super) fn suspects(&self, cx: &Context, incarnation: &Incarnation) -> bool {
        self.silent_for(cx, incarnation).is_some_and(|silent| silent >= cx.settings.session_grace)
    }

    /// Removes incarnations that have no attached keys and have long been silent.
    pub(super) fn forget(&mut self, cx: &Context, is_owner: impl Fn(&Incarnation) -> bool) {
        self.known.retain(|incarnation, known| {
            // One that has left sends no more heartbeats, and a seat suspects those that it does not know.
            let least =
                if known.left { MIN_RETENTION.min(cx.settings.keep_names_for) } else { MIN_RETENTION };
            let retention = least.max(cx.settings.session_grace.saturating_mul(2));
            let is_kept =
                known.links > 0 || cx.now < known.heard.saturating_add(retention) || is_owner(incarnation);
            if !is_kept && self.latest.get(&incarnation.node) == Some(&incarnation.boot) {
                self.latest.remove(&incarnation.node);
            }
            is_kept
        });
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Incarnation, &Known)> {
        self.known.iter()
    }
}
