//! What the registers of a world are called, what messages say about them, and which messages can still matter.

use std::fmt;

use paxoskv_core::codec::Hex;
use paxoskv_core::paxos::AcceptorState;
use paxoskv_core::replica::Replica;
use paxoskv_core::wire::Message;
use paxoskv_core::{
    Bucket, Entry, Generation, Incarnation, Key, KeyId, Lease, NodeId, Register, RequestId, Roster, Rules,
    SessionId,
};

use super::SEATS;
use super::plan::{On, Plan};

/// What the things of a world are called, so that their homes are where the plan has them.
#[derive(Clone, Debug)]
pub(super) struct Names {
    keys: Vec<KeyId>,
    pub(super) lease: Lease,
    end: KeyId,
    /// The first bytes of all request IDs. They give the own latch of entry 1 the same home as the lease.
    prefix: u8,
}

impl Names {
    pub(super) fn new(plan: &Plan, session: impl Fn(u64) -> Lease) -> Self {
        let roster = Roster::empty(SEATS);
        let at = |home: u8, id: &KeyId| roster.home(id).get() == home;
        let named = |n: u64| Key::new(&n).ok().map(|key| KeyId::new(Bucket::default(), key));
        let mut keys: Vec<KeyId> =
            (0..).filter_map(named).filter(|id| at(plan.home, id)).take(usize::from(plan.keys)).collect();
        let latch = |n: u64| Lease::Latch { nonce: [n as u8; 16] };
        let mut leases = (0..).map(|n| if plan.session { session(n) } else { latch(n) });
        let lease = if plan.has_ttl {
            let incarnation = Incarnation { node: NodeId([1; 16]), boot: SessionId::TTL_BOOT };
            let mut sessions = (0..).map(|n| SessionId { incarnation, n });
            let found =
                sessions.find(|id| at(plan.home, &id.state_key()) && at(plan.home_of_end, &id.lease().end()));
            found.inspect(|id| keys[0] = id.state_key()).map(|id| id.lease())
        } else {
            leases.find(|lease| at(plan.home_of_end, &lease.end()))
        };
        let prefix =
            (128..=255).find(|prefix| at(plan.home_of_end, &Lease::own_latch(request(*prefix, 1)).end()));
        let Some((lease, prefix)) = lease.zip(prefix) else {
            unreachable!("every seat is the home of something")
        };
        let end = lease.end();
        Self { keys, lease, end, prefix }
    }

    pub(super) fn request(&self, number: u8) -> RequestId {
        request(self.prefix, number)
    }

    pub(super) fn id(&self, on: On) -> &KeyId {
        match on {
            On::Key(key) => &self.keys[usize::from(key)],
            On::End => &self.end,
        }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (On, &KeyId)> {
        let keys = (0..).map(On::Key).zip(&self.keys);
        keys.chain([(On::End, &self.end)])
    }
}

fn request(prefix: u8, number: u8) -> RequestId {
    let mut id = [prefix; 16];
    id[15] = number;
    RequestId(id)
}

/// The number of the put or swap that wrote a revision.
pub(super) fn number_of(entry: &Entry) -> u8 {
    entry.writer().0[15]
}

fn show(entry: &Entry) -> String {
    let kind = if entry.is_tombstone() { "tombstone" } else { "entry" };
    format!("{kind} {} (revision {})", number_of(entry), entry.revision())
}

/// A message, written so that it can be told from others.
pub(super) struct Shown<'a>(pub(super) &'a Message);

impl fmt::Display for Shown<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let content = |state: &AcceptorState| match state {
            AcceptorState::Empty {} => "nothing".to_owned(),
            AcceptorState::Accepted { ballot, entry } => format!("{} at {ballot}", show(entry)),
            AcceptorState::Learned { entry } => format!("{} learned", show(entry)),
            AcceptorState::Revising { entry, ballot, next } => {
                format!("{} learned, {} at {ballot}", show(entry), show(next))
            }
        };
        let at = |register: &Register| {
            let Register { id, generation } = register;
            let key = Hex(id.key());
            let what =
                if id.bucket().starts_with('$') { id.bucket().to_owned() } else { format!("key {key}") };
            format!("{what}, generation {generation}")
        };
        match self.0 {
            Message::Prepare { query, register, ballot, .. } => {
                write!(f, "{}: prepare {ballot}, query {}", at(register), query.number)
            }
            Message::PrepareRevision { query, register, ballot, base } => {
                write!(f, "{}: prepare {ballot} after {}, query {}", at(register), show(base), query.number)
            }
            Message::DecidedRevision { register, revision, ballot, .. } => {
                write!(f, "{}: revision {revision} decided at {ballot}", at(register))
            }
            Message::Promise { query, state, ended } => {
                write!(f, "promise, query {}: {}, {} ended", query.number, content(state), ended.len())
            }
            Message::Accept { query, register, ballot, entry } => {
                write!(f, "{}: accept {} at {ballot}, query {}", at(register), show(entry), query.number)
            }
            Message::Accepted { query, flagged } => {
                write!(f, "accepted, query {}{}", query.number, if *flagged { ", flagged" } else { "" })
            }
            Message::Rejected { query, promised } => {
                write!(f, "rejected, query {}: promised {promised}", query.number)
            }
            Message::Stale { register, generation } => write!(f, "{}: stale, now {generation}", at(register)),
            Message::Read { query, register, .. } => {
                write!(f, "{}: read, query {}", at(register), query.number)
            }
            Message::ReadReply { query, state, ended } => {
                write!(f, "read reply, query {}: {}, {} ended", query.number, content(state), ended.len())
            }
            Message::Decided { register, ballot, .. } => write!(f, "{}: decided at {ballot}", at(register)),
            Message::Chosen { register, entry } => write!(f, "{}: chosen: {}", at(register), show(entry)),
            Message::Forward { register, entry } => write!(f, "{}: forward {}", at(register), show(entry)),
            other => write!(f, "{other:?}"),
        }
    }
}

/// Whether a message that is on its way can still change anything, at its receiver or by being answered. Numbers of
/// queries and ballots are never used again, and what is learned stays, so a message that cannot matter now never will.
/// There is one exception: it may remind an attempt that its store has moved on, which the attempt's timer does as well.
pub(super) fn matters(rules: &Rules, message: &Message, from: &Replica, to: &Replica) -> bool {
    let any = !rules.match_queries() || !rules.count_by_ballot();
    if let Some(query) = message.replies_to() {
        return any || to.awaits_reply(query.number);
    }
    let Some(register) = message.register() else {
        // Nobody catches up here.
        return !matches!(message, Message::Pull { .. });
    };
    let Register { id, generation } = register;
    let now = generation_of(to, id);
    let revision = revision_of(message);
    let unlearned = |node: &Replica| {
        node.acceptor(id)
            .and_then(|acceptor| Some(acceptor.learned(*generation)?.revision() + 1))
            .unwrap_or(0)
    };
    let lacks = |node: &Replica, revision| {
        let past = generation_of(node, id) > *generation && rules.stale_generations();
        !past && unlearned(node) <= revision
    };
    let next = unlearned(to);
    let open = lacks(to, revision);
    let promised = to
        .acceptor(id)
        .filter(|_| (now, next) == (*generation, revision))
        .and_then(|acceptor| acceptor.promised);
    // The receiver answers with a chosen entry that the sender lacks.
    let informs = next > revision && lacks(from, next - 1);
    // A seat that asks about an older generation is answered Stale, and moves on with that.
    let behind = generation_of(from, id) < now || from.attempts(id).is_some_and(|at| at < now);
    let outdated = now > *generation && behind;
    match message {
        Message::Prepare { query, ballot, .. } => {
            any || outdated || open && promised < Some(*ballot) || from.awaits_reply(query.number)
        }
        Message::PrepareRevision { query, ballot, base, .. } => {
            any || outdated
                || lacks(to, base.revision())
                || open && !base.is_tombstone() && promised < Some(*ballot)
                || informs
                || from.awaits_reply(query.number)
        }
        // With a rule taken out an acceptor may take what it should refuse. It answers with what it knows to be chosen all the same.
        Message::Accept { query, ballot, .. } => {
            any || outdated
                || open && promised <= Some(*ballot)
                || !rules.keep_promises()
                || informs
                || from.awaits_reply(query.number)
        }
        Message::Read { query, .. } => {
            any || outdated || open && now != *generation || from.awaits_reply(query.number)
        }
        Message::Stale { generation, .. } => {
            now < *generation || to.attempts(id).is_some_and(|at| at < *generation)
        }
        Message::Chosen { .. } => open,
        Message::Voted { .. } => open || to.attempts(id).is_some(),
        Message::Decided { .. } | Message::DecidedRevision { .. } => open || !rules.decided_by_revision(),
        _ => true,
    }
}

/// The revision that a message about a register concerns.
fn revision_of(message: &Message) -> u64 {
    match message {
        Message::PrepareRevision { base, .. } => base.revision() + 1,
        Message::DecidedRevision { revision, .. } | Message::Voted { revision, .. } => *revision,
        Message::Accept { entry, .. } | Message::Chosen { entry, .. } => entry.first_revision(),
        _ => 0,
    }
}

fn generation_of(node: &Replica, id: &KeyId) -> Generation {
    node.acceptor(id).map_or(Generation(0), |acceptor| acceptor.generation)
}
