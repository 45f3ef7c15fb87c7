//! The `Hello` handshake: which peers this node accepts, and what it does when it is refused itself.

use std::time::Duration;

use tracing::{debug, info, warn};

use super::membership::Membership;
use super::{Link, Peers};
use crate::codec::Quoted;
use crate::replica::runtime::{Context, Event, Identity};
use crate::replica::time::constants::greeting::{
    GREETING_GRACE, RECOVERY_GRACE, REFUSAL_GRACE, STARTUP_PERIOD,
};
use crate::settings::Settings;
use crate::transport::{CloseReason, LinkId};
use crate::types::{Epoch, Error, Manager, StoreId};
use crate::wire::versions::versions_differ;
use crate::wire::{Claim, Hello, Message, PROTOCOL};

/// The reason for refusing a peer.
pub(super) struct Refusal {
    pub(super) reason: String,
    /// Whether the peer's store has lost its seat, and is no longer needed for a state transfer.
    is_removed: bool,
}

impl From<String> for Refusal {
    fn from(reason: String) -> Self {
        Self { reason, is_removed: false }
    }
}

/// The reason for refusing a peer at the link limit.
pub(super) fn is_full(settings: &Settings) -> String {
    format!(
        "this node has reached its limit of {} links, including those reserved for seats",
        settings.max_links
    )
}

/// The checks that do not depend on seats. Both sides may log the reason, so it has to make sense on either.
fn check_cluster(cx: &Context, membership: &Membership, hello: &Hello) -> Result<(), String> {
    if let Some(theirs) = hello.foreign_version() {
        return Err(versions_differ(theirs.into()));
    }
    if let (Some(ours), Some(theirs)) = (membership.name(), &hello.cluster)
        && ours != theirs
    {
        return Err(format!("cluster names differ: {} and {}", Quoted(theirs), Quoted(ours)));
    }
    if let (Some(ours), Some(theirs)) = (membership.size(), hello.cluster_size)
        && u32::from(ours) != theirs
        && sizes_must_match(&cx.me, membership, hello)
        && !cx.settings.first_seat_founds
    {
        return Err(format!("cluster sizes differ: {theirs} and {ours}; use the same size on all nodes"));
    }
    if let (Some(ours), Some(theirs)) = (membership.cluster_id(), hello.cluster_id)
        && ours != theirs
        && cx.rules.one_bootstrap()
    {
        return Err(format!(
            "two clusters with the same name were bootstrapped separately: {theirs} and {ours}"
        ));
    }
    if hello.node == cx.me.node {
        return Err(format!("node {} is running twice: its data directory was copied", cx.me.node));
    }
    Ok(())
}

/// Seats must agree on the size only to bootstrap, which a seat that has met a cluster never does. An observer's
/// expected size is checked until the first reconfiguration, after which its configuration may just be older.
fn sizes_must_match(me: &Identity, membership: &Membership, hello: &Hello) -> bool {
    match (membership.cluster_id(), hello.cluster_id) {
        (None, None) => true,
        (None, Some(_)) => me.seat.is_none() && hello.epoch == Epoch(0),
        (Some(_), None) => hello.claim.is_none() && membership.epoch() == Epoch(0),
        (Some(_), Some(_)) => false,
    }
}

/// One of two links to the same peer.
enum Redundant {
    Known,
    New,
}

/// The link that this node closes, or `None` if the peer chooses.
///
/// Only one side chooses, or each could close a different link: the side that dialled both, or else the one with the
/// higher ID. So the peer need not know which link is relayed. Among equals, it closes the last one that it dialled.
fn redundant(known: &Link, new: &Link, has_higher_id: bool) -> Option<Redundant> {
    let chooses = if known.dialed == new.dialed { new.dialed } else { has_higher_id };
    let closes_new = if known.relayed == new.relayed { new.dialed } else { new.relayed };
    chooses.then_some(if closes_new { Redundant::New } else { Redundant::Known })
}

impl Peers {
    pub(super) fn check(&self, cx: &Context, membership: &Membership, hello: &Hello) -> Result<(), Refusal> {
        check_cluster(cx, membership, hello)?;
        self.check_claim(cx, membership, hello)
    }

    /// Whether a peer of this cluster is refused only because of its claim to a seat.
    pub(crate) fn refuses_store(&self, cx: &Context, membership: &Membership, hello: &Hello) -> bool {
        hello.cluster_id.is_some()
            && check_cluster(cx, membership, hello).is_ok()
            && self.check_claim(cx, membership, hello).is_err()
    }

    /// Checks a peer's claim to a seat against the roster.
    fn check_claim(&self, cx: &Context, membership: &Membership, hello: &Hello) -> Result<(), Refusal> {
        let Some(claim) = &hello.claim else { return Ok(()) };
        let Claim { seat, store, .. } = *claim;
        if cx.me.seat.is_some() && !membership.is_member(&cx.me) {
            // A node that waits for its seat learns the rosters in order, so its own may still be out of date.
            return Ok(());
        }
        if hello.epoch > membership.epoch() || membership.held_previously(seat, store) {
            // The peer knows a later roster, or is needed for the state transfer from the previous one.
            return Ok(());
        }
        if membership.roster().has_removed(store) {
            let reason = format!(
                "store {store} was taken out of {seat}: a new node for that seat has to start with an empty store"
            );
            return Err(Refusal { reason, is_removed: true });
        }
        match membership.roster().holder(seat).filter(|_| membership.is_held_by_another(cx.rules, claim)) {
            Some(holder) if !self.may_wait(cx, membership, holder) => Err(format!(
                "{seat} is held by store {holder}, not by store {store}: start the node with that seat's data \
                 directory, choose an empty seat, or remove the current store with `paxoskv replace {}`",
                seat.get(),
            )
            .into()),
            _ => Ok(()),
        }
    }

    /// Whether another store may wait for `holder`'s seat, because `holder` is down and will be replaced automatically.
    fn may_wait(&self, cx: &Context, membership: &Membership, holder: StoreId) -> bool {
        let mut present = self.claims(membership).chain(cx.me.claim());
        cx.settings.auto_replace.is_some() && !present.any(|claim| claim.store == holder)
    }

    /// Sends the reason to the peer, and closes the link.
    pub(crate) fn refuse(&mut self, cx: &mut Context, membership: &Membership, link: LinkId, reason: String) {
        self.send_refusal(cx, membership, link, reason.into());
    }

    pub(super) fn send_refusal(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        link: LinkId,
        Refusal { reason, is_removed }: Refusal,
    ) {
        let message = match is_removed {
            true => Message::Removed { reason: reason.clone() },
            false => Message::Refuse { reason: reason.clone() },
        };
        cx.outbox.send(&[link], &message);
        self.close(cx, membership, link, CloseReason::Refused(reason));
    }

    /// Applies `yields_to_newer` to a peer whose protocol version, `theirs`, is unsupported: only the older node stops.
    /// Returns `false` if the caller has to refuse the peer in the usual way.
    pub(crate) fn yield_to_newer(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        link: LinkId,
        theirs: u64,
    ) -> bool {
        let is_newer = theirs > u64::from(PROTOCOL);
        // An older tab stops by itself. An older server does not, so this node counts as refused.
        if !cx.settings.yields_to_newer
            || !is_newer && !self.links.get(&link).is_some_and(|link| link.attested)
        {
            return false;
        }
        if is_newer {
            cx.emit(Event::Refused(Error::Outdated { theirs }));
        }
        self.refuse(cx, membership, link, versions_differ(theirs));
        true
    }

    /// Handles a `Hello`: accepts the peer, or closes the link.
    pub(crate) fn greet(
        &mut self,
        cx: &mut Context,
        membership: &mut Membership,
        link: LinkId,
        hello: Hello,
    ) {
        match self.links.get(&link) {
            None => return,
            Some(Link { hello: Some(_), .. }) => return self.greet_again(cx, membership, link, &hello),
            Some(_) => {}
        }
        if (hello.node == cx.me.node || self.resigned.is_some()) && self.defer_greeting(cx, link, &hello) {
            return;
        }
        if hello.node == cx.me.node && hello.boot == cx.me.boot {
            return self.close(cx, membership, link, CloseReason::Itself);
        }
        if cx.rules.no_bootstrap_after_meeting() {
            membership.meet(&hello);
        }
        if let Err(refusal) = self.check(cx, membership, &hello) {
            // The only seat is about to bootstrap, and then accepts peers that expect a larger cluster.
            let is_early = cx.me.seat.is_some() && membership.may_bootstrap() && membership.size() == Some(1);
            if is_early || !cx.outbox.is_open() {
                return; // The peer will repeat its `Hello`.
            }
            info!(peer = %hello.node, reason = refusal.reason, "refused a peer");
            if hello.claim.is_some() {
                self.doubt_addresses(cx, membership, &hello);
                self.refused_by(cx, membership, refusal.reason.clone(), membership.is_left_out());
            }
            return self.send_refusal(cx, membership, link, refusal);
        }
        if self.defer_greeting(cx, link, &hello) {
            return;
        }
        match self.check_duplicates(cx, membership, link, &hello) {
            Ok(()) => {}
            Err(CloseReason::Refused(reason)) => return self.refuse(cx, membership, link, reason),
            Err(reason) => return self.close(cx, membership, link, reason),
        }
        if !self.has_capacity(&cx.settings, membership, &hello) {
            return self.refuse(cx, membership, link, is_full(&cx.settings));
        }
        if cx.me.seat.is_none() {
            membership.adopt(&hello);
        }
        let seat = hello.claim.map(|claim| claim.seat);
        debug!(link = link.0, peer = %hello.node, ?seat, "linked");
        if let Some(link) = self.links.get_mut(&link) {
            link.hello = Some(hello.clone());
            link.heard = cx.now;
        }
        self.send_runs(cx, &[link]);
        self.review(cx, membership);
        // `review` may have closed the link: what an observer has just adopted can invalidate the peer's claim.
        if self.has(link) {
            cx.emit(Event::Linked(link, hello));
            self.send_abstaining(cx, &[link]);
            self.send_addresses(cx, membership, link);
        }
    }

    /// Handles a further `Hello`. The peer has learned its cluster ID, has missed this node's `Hello`, or does not know
    /// its seat yet. It may also be a reply, so this node answers at most once per heartbeat, to avoid an endless
    /// exchange.
    fn greet_again(&mut self, cx: &mut Context, membership: &mut Membership, link: LinkId, hello: &Hello) {
        let Some(Link { hello: Some(known), greeted, .. }) = self.links.get_mut(&link) else { return };
        let due = cx.now >= greeted.saturating_add(cx.settings.heartbeat);
        if known.node == hello.node && (known.cluster_id.is_none() || hello.epoch > known.epoch) {
            (known.cluster_id, known.epoch) = (hello.cluster_id, hello.epoch);
            if cx.me.seat.is_none() {
                membership.adopt(hello);
            }
            self.review(cx, membership);
        }
        if self.hello(link).is_some_and(|hello| hello.claim.is_some()) {
            cx.emit(Event::PeerLacksRoster(link));
        }
        if due && self.hello(link).is_some() {
            self.send_hello(cx, membership, link);
        }
    }

    /// Whether the link limit admits this peer. One link is reserved for each seat, so that observers cannot lock out a
    /// seat that reconnects.
    fn has_capacity(&self, settings: &Settings, membership: &Membership, hello: &Hello) -> bool {
        let limit = settings.max_links;
        let for_observers = limit.saturating_sub(membership.seats().into()).max(1);
        let is_observer = hello.claim.is_none();
        self.greeted().count() < limit && (!is_observer || (self.observers() as usize) < for_observers)
    }

    /// Keeps one link for each pair of nodes, one incarnation of each node and one opening of each store. A newer
    /// incarnation or opening replaces the older one.
    fn check_duplicates(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        link: LinkId,
        hello: &Hello,
    ) -> Result<(), CloseReason> {
        let Some(new) = self.links.get(&link) else { return Ok(()) };
        let mut outdated = Vec::new();
        for (other, known, theirs) in self.greeted() {
            if theirs.node == hello.node && theirs.boot == hello.boot {
                match redundant(known, new, cx.me.node > hello.node) {
                    Some(Redundant::New) => return Err(CloseReason::Duplicate { kept: other }),
                    Some(Redundant::Known) => outdated.push((other, CloseReason::Duplicate { kept: link })),
                    None => {}
                }
                continue;
            }
            let same_store = match (theirs.claim, hello.claim) {
                (Some(old), Some(new)) => (old.store == new.store).then_some(new.opening > old.opening),
                _ => None,
            };
            match same_store.or((theirs.node == hello.node).then_some(hello.boot > theirs.boot)) {
                None => {}
                Some(true) => outdated.push((other, CloseReason::restarted())),
                Some(false) => {
                    return Err(CloseReason::Refused(
                        "a newer instance of this node is already connected".into(),
                    ));
                }
            }
        }
        for (link, reason) in outdated {
            self.close(cx, membership, link, reason);
        }
        Ok(())
    }

    /// Records a refusal, which stops this node unless other seats accept it in time. It counts only if this node is an
    /// observer, has just started, has found its seat taken, or is in no cluster while the peer is in one
    /// (`by_cluster`).
    pub(crate) fn refused_by(
        &mut self,
        cx: &Context,
        membership: &Membership,
        reason: String,
        by_cluster: bool,
    ) {
        warn!(reason, "refused");
        let age = cx.now.saturating_sub(cx.started.unwrap_or(cx.now));
        let is_new = age < STARTUP_PERIOD || by_cluster && membership.cluster_id().is_none();
        let matters = cx.me.seat.is_none() || is_new || self.is_own_seat_taken(cx, membership);
        // A removed store may still be needed for a state transfer, whatever a single peer reports.
        let was_member = membership.is_member(&cx.me) || membership.roster().has_removed(cx.me.store);
        if matters && !was_member && self.lacks_acceptance(cx, membership) {
            self.refused.get_or_insert((cx.now, reason));
        }
    }

    fn is_own_seat_taken(&self, cx: &Context, membership: &Membership) -> bool {
        cx.me.claim().is_some_and(|own| membership.is_held_by_another(cx.rules, &own))
    }

    /// Whether no seat accepts this node, it is excluded from an existing cluster, or too few seats accept it to give
    /// it the seat that another store holds.
    fn lacks_acceptance(&self, cx: &Context, membership: &Membership) -> bool {
        self.seat_links().is_empty()
            || membership.is_left_out()
            || self.is_own_seat_taken(cx, membership) && !self.electorate.has_quorum()
    }

    /// Emits `Event::Refused` once other seats have had time to connect and accept this node. The wait is longer if the
    /// holder of its seat is to be replaced, because some seats may not have noticed yet that the holder is down.
    pub(crate) fn check_refusal(&mut self, cx: &mut Context, membership: &Membership) {
        if !self.lacks_acceptance(cx, membership) {
            self.refused = None;
            return;
        }
        let grace = cx.settings.auto_replace.filter(|_| self.is_own_seat_taken(cx, membership));
        let may_be_moved = self.manager == Some(Manager::Instance)
            && cx.me.seat.is_none()
            && membership.cluster_id().is_some();
        let grace = grace.or(may_be_moved.then_some(RECOVERY_GRACE));
        let is_greeting = self.links.values().any(|link| link.hello.is_none());
        let grace = grace.unwrap_or_default().max(if is_greeting { GREETING_GRACE } else { REFUSAL_GRACE });
        let has_expired = |(at, _): &mut (Duration, String)| cx.now >= at.saturating_add(grace);
        if let Some((_, why)) = self.refused.take_if(has_expired) {
            cx.emit(Event::Refused(Error::Refused { why }));
        }
    }
}
