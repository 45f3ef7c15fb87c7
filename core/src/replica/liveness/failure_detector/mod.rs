//! The failure detector, which ends the sessions of failed nodes and expired deadlines.
//!
//! A seat that suspects the owner of a session with attached keys queries the other seats. If a quorum, including
//! itself, confirms the suspicion in timely replies to one query, the seat proposes the session's end in its end
//! register, and ordinary Paxos decides it. The query is repeated until the session has ended or the node is back, so
//! no end is lost. One bad link or one isolated seat cannot end a session.
// See `docs/internals/protocol.md#leases`.

mod clocks;
mod incarnations;

use std::hash::{Hash, Hasher};
use std::time::Duration;

use super::extension::{self, Granted};
use crate::paxos::QueryId;
use crate::replica::client::Watches;
use crate::replica::peers::{Electorate, Peers};
use crate::replica::registers::{Records, Registers};
use crate::replica::runtime::{Context, Event, Outbox, Output, Timer};
use crate::replica::time::constants::failure_detector::MIN_CHECK_INTERVAL;
use crate::rules::Rules;
use crate::settings::{Settings, millis};
use crate::sorted::{Gather, Map, Set};
use crate::transport::LinkId;
use crate::types::{Incarnation, Lease, Seat, Seats, SessionId};
use crate::wire::{Message, Terms};

use clocks::Clocks;
use incarnations::Incarnations;

/// One seat's suspicions, and its queries to confirm them.
#[derive(Clone, Default)]
pub(crate) struct FailureDetector {
    /// Whether the last check found a node that has sessions, but no link to this seat.
    pub(crate) misses_an_owner: bool,
    incarnations: Incarnations,
    queries: Map<Incarnation, SuspicionQuery>,
    by_number: Map<u64, Incarnation>,
    clocks: Clocks,
    /// For mutation tests only: incarnations whose sessions are never ended.
    overlooked: Set<Incarnation>,
}

/// A query about one incarnation, with the seats that have confirmed the suspicion.
#[derive(Clone)]
struct SuspicionQuery {
    number: u64,
    /// When it was first sent.
    at: Duration,
    /// When it was last sent.
    sent: Duration,
    /// The sessions known when the query was sent, by which time their owner was suspended. Sessions that it opens
    /// after returning must not be ended.
    leases: Vec<Lease>,
    replies: Vec<Confirmation>,
    /// How much longer than usual it stays open, because replies to earlier queries came too late.
    extension: Duration,
    /// The number of the first unconfirmed query about this incarnation.
    first: u64,
    /// Whether a reply has arrived that may be to one of those earlier queries.
    has_late_reply: bool,
}

#[derive(Clone)]
struct Confirmation {
    seat: Seat,
    received: Duration,
    /// After this time the owner may have recovered.
    until: Duration,
}

impl SuspicionQuery {
    /// How long replies may take. The query and the reply each wait for a disk.
    fn timeout(&self, cx: &Context, floor: Duration) -> Duration {
        floor.max(cx.recent_pace().saturating_mul(3)).saturating_add(self.extension)
    }
}

/// Whether an incarnation only names TTL sessions, which send no heartbeats.
fn is_exempt(rules: Rules, incarnation: Incarnation) -> bool {
    incarnation.boot == SessionId::TTL_BOOT && rules.ttl_sessions_are_not_suspected()
}

impl FailureDetector {
    /// Discards the silence measured so far.
    pub(crate) fn restart_grace(&mut self, cx: &Context) {
        self.incarnations.restart_grace(cx);
    }

    /// Counts no silence while stores of the previous roster may still acknowledge heartbeats. Safety does not need
    /// this, but it keeps the time that a holder has to stop its work.
    pub(crate) fn outwait_overlap(&mut self, settings: &Settings) {
        self.incarnations.delay_grace(settings.overlap());
    }

    /// Counts no silence before `time`, whatever restarts the grace meanwhile.
    pub(crate) fn count_from(&mut self, time: Duration) {
        self.incarnations.count_from(time);
    }

    /// Assumes that every recorded extension is granted until the end of the overlap.
    pub(crate) fn inherit_extensions(&mut self, cx: &Context, records: &Records) {
        if cx.rules.extensions_are_inherited() {
            for (of, time) in extension::recorded(records) {
                self.incarnations.extend(cx, of, time.saturating_add(cx.settings.overlap()));
            }
        }
    }

    /// Discards the silence measured before a pause of this process, unless it has lasted through many pauses.
    pub(crate) fn record_resumed(&mut self, cx: &Context) {
        self.incarnations.record_resumed(cx);
    }

    pub(crate) fn has_quorum(&self) -> bool {
        self.incarnations.has_quorum()
    }

    /// Records whether a quorum of seats is linked.
    pub(crate) fn set_quorum(&mut self, cx: &Context, has_quorum: bool) {
        self.incarnations.set_quorum(cx.now, has_quorum);
    }

    /// Whether a suspicion waits for confirmation.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.queries.is_empty()
    }

    /// Drops all queries, because replies under the previous roster must not count.
    pub(crate) fn start_epoch(&mut self) {
        self.queries = Map::new();
        self.by_number = Map::new();
        self.clocks = Clocks::default();
    }

    /// Records a new link, and reports the node's earlier incarnations as having left.
    pub(crate) fn linked(&mut self, cx: &mut Context, incarnation: Incarnation) {
        for earlier in self.incarnations.linked(cx, incarnation) {
            cx.emit(Event::Left(earlier));
        }
    }

    /// Records the loss of a link, whose peer counts as silent from `since`.
    pub(crate) fn unlinked(&mut self, cx: &mut Context, incarnation: Incarnation, since: Duration) {
        self.incarnations.unlinked(cx, incarnation, since);
        if since < cx.now && cx.me.seat.is_some() {
            // The grace period may already be over.
            cx.timers.set(cx.now, Timer::CheckLeases);
        }
    }

    /// Records that an incarnation has certainly stopped, and starts ending its sessions.
    pub(crate) fn record_left(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        watches: &Watches,
        incarnation: Incarnation,
    ) {
        if incarnation != cx.me.incarnation() {
            self.incarnations.mark_left(cx.now, incarnation);
            self.check(cx, electorate, registers, watches, incarnation);
        }
    }

    /// Forgets the nodes that have gone and hold no keys.
    pub(crate) fn prune(&mut self, cx: &Context, registers: &Registers) {
        self.incarnations.forget(cx, |incarnation| registers.table.leases.is_owner(incarnation));
    }

    /// The periodic check for sessions of suspected nodes and for expired deadlines.
    pub(crate) fn check_all(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        watches: &Watches,
    ) {
        let mut next = cx.settings.look_every();
        cx.timers.set(cx.after(next), Timer::CheckLeases);
        if !electorate.may_vote() || !electorate.has_quorum() {
            return;
        }
        let includes_ttl = !cx.rules.ttl_sessions_are_not_suspected();
        let owners = registers.table.leases.owners(includes_ttl).chain(watches.monitored_incarnations());
        let owners: Set<Incarnation> = owners.copied().filter(|owner| !is_exempt(cx.rules, *owner)).collect();
        // Drop obsolete queries. A node that is back must be suspected from scratch. If it has no attached keys left,
        // another seat's query succeeded first, and this one may never be answered.
        let is_obsolete = |of: &&Incarnation| !owners.contains(of) || !self.incarnations.suspects(cx, of);
        let obsolete: Vec<Incarnation> = self.queries.keys().filter(is_obsolete).copied().gather();
        if cx.rules.suspicion_is_fresh() {
            obsolete.iter().for_each(|of| drop(self.drop_query(cx.rules, of)));
        }
        self.misses_an_owner = false;
        for owner in owners {
            self.check(cx, electorate, registers, watches, owner);
            let Some(silent) = self.incarnations.silent_for(cx, &owner) else { continue };
            self.misses_an_owner = true;
            match cx.settings.session_grace.saturating_sub(silent) {
                Duration::ZERO => self.resend_query(cx, electorate, owner),
                left => next = next.min(left),
            }
        }
        cx.timers.set(cx.after(next.max(MIN_CHECK_INTERVAL)), Timer::CheckLeases);
        self.clocks.check(cx, electorate, registers);
    }

    /// Sends an open query again: it may have been lost, or have arrived before the others suspected the node. It keeps
    /// its number, so that replies on slow links still count. Older replies must be given again.
    fn resend_query(&mut self, cx: &mut Context, electorate: &Electorate, incarnation: Incarnation) {
        let Some(asked) = self.queries.get_mut(&incarnation) else { return };
        if cx.now >= asked.sent.saturating_add(cx.settings.look_every().max(cx.recent_pace())) {
            asked.sent = cx.now;
            let oldest = cx.now.saturating_sub(asked.timeout(cx, Duration::ZERO));
            asked.replies.retain(|reply| reply.received > oldest);
            let query = QueryId { opening: cx.me.opening, number: asked.number };
            cx.outbox.send(electorate.voter_links(), &Message::SuspicionQuery { query, incarnation });
        }
    }

    /// Queries the other seats if this seat suspects an incarnation whose sessions have attached keys or are monitored.
    fn check(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        watches: &Watches,
        incarnation: Incarnation,
    ) {
        let matters = registers.table.leases.is_owner(&incarnation) || watches.is_monitored(&incarnation);
        if !matters
            || is_exempt(cx.rules, incarnation)
            || !self.incarnations.suspects(cx, &incarnation)
            || !electorate.may_vote()
        {
            return;
        }
        let retry_interval = cx.settings.session_grace.max(cx.settings.retry_after);
        let recent =
            |query: &SuspicionQuery| cx.now < query.at.saturating_add(query.timeout(cx, retry_interval));
        if self.overlooked.contains(&incarnation) || self.queries.get(&incarnation).is_some_and(recent) {
            return;
        }
        // The end of a session stays on record, so one whose entries have all ended does not get one.
        let mut leases = registers.table.leases.sessions_of(&incarnation);
        leases.retain(|lease| registers.table.leases.has_live_entry(registers.records(), lease));
        leases.extend(watches.monitored_sessions(&incarnation));
        if leases.is_empty() {
            return;
        }
        let (old, query) = (self.drop_query(cx.rules, &incarnation), cx.next_query());
        // The seats that can confirm may be slower than the quorum that sets the pace.
        let (first, extension) = old.as_ref().map_or((query.number, Duration::ZERO), |old| {
            (old.first, old.extension.saturating_add(retry_interval * u32::from(old.has_late_reply)))
        });
        let replies = old.filter(|_| !cx.rules.suspicion_is_fresh()).map_or_else(Vec::new, |old| old.replies);
        let asked = SuspicionQuery {
            number: query.number,
            at: cx.now,
            sent: cx.now,
            leases,
            replies,
            extension,
            first,
            has_late_reply: false,
        };
        self.queries.insert(incarnation, asked);
        self.by_number.insert(query.number, incarnation);
        debug_assert!(
            self.by_number.len() == self.queries.len() || !cx.rules.suspicion_is_fresh(),
            "a reply to a dropped query would count"
        );
        cx.outbox.send(electorate.voter_links(), &Message::SuspicionQuery { query, incarnation });
        self.tally(cx, electorate, registers, watches, incarnation);
    }

    fn drop_query(&mut self, rules: Rules, incarnation: &Incarnation) -> Option<SuspicionQuery> {
        let query = self.queries.remove(incarnation)?;
        if rules.suspicion_is_fresh() {
            self.by_number.remove(&query.number);
        }
        Some(query)
    }

    /// Checks the owners of a newly accepted entry, which may have failed long ago.
    pub(crate) fn check_owners(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        watches: &Watches,
        leases: &[Lease],
    ) {
        for session in leases.iter().filter_map(Lease::session) {
            if cx.rules.check_owner_of_accepted() {
                self.check(cx, electorate, registers, watches, session.incarnation);
            } else if self.incarnations.suspects(cx, &session.incarnation) {
                self.overlooked.insert(session.incarnation);
            }
        }
    }

    /// Replies only if this seat also suspects the incarnation. It needs no quorum of its own for that.
    pub(crate) fn handle_query(
        &self,
        cx: &mut Context,
        peers: &Peers,
        link: LinkId,
        query: QueryId,
        incarnation: Incarnation,
    ) {
        let linked_since = peers.up_since(link).filter(|_| cx.rules.any_voter_confirms());
        let silent = self.incarnations.silence(cx, &incarnation, linked_since);
        let silent = silent.filter(|silent| *silent >= cx.settings.session_grace);
        if let Some(silent) = silent
            && !is_exempt(cx.rules, incarnation)
            && peers.electorate().may_vote()
        {
            let lost_for = millis(silent);
            cx.outbox.send(&[link], &Message::SuspicionReply { query, lost_for });
        }
    }

    /// Records that `seat` also suspects the queried incarnation, after `silent_ms` milliseconds of silence.
    pub(crate) fn handle_reply(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        watches: &Watches,
        (seat, query): (Seat, QueryId),
        silent_ms: u64,
    ) {
        if query.opening != cx.me.opening {
            return;
        }
        let Some(incarnation) = self.by_number.get(&query.number).copied() else {
            for open in self.queries.values_mut().filter(|_| cx.rules.timeouts_follow_pace()) {
                open.has_late_reply |= (open.first..open.number).contains(&query.number);
            }
            return;
        };
        let Some(asked) = self.queries.get_mut(&incarnation) else { return };
        // The reply is valid for as long as the owner had already been suspended, counted from the query.
        let silent = Duration::from_millis(silent_ms).saturating_sub(cx.settings.suspend_after);
        // With no grace period the owner gets no advance warning, and only fencing tokens protect.
        let counts = cx.rules.suspicion_is_fresh() && !cx.settings.session_grace.is_zero();
        let until = if counts { asked.at.saturating_add(silent) } else { Duration::MAX };
        asked.replies.retain(|reply| reply.seat != seat);
        asked.replies.push(Confirmation { seat, received: cx.now, until });
        self.tally(cx, electorate, registers, watches, incarnation);
    }

    /// Proposes the end of the queried sessions if a quorum suspects their owner and this seat still does.
    fn tally(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        watches: &Watches,
        incarnation: Incarnation,
    ) {
        let Some(query) = self.queries.get(&incarnation) else { return };
        let needed = if cx.rules.suspicion_of_quorum() { electorate.quorum() } else { 1 };
        // This seat, plus the replies that have not expired.
        let suspect = 1 + query.replies.iter().filter(|reply| cx.now <= reply.until).count();
        let still = self.incarnations.suspects(cx, &incarnation) || !cx.rules.suspicion_is_fresh();
        if suspect < needed || !still {
            return;
        }
        let Some(query) = self.drop_query(cx.rules, &incarnation) else { return };
        for lease in query.leases {
            // The news that a node has left can overtake the decision of its last release, and the end of its watch of
            // its own session. Both have usually arrived by now.
            let records = registers.records();
            let is_unused = !watches.is_monitored(&incarnation)
                && !registers.table.leases.has_live_entry(records, &lease);
            if is_unused && !records.has_ended(&lease) {
                continue;
            }
            if let Some(session) = lease.session() {
                cx.outbox.output(Output::Lost { session });
            }
            registers.propose_end(cx, &lease);
        }
    }

    pub(crate) fn handle_clock_reply(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        registers: &mut Registers,
        seat: Seat,
        query: QueryId,
        unix_ms: u64,
    ) {
        self.clocks.handle_reply(cx, electorate, registers, seat, query, unix_ms);
    }

    /// Acknowledges a heartbeat, and relays it to the seats in `relay`, which its sender cannot reach.
    pub(crate) fn handle_heartbeat(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        link: LinkId,
        granted @ Granted { incarnation, number, extension }: Granted,
        relay: &[Seat],
    ) {
        let Some(seat) = electorate.own().filter(|_| electorate.hears_sessions(cx)) else { return };
        if self.incarnations.has_left(cx, &incarnation) {
            return;
        }
        self.incarnations.extend(cx, incarnation, extension);
        for terms in granted.terms(cx, electorate) {
            cx.outbox.send(&[link], &Message::HeartbeatAck { number, seat, terms });
        }
        let relay: Seats = relay.iter().copied().collect();
        let seats = electorate.seats().filter(|seat| relay.contains(*seat));
        let links: Vec<LinkId> = seats.filter_map(|seat| electorate.voter(seat)).gather();
        cx.outbox.send(&links, &Message::RelayedHeartbeat { incarnation, number });
    }

    /// Records and acknowledges a heartbeat that another seat has relayed.
    pub(crate) fn handle_relayed(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        link: LinkId,
        granted @ Granted { incarnation, number, extension }: Granted,
    ) {
        let own = incarnation == cx.me.incarnation();
        if !electorate.hears_sessions(cx) || self.incarnations.has_left(cx, &incarnation) || own {
            return;
        }
        self.incarnations.heard(cx, incarnation);
        self.incarnations.extend(cx, incarnation, extension);
        for terms in granted.terms(cx, electorate) {
            cx.outbox.send(&[link], &Message::RelayedHeartbeatAck { incarnation, number, terms });
        }
    }

    /// Hashes this component's part of `Replica::digest`.
    pub(crate) fn digest(&self, hasher: &mut impl Hasher) {
        for (incarnation, known) in self.incarnations.iter() {
            (incarnation, known.links, known.left).hash(hasher);
        }
        for (incarnation, query) in &self.queries {
            (incarnation, query.number, &query.leases).hash(hasher);
            query.replies.iter().for_each(|reply| reply.seat.hash(hasher));
        }
    }
}

/// Passes a seat's acknowledgement of a relayed heartbeat back to the heartbeat's sender.
pub(crate) fn handle_relayed_ack(
    outbox: &mut Outbox,
    peers: &Peers,
    seat: Seat,
    incarnation: Incarnation,
    number: u64,
    terms: Terms,
) {
    if let Some(owner) = peers.link_of(incarnation) {
        outbox.send(&[owner], &Message::HeartbeatAck { number, seat, terms });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Bucket, Entry, Generation, Key, KeyId, NodeId, RequestId, Value};

    /// Three seats, and a key attached to a session whose node has been silent for `session_grace`.
    fn suspected() -> (FailureDetector, Context, Electorate, Registers, Incarnation) {
        let (mut cx, electorate) = (Context::for_tests(), Electorate::of_three());
        let mut registers = Registers::new("test".into(), 3);
        let owner = Incarnation { node: NodeId([9; 16]), boot: 1 };
        let lease = Lease::Session { node: owner.node, boot: owner.boot, n: 0 };
        let entry =
            Entry { value: Value::new(&1).unwrap(), leases: vec![lease], request: RequestId([1; 16]) };
        let slot = registers.table.records.open(&KeyId::new(Bucket::default(), Key::new("key").unwrap()));
        registers.learner(&mut cx).learn(slot, Generation(0), entry);
        let mut detector = FailureDetector::default();
        detector.set_quorum(&cx, true);
        detector.restart_grace(&cx);
        cx.now += cx.settings.session_grace;
        (detector, cx, electorate, registers, owner)
    }

    fn query_of(cx: &mut Context) -> QueryId {
        let queries = cx.take_sent().into_iter().find_map(|(_, message)| match message {
            Message::SuspicionQuery { query, .. } => Some(query),
            _ => None,
        });
        queries.unwrap()
    }

    #[test]
    fn a_session_ends_once_a_quorum_suspects_its_node() {
        let (mut detector, mut cx, electorate, mut registers, owner) = suspected();
        let end = Lease::Session { node: owner.node, boot: owner.boot, n: 0 }.end();
        detector.check_all(&mut cx, &electorate, &mut registers, &Watches::default());
        let query = query_of(&mut cx);
        assert!(!registers.has_attempt(&end), "one seat alone ends nothing");
        let (second, watches) = (Seat::new(2).unwrap(), Watches::default());
        detector.handle_reply(&mut cx, &electorate, &mut registers, &watches, (second, query), 1_000);
        assert!(registers.has_attempt(&end));
    }

    #[test]
    fn a_relayed_heartbeat_prevents_suspicion() {
        let (mut detector, mut cx, electorate, mut registers, owner) = suspected();
        let link = LinkId(2);
        let granted = extension::grant(&mut cx, &electorate, &mut registers, owner, 1);
        detector.handle_relayed(&mut cx, &electorate, link, granted);
        detector.check_all(&mut cx, &electorate, &mut registers, &Watches::default());
        let sent = cx.take_sent();
        assert!(matches!(sent[..], [(_, Message::RelayedHeartbeatAck { .. })]), "{sent:?}");
    }
}
