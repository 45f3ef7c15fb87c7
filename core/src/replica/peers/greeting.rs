//! Greeting: whether two nodes will talk, and what follows if they will not.

use std::time::Duration;

use tracing::{debug, info, warn};

use super::membership::Membership;
use super::{Link, Peers};
use crate::codec::Quoted;
use crate::replica::compat::{HAS_FLOORS, HAS_PAGED_STATE, HAS_REMOVED, versions_differ};
use crate::replica::runtime::{Context, Event};
use crate::transport::{CloseReason, LinkId};
use crate::types::{Error, Generation, StoreId};
use crate::wire::{Claim, Hello, Message, PROTOCOL};

/// How long a node that was refused waits for a peer that does not refuse it.
const REFUSED_AFTER: Duration = Duration::from_secs(1);

/// Until when after its start a refusal says something about this node, rather than about the one that came later.
const REFUSED_UNTIL: Duration = Duration::from_secs(3);

/// Why two nodes will not talk.
pub(super) struct Refusal {
    pub(super) reason: String,
    /// The peer's store has lost its seat, and nobody has to take over from it any more.
    is_removed: bool,
}

impl From<String> for Refusal {
    fn from(reason: String) -> Self {
        Self { reason, is_removed: false }
    }
}

/// Why a node that has no room turns a peer away.
pub(super) fn is_full(cx: &Context) -> String {
    format!(
        "this node has as many links as it may have: {}, with those that are kept for seats",
        cx.settings.max_links
    )
}

/// Why two nodes of any stores will not talk. The words are the same on both sides, since both may log them.
fn check_cluster(cx: &Context, membership: &Membership, hello: &Hello) -> Result<(), String> {
    if let Some(theirs) = hello.foreign_version(cx.settings.oldest_protocol()) {
        return Err(versions_differ(theirs.into()));
    }
    if let (Some(ours), Some(theirs)) = (membership.name(), &hello.cluster)
        && ours != theirs
    {
        return Err(format!("cluster names differ: {} and {}", Quoted(theirs), Quoted(ours)));
    }
    if let (Some(ours), Some(theirs)) = (membership.size(), hello.cluster_size)
        && u32::from(ours) != theirs
        && (membership.cluster_id().is_none() || hello.cluster_id.is_none())
        && !cx.settings.first_seat_founds
    {
        return Err(format!(
            "cluster sizes differ: {theirs} and {ours}; a node with --spare joins a cluster of any size"
        ));
    }
    if let (Some(ours), Some(theirs)) = (membership.cluster_id(), hello.cluster_id)
        && ours != theirs
        && cx.rules.one_bootstrap()
    {
        return Err(format!("two clusters of one name, bootstrapped apart: {theirs} and {ours}"));
    }
    if hello.node == cx.me.node {
        return Err(format!("node {} runs twice: its data folder was copied", cx.me.node));
    }
    Ok(())
}

impl Peers {
    /// Whether the peer on a link speaks this version of the protocol.
    pub(super) fn speaks(&self, link: LinkId, version: u32) -> bool {
        self.hello(link).is_some_and(|hello| hello.newest >= version)
    }

    /// Whether state transfers on a link go part by part.
    pub(crate) fn pages_state(&self, cx: &Context, link: LinkId) -> bool {
        self.speaks(link, HAS_PAGED_STATE) && cx.rules.pull_state_in_pages()
    }

    /// Why this node and a peer will not talk.
    pub(super) fn check(&self, cx: &Context, membership: &Membership, hello: &Hello) -> Result<(), Refusal> {
        check_cluster(cx, membership, hello)?;
        self.check_claim(cx, membership, hello)
    }

    /// Whether a peer knows that it is of this cluster, and is refused since its store cannot sit where it says.
    pub(crate) fn refuses_store(&self, cx: &Context, membership: &Membership, hello: &Hello) -> bool {
        hello.cluster_id.is_some()
            && check_cluster(cx, membership, hello).is_ok()
            && self.check_claim(cx, membership, hello).is_err()
    }

    /// Why a store cannot sit where it says.
    fn check_claim(&self, cx: &Context, membership: &Membership, hello: &Hello) -> Result<(), Refusal> {
        let Some(claim) = &hello.claim else { return Ok(()) };
        let Claim { seat, store, .. } = *claim;
        if membership.roster().floor > Generation(0)
            && hello.newest < HAS_FLOORS
            && cx.rules.floor_needs_version()
        {
            let reason =
                format!("the node for {seat} is of a release that knows no forgotten names: update it");
            return Err(reason.into());
        }
        if cx.me.seat.is_some() && !membership.is_member(&cx.me) {
            // A node that waits for its seat learns one roster after the other, and may still be behind.
            return Ok(());
        }
        if hello.epoch > membership.epoch() || membership.held_previously(seat, store) {
            // It knows a later roster than this node does, or is needed to hand over from the one before.
            return Ok(());
        }
        if membership.roster().has_removed(store) {
            let reason = format!(
                "store {store} was taken out of {seat}: the next node there begins with an empty one"
            );
            return Err(Refusal { reason, is_removed: true });
        }
        match membership.roster().holder(seat).filter(|_| membership.is_held_by_another(cx.rules, claim)) {
            Some(holder) if !self.may_wait(cx, membership, holder) => Err(format!(
                "{seat} is held by store {holder}, so store {store} cannot sit there: start it with the data folder of \
                 that seat, or in an empty seat, or take that store out with `paxoskv replace {}`",
                seat.get(),
            )
            .into()),
            _ => Ok(()),
        }
    }

    /// Whether another store may wait for the seat of this one: it is away, and will be taken out.
    fn may_wait(&self, cx: &Context, membership: &Membership, holder: StoreId) -> bool {
        let mut present = self.claims(membership).chain(cx.me.claim());
        cx.settings.auto_replace.is_some() && !present.any(|claim| claim.store == holder)
    }

    /// Says why this node will not talk to a peer, and closes the link.
    pub(crate) fn refuse(&mut self, cx: &mut Context, membership: &Membership, link: LinkId, reason: String) {
        self.refuse_in(cx, membership, link, PROTOCOL, reason.into());
    }

    /// The same, to a peer that speaks versions up to `newest`.
    pub(super) fn refuse_in(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        link: LinkId,
        newest: u32,
        Refusal { reason, is_removed }: Refusal,
    ) {
        let message = match is_removed && (newest >= HAS_REMOVED || !cx.rules.speak_common_version()) {
            true => Message::Removed { reason: reason.clone() },
            false => Message::Refuse { reason: reason.clone() },
        };
        cx.outbox.send(&[link], &message);
        self.close(cx, membership, link, CloseReason::Refused(reason));
    }

    /// A peer speaks no version that this release does, but `theirs`. Returns whether nothing more is to be done.
    pub(crate) fn yield_to_newer(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        link: LinkId,
        theirs: u64,
    ) -> bool {
        let is_newer = theirs > u64::from(PROTOCOL);
        // An older tab ends by itself. An older server does not, so this node is refused.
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

    /// A peer has said Hello.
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
        if hello.node == cx.me.node && hello.boot == cx.me.boot {
            return self.close(cx, membership, link, CloseReason::Itself);
        }
        membership.meet(&hello);
        if let Err(refusal) = self.check(cx, membership, &hello) {
            if !cx.outbox.is_open() {
                return; // The reason could not leave yet. The peer will say Hello again.
            }
            info!(peer = %hello.node, reason = refusal.reason, "refused a peer");
            if hello.claim.is_some() {
                self.refused_by(cx, membership, refusal.reason.clone(), membership.is_left_out());
            }
            return self.refuse_in(cx, membership, link, hello.newest, refusal);
        }
        match self.check_duplicates(cx, membership, link, &hello) {
            Ok(()) => {}
            Err(CloseReason::Refused(reason)) => return self.refuse(cx, membership, link, reason),
            Err(reason) => return self.close(cx, membership, link, reason),
        }
        if !self.has_room(cx, membership, &hello) {
            return self.refuse(cx, membership, link, is_full(cx));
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
        self.review(cx, membership);
        // What an observer adopts may show that the peer cannot sit where it says.
        if self.has(link) {
            cx.emit(Event::Linked(link, hello));
            self.send_abstaining(cx, &[link]);
            self.send_addresses(cx, membership, link);
        }
    }

    /// A peer has said Hello once more: it has learned which cluster it is in, did not hear this node's Hello, or does
    /// not know its seat yet. Or this is a repetition; to answer each of those would never end.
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

    /// Whether there may be one more link. Observers leave a place for each seat, which may be away for a while.
    fn has_room(&self, cx: &Context, membership: &Membership, hello: &Hello) -> bool {
        let limit = cx.settings.max_links;
        let for_observers = limit.saturating_sub(membership.seats().into()).max(1);
        let is_observer = hello.claim.is_none();
        self.greeted().count() < limit && (!is_observer || (self.observers() as usize) < for_observers)
    }

    /// One link a pair of nodes, one start of a node, one opening of a store: the older gives way to the newer.
    fn check_duplicates(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        link: LinkId,
        hello: &Hello,
    ) -> Result<(), CloseReason> {
        let dialed = self.links.get(&link).is_some_and(|link| link.dialed);
        let mut outdated = Vec::new();
        for (other, known, theirs) in self.greeted() {
            if theirs.node == hello.node && theirs.boot == hello.boot {
                // The side that dialed the superfluous link closes it, so that both keep the same: the one that the
                // lower node dialed.
                if dialed && (known.dialed || cx.me.node > hello.node) {
                    return Err(CloseReason::Duplicate { kept: other });
                }
                if !dialed && known.dialed && cx.me.node > hello.node {
                    outdated.push((other, CloseReason::Duplicate { kept: link }));
                }
                continue;
            }
            let same_store = match (theirs.claim, hello.claim) {
                (Some(old), Some(new)) => (old.store == new.store).then_some(new.opening > old.opening),
                _ => None,
            };
            match same_store.or((theirs.node == hello.node).then_some(hello.boot > theirs.boot)) {
                None => {}
                Some(true) => outdated.push((other, CloseReason::Faulty("the node was started anew".into()))),
                Some(false) => {
                    return Err(CloseReason::Refused("a later start of this node is linked already".into()));
                }
            }
        }
        for (link, reason) in outdated {
            self.close(cx, membership, link, reason);
        }
        Ok(())
    }

    /// Records that a peer will not have this node. That matters only while the node is new, or in no cluster yet while
    /// the peer is in one (`by_cluster`), and no other seat has it.
    pub(crate) fn refused_by(
        &mut self,
        cx: &Context,
        membership: &Membership,
        reason: String,
        by_cluster: bool,
    ) {
        warn!(reason, "refused");
        let age = cx.now.saturating_sub(cx.started.unwrap_or(cx.now));
        let is_new = age < REFUSED_UNTIL || by_cluster && membership.cluster_id().is_none();
        let matters = cx.me.seat.is_none() || is_new || self.is_held(cx, membership);
        // A store that was taken out may still be needed, whatever a single peer says.
        let was_member = membership.is_member(&cx.me) || membership.roster().has_removed(cx.me.store);
        if matters && !was_member && self.is_unwelcome(cx, membership) {
            self.refused.get_or_insert((cx.now, reason));
        }
    }

    /// Whether another store holds this node's seat.
    fn is_held(&self, cx: &Context, membership: &Membership) -> bool {
        cx.me.claim().is_some_and(|own| membership.is_held_by_another(cx.rules, &own))
    }

    /// Whether no seat has this node, or too few to give it the seat that another store holds.
    fn is_unwelcome(&self, cx: &Context, membership: &Membership) -> bool {
        self.seat_links().is_empty()
            || membership.is_left_out()
            || self.is_held(cx, membership) && !self.electorate.has_quorum()
    }

    /// Tells that every seat that could be reached has refused this node, once others had time to come. Where the store in
    /// its seat is to be replaced, some may not have noticed yet that it is away.
    pub(crate) fn check_refusal(&mut self, cx: &mut Context, membership: &Membership) {
        if !self.is_unwelcome(cx, membership) {
            self.refused = None;
            return;
        }
        let patience = cx.settings.auto_replace.filter(|_| self.is_held(cx, membership));
        let patience = patience.map_or(REFUSED_AFTER, |time| time.max(REFUSED_AFTER));
        let is_over = |(at, _): &mut (Duration, String)| cx.now >= at.saturating_add(patience);
        if let Some((_, why)) = self.refused.take_if(is_over) {
            cx.emit(Event::Refused(Error::Refused { why }));
        }
    }
}
