//! What every machine of a replica may touch beside its own state: the time, the settings, randomness, timers, the
//! outbox, and a queue of what it wants other machines to do.

use std::collections::VecDeque;
use std::time::Duration;

use super::ids::{Origin, Slot};
use super::outbox::Outbox;
use super::timers::Timers;
use crate::paxos::QueryId;
use crate::random::Random;
use crate::rules::Rules;
use crate::settings::{Settings, millis};
use crate::transport::LinkId;
use crate::types::{
    Counters, Entry, Error, Generation, Incarnation, Lease, NodeId, Opening, RequestId, Round, Seat,
    SessionId, StoreId, Value,
};
use crate::wire::{Claim, Hello, Message, Outcome};

/// Which node this is. Nothing of it changes while the node runs.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    /// The seat, if it has one.
    pub(crate) seat: Option<Seat>,
    pub(crate) node: NodeId,
    pub(crate) boot: u64,
    pub(crate) store: StoreId,
    pub(crate) opening: Opening,
}

impl Identity {
    pub(crate) fn incarnation(&self) -> Incarnation {
        Incarnation { node: self.node, boot: self.boot }
    }

    /// The seat that this node says it sits in.
    pub(crate) fn claim(&self) -> Option<Claim> {
        Some(Claim { seat: self.seat?, store: self.store, opening: self.opening })
    }
}

/// What one machine wants another to do. The router carries it out before the replica takes in anything else.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    /// This seat sent a message to itself.
    ToSelf(Message),
    /// A request has its outcome.
    Answer(Origin, Outcome),
    /// Somebody wants a new backup.
    BackupWanted(Origin),
    /// A key's entry of that generation was learned.
    Learned(Slot, Generation),
    /// An entry with these leases was accepted here.
    Accepted(Vec<Lease>),
    /// A link is down, or was closed; the peer had said this of itself.
    LinkLost(LinkId, Option<Hello>),
    /// A peer has introduced itself and is welcome.
    Linked(LinkId, Hello),
    /// A seat may lack the roster.
    PeerLacksRoster(LinkId),
    /// A node has left, for certain.
    Left(Incarnation),
    /// Links or the roster have changed.
    ElectorateChanged,
    /// This node is not wanted: every seat that could be reached has refused it, or a newer release takes over.
    Refused(Error),
    /// A session of this node has ended.
    SessionEnded(u64),
    /// A session of this node was opened.
    SessionOpened(SessionId),
    /// A session of this node is of no use any more.
    SessionClosed(SessionId),
}

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct Context {
    pub(crate) me: Identity,
    pub(crate) settings: Settings,
    pub(crate) rules: Rules,
    /// When the node took its first input.
    pub(crate) started: Option<Duration>,
    /// The steady clock.
    pub(crate) now: Duration,
    /// The wall clock, since 1970.
    pub(crate) unix: Duration,
    pub(crate) random: Random,
    pub(crate) timers: Timers,
    pub(crate) outbox: Outbox,
    pub(crate) events: VecDeque<Event>,
    /// The last round used. Ballots of this opening never repeat it.
    pub(crate) round: Round,
    /// The number of the last query.
    pub(crate) query: u64,
    pub(crate) counters: Counters,
    /// The links to seats that have said that they copy, and until when that counts.
    pub(crate) copying: Vec<(LinkId, Duration)>,
}

impl Context {
    /// A seat has said that it copies. It says so again at each ping, for as long as it does.
    pub(crate) fn record_catching_up(&mut self, link: LinkId) {
        self.copying.retain(|(other, until)| *other != link && self.now < *until);
        self.copying.push((link, self.after(self.settings.heartbeat.saturating_mul(2))));
    }

    /// Whether the seat on a link copies. It is busy then, so even its word that others are quicker would be late.
    pub(crate) fn is_catching_up(&self, link: LinkId) -> bool {
        self.copying.iter().any(|(other, until)| *other == link && self.now < *until)
    }

    pub(crate) fn emit(&mut self, event: Event) {
        self.events.push_back(event);
    }

    /// This seat's own acceptor replies to this node. As for any other node, its word counts once it is durable.
    pub(crate) fn send_to_self(&mut self, message: Message) {
        if self.rules.durable_before_accept() && self.outbox.needs_durability(&message) {
            self.outbox.hold(message);
        } else {
            self.emit(Event::ToSelf(message));
        }
    }

    pub(crate) fn next_query(&mut self) -> QueryId {
        self.query += 1;
        QueryId { opening: self.me.opening, number: self.query }
    }

    /// A round above all that were used or seen, so that no ballot is used twice.
    pub(crate) fn next_round(&mut self, seen: Round) -> Round {
        self.round = self.round.max(seen).next();
        self.round
    }

    /// A random time up to `most`.
    pub(crate) fn jitter(&mut self, most: Duration) -> Duration {
        let micros = u64::try_from(most.as_micros()).unwrap_or(u64::MAX).saturating_add(1);
        Duration::from_micros(self.random.number() % micros)
    }

    /// A new entry that nobody's lease can end.
    pub(crate) fn entry(&mut self, value: Value) -> Entry {
        Entry { value, leases: Vec::new(), request: RequestId(self.random.name()) }
    }

    /// When something is due that takes so long from now on.
    pub(crate) fn after(&self, time: Duration) -> Duration {
        self.now.saturating_add(time)
    }

    pub(crate) fn unix_ms(&self) -> u64 {
        millis(self.unix)
    }
}

/// The session of a lease, if its node is this one.
pub(crate) fn own_session(me: &Identity, lease: &Lease) -> Option<u64> {
    lease.session().filter(|session| session.incarnation == me.incarnation()).map(|session| session.n)
}

#[cfg(test)]
impl Context {
    /// The context of seat 1, for tests of single machines.
    pub(crate) fn for_tests() -> Self {
        let settings = Settings::default();
        let rules = Rules::default();
        let me = Identity {
            seat: Seat::new(1),
            node: NodeId([1; 16]),
            boot: 1,
            store: StoreId([1; 16]),
            opening: Opening(1),
        };
        Self {
            me,
            rules,
            started: Some(Duration::ZERO),
            now: Duration::from_secs(100),
            unix: Duration::from_secs(1_000),
            random: Random::new([1; 32], 0),
            timers: Timers::default(),
            outbox: Outbox::new(settings.max_frame, rules, true),
            events: VecDeque::new(),
            round: Round(0),
            query: 0,
            counters: Counters::default(),
            copying: Vec::new(),
            settings,
        }
    }

    /// Takes out what was sent so far, as if all of it were durable.
    pub(crate) fn take_sent(&mut self) -> Vec<(LinkId, Message)> {
        let to_self = self.outbox.flush();
        self.events.extend(to_self.into_iter().map(Event::ToSelf));
        self.take_outputs()
    }

    /// Takes out what may leave though nothing is durable.
    pub(crate) fn free_outputs(&mut self) -> Vec<(LinkId, Message)> {
        self.outbox.flush_free();
        self.take_outputs()
    }

    fn take_outputs(&mut self) -> Vec<(LinkId, Message)> {
        let (mut sent, mut parts) = (Vec::new(), crate::sorted::Map::<LinkId, super::parts::Parts>::new());
        while let Some(output) = self.outbox.next() {
            let super::Output::Send { link, frame } = output else { continue };
            for message in crate::wire::read_frame(&frame).unwrap() {
                let Message::Part { of, length, at, bytes } = &message else {
                    sent.push((link, message));
                    continue;
                };
                let whole = parts.entry(link).or_default().add(
                    super::PartHeader { of: *of, length: *length, at: *at },
                    bytes,
                    usize::MAX,
                );
                sent.extend(whole.unwrap().map(|bytes| (link, crate::codec::decode(&bytes).unwrap())));
            }
        }
        sent
    }

    /// Takes out the outcomes that requests have.
    pub(crate) fn take_answers(&mut self) -> Vec<(Origin, Outcome)> {
        let answers = std::mem::take(&mut self.events).into_iter().filter_map(|event| match event {
            Event::Answer(origin, outcome) => Some((origin, outcome)),
            _ => None,
        });
        answers.collect()
    }
}
