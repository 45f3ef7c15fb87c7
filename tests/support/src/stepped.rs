//! A cluster of three seats whose nodes a test steps, on a clock of its own: messages arrive at once and in order,
//! unless a test has them lost or their link is slow.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use paxoskv_core::paxos::AcceptorState;
use paxoskv_core::replica::{Input, Output, Replica, stored_acceptor, stored_epoch};
use paxoskv_core::storage::Record;
use paxoskv_core::transport::{CloseReason, LinkId};
use paxoskv_core::wire::{Claim, Hello, Message, Op, Outcome, PROTOCOL, Version, read_frame, write_frame};
use paxoskv_core::{
    Bucket, CallId, Entry, Epoch, Generation, Key, KeyId, Lease, Moment, NextRoster, NodeId, Opening,
    RequestId, Roster, Seat, SessionId, Settings, Status, StoreId, Value,
};

pub use paxoskv_core::replica::Setup;
pub use paxoskv_core::storage::Loaded;

/// The outcomes of calls from here on are not kept.
pub const UNRECORDED: u64 = 1 << 32;

/// The nodes by name: those in the seats 1, 2 and 3 have these names, and a node with a higher one has no seat,
/// unless it was given one.
#[derive(Default)]
pub struct World {
    pub settings: Settings,
    /// How many seats there are, if not three.
    pub size: Option<u8>,
    /// How nodes are made, if not as all are.
    pub make: Option<fn(Setup, Loaded) -> Replica>,
    /// The quotas with which nodes start.
    pub quotas: BTreeMap<u8, u64>,
    /// The addresses that nodes announce.
    pub addresses: BTreeMap<u8, Vec<String>>,
    pub nodes: BTreeMap<u8, Replica>,
    /// Nodes that join a cluster which is there, and may wait for their seats.
    spares: BTreeSet<u8>,
    /// Nodes in the seat of another name.
    duplicates: BTreeMap<u8, u8>,
    pub disks: BTreeMap<u8, BTreeMap<Vec<u8>, Vec<u8>>>,
    /// The node whose disk writes only while time passes.
    pub slow_disk: Option<u8>,
    pub hung_disks: Vec<u8>,
    /// Whether nodes start with exclusive stores.
    pub is_exclusive: bool,
    /// Nodes that wait for such a write.
    writing: Vec<u8>,
    /// How often each disk was opened, and how many nodes were started.
    openings: BTreeMap<u8, u64>,
    starts: u8,
    links: BTreeMap<LinkId, (u8, u8)>,
    links_so_far: u64,
    now: Duration,
    /// How far the wall clocks of nodes are ahead of the steady clock.
    pub ahead: BTreeMap<u8, Duration>,
    /// Whether a message from one node to another arrives; all do where this is left open.
    pub arrives: Option<fn(u8, u8, &Message) -> bool>,
    /// The node with slow links, and how many bytes a millisecond each of them carries in each direction.
    pub slow: Option<(u8, u64)>,
    /// A node, and the one-way delay of its links in milliseconds.
    pub distant: Option<(u8, u64)>,
    /// Until when the slow links carry what was put on them, by link and sender.
    busy: BTreeMap<(LinkId, u8), Duration>,
    /// Frames on slow links: when each arrives, and where.
    under_way: VecDeque<(Duration, LinkId, u8, Vec<u8>)>,
    /// How long what was put on a slow link had to wait at most until it was there.
    pub longest: Duration,
    /// How long the longest frame was in which there are several messages.
    pub packed: usize,
    /// How many messages nodes have sent one another, and their bytes.
    pub sent: (usize, usize),
    /// The messages with their senders, while a test wants them.
    pub log: Option<Vec<(u8, Message)>>,
    replies: Vec<Option<Outcome>>,
    /// How many sessions were opened.
    pub opened: usize,
    /// The session that was opened last.
    pub session: Option<SessionId>,
    /// Nodes that have published a status without a quorum, once for each such status.
    pub without_quorum: Vec<u8>,
    /// The same for statuses with a quorum.
    pub with_quorum: Vec<u8>,
    /// Nodes that have closed links, and why.
    pub closed: Vec<(u8, CloseReason)>,
    /// Nodes that found that every seat refuses them.
    pub refused: Vec<u8>,
}

impl World {
    /// Three seats that are linked and bootstrapped.
    pub fn new() -> Self {
        Self::with(Settings::default())
    }

    /// The same, with settings of its own.
    pub fn with(settings: Settings) -> Self {
        Self { settings, ..Self::default() }.begin()
    }

    /// The same, with nodes that are made in another way.
    pub fn made_by(make: fn(Setup, Loaded) -> Replica) -> Self {
        Self { make: Some(make), ..Self::default() }.begin()
    }

    /// Starts three seats, which are linked and bootstrap a cluster.
    pub fn begin(mut self) -> Self {
        (1..=3).for_each(|seat| self.start(seat));
        self.link_all(&[1, 2, 3]);
        self.pass(3);
        self
    }

    /// Starts a node in the seat of another name.
    pub fn start_duplicate(&mut self, name: u8, of: u8) {
        self.duplicates.insert(name, of);
        self.start(name);
    }

    /// Starts a node that waits for the seat of its name, where the cluster does not have that yet.
    pub fn start_spare(&mut self, name: u8) {
        self.spares.insert(name);
        self.start(name);
    }

    /// Starts a node, or starts it anew with what it has on disk.
    pub fn start(&mut self, name: u8) {
        self.kill(name);
        self.starts += 1;
        let opening = self.openings.entry(name).or_default();
        *opening += 1;
        let size = self.size.unwrap_or(3);
        let seat = *self.duplicates.get(&name).unwrap_or(&name);
        let disk = self.disks.entry(name).or_default();
        let records = disk.iter().map(|(key, value)| Record { key: key.clone(), value: value.clone() });
        let loaded = Loaded { opening: Opening(*opening), records: records.collect() };
        let setup = Setup {
            cluster: Some("test".into()),
            cluster_size: Some(size).filter(|_| !self.spares.contains(&name)),
            seat: Seat::new(seat).filter(|_| seat <= size || self.spares.contains(&name)),
            settings: self.settings.clone(),
            entropy: [self.starts; 32],
        };
        let make = self.make.unwrap_or(|setup, loaded| Replica::new(setup, loaded).unwrap());
        let mut node = make(setup, loaded);
        self.quotas.get(&name).inspect(|bytes| node.set_quota(**bytes));
        if self.is_exclusive {
            node.mark_exclusive();
        }
        self.nodes.insert(name, node);
        self.run([(name, Input::Tick)]);
    }

    /// Ends a node, of which nothing is left but its disk.
    pub fn kill(&mut self, name: u8) {
        self.nodes.remove(&name);
        let others: Vec<u8> = self.nodes.keys().copied().collect();
        others.into_iter().for_each(|other| self.unlink(name, other));
    }

    /// Ends a node whose disk hangs, and puts back what that had before.
    pub fn crash_to(&mut self, name: u8, disk: BTreeMap<Vec<u8>, Vec<u8>>) {
        self.kill(name);
        self.writing.retain(|writer| *writer != name);
        self.hung_disks.retain(|hung| *hung != name);
        self.disks.insert(name, disk);
    }

    pub fn copy_disk(&mut self, from: u8, to: u8) {
        self.disks.insert(to, self.disks[&from].clone());
        self.openings.insert(to, self.openings[&from]);
    }

    /// Loses what a node that does not run had on disk.
    pub fn forget(&mut self, name: u8) {
        self.disks.remove(&name);
        self.openings.remove(&name);
    }

    pub fn link(&mut self, one: u8, other: u8) {
        self.links_so_far += 1;
        let link = LinkId(self.links_so_far);
        self.links.insert(link, (one, other));
        let up = |name, dialed| {
            let addresses = self.addresses.get(&name).cloned().unwrap_or_default();
            (name, Input::LinkUp { link, dialed, attested: false, addresses })
        };
        self.run([up(one, true), up(other, false)]);
    }

    fn link_of(&self, one: u8, other: u8) -> Option<LinkId> {
        let is_it = |ends: (u8, u8)| ends == (one, other) || ends == (other, one);
        self.links.iter().find(|(_, ends)| is_it(**ends)).map(|(link, _)| *link)
    }

    pub fn are_linked(&self, one: u8, other: u8) -> bool {
        self.link_of(one, other).is_some()
    }

    /// Links each with each, where they are not linked.
    pub fn link_all(&mut self, names: &[u8]) {
        for (at, one) in names.iter().enumerate() {
            for other in &names[at + 1..] {
                if !self.are_linked(*one, *other) {
                    self.link(*one, *other);
                }
            }
        }
    }

    pub fn unlink(&mut self, one: u8, other: u8) {
        while let Some(link) = self.link_of(one, other) {
            self.links.remove(&link);
            let down = Input::LinkDown { link, gone: false };
            self.run([(one, down.clone()), (other, down)]);
        }
    }

    /// Handles inputs, and all that comes of them at once.
    fn run(&mut self, happens: impl IntoIterator<Item = (u8, Input)>) {
        let mut waiting: VecDeque<(u8, Input)> = happens.into_iter().collect();
        for steps in 0.. {
            let Some((at, input)) = waiting.pop_front() else { return };
            assert!(steps < 1_000_000, "it never ends");
            let Some(node) = self.nodes.get_mut(&at) else { continue };
            let unix = self.now + self.ahead.get(&at).copied().unwrap_or_default();
            node.handle(Moment { steady: self.now, unix }, input);
            node.end_turn();
            let outputs: Vec<Output> = std::iter::from_fn(|| node.next_output()).collect();
            for output in outputs {
                match output {
                    Output::Persist(batch) => {
                        let records = batch.puts.into_iter().map(|record| (record.key, record.value));
                        let disk = self.disks.entry(at).or_default();
                        disk.extend(records);
                        batch.removes.iter().for_each(|key| drop(disk.remove(key)));
                        if self.slow_disk == Some(at) || self.hung_disks.contains(&at) {
                            self.writing.push(at);
                        } else {
                            waiting.push_back((at, Input::Persisted));
                        }
                    }
                    Output::Send { link, frame } => waiting.extend(self.send(at, link, &frame)),
                    Output::Close { link, reason } => {
                        self.closed.push((at, reason));
                        // After what was sent before it.
                        if let Some((one, other)) = self.links.remove(&link) {
                            let down = Input::LinkDown { link, gone: false };
                            waiting.extend([(one, down.clone()), (other, down)]);
                        }
                    }
                    Output::Refused(_) => self.refused.push(at),
                    Output::Opened { result: Ok(session), .. } => {
                        (self.opened, self.session) = (self.opened + 1, Some(session));
                    }
                    Output::Status(status) if !status.quorum => self.without_quorum.push(at),
                    Output::Status(_) => self.with_quorum.push(at),
                    Output::Reply { call, outcome } if call.0 < UNRECORDED => {
                        self.replies[call.0 as usize] = Some(outcome);
                    }
                    _ => {}
                }
            }
        }
    }

    /// Puts a frame on a link: what arrives of it at once.
    fn send(&mut self, from: u8, link: LinkId, frame: &[u8]) -> Option<(u8, Input)> {
        let (one, other) = *self.links.get(&link)?;
        let to = if from == one { other } else { one };
        let mut messages = read_frame(frame).unwrap();
        self.sent = (self.sent.0 + messages.len(), self.sent.1 + frame.len());
        if let Some(log) = &mut self.log {
            log.extend(messages.iter().map(|message| (from, message.clone())));
        }
        if messages.len() > 1 {
            self.packed = self.packed.max(frame.len());
        }
        if let Some(arrives) = self.arrives {
            messages.retain(|message| arrives(from, to, message));
        }
        let bytes = write_frame(&messages);
        if let Some((_, delay)) = self.distant.filter(|(node, _)| [from, to].contains(node)) {
            self.under_way.push_back((self.now + Duration::from_millis(delay), link, to, bytes));
            return None;
        }
        match self.slow {
            Some((slow, speed)) if slow == from || slow == to => {
                let busy = self.busy.entry((link, from)).or_default();
                *busy = (*busy).max(self.now) + Duration::from_micros(bytes.len() as u64 * 1000 / speed);
                self.longest = self.longest.max(*busy - self.now);
                self.under_way.push_back((*busy, link, to, bytes));
                None
            }
            _ => Some((to, Input::Frame { link, bytes })),
        }
    }

    /// So many seconds pass.
    pub fn pass(&mut self, seconds: u64) {
        self.pass_milliseconds(seconds * 1000);
    }

    pub fn pass_milliseconds(&mut self, time: u64) {
        let end = self.now + Duration::from_millis(time);
        while self.now < end {
            self.now += Duration::from_millis(20);
            let now = self.now;
            let (due, later): (Vec<_>, Vec<_>) = self.under_way.drain(..).partition(|(at, ..)| *at <= now);
            self.under_way.extend(later);
            for (_, link, to, bytes) in due {
                if self.links.contains_key(&link) {
                    self.run([(to, Input::Frame { link, bytes })]);
                }
            }
            let written: Vec<u8> = self.writing.extract_if(.., |at| !self.hung_disks.contains(at)).collect();
            self.run(written.into_iter().map(|name| (name, Input::Persisted)));
            let names: Vec<u8> = self.nodes.keys().copied().collect();
            self.run(names.into_iter().map(|name| (name, Input::Tick)));
        }
    }

    /// Pauses all nodes. The timers of `first` fire before any frame arrives.
    pub fn pause(&mut self, milliseconds: u64, first: u8) {
        self.now += Duration::from_millis(milliseconds);
        self.run([(first, Input::Tick)]);
    }

    /// The size of a node's store, and the quota that it applies.
    pub fn usage(&self, name: u8) -> (u64, u64) {
        let counters = self.nodes[&name].counters();
        (counters.store_bytes, counters.quota_bytes)
    }

    /// The number of requests that all nodes have hedged.
    pub fn hedged(&self) -> u64 {
        self.nodes.values().map(|node| node.counters().hedged).sum()
    }

    /// Has a node asked for something, for so many seconds at most.
    pub fn call(&mut self, at: u8, op: Op, seconds: Option<u64>) -> CallId {
        let call = CallId(self.replies.len() as u64);
        self.replies.push(None);
        self.run([(at, Input::Call { call, op, timeout: seconds.map(Duration::from_secs) })]);
        call
    }

    /// One sends another a frame without messages.
    pub fn send_empty_frame(&mut self, from: u8, to: u8) {
        self.frame(from, to, write_frame(&[]));
    }

    /// A frame arrives, if the two are linked. Its sender need not run.
    pub fn frame(&mut self, from: u8, to: u8, bytes: Vec<u8>) {
        if let Some(link) = self.link_of(from, to) {
            self.run([(to, Input::Frame { link, bytes })]);
        }
    }

    /// Makes a call whose outcome is not kept.
    pub fn call_unrecorded(&mut self, at: u8, call: CallId, op: Op, timeout: Duration) {
        assert!(call.0 >= UNRECORDED);
        self.run([(at, Input::Call { call, op, timeout: Some(timeout) })]);
    }

    /// The caller gives up a call.
    pub fn cancel(&mut self, at: u8, call: CallId) {
        self.run([(at, Input::Cancel { call })]);
    }

    /// Whether a node still relies on its sessions.
    pub fn is_answered(&self, name: u8) -> bool {
        self.nodes[&name].answered_until() > Some(self.now)
    }

    /// When a node has to be woken.
    pub fn wake_at(&self, name: u8) -> Option<Duration> {
        self.nodes.get(&name)?.wake_at()
    }

    /// The acceptor's state of the first key of a bucket on a node's disk, if there is one.
    pub fn stored(&self, name: u8, bucket: &str) -> Option<AcceptorState> {
        let disk = self.disks.get(&name)?.iter();
        let records = disk.map(|(key, value)| Record { key: key.clone(), value: value.clone() });
        let mut rows = records.filter_map(|record| stored_acceptor(&record));
        rows.find(|(id, _)| id.bucket() == bucket).map(|(_, acceptor)| acceptor.state)
    }

    /// Everything on a node's disk.
    pub fn records(&self, name: u8) -> Vec<Record> {
        self.disks[&name]
            .iter()
            .map(|(key, value)| Record { key: key.clone(), value: value.clone() })
            .collect()
    }

    /// The format of a node's store: the first item of the record `"meta"`.
    pub fn format(&self, name: u8) -> u8 {
        self.disks[&name][b"\x64meta".as_slice()][1]
    }

    /// Ends a node, and changes the format that its store says it has.
    pub fn set_format(&mut self, name: u8, format: u8) {
        self.kill(name);
        self.disks.get_mut(&name).unwrap().get_mut(b"\x64meta".as_slice()).unwrap()[1] = format;
    }

    /// Has a node open a session.
    pub fn open_session(&mut self, at: u8) {
        self.run([(at, Input::OpenSession { call: CallId(u64::MAX), timeout: None })]);
    }

    pub fn close_session(&mut self, at: u8, session: SessionId) {
        self.run([(at, Input::CloseSession { n: session.n })]);
    }

    /// The epoch in which a node's store votes, including a write that is not confirmed yet.
    pub fn voted_in(&self, name: u8) -> Option<Epoch> {
        self.records(name).iter().find_map(stored_epoch)
    }

    /// Puts a number, and gives it time. Returns the number that is there then, and whether it is this one.
    pub fn put_number(&mut self, at: u8, name: &str, n: u8) -> Option<(u8, bool)> {
        let entry = Entry { value: Value::new(&n).unwrap(), leases: Vec::new(), request: RequestId([n; 16]) };
        let call = self.call(at, Op::Put { id: key(name), entry, within: None, turn: None }, None);
        self.pass(10);
        match self.outcome(call)? {
            Outcome::Value { entry, won, .. } => Some((entry.value.decode().unwrap(), *won)),
            other => panic!("{other:?}"),
        }
    }

    /// The outcome of a call, if there is one by now.
    pub fn outcome(&self, call: CallId) -> Option<&Outcome> {
        self.replies[call.0 as usize].as_ref()
    }

    /// Whether a call is answered with a value.
    pub fn has_value(&self, call: CallId) -> bool {
        matches!(self.outcome(call), Some(Outcome::Value { .. }))
    }

    /// The cluster as a node sees it.
    pub fn status(&mut self, at: u8) -> Status {
        let call = self.call(at, Op::Status {}, None);
        let Some(Outcome::Status { status }) = self.outcome(call) else { panic!("no status") };
        status.clone()
    }

    /// The store that a seat takes for the holder of another.
    pub fn holder(&mut self, at: u8, seat: u8) -> StoreId {
        self.status(at).seats[usize::from(seat) - 1].store.unwrap()
    }

    /// Proposes at a node that this roster follows. Whether that was decided within a second.
    pub fn change_roster(&mut self, at: u8, next: &NextRoster) -> bool {
        let call = self.propose_roster(at, next);
        self.pass(1);
        self.has_value(call)
    }

    /// Proposes a roster at a node. Returns the call.
    pub fn propose_roster(&mut self, at: u8, next: &NextRoster) -> CallId {
        let entry = Entry { value: next.to_value(), leases: Vec::new(), request: RequestId([7; 16]) };
        let (id, within) = (NextRoster::register(self.status(at).epoch), Some(Generation(0)));
        self.call(at, Op::Put { id, entry, within, turn: None }, None)
    }

    /// Whether a seat has learned of a value, without asking other seats.
    pub fn knows(&mut self, seat: u8, id: &KeyId) -> bool {
        let peek = self.call(seat, peek(id), None);
        self.has_value(peek)
    }
}

/// The Hello of a store that claims a seat, and is in no cluster yet.
pub fn hello(seat: u8) -> Message {
    let claim = Claim { seat: Seat::new(seat).unwrap(), store: StoreId([seat; 16]), opening: Opening(1) };
    Message::Hello {
        hello: Hello {
            protocol: PROTOCOL,
            newest: PROTOCOL,
            cluster: Some("test".into()),
            cluster_size: Some(3),
            cluster_id: None,
            node: NodeId([seat; 16]),
            boot: 1,
            claim: Some(claim),
            epoch: Epoch(0),
        },
    }
}

pub fn key(name: &str) -> KeyId {
    KeyId::new(Bucket::default(), Key::new(name).unwrap())
}

/// A key that has that home seat.
pub fn key_at(home: u8) -> KeyId {
    let keys = (0..).map(|n| key(&format!("key {n}")));
    let roster = Roster::empty(3);
    keys.into_iter().find(|id| roster.home(id).get() == home).unwrap()
}

pub fn put(id: &KeyId, value: &str, leases: Vec<Lease>) -> Op {
    let entry = Entry { value: Value::new(value).unwrap(), leases, request: RequestId([1; 16]) };
    Op::Put { id: id.clone(), entry, within: None, turn: None }
}

pub fn peek(id: &KeyId) -> Op {
    Op::Peek { id: id.clone() }
}

pub fn get(id: &KeyId) -> Op {
    Op::Get { id: id.clone() }
}

pub fn watch(id: &KeyId) -> Op {
    Op::Watch { id: id.clone(), after: Version::default() }
}
