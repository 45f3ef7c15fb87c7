//! The links to other nodes: who is at the other end, and whether it is alive.
//!
//! A link is usable once both ends have sent `Hello` and neither has refused the other (`greeting`). A peer's messages
//! count as those of a *seat* only while the roster assigns that seat to its store (`electorate`).

mod addresses;
mod conflicts;
mod copies;
mod electorate;
mod greeting;
mod membership;
mod overview;
mod paths;
mod poll;
mod silence;
mod spares;
mod successors;
mod voting;

use std::time::Duration;

use tracing::debug;

use crate::replica::runtime::{
    Context, Event, FRAME, Identity, MAX_WAITING, Outbox, PartHeader, Parts, Timer,
};
use crate::rules::Rules;
use crate::settings::{MAX_FRAME, millis};
use crate::sorted::{Gather, Map};
use crate::transport::{CloseReason, LinkId};
use crate::types::{Bootstrap, Incarnation, KeyId, Manager, Seat};
use crate::wire::{Claim, Conflict, Hello, Message, OLDEST_PROTOCOL, PROTOCOL, Run};
pub(crate) use membership::{Membership, Overlap};
pub(crate) use poll::{Counted, Poll};

use addresses::Addresses;
pub(crate) use addresses::SeatAddresses;
pub(crate) use conflicts::copy_advice;
use copies::Report;
pub(crate) use electorate::Electorate;
pub(crate) use paths::Paths;
pub(crate) use silence::rest_interval;
use silence::{Growth, shortest_timeout};
use voting::Voting;

#[derive(Clone, Default)]
pub(crate) struct Peers {
    /// Distinguishes this process from one that runs on a copy of its store.
    nonce: u64,
    /// For each seat, the latest process that has reported this one as its peer.
    accepted_by: Vec<Run>,
    /// The latest conflicts between copies of other stores, and the successors that this process has refuted.
    conflicts: Vec<Conflict>,
    /// The conflict over which this process has resigned. It then accepts no peer, and stops once one confirms it.
    resigned: Option<Conflict>,
    pub(crate) manager: Option<Manager>,
    links: Map<LinkId, Link>,
    electorate: Electorate,
    addresses: Addresses,
    /// Until when the addresses of absent seats are withheld from new peers.
    doubts_until: Option<Duration>,
    voting: Voting,
    growth: Growth,
    /// When `growth` is reset.
    grown_until: Option<Duration>,
    /// The time and reason of the first refusal that may still stop this node. See `check_refusal`.
    refused: Option<(Duration, String)>,
    /// Whether the status has to be recomputed.
    changed: bool,
}

#[derive(Clone)]
struct Link {
    dialed: bool,
    /// Whether it depends on a third node, or may fall back to one.
    relayed: bool,
    is_relayed_now: bool,
    /// The peer's own links.
    paths: Option<Paths>,
    /// Whether the transport itself detects that the peer has died.
    attested: bool,
    /// The peer's `Hello`, once it has been accepted.
    hello: Option<Hello>,
    /// A `Hello` that waits for the peer's `report`.
    deferred: Option<Hello>,
    /// The peer's run, while it waits for an earlier run of its store to go.
    successor: Option<Run>,
    report: Option<Report>,
    up_since: Duration,
    growth: Growth,
    /// When the last frame arrived. Frames before the `Hello` do not count.
    heard: Duration,
    /// The peak round-trip time of recent pings. It decays by an eighth with each pong.
    round_trip: Duration,
    /// When this node last sent `Hello`.
    greeted: Duration,
    /// The parts received so far of a message that spans several frames.
    parts: Parts,
    /// The peer's progress in catching up from this node, in percent.
    copied: Option<u32>,
    /// The change number after which the peer has last pulled.
    pulled_after: u64,
}

impl Link {
    fn is_store(&self) -> bool {
        self.hello.as_ref().is_some_and(|hello| hello.claim.is_some())
    }

    /// A store may hold values that were written under any limits, and the cluster needs this node to take them.
    fn message_limit(&self, cx: &Context) -> usize {
        if self.is_store() { MAX_FRAME } else { cx.settings.max_frame.max(FRAME) }
    }
}

/// The fields of [`Input::LinkUp`](crate::replica::Input::LinkUp).
pub(crate) struct NewLink {
    pub(crate) link: LinkId,
    pub(crate) dialed: bool,
    pub(crate) attested: bool,
    pub(crate) addresses: Vec<String>,
}

/// The parts of a peer's `Hello` that are needed to handle each of its messages.
#[derive(Clone, Copy)]
pub(crate) struct GreetedAs {
    pub(crate) incarnation: Incarnation,
    /// Whether the peer knows its cluster ID.
    pub(crate) is_in_cluster: bool,
    /// The newest protocol version that the peer supports.
    pub(crate) newest: u32,
}

impl Peers {
    pub(crate) fn is_in_room(&self) -> bool {
        self.manager == Some(Manager::Room)
    }

    pub(crate) fn new(nonce: u64) -> Self {
        Self { nonce, ..Self::default() }
    }

    pub(crate) fn electorate(&self) -> &Electorate {
        &self.electorate
    }

    pub(crate) fn links(&self) -> Vec<LinkId> {
        self.links.keys().copied().gather()
    }

    fn greeted(&self) -> impl Iterator<Item = (LinkId, &Link, &Hello)> {
        self.links.iter().filter_map(|(name, link)| Some((*name, link, link.hello.as_ref()?)))
    }

    /// The links whose `Hello` has been accepted.
    pub(crate) fn greeted_links(&self) -> Vec<LinkId> {
        self.greeted().map(|(link, ..)| link).gather()
    }

    pub(crate) fn has(&self, link: LinkId) -> bool {
        self.links.contains_key(&link)
    }

    pub(crate) fn hello(&self, link: LinkId) -> Option<&Hello> {
        self.links.get(&link)?.hello.as_ref()
    }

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

    /// The cluster's name, from the first peer that knows it.
    pub(crate) fn cluster_name(&self) -> Option<String> {
        self.greeted().find_map(|(_, _, hello)| hello.cluster.clone())
    }

    pub(crate) fn link_of(&self, incarnation: Incarnation) -> Option<LinkId> {
        self.greeted().find(|(_, _, hello)| hello.incarnation() == incarnation).map(|(link, ..)| link)
    }

    pub(crate) fn mark_changed(&mut self) {
        self.changed = true;
    }

    /// Whether the status may have changed since the last call.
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
            let reason = CloseReason::Refused(greeting::is_full(&cx.settings));
            return cx.outbox.close(link, reason);
        }
        let (heard, greeted) = (cx.now, cx.now);
        let parts = Parts::default();
        let round_trip = Duration::ZERO;
        let new = Link {
            dialed,
            relayed: false,
            is_relayed_now: false,
            paths: None,
            attested,
            hello: None,
            deferred: None,
            successor: None,
            report: None,
            up_since: cx.now,
            growth: self.growth,
            heard,
            round_trip,
            greeted,
            parts,
            copied: None,
            pulled_after: 0,
        };
        self.links.insert(link, new);
        cx.outbox.record_arrival(link, cx.now);
        self.announce(cx, addresses);
        self.send_hello(cx, membership, link);
    }

    pub(crate) fn mark_relayed(&mut self, link: LinkId) {
        if let Some(link) = self.links.get_mut(&link) {
            link.relayed = true;
        }
    }

    pub(crate) fn send_hello(&mut self, cx: &mut Context, membership: &Membership, link: LinkId) {
        let hello = Hello {
            protocol: OLDEST_PROTOCOL,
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

    /// `left` is whether the peer is known to have exited.
    pub(crate) fn link_down(&mut self, cx: &mut Context, membership: &Membership, link: LinkId, left: bool) {
        let Some(old) = self.links.remove(&link) else { return };
        self.lost(cx, membership, link, &old);
        if let Some(hello) = old.hello.filter(|_| left) {
            cx.emit(Event::Left(hello.incarnation()));
        }
    }

    fn lost(&mut self, cx: &mut Context, membership: &Membership, link: LinkId, old: &Link) {
        cx.outbox.forget(link);
        if old.report.is_some() {
            self.send_runs(cx, &self.greeted_links());
        }
        // A peer whose link broke gets the whole grace period to reconnect, and so does one that is known to be alive.
        let timed_out = !old.attested && cx.now >= old.heard.saturating_add(shortest_timeout(&cx.settings));
        let silent_since = if timed_out { old.heard } else { cx.now };
        cx.emit(Event::LinkLost(link, old.hello.clone(), silent_since));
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
        self.lost(cx, membership, link, &old);
    }

    /// Closes all links, and forgets the addresses and refusals of an observer's old cluster.
    pub(crate) fn forget_cluster(&mut self, cx: &mut Context, membership: &Membership) {
        for link in self.links() {
            self.close(cx, membership, link, CloseReason::restarted());
        }
        (self.addresses, self.refused, self.doubts_until) = Default::default();
    }

    /// Closes all links when this node has stopped. Sends no message and emits no event.
    pub(crate) fn close_all(&mut self, outbox: &mut Outbox, reason: &CloseReason) {
        for link in std::mem::take(&mut self.links).into_keys() {
            outbox.close(link, reason.clone());
        }
    }

    /// Records the arrival of a frame of `len` bytes. Returns `None` if the link is unknown.
    ///
    /// Before a peer's `Hello`, its frames do not extend its timeout, and are limited to a size that fits any `Hello`.
    ///
    /// # Errors
    /// The reason to close the link, if the frame is too long.
    pub(crate) fn record_frame(
        &mut self,
        cx: &Context,
        link: LinkId,
        len: usize,
    ) -> Option<Result<(), String>> {
        let from = self.links.get_mut(&link)?;
        if from.hello.is_some() {
            from.heard = cx.now;
        } else if from.successor.is_none() {
            // The wait for the `Hello` is the only estimate until the first pong. A successor's wait is no latency.
            from.round_trip = cx.now.saturating_sub(from.up_since);
        }
        // A peer fills its frames up to `FRAME`, whatever this node's limit is.
        let limit = match from.hello {
            Some(_) => cx.settings.max_frame.max(FRAME),
            None => FRAME,
        };
        Some(if len > limit {
            Err(format!("sent a frame of {len} bytes, over the limit of {limit}"))
        } else {
            Ok(())
        })
    }

    /// The length, in bytes, of the longest message that this node keeps from a peer.
    pub(crate) fn message_limit(&self, cx: &Context, link: LinkId) -> usize {
        self.links.get(&link).map_or(0, |link| link.message_limit(cx))
    }

    /// Adds a part of a long message. Returns the message once it is complete.
    ///
    /// # Errors
    /// The reason to close the link.
    pub(crate) fn record_part(
        &mut self,
        cx: &Context,
        link: LinkId,
        header: PartHeader,
        bytes: &[u8],
    ) -> Result<Option<Vec<u8>>, String> {
        let Some(from) = self.links.get_mut(&link) else { return Ok(None) };
        from.parts.since = cx.now;
        let (limit, is_store) = (from.message_limit(cx), from.is_store());
        let message = from.parts.add(header, bytes, limit)?;
        // Stores and observers have separate budgets, so that observers cannot displace a store's message.
        let competes = |link: &Link| link.is_store() == is_store && link.parts.len() > 0;
        let waiting: usize =
            self.links.values().filter(|link| competes(link)).map(|link| link.parts.len()).sum();
        if waiting > MAX_WAITING.max(2 * limit) {
            // To limit memory, drop the message that has waited longest for its next part.
            let stalest = self.links.values_mut().filter(|link| competes(link));
            if let Some(stalest) = stalest.min_by_key(|link| link.parts.since) {
                stalest.parts = Parts::default();
            }
        }
        Ok(message)
    }

    /// Rebuilds the electorate from the current roster, and refuses the peers whose claims are no longer valid.
    pub(crate) fn review(&mut self, cx: &mut Context, membership: &Membership) {
        self.changed = true;
        let (mut refused, mut seats) = (Vec::new(), Vec::new());
        for (name, _, hello) in self.greeted() {
            let Some(claim) = hello.claim else { continue };
            match self.check(cx, membership, hello) {
                Err(refusal) => refused.push((name, refusal)),
                Ok(()) if cx.me.seat != Some(claim.seat) && membership.may_hold(cx.rules, &claim) => {
                    seats.push((claim.seat, name));
                }
                Ok(()) => {}
            }
        }
        if cx.me.seat.is_none() {
            // A peer in an older epoch may have lost its seat without knowing it.
            let is_current = |(_, name): &(Seat, LinkId)| {
                self.hello(*name).is_some_and(|hello| hello.epoch == membership.epoch())
            };
            if seats.iter().filter(|seat| is_current(seat)).count() >= membership.roster().quorum() {
                seats.retain(is_current);
            }
        }
        let is_voter = |(_, name): &(Seat, LinkId)| self.held_seat(cx.rules, membership, *name).is_some();
        let voters = seats.iter().filter(|seat| is_voter(seat)).copied().gather();
        self.electorate =
            Electorate::new(cx.rules, &cx.me, membership, latest_of_each(voters), latest_of_each(seats));
        cx.emit(Event::ElectorateChanged);
        for (link, refusal) in refused {
            let reason = refusal.reason.clone();
            self.send_refusal(cx, membership, link, refusal);
            self.refused_by(cx, membership, reason, false);
        }
    }

    /// The seat for which a peer's vote on a key counts, if any.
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
        if unseated { Some(claim.seat) } else { self.held_seat(cx.rules, membership, link) }
    }

    /// The seat that a peer of this cluster claims. The roster decisions that it has learned are trusted even if it is
    /// not known to hold that seat, because it may be their only source.
    pub(crate) fn claimed_seat_in_cluster(&self, membership: &Membership, link: LinkId) -> Option<Seat> {
        let hello = self.hello(link).filter(|hello| hello.cluster_id.is_some())?;
        hello.claim.filter(|_| hello.cluster_id == membership.cluster_id()).map(|claim| claim.seat)
    }

    /// The seat that a peer of this cluster holds in the latest roster, or in the previous one if that is still needed.
    pub(crate) fn held_seat(&self, rules: Rules, membership: &Membership, link: LinkId) -> Option<Seat> {
        let hello = self.hello(link)?;
        let claim = hello.claim?;
        let same = hello.cluster_id == membership.cluster_id() || !rules.one_bootstrap();
        let holds = membership.holds(rules, claim.seat, claim.store)
            || membership.held_previously(claim.seat, claim.store);
        (same && holds).then_some(claim.seat)
    }

    /// Whether the epoch in a peer's latest `Hello` is this node's.
    pub(crate) fn is_in_same_epoch(&self, rules: Rules, membership: &Membership, link: LinkId) -> bool {
        self.hello(link).is_some_and(|hello| hello.epoch == membership.epoch()) || !rules.epochs_match()
    }

    /// The claims of the peers that have the same cluster ID as this node.
    fn claims(&self, membership: &Membership) -> impl Iterator<Item = Claim> {
        let cluster_id = membership.cluster_id();
        let of_cluster = self.greeted().filter(move |(_, _, hello)| hello.cluster_id == cluster_id);
        of_cluster.filter_map(|(_, _, hello)| hello.claim)
    }

    /// Whether a store with a lower ID claims this node's seat before the bootstrap. Either may get the seat; until
    /// then, the lower one counts as its holder.
    pub(crate) fn is_contested(&self, me: &Identity, membership: &Membership) -> bool {
        let Some(own) = me.claim() else { return false };
        let is_rival = |claim: Claim| claim.seat == own.seat && claim.store < own.store;
        membership.cluster_id().is_none() && self.claims(membership).any(is_rival)
    }

    /// The links to all peers that claim a seat, whether or not they hold it.
    pub(crate) fn seat_links(&self) -> Vec<LinkId> {
        self.greeted().filter(|(_, _, hello)| hello.claim.is_some()).map(|(link, ..)| link).gather()
    }

    /// Whether a peer's messages count as those of a seat. An observer has no roster, so it trusts every claim from the
    /// first cluster that it met.
    pub(crate) fn is_trusted_seat(&self, cx: &Context, membership: &Membership, link: LinkId) -> bool {
        if cx.me.seat.is_some() {
            return self.held_seat(cx.rules, membership, link).is_some();
        }
        let same = |hello: &Hello| hello.cluster_id.is_some() && hello.cluster_id == membership.cluster_id();
        let seats = self.hello(link).filter(|hello| hello.claim.is_some());
        seats.is_some_and(|hello| same(hello) || !cx.rules.one_bootstrap())
    }

    /// Pings the links that need it, repeats `Hello` where necessary, and closes the links that have timed out.
    pub(crate) fn ping(&mut self, cx: &mut Context, membership: &Membership, durably_learned: u64) {
        let heartbeat = cx.settings.heartbeat;
        cx.timers.set(cx.after(heartbeat), Timer::Ping);
        self.end_doubt(cx, membership);
        self.expire_growth(cx.now);
        let mut pinged = Vec::new();
        for name in self.links() {
            self.close_if_silent(cx, membership, name);
            let is_seated = self.held_seat(cx.rules, membership, name).is_some();
            let Some(link) = self.links.get(&name) else { continue };
            let Some(hello) = &link.hello else {
                self.send_hello(cx, membership, name);
                continue;
            };
            // Observers ping the seats, so a seat pings one only when it falls silent. A hidden tab, whose timers are
            // throttled, still replies. Only pongs shorten a timeout that one slow round trip has extended.
            let silent = link.is_falling_silent(cx);
            if hello.claim.is_some() || cx.me.seat.is_none() || silent || link.round_trip > heartbeat / 4 {
                pinged.push(name);
            }
            // The peer replies with its roster decisions and a `Hello`, in case the one with the cluster ID was lost.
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
        self.repeat_resignation(cx);
        self.send_runs(cx, &pinged);
        let number = millis(cx.now);
        cx.outbox.send(&pinged, &Message::Ping { number, learned: durably_learned });
    }

    pub(crate) fn send_goodbye(&self, outbox: &mut Outbox) {
        outbox.send(&self.greeted_links(), &Message::Goodbye {});
    }
}

/// Keeps the latest link of each seat, sorted by seat.
fn latest_of_each(seats: Vec<(Seat, LinkId)>) -> Vec<(Seat, LinkId)> {
    seats.into_iter().collect::<Map<_, _>>().into_iter().gather()
}
