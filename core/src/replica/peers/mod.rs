//! Which nodes are at the other end of links, and whether they live.
//!
//! A link counts once both ends have said Hello and neither had a reason to refuse (`greeting`). What a peer says as a
//! *seat* counts only while the roster says that its store holds that seat (`electorate`).

mod addresses;
mod electorate;
mod greeting;
mod membership;
mod voting;

use std::time::Duration;

use tracing::debug;

use crate::replica::runtime::{Context, Event, FRAME, MAX_WAITING, PartHeader, Parts, Timer};
use crate::settings::{Settings, millis};
use crate::sorted::{Gather, Map};
use crate::transport::{CloseReason, LinkId};
use crate::types::{Bootstrap, Incarnation, KeyId, NextRoster, Seat, Seated, StoreId, Value, quorum};
use crate::wire::{Claim, Hello, Message, PROTOCOL};
pub(crate) use membership::Membership;

use addresses::Addresses;
pub(crate) use addresses::SeatAddresses;
pub(crate) use electorate::Electorate;
use voting::Voting;

/// How many times as long an attested link may be silent. Such a peer lives, for certain; but one that does nothing for long must not hold
/// up the others.
const ATTESTED: u32 = 7;

#[derive(Clone, Default)]
pub(crate) struct Peers {
    links: Map<LinkId, Link>,
    electorate: Electorate,
    addresses: Addresses,
    voting: Voting,
    /// When a peer refused this node, and why.
    refused: Option<(Duration, String)>,
    /// Whether a change happened that may show in the status.
    changed: bool,
}

#[derive(Clone)]
struct Link {
    dialed: bool,
    /// Whether the transport knows by itself whether the peer lives.
    attested: bool,
    /// What the peer said of itself; `None` until then.
    hello: Option<Hello>,
    /// When the peer was heard last.
    heard: Duration,
    /// How long a ping and its answer took, at most, of late.
    round_trip: Duration,
    /// When Hello was said last.
    greeted: Duration,
    /// A long message that is coming.
    parts: Parts,
    /// How much of what this node knows was copied at the other end, in percent.
    copied: Option<u32>,
}

/// The fields of [`Input::LinkUp`](crate::replica::Input::LinkUp).
pub(crate) struct NewLink {
    pub(crate) link: LinkId,
    pub(crate) dialed: bool,
    pub(crate) attested: bool,
    pub(crate) addresses: Vec<String>,
}

/// What a peer that has introduced itself said, as far as each of its messages needs it.
#[derive(Clone, Copy)]
pub(crate) struct GreetedAs {
    pub(crate) incarnation: Incarnation,
    /// Whether it knows its cluster's identity.
    pub(crate) is_in_cluster: bool,
    /// The newest version that it speaks.
    pub(crate) newest: u32,
}

impl Peers {
    pub(crate) fn electorate(&self) -> &Electorate {
        &self.electorate
    }

    /// All links.
    pub(crate) fn links(&self) -> Vec<LinkId> {
        self.links.keys().copied().gather()
    }

    fn greeted(&self) -> impl Iterator<Item = (LinkId, &Link, &Hello)> {
        self.links.iter().filter_map(|(name, link)| Some((*name, link, link.hello.as_ref()?)))
    }

    /// The links at whose other end a peer has said Hello.
    pub(crate) fn greeted_links(&self) -> Vec<LinkId> {
        self.greeted().map(|(link, ..)| link).gather()
    }

    /// Whether a link is up.
    pub(crate) fn has(&self, link: LinkId) -> bool {
        self.links.contains_key(&link)
    }

    pub(crate) fn hello(&self, link: LinkId) -> Option<&Hello> {
        self.links.get(&link)?.hello.as_ref()
    }

    /// What the peer at the other end of a link said of itself, if it has introduced itself.
    pub(crate) fn greeted_as(&self, link: LinkId) -> Option<GreetedAs> {
        let hello = self.hello(link)?;
        let is_in_cluster = hello.cluster_id.is_some();
        let (incarnation, newest) = (hello.incarnation(), hello.newest);
        Some(GreetedAs { incarnation, is_in_cluster, newest })
    }

    pub(crate) fn observers(&self) -> u32 {
        u32::try_from(self.greeted().filter(|(_, _, hello)| hello.claim.is_none()).count())
            .unwrap_or(u32::MAX)
    }

    /// A peer copies what this node knows, and has got so far, in percent.
    pub(crate) fn record_catch_up_percent(&mut self, link: LinkId, percent: u32) {
        if let Some(link) = self.links.get_mut(&link) {
            link.copied = Some(percent);
        }
    }

    /// How far a store has got with that.
    pub(crate) fn catch_up_percent(&self, store: StoreId) -> Option<u32> {
        let of = |hello: &Hello| hello.claim.is_some_and(|claim| claim.store == store);
        self.greeted().filter(|(_, _, hello)| of(hello)).find_map(|(_, link, _)| link.copied)
    }

    /// The cluster's name, from the first peer that knows it.
    pub(crate) fn cluster_name(&self) -> Option<String> {
        self.greeted().find_map(|(_, _, hello)| hello.cluster.clone())
    }

    /// The link to one start of a node.
    pub(crate) fn link_of(&self, incarnation: Incarnation) -> Option<LinkId> {
        self.greeted().find(|(_, _, hello)| hello.incarnation() == incarnation).map(|(link, ..)| link)
    }

    /// Has the status computed again.
    pub(crate) fn mark_changed(&mut self) {
        self.changed = true;
    }

    /// Whether links or the roster have changed since this was asked last.
    pub(crate) fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.changed)
    }

    pub(crate) fn link_up(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        NewLink { link, dialed, attested, addresses }: NewLink,
    ) {
        if self.links.len() >= cx.settings.links_with_unauthenticated() {
            let reason = CloseReason::Refused(greeting::is_full(cx));
            return cx.outbox.close(link, reason);
        }
        let (heard, greeted) = (cx.now, cx.now);
        let parts = Parts::default();
        let round_trip = Duration::ZERO;
        let new = Link { dialed, attested, hello: None, heard, round_trip, greeted, parts, copied: None };
        self.links.insert(link, new);
        cx.outbox.record_arrival(link, cx.now);
        self.announce(cx, addresses);
        self.send_hello(cx, membership, link);
    }

    pub(crate) fn send_hello(&mut self, cx: &mut Context, membership: &Membership, link: LinkId) {
        let hello = Hello {
            protocol: cx.settings.oldest_protocol(),
            newest: PROTOCOL,
            cluster: membership.name().cloned(),
            cluster_size: membership.size().map(u32::from),
            cluster_id: membership.durable_cluster_id(),
            node: cx.me.node,
            boot: cx.me.boot,
            claim: cx.me.claim(),
            epoch: membership.epoch(),
        };
        cx.outbox.send(&[link], &Message::Hello { hello });
        if let Some(link) = self.links.get_mut(&link) {
            link.greeted = cx.now;
        }
    }

    /// A link is down. `left` is whether the node at the other end has ended for certain.
    pub(crate) fn link_down(&mut self, cx: &mut Context, membership: &Membership, link: LinkId, left: bool) {
        let Some(old) = self.links.remove(&link) else { return };
        self.lost(cx, membership, link, old.hello.clone());
        if let Some(hello) = old.hello.filter(|_| left) {
            cx.emit(Event::Left(hello.incarnation()));
        }
    }

    fn lost(&mut self, cx: &mut Context, membership: &Membership, link: LinkId, hello: Option<Hello>) {
        cx.outbox.forget(link);
        cx.emit(Event::LinkLost(link, hello));
        self.review(cx, membership);
    }

    pub(crate) fn close(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        link: LinkId,
        reason: CloseReason,
    ) {
        let Some(old) = self.links.remove(&link) else { return };
        debug!(link = link.0, ?reason, "closing a link");
        cx.outbox.close(link, reason);
        self.lost(cx, membership, link, old.hello);
    }

    /// Closes all links without a word to other machines: this node has stopped.
    pub(crate) fn close_all(&mut self, cx: &mut Context, reason: &CloseReason) {
        for link in std::mem::take(&mut self.links).into_keys() {
            cx.outbox.close(link, reason.clone());
        }
    }

    /// Whether a frame of so many bytes may come on a link, and that it has come. A peer that does not introduce itself
    /// gets no more time by whatever else it sends, and no frame is taken from it that is longer than any introduction.
    ///
    /// # Errors
    /// Why the link has to be closed.
    pub(crate) fn record_frame(
        &mut self,
        cx: &Context,
        link: LinkId,
        len: usize,
    ) -> Option<Result<(), String>> {
        let from = self.links.get_mut(&link)?;
        if from.hello.is_some() {
            from.heard = cx.now;
        }
        let limit = match from.hello {
            Some(_) => cx.settings.max_frame,
            None => cx.settings.max_frame.min(FRAME),
        };
        Some(if len > limit {
            Err(format!("sent a frame of {len} bytes, over the limit of {limit}"))
        } else {
            Ok(())
        })
    }

    /// A part of a long message has come. Returns the message's bytes if they are whole.
    ///
    /// # Errors
    /// Why the link has to be closed.
    pub(crate) fn record_part(
        &mut self,
        cx: &Context,
        link: LinkId,
        header: PartHeader,
        bytes: &[u8],
    ) -> Result<Option<Vec<u8>>, String> {
        let Some(from) = self.links.get_mut(&link) else { return Ok(None) };
        from.parts.since = cx.now;
        let message = from.parts.add(header, bytes, cx.settings.max_frame)?;
        let waiting: usize = self.links.values().map(|link| link.parts.len()).sum();
        if waiting > MAX_WAITING.max(2 * cx.settings.max_frame) {
            // The message that has waited longest for its next part is given up.
            let stalest = self.links.values_mut().filter(|link| link.parts.len() > 0);
            if let Some(stalest) = stalest.min_by_key(|link| link.parts.since) {
                stalest.parts = Parts::default();
            }
        }
        Ok(message)
    }

    /// Checks all links against the roster as it is now: which peer speaks for which seat, and which has lost the right
    /// to.
    pub(crate) fn review(&mut self, cx: &mut Context, membership: &Membership) {
        self.changed = true;
        let (mut refused, mut seats) = (Vec::new(), Vec::new());
        for (name, _, hello) in self.greeted() {
            let Some(claim) = hello.claim else { continue };
            match self.check(cx, membership, hello) {
                Err(refusal) => refused.push((name, hello.newest, refusal)),
                Ok(()) if cx.me.seat != Some(claim.seat) && membership.may_hold(cx.rules, &claim) => {
                    seats.push((claim.seat, name));
                }
                Ok(()) => {}
            }
        }
        if cx.me.seat.is_none() {
            // Seats that are behind may have lost their seats, and not know it.
            let is_current = |(_, name): &(Seat, LinkId)| {
                self.hello(*name).is_some_and(|hello| hello.epoch == membership.epoch())
            };
            if seats.iter().filter(|seat| is_current(seat)).count() >= membership.roster().quorum() {
                seats.retain(is_current);
            }
        }
        let is_voter = |(_, name): &(Seat, LinkId)| self.held_seat(cx, membership, *name).is_some();
        let voters = seats.iter().filter(|seat| is_voter(seat)).copied().gather();
        self.electorate =
            Electorate::new(cx.rules, &cx.me, membership, latest_of_each(voters), latest_of_each(seats));
        cx.emit(Event::ElectorateChanged);
        for (link, newest, refusal) in refused {
            let reason = refusal.reason.clone();
            self.refuse_in(cx, membership, link, newest, refusal);
            self.refused_by(cx, membership, reason, false);
        }
    }

    /// Which seat's vote a peer's word on a key is, if any.
    pub(crate) fn seat_for_key(
        &self,
        cx: &Context,
        membership: &Membership,
        link: LinkId,
        id: &KeyId,
    ) -> Option<Seat> {
        let claim = self.hello(link)?.claim?;
        if cx.me.seat == Some(claim.seat) && cx.rules.one_store_a_seat() {
            return None;
        }
        let unseated = Bootstrap::decides(id) && membership.cluster_id().is_none();
        if unseated { Some(claim.seat) } else { self.held_seat(cx, membership, link) }
    }

    /// The seat that a peer of this cluster says it sits in. What it has learned of who sits where is believed, whether it is
    /// known here to hold its seat or not: there may be nobody else who could tell.
    pub(crate) fn claimed_seat_in_cluster(&self, membership: &Membership, link: LinkId) -> Option<Seat> {
        let hello = self.hello(link).filter(|hello| hello.cluster_id.is_some())?;
        hello.claim.filter(|_| hello.cluster_id == membership.cluster_id()).map(|claim| claim.seat)
    }

    /// The seat that a peer holds: it says that it is of this cluster, and the roster says that the seat is its.
    pub(crate) fn held_seat(&self, cx: &Context, membership: &Membership, link: LinkId) -> Option<Seat> {
        let hello = self.hello(link)?;
        let claim = hello.claim?;
        let same = hello.cluster_id == membership.cluster_id() || !cx.rules.one_bootstrap();
        let holds = membership.holds(cx.rules, claim.seat, claim.store)
            || membership.held_previously(claim.seat, claim.store);
        (same && holds).then_some(claim.seat)
    }

    /// Whether a peer is in the same epoch, as far as it has said.
    pub(crate) fn is_in_same_epoch(&self, cx: &Context, membership: &Membership, link: LinkId) -> bool {
        self.hello(link).is_some_and(|hello| hello.epoch == membership.epoch()) || !cx.rules.epochs_match()
    }

    /// Whether the next roster can take the place of this one: it changes what is so, and stores for a quorum of it are there,
    /// this one included. Those that wait for their seats count once they have copied what is known here, since they could not vote before.
    /// A larger cluster is proposed only where the old seats can do without them: see `check_size`. But one of these may have accepted the
    /// roster, and another one been lost since. Then the change can only be finished with the new ones.
    pub(crate) fn is_roster_viable(&self, cx: &Context, membership: &Membership, next: &Value) -> bool {
        let Ok(next) = NextRoster::read(next) else { return false };
        let roster = membership.roster();
        let is_free =
            |seat: Seat| seat.get() > roster.cluster_size || next.removed.iter().any(|of| of.seat == seat);
        let sits = |of: &Seated| roster.holder(of.seat) == Some(of.store);
        let comes = |of: &Seated| {
            is_free(of.seat) && !roster.has_removed(of.store) && !roster.has_elsewhere(of.seat, of.store)
        };
        let is_there = |of: &&Seated| {
            let claims = |claim: Claim| claim.store == of.store;
            of.store == cx.me.store
                || (sits(of) || self.catch_up_percent(of.store) == Some(100))
                    && self.claims(membership).any(claims)
        };
        next.seats.iter().all(|of| sits(of) || comes(of))
            && next.removed.iter().all(sits)
            && (next.seats.iter().filter(is_there).count() >= quorum(next.size())
                || !cx.rules.roster_needs_quorum())
    }

    /// What peers of this cluster say about where they sit.
    fn claims(&self, membership: &Membership) -> impl Iterator<Item = Claim> {
        let cluster_id = membership.cluster_id();
        let of_cluster = self.greeted().filter(move |(_, _, hello)| hello.cluster_id == cluster_id);
        of_cluster.filter_map(|(_, _, hello)| hello.claim)
    }

    /// The seats that nodes wait for, in order, and the nodes' stores. Of several for one seat the first that came counts. Where that is a new
    /// seat, the others are listed at the next numbers that nobody waits for, so that the cluster can grow by all of them.
    pub(crate) fn waiting(&self, cx: &Context, membership: &Membership) -> Map<Seat, StoreId> {
        let (mut waiting, mut later) = (Map::new(), Vec::new());
        for claim in cx.me.claim().into_iter().chain(self.claims(membership)) {
            if membership.waits_for(cx.rules, &claim) {
                let first = *waiting.entry(claim.seat).or_insert(claim.store);
                if first != claim.store && claim.seat.get() > membership.seats() {
                    later.push(claim);
                }
            }
        }
        for Claim { seat, store, .. } in later {
            let next = Seat::all(Seat::MAX).find(|next| *next > seat && !waiting.contains_key(next));
            if let Some(next) = next.filter(|_| !waiting.values().any(|listed| *listed == store)) {
                waiting.insert(next, store);
            }
        }
        waiting
    }

    /// Whether another node is there for the same seat, before the cluster is founded. Either may get it; until then the one with the lower
    /// store counts as the one that has it.
    pub(crate) fn is_contested(&self, cx: &Context, membership: &Membership) -> bool {
        let Some(own) = cx.me.claim() else { return false };
        let is_rival = |claim: Claim| claim.seat == own.seat && claim.store < own.store;
        membership.cluster_id().is_none() && self.claims(membership).any(is_rival)
    }

    /// The links to all that say that they sit in a seat.
    pub(crate) fn seat_links(&self) -> Vec<LinkId> {
        self.greeted().filter(|(_, _, hello)| hello.claim.is_some()).map(|(link, ..)| link).gather()
    }

    /// Whether what a peer says as a seat counts here. A node without a seat knows no roster: it takes the word of all
    /// that say they are of the cluster that it was told of first.
    pub(crate) fn is_trusted_seat(&self, cx: &Context, membership: &Membership, link: LinkId) -> bool {
        if cx.me.seat.is_some() {
            return self.held_seat(cx, membership, link).is_some();
        }
        let same = |hello: &Hello| hello.cluster_id.is_some() && hello.cluster_id == membership.cluster_id();
        let seats = self.hello(link).filter(|hello| hello.claim.is_some());
        seats.is_some_and(|hello| same(hello) || !cx.rules.one_bootstrap())
    }

    /// Pings all links that need it, and closes those that were silent for too long.
    pub(crate) fn ping(&mut self, cx: &mut Context, membership: &Membership, durably_learned: u64) {
        let Settings { heartbeat, peer_timeout, .. } = cx.settings;
        cx.timers.set(cx.after(heartbeat), Timer::Ping);
        let mut pinged = Vec::new();
        for name in self.links() {
            let is_seated = self.held_seat(cx, membership, name).is_some();
            let Some(link) = self.links.get(&name) else { continue };
            // TCP sends again what was lost, but only after two round trips or more. Where these take long, silence says less.
            let patience = match link.attested {
                true => ATTESTED * peer_timeout,
                false => peer_timeout + (2 * link.round_trip).min(2 * peer_timeout),
            };
            if cx.now >= link.heard.saturating_add(patience) {
                let silence = format!("nothing was heard for {} ms", millis(patience));
                self.close(cx, membership, name, CloseReason::Faulty(silence));
                continue;
            }
            let Some(hello) = &link.hello else {
                self.send_hello(cx, membership, name);
                continue;
            };
            // An observer pings the seats, and is heard by that; unless it is a hidden tab whose timers hardly run,
            // which answers all the same.
            let silent = cx.after(heartbeat) >= link.heard.saturating_add(peer_timeout / 2);
            if hello.claim.is_some() || cx.me.seat.is_none() || silent {
                pinged.push(name);
            }
            // The answer is a Hello, should the one with the cluster's identity be lost, and what the peer knows of the seats.
            let unsure = match cx.me.seat {
                Some(_) => {
                    let same =
                        (hello.cluster_id, hello.epoch) == (membership.cluster_id(), membership.epoch());
                    !same || !is_seated || !self.electorate.may_vote()
                }
                None => hello.cluster_id.is_none(),
            };
            let matters = hello.claim.is_some() || hello.epoch < membership.epoch();
            if matters && unsure {
                self.send_hello(cx, membership, name);
            }
        }
        self.refresh_voting(cx);
        let number = millis(cx.now);
        cx.outbox.send(&pinged, &Message::Ping { number, learned: durably_learned });
    }

    /// This node has stood still: peers that live had no chance to be heard.
    pub(crate) fn restart_silence(&mut self, cx: &Context) {
        self.links.values_mut().filter(|link| link.attested).for_each(|link| link.heard = cx.now);
    }

    /// A ping that was sent at that moment is answered.
    pub(crate) fn record_pong(&mut self, cx: &mut Context, link: LinkId, sent: Duration) {
        cx.outbox.record_arrival(link, sent);
        if let Some(link) = self.links.get_mut(&link) {
            link.round_trip = cx.now.saturating_sub(sent).max(link.round_trip * 7 / 8);
        }
    }

    pub(crate) fn send_goodbye(&self, cx: &mut Context) {
        cx.outbox.send(&self.greeted_links(), &Message::Goodbye {});
    }
}

/// One link a seat, the latest, in the order of seats.
fn latest_of_each(seats: Vec<(Seat, LinkId)>) -> Vec<(Seat, LinkId)> {
    seats.into_iter().collect::<Map<_, _>>().into_iter().gather()
}
