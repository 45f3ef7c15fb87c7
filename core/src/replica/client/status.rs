//! The cluster's status as this node sees it: which seats are up, and whether they form a quorum.

use crate::replica::peers::{Membership, Peers};
use crate::replica::runtime::{Context, Output};
use crate::sorted::Gather;
use crate::types::{Seat, SeatState, SeatStatus, Status};

/// The status that was last published.
#[derive(Clone, Default)]
pub(crate) struct Published(Option<Status>);

impl Published {
    /// Publishes the status if it has changed.
    pub(crate) fn publish(&mut self, cx: &mut Context, membership: &Membership, peers: &Peers) {
        let status = current(cx, membership, peers);
        if self.0.as_ref() != Some(&status) {
            cx.outbox.output(Output::Status(status.clone()));
            self.0 = Some(status);
        }
    }
}

pub(crate) fn current(cx: &Context, membership: &Membership, peers: &Peers) -> Status {
    let electorate = peers.electorate();
    let waits = membership.waits(cx.rules, &cx.me);
    // Before the bootstrap nobody holds a seat, and a node without a seat does not know who does.
    let is_known = cx.me.seat.is_some() && membership.cluster_id().is_some();
    // A new store does not count until its state transfer is complete and it can vote.
    let votes = |own| !is_known || electorate.may_vote() || membership.held_previously(own, cx.me.store);
    let is_contested = peers.is_contested(&cx.me, membership);
    let state = |seat| match (cx.me.seat, membership.roster().holder(seat)) {
        (Some(own), _) if own == seat && is_contested => SeatState::Connected,
        (Some(own), _) if own == seat && !waits => {
            if votes(own) {
                SeatState::Own
            } else {
                SeatState::Empty
            }
        }
        (_, holder) if electorate.claimant(seat).is_some() && (holder.is_some() || !is_known) => {
            SeatState::Connected
        }
        (_, Some(_)) => SeatState::Lost,
        _ => SeatState::Empty,
    };
    let roster = membership.roster();
    let seats = Seat::all(membership.seats()).map(|seat| SeatStatus {
        seat,
        state: state(seat),
        store: roster.holder(seat),
        since: roster.since(seat),
        copied: roster.holder(seat).and_then(|store| peers.catch_up_percent(store)),
    });
    let waiting = peers.waiting(cx, membership).into_iter().map(|(seat, store)| SeatStatus {
        seat,
        state: SeatState::Waiting,
        store: Some(store),
        since: None,
        copied: peers.catch_up_percent(store),
    });
    Status {
        cluster: membership.name().cloned().or_else(|| peers.cluster_name()).unwrap_or_default(),
        cluster_size: u32::from(membership.seats()),
        quorum: peers.has_voting_quorum(cx, membership) && !waits,
        epoch: membership.epoch(),
        seats: seats.chain(waiting).gather(),
        observers: peers.observers(),
    }
}
