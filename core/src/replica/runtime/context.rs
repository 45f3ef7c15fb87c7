//! The state that every component may use besides its own: the time, settings, randomness, timers, the outbox and the
//! event queue.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::time::Duration;

use super::event::Event;
use super::outbox::Outbox;
use super::timers::Timers;
use crate::paxos::QueryId;
use crate::random::Random;
use crate::replica::time::{Pace, Probes};
use crate::rules::Rules;
use crate::settings::{Settings, millis};
use crate::transport::LinkId;
use crate::types::{
    Counters, Entry, Incarnation, Lease, NodeId, Opening, RequestId, Round, Seat, StoreId, Value,
};
use crate::wire::{Claim, Message};

/// This node's identity. It is constant while the node runs.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    /// `None` for an observer.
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

    /// The seat and store that this node claims; `None` for an observer.
    pub(crate) fn claim(&self) -> Option<Claim> {
        Some(Claim { seat: self.seat?, store: self.store, opening: self.opening })
    }
}

/// See the [module](self).
#[derive(Clone)]
pub(crate) struct Context {
    pub(crate) me: Identity,
    pub(crate) settings: Settings,
    pub(crate) rules: Rules,
    /// The steady time of the first input.
    pub(crate) started: Option<Duration>,
    /// The steady clock.
    pub(crate) now: Duration,
    /// The wall clock, as the time since the Unix epoch.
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
    /// The links to seats that have reported that they are catching up, and when each report expires.
    pub(crate) copying: Vec<(LinkId, Duration)>,
    pub(crate) probes: Probes,
    pub(crate) pace: Pace,
    /// When the periodic timers are due, while this node rests: see `dispatch::rest`.
    pub(crate) rests_until: Option<Duration>,
}

impl Context {
    pub(crate) fn is_resting(&self) -> bool {
        self.rests_until.is_some()
    }

    /// Records a seat's report that it is catching up. The seat repeats it with each ping until it has caught up.
    pub(crate) fn record_catching_up(&mut self, link: LinkId) {
        self.copying.retain(|(other, until)| *other != link && self.now < *until);
        self.copying.push((link, self.after(self.settings.heartbeat.saturating_mul(2))));
    }

    /// Whether new requests should go around the seat on a link.
    pub(crate) fn avoids(&self, link: LinkId) -> bool {
        self.is_catching_up(link) || self.probes.is_slow(link) && self.rules.skip_slow_seats()
    }

    /// Whether the seat on a link is catching up. Such a seat is busy, so even a reply that redirects to other seats
    /// would be late.
    pub(crate) fn is_catching_up(&self, link: LinkId) -> bool {
        self.copying.iter().any(|(other, until)| *other == link && self.now < *until)
    }

    pub(crate) fn emit(&mut self, event: Event) {
        self.events.push_back(event);
    }

    /// Sends a reply from this seat's acceptor to this node. Like a reply to any other node, it counts only once its
    /// state is durable.
    pub(crate) fn send_to_self(&mut self, message: Message) {
        if self.rules.durable_before_accept() && self.outbox.needs_durability(&message) {
            self.outbox.hold(Event::ToSelf(message));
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

    /// Like [`next_round`](Self::next_round), before the bootstrap, when only the random low 32 bits of the round tell
    /// two stores in one seat apart. It passes `seen` in steps that leave those bits alone.
    pub(crate) fn next_bootstrap_round(&mut self, seen: Round) -> Round {
        let behind = seen.0.saturating_sub(self.round.0);
        let step = behind.checked_next_multiple_of(1 << 32).unwrap_or(u64::MAX);
        self.next_round(Round(self.round.0.saturating_add(step)))
    }

    /// A random duration up to and including `max`.
    pub(crate) fn jitter(&mut self, max: Duration) -> Duration {
        let micros = u64::try_from(max.as_micros()).unwrap_or(u64::MAX).saturating_add(1);
        Duration::from_micros(self.random.number() % micros)
    }

    /// A random duration in a range.
    pub(crate) fn draw(&mut self, range: RangeInclusive<Duration>) -> Duration {
        let (least, most) = range.into_inner();
        least.saturating_add(self.jitter(most.saturating_sub(least)))
    }

    /// Has the other seats pinged if a wait for them, which started at `since`, gets long.
    pub(crate) fn await_seats(&mut self, since: Duration) {
        self.probes.review(since);
    }

    /// A new entry with a random request ID and no leases.
    pub(crate) fn entry(&mut self, value: Value) -> Entry {
        Entry { value, leases: Vec::new(), request: RequestId(self.random.name()) }
    }

    /// The deadline that is `time` from now.
    pub(crate) fn after(&self, time: Duration) -> Duration {
        self.now.saturating_add(time)
    }

    /// How long a quorum has recently taken to reply.
    pub(crate) fn recent_pace(&self) -> Duration {
        match self.rules.timeouts_follow_pace() {
            true => self.pace.peak().max(self.probes.quorum_round_trip()),
            false => Duration::ZERO,
        }
    }

    /// How long this many successive replies of a quorum take. It keeps growing while no quorum replies.
    pub(crate) fn paces(&self, count: u32) -> Duration {
        self.recent_pace().max(self.pace.outstanding(self.now)).saturating_mul(count)
    }

    /// A timeout of `floor` in a fast cluster, and of `count` [paces](Self::paces) in a slow one.
    pub(crate) fn paced(&self, floor: Duration, count: u32) -> Duration {
        floor.max(self.paces(count))
    }

    /// The new deadline for an expired timer, if fewer than `count` paces have passed since `since`. It is at most
    /// `retry_after` away, because the pace can recover.
    pub(crate) fn postponed(&self, since: Duration, count: u32) -> Option<Duration> {
        let until = since.saturating_add(self.paces(count));
        (self.now < until)
            .then(|| until.min(self.after(self.settings.retry_after.max(Duration::from_millis(1)))))
    }

    pub(crate) fn unix_ms(&self) -> u64 {
        millis(self.unix)
    }
}

/// The number of a lease's session, if that belongs to this incarnation.
pub(crate) fn own_session(me: &Identity, lease: &Lease) -> Option<u64> {
    lease.session().filter(|session| session.incarnation == me.incarnation()).map(|session| session.n)
}

#[cfg(test)]
impl Context {
    /// The context of seat 1, for tests of single components.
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
            outbox: Outbox::new(settings.max_frame, rules, None),
            events: VecDeque::new(),
            round: Round(0),
            query: 0,
            counters: Counters::default(),
            copying: Vec::new(),
            rests_until: None,
            probes: Probes::new(rules),
            pace: Pace::default(),
            settings,
        }
    }

    /// Takes the messages sent so far, as if all state were durable.
    pub(crate) fn take_sent(&mut self) -> Vec<(LinkId, Message)> {
        let to_self = self.outbox.flush();
        self.events.extend(to_self);
        self.take_outputs()
    }

    /// Takes the messages that need no durability.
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

    /// Takes the outcomes of requests, and discards all other events.
    pub(crate) fn take_answers(&mut self) -> Vec<(super::Origin, crate::wire::Outcome)> {
        let answers = std::mem::take(&mut self.events).into_iter().filter_map(|event| match event {
            Event::Answer(origin, outcome) => Some((origin, outcome)),
            _ => None,
        });
        answers.collect()
    }
}
