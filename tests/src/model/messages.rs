//! What the registers of a world are called, what messages say about them, and which messages can still matter.

use std::fmt;

use paxoskv_core::codec::Hex;
use paxoskv_core::paxos::AcceptorState;
use paxoskv_core::replica::Replica;
use paxoskv_core::wire::Message;
use paxoskv_core::{Bucket, Generation, Key, KeyId, Lease, Register, Roster, Rules};

use super::SEATS;
use super::plan::{On, Plan};

/// What the things of a world are called, so that their homes are where the plan has them.
#[derive(Clone, Debug)]
pub(super) struct Names {
    keys: Vec<KeyId>,
    pub(super) lease: Lease,
    end: KeyId,
}

impl Names {
    pub(super) fn new(plan: &Plan, session: impl Fn(u64) -> Lease) -> Self {
        let roster = Roster::empty(SEATS);
        let at = |home: u8, id: &KeyId| roster.home(id).get() == home;
        let named = |n: u64| Key::new(&n).ok().map(|key| KeyId::new(Bucket::default(), key));
        let keys =
            (0..).filter_map(named).filter(|id| at(plan.home, id)).take(usize::from(plan.keys)).collect();
        let latch = |n: u64| Lease::Latch { nonce: [n as u8; 16] };
        let mut leases = (0..).map(|n| if plan.session { session(n) } else { latch(n) });
        let lease = leases.find(|lease| at(plan.home_of_end, &lease.end()));
        let lease = lease.unwrap_or_else(|| unreachable!("every seat is the home of something"));
        let end = lease.end();
        Self { keys, lease, end }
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

/// A message, written so that it can be told from others.
pub(super) struct Shown<'a>(pub(super) &'a Message);

impl fmt::Display for Shown<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let content = |state: &AcceptorState| match state {
            AcceptorState::Empty {} => "nothing".to_owned(),
            AcceptorState::Accepted { ballot, entry } => format!("{} at {ballot}", entry.request),
            AcceptorState::Learned { entry } => format!("{} learned", entry.request),
            AcceptorState::Revising { entry, ballot, next } => {
                format!("{} learned, {} at {ballot}", entry.writer(), next.writer())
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
            Message::Promise { query, state, ended } => {
                write!(f, "promise, query {}: {}, {} ended", query.number, content(state), ended.len())
            }
            Message::Accept { query, register, ballot, entry } => {
                write!(f, "{}: accept {} at {ballot}, query {}", at(register), entry.request, query.number)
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
            Message::Chosen { register, entry } => write!(f, "{}: chosen: {}", at(register), entry.request),
            Message::Forward { register, entry } => write!(f, "{}: forward {}", at(register), entry.request),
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
    let open = |node: &Replica| {
        let past = generation_of(node, id) > *generation && rules.stale_generations();
        !past && node.acceptor(id).is_none_or(|acceptor| acceptor.learned(*generation).is_none())
    };
    let promised = to.acceptor(id).filter(|_| now == *generation).and_then(|acceptor| acceptor.promised);
    // A seat that asks about an older generation is answered Stale, and moves on with that.
    let behind = generation_of(from, id) < now || from.attempts(id).is_some_and(|at| at < now);
    let outdated = now > *generation && behind;
    match message {
        Message::Prepare { query, ballot, .. } => {
            any || outdated || open(to) && promised < Some(*ballot) || from.awaits_reply(query.number)
        }
        // With a rule taken out an acceptor may take what it should refuse. It answers with what it knows to be chosen all the same.
        Message::Accept { query, ballot, .. } => {
            any || outdated
                || open(to) && promised <= Some(*ballot)
                || !rules.keep_promises()
                || now == *generation && !open(to) && open(from)
                || from.awaits_reply(query.number)
        }
        Message::Read { query, .. } => {
            any || outdated || open(to) && now != *generation || from.awaits_reply(query.number)
        }
        Message::Stale { generation, .. } => {
            now < *generation || to.attempts(id).is_some_and(|at| at < *generation)
        }
        Message::Chosen { .. } | Message::Decided { .. } => open(to),
        _ => true,
    }
}

fn generation_of(node: &Replica, id: &KeyId) -> Generation {
    node.acceptor(id).map_or(Generation(0), |acceptor| acceptor.generation)
}
