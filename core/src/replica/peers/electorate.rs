//! Which seats are linked, whose votes count, and whether they make a quorum.
//!
//! The electorate is derived from the links and the roster, and is rebuilt whenever either changes. A component that
//! needs to know whom to query, or how many replies are enough, borrows only this.

use std::time::Duration;

use crate::rules::Rules;
use crate::settings::{Settings, millis};
use crate::sorted::Gather;
use crate::transport::LinkId;
use crate::types::{Bootstrap, Epoch, Error, KeyId, Seat, home_of};
use crate::wire::Terms;

use super::membership::{Membership, Overlap};
use crate::replica::runtime::{Context, Identity};

#[derive(Clone, Debug, Default)]
pub(crate) struct Electorate {
    own: Option<Seat>,
    may_vote: bool,
    is_bootstrapped: bool,
    may_bootstrap: bool,
    is_cluster_id_durable: bool,
    epoch: Epoch,
    /// How many acknowledgements of heartbeats in this epoch an owner needs, if this seat gives any.
    session_quorum: Option<usize>,
    overlap: Option<Overlap>,
    seats: u8,
    quorum: usize,
    up: usize,
    voters: Vec<(Seat, LinkId)>,
    claimants: Vec<(Seat, LinkId)>,
    voter_links: Vec<LinkId>,
    claimant_links: Vec<LinkId>,
}

impl Electorate {
    /// `voters` are the links to the seats' holders, and `claimants` those to the peers that hold or may get a seat.
    /// Both are sorted by seat, with one link for each.
    pub(super) fn new(
        rules: Rules,
        me: &Identity,
        membership: &Membership,
        voters: Vec<(Seat, LinkId)>,
        claimants: Vec<(Seat, LinkId)>,
    ) -> Self {
        debug_assert!(
            [&voters, &claimants].iter().all(|seats| seats.is_sorted_by(|one, next| one.0 < next.0))
        );
        let links = |seats: &[(Seat, LinkId)]| seats.iter().map(|(_, link)| *link).gather();
        let may_vote = membership.may_vote(rules, me);
        let up = match me.seat {
            None => claimants.len(),
            // This seat still counts as up during a reconfiguration, which is brief.
            Some(_) => voters.len() + usize::from(may_vote || membership.is_member(me)),
        };
        let quorum = if rules.quorum_of_size() { membership.roster().quorum() } else { up / 2 + 1 };
        let (session_quorum, overlap) = if membership.bridges_epochs() && membership.is_member(me) {
            // The quorums stay the same, so there is no limit.
            let (epoch, until) = (membership.epoch().before(), Duration::MAX);
            (Some(quorum), Some(Overlap { epoch, quorum, until, last_change: u64::MAX }))
        } else {
            let joint = membership.joint_quorum(me);
            (
                joint.map(|joint| if rules.sealed_seats_need_both_quorums() { joint } else { quorum }),
                membership.overlap,
            )
        };
        Self {
            own: me.seat,
            may_vote,
            is_bootstrapped: membership.cluster_id().is_some(),
            may_bootstrap: membership.may_bootstrap(),
            is_cluster_id_durable: membership.durable_cluster_id().is_some(),
            epoch: membership.epoch(),
            session_quorum: if may_vote { Some(quorum) } else { session_quorum },
            overlap,
            seats: membership.seats(),
            quorum,
            up,
            voter_links: links(&voters),
            claimant_links: links(&claimants),
            voters,
            claimants,
        }
    }

    /// This node's seat, or `None` for an observer.
    pub(crate) fn own(&self) -> Option<Seat> {
        self.own
    }

    /// See [`Membership::may_vote`].
    pub(crate) fn may_vote(&self) -> bool {
        self.may_vote
    }

    /// Whether this node knows that the cluster is bootstrapped.
    pub(crate) fn is_bootstrapped(&self) -> bool {
        self.is_bootstrapped
    }

    /// Whether the cluster ID may be sent to peers. Until they have it, they drop this seat's messages.
    pub(crate) fn is_cluster_id_durable(&self) -> bool {
        self.is_cluster_id_durable
    }

    /// Whether this store votes on a key. Before the bootstrap, it votes only on the bootstrap register.
    pub(crate) fn votes_on(&self, id: &KeyId) -> bool {
        self.may_vote || Bootstrap::decides(id) && self.may_bootstrap
    }

    pub(crate) fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// The parameters by which this seat judges whether sessions are alive.
    pub(crate) fn terms(&self, settings: &Settings) -> Terms {
        let suspend_after = millis(settings.suspend_after);
        Terms { epoch: self.epoch, quorum: self.quorum as u64, suspend_after }
    }

    /// Whether this seat acknowledges heartbeats. A sealed one can too.
    // See `docs/internals/protocol.md#heartbeats-between-epochs`.
    pub(crate) fn hears_sessions(&self, cx: &Context) -> bool {
        self.session_quorum.is_some() || self.overlap(cx).is_some()
    }

    /// The previous epoch, while this seat acknowledges heartbeats for that too.
    pub(crate) fn overlap(&self, cx: &Context) -> Option<Overlap> {
        self.overlap.filter(|overlap| cx.now < overlap.until || !cx.rules.overlaps_are_brief())
    }

    /// The terms of each acknowledgement of one heartbeat, in the order of their epochs.
    pub(crate) fn session_terms(
        &self,
        cx: &Context,
        extension: Duration,
    ) -> impl Iterator<Item = Terms> + use<> {
        let suspend_after = millis(cx.settings.suspend_after.saturating_add(extension));
        let earlier = self.overlap(cx).map(|overlap| (overlap.epoch, overlap.quorum));
        let epochs = earlier.into_iter().chain(self.session_quorum.map(|quorum| (self.epoch, quorum)));
        epochs.map(move |(epoch, quorum)| Terms { epoch, quorum: quorum as u64, suspend_after })
    }

    /// All seats of the cluster.
    pub(crate) fn seats(&self) -> impl Iterator<Item = Seat> + use<> {
        Seat::all(self.seats)
    }

    /// The number of seats in a quorum.
    pub(crate) fn quorum(&self) -> usize {
        self.quorum
    }

    /// Whether a majority of the seats is up. For a node with a seat, only the known holders count.
    pub(crate) fn has_quorum(&self) -> bool {
        self.up >= self.quorum
    }

    /// The error for a call that has timed out.
    pub(crate) fn timed_out(&self) -> Error {
        // Before the bootstrap no seat is held, so the claimants count as connected, but never as a quorum.
        let present = self.claimants.len() + usize::from(self.own.is_some());
        let connected =
            if self.is_bootstrapped { self.up } else { present.min(self.quorum.saturating_sub(1)) };
        Error::timed_out(connected as u64, self.quorum as u64, u64::from(self.seats))
    }

    /// The link to a seat's holder.
    pub(crate) fn voter(&self, seat: Seat) -> Option<LinkId> {
        self.voters.iter().find(|(voter, _)| *voter == seat).map(|(_, link)| *link)
    }

    /// The link to the peer that claims a seat.
    pub(crate) fn claimant(&self, seat: Seat) -> Option<LinkId> {
        self.claimants.iter().find(|(claimant, _)| *claimant == seat).map(|(_, link)| *link)
    }

    /// The index of a key's home seat in [`claimants`](Self::claimants).
    pub(crate) fn home_index(&self, id: &KeyId) -> Option<usize> {
        let home = home_of(id.fnv(), self.seats);
        self.claimants.iter().position(|(seat, _)| *seat == home)
    }

    /// The links to all other seats' holders.
    pub(crate) fn voter_links(&self) -> &[LinkId] {
        &self.voter_links
    }

    /// Whether this seat is linked to all others.
    pub(crate) fn links_all_seats(&self) -> bool {
        self.voter_links.len() + 1 == self.seats().count()
    }

    /// The other seats whose holders are linked, sorted by seat.
    pub(crate) fn voters(&self) -> &[(Seat, LinkId)] {
        &self.voters
    }

    /// The seats that linked peers claim, sorted by seat.
    pub(crate) fn claimants(&self) -> &[(Seat, LinkId)] {
        &self.claimants
    }

    /// The links of the [`claimants`](Self::claimants), in the same order.
    pub(crate) fn claimant_links(&self) -> &[LinkId] {
        &self.claimant_links
    }

    /// The links to probe, and how many of them answer as long as a quorum is healthy.
    pub(crate) fn probed(&self) -> (&[LinkId], usize) {
        if self.may_vote {
            return (&self.voter_links, self.quorum.saturating_sub(1));
        }
        let tolerated = usize::from(self.seats).saturating_sub(self.quorum);
        (&self.claimant_links, self.claimants.len().saturating_sub(tolerated).max(1))
    }

    /// The links to the peers that vote on a key. Before there is a roster, stores vote for the seats that they claim,
    /// and only on the bootstrap.
    pub(crate) fn others(&self, id: &KeyId) -> &[LinkId] {
        let unseated = Bootstrap::decides(id) && !self.is_bootstrapped;
        if unseated { &self.claimant_links } else { &self.voter_links }
    }

    /// An electorate for tests: seat 1 of three, linked to the others.
    #[cfg(test)]
    pub(crate) fn of_three() -> Self {
        let others: Vec<(Seat, LinkId)> =
            Seat::all(3).skip(1).map(|seat| (seat, LinkId(u64::from(seat.get())))).gather();
        let links: Vec<LinkId> = others.iter().map(|(_, link)| *link).gather();
        Self {
            own: Seat::new(1),
            may_vote: true,
            is_bootstrapped: true,
            may_bootstrap: false,
            is_cluster_id_durable: true,
            epoch: Epoch(0),
            session_quorum: Some(2),
            overlap: None,
            seats: 3,
            quorum: 2,
            up: 3,
            voters: others.clone(),
            claimants: others,
            voter_links: links.clone(),
            claimant_links: links,
        }
    }
}
