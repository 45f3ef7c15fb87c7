//! Which seats can currently vote, for the status, the quota and TTLs.
//!
//! A seat can be linked and still unable to vote: its state transfer is not finished, a compaction has frozen it, or
//! its disk is stalled. Such a seat notifies its peers. Safety does not depend on this.

use std::time::Duration;

use super::Peers;
use super::membership::Membership;
use crate::replica::runtime::{Context, Identity, Outbox};
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::types::Seat;
use crate::wire::Message;

#[derive(Clone, Default)]
pub(super) struct Voting {
    /// Whether this seat counts as voting. It stays true through a routine reconfiguration, which takes milliseconds.
    votes: bool,
    /// When this seat lost its vote, while `votes` is still true.
    unable_since: Option<Duration>,
    /// Links to seats that cannot vote, and when that report expires unless it is repeated.
    abstaining: Map<LinkId, Duration>,
}

impl Peers {
    /// Records whether this seat can vote now, and notifies the peers of a lasting change.
    pub(crate) fn set_can_vote(&mut self, cx: &mut Context, can_vote: bool) {
        let voting = &mut self.voting;
        voting.unable_since = (voting.votes && !can_vote).then(|| voting.unable_since.unwrap_or(cx.now));
        let is_brief = |since: Duration| cx.now < since.saturating_add(cx.settings.heartbeat);
        let votes = can_vote || voting.unable_since.is_some_and(is_brief);
        if votes != std::mem::replace(&mut voting.votes, votes) {
            self.changed = true;
            self.send_voting(&mut cx.outbox, &self.greeted_links());
        }
    }

    /// Notifies these peers if this seat cannot vote. By default they assume that it can.
    pub(crate) fn send_abstaining(&self, cx: &mut Context, links: &[LinkId]) {
        if cx.me.seat.is_some() && !self.voting.votes {
            self.send_voting(&mut cx.outbox, links);
        }
    }

    fn send_voting(&self, outbox: &mut Outbox, links: &[LinkId]) {
        outbox.send(links, &Message::Voting { votes: self.voting.votes });
    }

    pub(crate) fn record_voting(&mut self, cx: &Context, link: LinkId, votes: bool) {
        let abstained = match votes {
            true => self.voting.abstaining.remove(&link),
            false => self.voting.abstaining.insert(link, cx.after(cx.settings.peer_timeout)),
        };
        self.changed |= abstained.is_some() == votes;
    }

    /// Notifies a peer if this seat is catching up, so that the peer does not wait for it.
    pub(crate) fn send_catching_up(&self, cx: &mut Context, membership: &Membership, link: LinkId) {
        if membership.is_catching_up(&cx.me) {
            cx.outbox.send(&[link], &Message::Copying {});
        }
    }

    /// Repeats this seat's report and expires those of others, because any message can be lost. A report expires only
    /// when a later ping has been answered: on a slow link its repeats may still be queued.
    pub(super) fn refresh_voting(&mut self, cx: &mut Context) {
        let before = self.voting.abstaining.len();
        self.voting.abstaining.retain(|link, until| !cx.outbox.has_arrived(*link, *until));
        self.changed |= self.voting.abstaining.len() != before;
        self.send_abstaining(cx, &self.greeted_links());
    }

    pub(crate) fn abstains(&self, link: LinkId) -> bool {
        self.voting.abstaining.contains_key(&link)
    }

    /// The seats that are up but cannot vote, this one included.
    pub(crate) fn not_voting(&self, me: &Identity, membership: &Membership) -> Vec<Seat> {
        let abstains = |seat: &Seat| match me.seat == Some(*seat) && membership.is_member(me) {
            true => !self.voting.votes,
            // A holder whose disk hangs during the bootstrap never announces its cluster, so it is no voter.
            false => {
                membership.roster().holder(*seat).is_some()
                    && self.electorate.claimant(*seat).is_some_and(|link| self.abstains(link))
            }
        };
        self.electorate.seats().filter(abstains).collect()
    }

    /// Whether the linked seats that can vote, this one included, are a quorum.
    pub(crate) fn has_voting_quorum(&self, cx: &Context, membership: &Membership) -> bool {
        let electorate = &self.electorate;
        let others =
            if cx.me.seat.is_some() { electorate.voter_links() } else { electorate.claimant_links() };
        // No `Hello` is sent until the boot is durable, so no peer has yet reported that it cannot vote.
        let votes = |link: &&LinkId| {
            cx.outbox.is_open() && !self.abstains(**link) && !self.awaits_acceptance(cx, **link)
        };
        let others = others.iter().filter(votes).count();
        others + usize::from(self.voting.votes && membership.is_member(&cx.me)) >= electorate.quorum()
    }
}
