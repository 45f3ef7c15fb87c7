//! Replicas whose links, disks and CPUs take time. Links are FIFO, and are redialled when they close.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use paxoskv_core::replica::{Input, Output, Replica, Setup};
use paxoskv_core::storage::Loaded;
use paxoskv_core::transport::LinkId;
use paxoskv_core::wire::{Message, Op, Outcome, read_frame};
use paxoskv_core::{CallId, Moment, Opening, Rules, Seat, SessionId, SessionState, Settings};

/// Times are in microseconds.
pub(super) const MS: u64 = 1_000;
pub(super) const SECOND: u64 = 1_000 * MS;

/// The most inputs that a node handles before its outputs leave.
const TURN: usize = 256;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Delays {
    pub(super) one_way: u64,
    /// For a batch that writes anything.
    pub(super) sync: u64,
    /// For each input, and each message received.
    pub(super) cpu: u64,
}

impl Delays {
    /// The longest time from a query to its reply, which may have to wait for two batches.
    pub(super) fn phase(self) -> u64 {
        2 * (self.one_way + self.sync)
    }
}

struct Node {
    replica: Replica,
    /// By arrival time and sequence number.
    inbox: BTreeMap<(u64, u64), Input>,
    busy_until: u64,
}

impl Node {
    fn next_turn(&self) -> Option<u64> {
        let timer = self.replica.wake_at().map(|at| at.as_micros() as u64 + 1);
        let input = self.inbox.keys().next().map(|(at, _)| *at);
        Some(timer.into_iter().chain(input).min()?.max(self.busy_until))
    }
}

#[derive(Default)]
pub(super) struct World {
    pub(super) settings: Settings,
    pub(super) delays: Delays,
    /// A node that is not subject to `delays`.
    pub(super) fast: Option<u8>,
    pub(super) attested: bool,
    /// A seat whose writes never finish.
    pub(super) hung: Option<u8>,
    /// Whether frames with an observer's request are lost.
    pub(super) loses_requests: bool,
    /// A node whose incoming frames are lost.
    pub(super) deaf: Option<u8>,
    /// Pairs of nodes that are not dialled, the lower one first.
    blocked: BTreeSet<(u8, u8)>,
    pub(super) now: u64,
    pub(super) messages: usize,
    pub(super) frames: usize,
    /// The turns that only a timer has caused.
    pub(super) ticks: usize,
    pub(super) batches: usize,
    /// The batches that have written anything.
    pub(super) writes: usize,
    /// The links that nodes have closed.
    pub(super) closed: usize,
    /// The reports of seats that a session's owner has failed.
    pub(super) lost: usize,
    pub(super) session: Option<SessionId>,
    /// The last published state of a session.
    pub(super) state: Option<SessionState>,
    pub(super) outcomes: BTreeMap<CallId, Outcome>,
    rules: Rules,
    random: u64,
    seats: u8,
    nodes: BTreeMap<u8, Node>,
    links: BTreeMap<LinkId, (u8, u8)>,
    /// The last arrival time, by sender and receiver.
    arrivals: BTreeMap<(u8, u8), u64>,
    sequence: u64,
}

impl World {
    pub(super) fn new(rules: Rules, seed: u64) -> Self {
        Self { rules, random: seed, ..Self::default() }
    }

    /// Starts the seats, and an observer with the next number.
    pub(super) fn begin(&mut self, seats: u8) {
        self.seats = seats;
        (1..=seats + 1).for_each(|name| self.start(name, Seat::new(name).filter(|_| name <= seats)));
        let time = self.jittered(3 * SECOND);
        self.pass(time);
    }

    pub(super) fn start(&mut self, name: u8, seat: Option<Seat>) {
        let mut entropy = [name; 32];
        entropy[..8].copy_from_slice(&self.random.to_le_bytes());
        let (cluster, settings) = (Some("test".into()), self.settings.clone());
        let setup = Setup { cluster, cluster_size: Some(self.seats), seat, settings, entropy };
        let loaded = Loaded { opening: Opening(1), records: Vec::new() };
        let replica = Replica::with_rules(setup, loaded, self.rules).unwrap();
        self.nodes.insert(name, Node { replica, inbox: BTreeMap::new(), busy_until: self.now });
        self.input(name, Input::Tick);
    }

    pub(super) fn kill(&mut self, name: u8) {
        self.nodes.remove(&name);
        for (link, _) in self.links.clone().into_iter().filter(|(_, ends)| ends.0 == name || ends.1 == name) {
            self.close(name, link, self.now);
        }
    }

    /// Kills a node, and tells its peers that it is dead.
    pub(super) fn exit(&mut self, name: u8) {
        for (link, _) in self.links.clone().into_iter().filter(|(_, ends)| ends.0 == name || ends.1 == name) {
            self.send(name, link, self.now, Input::LinkDown { link, gone: true });
        }
        self.kill(name);
    }

    /// Stops a node for good, while its links stay up.
    pub(super) fn freeze(&mut self, name: u8) {
        self.nodes.remove(&name);
    }

    /// Breaks the link between two nodes for good. `one` is the lower.
    pub(super) fn cut(&mut self, one: u8, other: u8) {
        self.blocked.insert((one, other));
        let link = *self.links.iter().find(|(_, ends)| **ends == (one, other)).unwrap().0;
        self.input(one, Input::LinkDown { link, gone: false });
        self.close(one, link, self.now);
    }

    pub(super) fn ballots(&self) -> u64 {
        self.nodes.values().map(|node| node.replica.counters().ballots).sum()
    }

    /// How long a node could stand still without its sessions being suspended.
    pub(super) fn time_to_suspension(&self, name: u8) -> u64 {
        let until = self.nodes[&name].replica.answered_until().unwrap_or_default();
        (until.as_micros() as u64).saturating_sub(self.now)
    }

    pub(super) fn input(&mut self, name: u8, input: Input) {
        self.post(name, self.now, input);
    }

    pub(super) fn call(&mut self, name: u8, op: Op) -> CallId {
        let call = CallId(self.sequence);
        self.input(name, Input::Call { call, op, timeout: None });
        call
    }

    /// Whether all calls succeed within `limit`.
    pub(super) fn finish(&mut self, calls: &[CallId], limit: u64) -> bool {
        let has_succeeded = |outcome: &Outcome| !matches!(outcome, Outcome::Failed { .. });
        self.until(limit, |world| {
            calls.iter().all(|call| world.outcomes.get(call).is_some_and(has_succeeded))
        })
    }

    /// Whether a call succeeds within this many [phases](Delays::phase), plus 3 s.
    pub(super) fn run(&mut self, name: u8, op: Op, phases: u64) -> bool {
        let call = self.call(name, op);
        self.finish(&[call], 3 * SECOND + phases * self.delays.phase())
    }

    pub(super) fn pass(&mut self, time: u64) {
        self.until(time, |_| false);
    }

    pub(super) fn until(&mut self, limit: u64, is_done: impl Fn(&Self) -> bool) -> bool {
        let end = self.now + limit;
        while self.now < end && !is_done(self) {
            self.dial();
            let step = end.min(self.now + 100 * MS);
            while let Some((at, name)) = self.next_turn().filter(|(at, _)| *at <= step) {
                self.now = self.now.max(at);
                self.turn(name);
            }
            self.now = step;
        }
        is_done(self)
    }

    fn next_turn(&self) -> Option<(u64, u8)> {
        self.nodes.iter().filter_map(|(name, node)| Some((node.next_turn()?, *name))).min()
    }

    /// From 80 to 100 % of `time`.
    fn jittered(&mut self, time: u64) -> u64 {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        time - (self.random >> 33) % (time / 5 + 1)
    }

    fn delays_of(&self, names: &[u8]) -> Delays {
        if self.fast.is_some_and(|fast| names.contains(&fast)) { Delays::default() } else { self.delays }
    }

    fn post(&mut self, name: u8, at: u64, input: Input) {
        self.sequence += 1;
        if let Some(node) = self.nodes.get_mut(&name) {
            node.inbox.insert((at, self.sequence), input);
        }
    }

    fn send(&mut self, from: u8, link: LinkId, sent: u64, input: Input) {
        let Some(to) = self.links.get(&link).map(|(one, other)| one + other - from) else { return };
        if self.deaf == Some(to) && matches!(input, Input::Frame { .. }) {
            return;
        }
        let at = sent + self.jittered(self.delays_of(&[from, to]).one_way);
        let at = *self.arrivals.entry((from, to)).and_modify(|last| *last = at.max(*last)).or_insert(at);
        self.post(to, at, input);
    }

    fn close(&mut self, name: u8, link: LinkId, at: u64) {
        self.send(name, link, at, Input::LinkDown { link, gone: false });
        self.links.remove(&link);
    }

    fn dial(&mut self) {
        let names: Vec<u8> = self.nodes.keys().copied().collect();
        for ends in names.iter().flat_map(|one| names.iter().map(|other| (*one, *other))) {
            let is_linked = self.links.values().any(|other| *other == ends);
            if ends.0 < ends.1 && !is_linked && !self.blocked.contains(&ends) {
                let link = LinkId(self.sequence);
                let attested = self.attested;
                let up = |dialed| Input::LinkUp { link, dialed, attested, addresses: Vec::new() };
                self.links.insert(link, ends);
                // One end learns of a connection before the other, and so waits a whole round trip for the Hello.
                self.input(ends.1, up(true));
                self.send(ends.1, link, self.now, up(false));
            }
        }
    }

    fn turn(&mut self, name: u8) {
        let (delays, mut now) = (self.delays_of(&[name]), self.now);
        let cpu = self.jittered(delays.cpu);
        let node = self.nodes.get_mut(&name).unwrap();
        let arrived = || Some(node.inbox.first_entry().filter(|first| first.key().0 <= self.now)?.remove());
        let inputs: Vec<Input> = std::iter::from_fn(arrived).take(TURN).collect();
        self.ticks += usize::from(inputs.is_empty());
        for input in if inputs.is_empty() { vec![Input::Tick] } else { inputs } {
            let messages =
                if let Input::Frame { bytes, .. } = &input { read_frame(bytes).unwrap().len() } else { 0 };
            let time = Duration::from_micros(now);
            node.replica.handle(Moment { steady: time, unix: time }, input);
            now += cpu * (1 + messages as u64);
            self.messages += messages;
            self.frames += messages.min(1);
        }
        node.busy_until = now;
        node.replica.end_turn();
        for output in std::iter::from_fn(|| node.replica.next_output()).collect::<Vec<_>>() {
            match output {
                Output::Persist(_) if self.hung == Some(name) => {}
                Output::Persist(batch) => {
                    let is_empty = batch.puts.is_empty() && batch.removes.is_empty();
                    self.batches += 1;
                    self.writes += usize::from(!is_empty);
                    let took = if is_empty { 0 } else { self.jittered(delays.sync) };
                    self.post(name, now + took, Input::Persisted);
                }
                Output::Send { frame, .. } if self.loses_requests && has_request(&frame) => {}
                Output::Send { link, frame } => {
                    self.send(name, link, now, Input::Frame { link, bytes: frame })
                }
                Output::Close { link, .. } => {
                    self.closed += 1;
                    self.close(name, link, now);
                }
                Output::Lost { .. } => self.lost += 1,
                Output::Reply { call, outcome } => drop(self.outcomes.insert(call, outcome)),
                Output::Opened { result, .. } => self.session = result.ok(),
                Output::Session { state, .. } => self.state = Some(state),
                _ => {}
            }
        }
    }
}

fn has_request(frame: &[u8]) -> bool {
    read_frame(frame).unwrap().iter().any(|message| matches!(message, Message::Request { .. }))
}
