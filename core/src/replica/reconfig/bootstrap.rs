//! Bootstrapping a cluster and filling its empty seats.
//!
//! The connected stores first decide one register, `$founding`, with both phases of Paxos. Its value assigns stores to
//! at least a quorum of the seats. A store votes on nothing else until it has learned that value, and only ever votes
//! in one bootstrapped cluster. Two bootstraps under one name, possible only if a seat was given to two stores,
//! therefore share no store: they are two clusters, which refuse each other with an error.
//!
//! Nodes that choose their own seats may choose the same one, so their quorums need not intersect. They are *joiners*:
//! they vote, and finish a bootstrap that they have accepted, but only a *founder* proposes a new value. It records
//! that value before sending it and never proposes a second, so one founder creates at most one cluster.
//!
//! A peer's messages count only once its Hello names the same cluster. It may have learned of another cluster since its
//! last Hello, and its messages then refer to that one.
//!
//! A seat that the bootstrap left empty is filled through the register (`$seat`, n), which the occupied seats decide. A
//! store that was never present is equivalent to one that was down from the start.
//!
//! A joiner takes seat 1 last, and does not vote there before the bootstrap.
//!
//! Two new stores may claim the same seat with the same opening, so they start at a random 32-bit round to keep their
//! ballots distinct, and catch up with higher rounds in steps of 2³². A node that joins by ticket gives up a contested
//! seat only if its store has promised nothing.
//!
//! Seats must agree on the size only while neither has a cluster ID. A spare, or a node that is forbidden to bootstrap,
//! names no size and waits for a roster.
//!
//! A node that meets an existing cluster does not bootstrap another of that name. It still promises, and accepts the
//! value with that cluster's ID, because the only seat that has learned it may be down.
//!
//! A founder with a weak secret stops when it would propose a new value. Until then, it may be an existing cluster's
//! new seat.
// See `docs/internals/protocol.md#bootstrap`.

use std::time::Duration;

use tracing::{info, warn};

use crate::replica::peers::{Membership, Peers};
use crate::replica::registers::{Attempt, Records, Registers, Table, retain, rosters};
use crate::replica::runtime::{Context, Event, Identity, Outbox};
use crate::replica::time::constants::bootstrap::{CONNECT_WAIT, NOTICE_AFTER};
use crate::rules::Rules;
use crate::sorted::{Gather, Map};
use crate::transport::{LinkId, weak_secret};
use crate::types::{Bootstrap, Entry, Epoch, Error, Founding, Register, Seat, Seated, Value};
use crate::wire::versions::HAS_LINES;
use crate::wire::{Hello, Message};

/// Decides when to propose the bootstrap.
#[derive(Clone, Default)]
pub(crate) struct Bootstrapper {
    /// Since when a quorum of stores has been connected, while there is no cluster.
    since: Option<Duration>,
    /// Whether this joiner has logged that it waits for a founder.
    is_logged: bool,
    has_weak_secret: bool,
    /// When a founder with a weak secret stops, unless it has met a cluster by then.
    refuses_at: Option<Duration>,
}

impl Bootstrapper {
    /// Forbids proposing a new cluster. Fails at once if this store is a quorum by itself.
    pub(crate) fn set_weak_secret(
        &mut self,
        cx: &Context,
        membership: &Membership,
        peers: &Peers,
        records: &Records,
    ) -> Result<(), Error> {
        self.has_weak_secret = true;
        let is_alone =
            may_propose_new(cx, membership, records) && present(&cx.me, membership, peers).is_some();
        if is_alone { Err(weak_secret()) } else { Ok(()) }
    }

    /// The wait lets the other founders see the quorum too. It goes on after they stop, so that all of them do.
    fn refuse_if_ready(&mut self, cx: &mut Context, membership: &Membership, peers: &Peers) {
        if self.refuses_at.is_none() && present(&cx.me, membership, peers).is_some() {
            self.refuses_at = Some(cx.after(2 * CONNECT_WAIT));
        }
        if self.refuses_at.is_some_and(|at| cx.now >= at) {
            cx.emit(Event::WeakSecret);
        }
    }

    /// Proposes a bootstrap once stores for a quorum of seats are connected, and the others have had time to connect.
    pub(crate) fn propose_if_ready(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        peers: &Peers,
        registers: &mut Registers,
    ) {
        if cx.me.seat.is_none() || membership.cluster_id().is_some() {
            return;
        }
        if self.has_weak_secret && may_propose_new(cx, membership, registers.records()) {
            return self.refuse_if_ready(cx, membership, peers);
        }
        let id = Bootstrap::register();
        let Some(founding) = proposal(cx, membership, peers, registers.records()) else {
            self.since = None;
            let is_overdue = cx.started.is_some_and(|started| cx.now >= started + NOTICE_AFTER);
            let needs_founder = is_joiner(cx) && membership.may_bootstrap();
            if is_overdue && needs_founder && !std::mem::replace(&mut self.is_logged, true) {
                warn!(
                    "no cluster yet: it needs a quorum with its first node, or a node that was given seat 1"
                );
            }
            // Otherwise the promises of disconnected stores could still complete a proposal that gives them seats.
            if let Some((slot, attempt)) = registers.attempt_at(&id)
                && !attempt.has_proposed()
            {
                attempt.pending.clear();
                registers.attempts.wake(slot);
            }
            return;
        };
        if registers.has_attempt(&id) {
            return propose_instead(cx, registers, &founding);
        }
        let bootstrap = &founding.bootstrap;
        let wait = CONNECT_WAIT + cx.jitter(CONNECT_WAIT);
        let since = *self.since.get_or_insert(cx.now);
        // If all seats are connected, the first proposes at once, so that their ballots do not compete.
        let leads = bootstrap.seats.first().is_some_and(|first| Some(first.seat) == cx.me.seat);
        let is_complete = bootstrap.seats.len() == usize::from(membership.seats());
        if !(leads && is_complete) && cx.now < since + wait {
            return;
        }
        let records = registers.records();
        let promised = records.find(&id).and_then(|slot| records.get(slot)?.held().promised());
        if let Some(promised) = promised.filter(|_| cx.rules.one_bootstrap_per_founder()) {
            // This store's own acceptor has to record the proposal, so it must not reject the ballot.
            cx.next_bootstrap_round(promised.round);
        }
        registers.propose(cx, &id, Value::from_wire(&founding));
    }
}

fn is_joiner(cx: &Context) -> bool {
    cx.settings.first_seat_founds && cx.me.seat != Seat::new(1)
}

/// A store that has accepted a bootstrap finishes that one instead, because it may have been chosen.
fn may_propose_new(cx: &Context, membership: &Membership, records: &Records) -> bool {
    membership.may_bootstrap() && !is_joiner(cx) && accepted(records).is_none()
}

/// The bootstrap that this store may propose now: the one that it has accepted, or else a new one if it is a founder.
fn proposal(cx: &Context, membership: &Membership, peers: &Peers, records: &Records) -> Option<Founding> {
    let is_founder = membership.may_bootstrap() && !is_joiner(cx);
    let resumes = if is_founder { cx.rules.one_bootstrap_per_founder() } else { cx.rules.finish_bootstrap() };
    let Some(accepted) = accepted(records).filter(|_| resumes) else {
        return present(&cx.me, membership, peers).filter(|_| is_founder);
    };
    let may_finish = membership.size().map(u32::from) == Some(accepted.bootstrap.cluster_size)
        && (membership.may_bootstrap() || membership.met_cluster() == Some(accepted.bootstrap.id()));
    let has_quorum = peers.electorate().claimants().len() + 1 >= membership.roster().quorum();
    ((is_founder || may_finish) && has_quorum).then_some(accepted)
}

/// The bootstrap for which this store has voted, while it has not learned the decision.
fn accepted(records: &Records) -> Option<Founding> {
    let (_, entry) = records.get(records.find(&Bootstrap::register())?)?.held().accepted()?;
    Founding::from_value(&entry.value)
}

/// Whether a store that may not bootstrap a new cluster still answers a query, to finish the bootstrap of the cluster
/// that it has met or voted for. The only seat that has learned the decision may be down.
pub(crate) fn helps_finish(
    rules: Rules,
    membership: &Membership,
    records: &Records,
    query: &Message,
) -> bool {
    if membership.cluster_id().is_some() || !rules.finish_bootstrap() {
        return false;
    }
    let Some(cluster) = membership.met_cluster().or_else(|| Some(accepted(records)?.bootstrap.id())) else {
        return false;
    };
    match query {
        Message::Prepare { register, .. } => Bootstrap::decides(&register.id),
        Message::Accept { register, entry, .. } if Bootstrap::decides(&register.id) => {
            Bootstrap::from_value(&entry.value).is_some_and(|proposed| proposed.id() == cluster)
        }
        _ => false,
    }
}

/// A bootstrap of this store and the connected ones, if they form a quorum.
fn present(me: &Identity, membership: &Membership, peers: &Peers) -> Option<Founding> {
    let (claim, cluster) = (me.claim()?, membership.name().cloned()?);
    let mut seats = Map::from([(claim.seat, claim.store)]);
    for (seat, link) in peers.electorate().claimants() {
        let peer =
            peers.hello(*link).filter(|hello| hello.cluster_id.is_none() && hello.cluster_size.is_some());
        if let Some(theirs) = peer.and_then(|hello| hello.claim) {
            seats.insert(*seat, theirs.store);
        }
    }
    let seats: Vec<Seated> = seats.into_iter().map(|(seat, store)| Seated { seat, store }).gather();
    let cluster_size = u32::from(membership.seats());
    let (bootstrap, finished) = (Bootstrap { cluster, cluster_size, seats }, Some(HAS_LINES));
    (bootstrap.seats.len() >= membership.roster().quorum()).then_some(Founding { bootstrap, finished })
}

/// Updates the proposal if the connected stores have changed, because those that left may never return.
///
/// The next ballot proposes the current stores, unless it finds an accepted value. A ballot in phase 1 is abandoned, or
/// else a store that has connected since would vote for a bootstrap that omits it. A ballot in phase 2 keeps its value.
fn propose_instead(cx: &mut Context, registers: &mut Registers, founding: &Founding) {
    let value = Value::from_wire(founding);
    let Some((slot, attempt)) = registers.attempt_at(&Bootstrap::register()) else { return };
    let is_proposed = |attempt: &Attempt| attempt.pending.iter().all(|pending| pending.wants(&value));
    if is_proposed(attempt) {
        return;
    }
    let entry = cx.entry(value);
    attempt.propose_instead(&entry);
    registers.attempts.wake(slot);
}

/// For each empty seat that a connected store claims, proposes that store as its holder.
pub(crate) fn fill_seats(
    cx: &mut Context,
    membership: &Membership,
    peers: &Peers,
    registers: &mut Registers,
) {
    drop_absent(membership, peers, registers);
    for (seat, link) in peers.electorate().claimants().to_vec() {
        let Some(hello) = peers.hello(link) else { continue };
        let is_same_cluster = hello.cluster_id == membership.cluster_id();
        let id = Bootstrap::seat_register(membership.epoch(), seat);
        if let (Some(claim), None) = (hello.claim, membership.roster().holder(seat))
            && (is_same_cluster || !cx.rules.one_bootstrap())
            && !membership.roster().has_removed(claim.store)
            && !registers.has_attempt(&id)
        {
            registers.propose(cx, &id, Value::from_wire(&claim.store));
        }
    }
}

/// Withdraws the proposals of stores that have disconnected, because they may never return.
fn drop_absent(membership: &Membership, peers: &Peers, registers: &mut Registers) {
    for seat in Seat::all(membership.seats()) {
        let Some((slot, attempt)) = registers.attempt_at(&Bootstrap::seat_register(membership.epoch(), seat))
        else {
            continue;
        };
        let claim = peers.electorate().claimant(seat).and_then(|link| peers.hello(link)?.claim);
        let connected = claim.map(|claim| Value::from_wire(&claim.store));
        retain(&mut attempt.pending, &mut |pending| match &connected {
            Some(store) => pending.wants(store),
            None => pending.entry().is_none(),
        });
        registers.attempts.wake(slot);
    }
}

/// Applies a learned decision about the roster, and passes it on to the other seats. Returns false if it is ignored.
pub(crate) fn apply_decision(
    cx: &mut Context,
    membership: &mut Membership,
    peers: &Peers,
    table: &mut Table,
    register: &Register,
    entry: &Entry,
) -> bool {
    if let Err(why) = membership.apply(cx.rules, register, entry) {
        warn!(why, "ignored a roster decision");
        return false;
    }
    // Later decisions may have been learned before this one.
    for (register, entry) in rosters::decisions(&table.records, membership.epoch().before()) {
        membership.apply(cx.rules, &register, &entry).ok();
    }
    // The roster must survive a crash, because all later votes of this store depend on it.
    table.mark_urgent(&register.id);
    let chosen = Message::Chosen { register: register.clone(), entry: entry.clone() };
    cx.outbox.send(&peers.seat_links(), &chosen);
    if Bootstrap::decides(&register.id) {
        if let Some(id) = membership.cluster_id() {
            info!(cluster = %id, "the cluster is bootstrapped");
        }
        let has_empty_seat =
            Seat::all(membership.seats()).any(|seat| membership.roster().holder(seat).is_none());
        if membership.epoch() == Epoch(0) && membership.is_member(&cx.me) && has_empty_seat {
            warn!(
                "a new, empty cluster was bootstrapped without some of its seats; to prevent this after a loss of \
                 data, start nodes with --no-bootstrap"
            );
        }
        membership.bootstrap_learned();
    } else if let Ok((epoch, seat, ..)) = Bootstrap::read_seat(&register.id, &entry.value)
        && epoch == membership.epoch()
    {
        info!(%seat, "a seat that was empty is filled");
    }
    true
}

/// The maximum number of decisions sent at once. It exceeds what two epochs can have, so the roster that follows the
/// peer's own is among them.
const MAX_DECISIONS: usize = 100;

/// Whether a peer is ahead by more rosters than [`send_rosters`] sends at once.
///
/// This node does not catch up with such a peer yet. That would deliver the rosters one by one, this node would send a
/// Hello for each, and the peer would answer each Hello with a hundred more.
pub(crate) fn is_far_behind(membership: &Membership, peer: &Hello) -> bool {
    peer.epoch.0.saturating_sub(membership.epoch().0) > MAX_DECISIONS as u64
}

/// Sends a peer the roster decisions that it may have missed, so that it can take part.
pub(crate) fn send_rosters(
    outbox: &mut Outbox,
    membership: &Membership,
    records: &Records,
    link: LinkId,
    hello: &Hello,
) {
    // The peer knows the roster of its epoch, but may have missed seats that were filled since the previous one.
    let is_member = hello.cluster_id.is_some() && hello.cluster_id == membership.cluster_id();
    let since = if is_member { hello.epoch.before() } else { Epoch(0) };
    // The limit lets them get through a slow link. The peer then sends a Hello for its new roster, and gets the rest.
    let mut decisions = rosters::first_decisions(records, since, MAX_DECISIONS);
    // After the bootstrap, the newest goes first. A peer that has missed many rosters then moves to the latest in one
    // step, when the roster that follows its own arrives.
    let is_first = decisions.first().is_some_and(|(register, _)| Bootstrap::decides(&register.id));
    decisions[usize::from(is_first)..].reverse();
    for (register, entry) in decisions {
        outbox.send(&[link], &Message::Chosen { register, entry });
    }
}
