//! Drives one real replica step by step. After each step it must not have panicked or broken the [rules](crate::rules),
//! must not busy-loop on its timer, and must use memory in proportion to its input.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use paxoskv_core::replica::{Input, Output, Replica, Setup};
use paxoskv_core::storage::{Batch, Loaded, Record};
use paxoskv_core::transport::LinkId;
use paxoskv_core::wire::{Message, Op, Outcome, PROTOCOL, read_frame};
use paxoskv_core::{CallId, Error, KeyId, Moment, Register, Seat, Settings};

use crate::heap;
use crate::records::{CLUSTER, SEAT, SIZE};
use crate::rules::Watched;

/// The wall-clock time at the start of a run.
const UNIX: Duration = Duration::from_millis(1_700_000_000_000);

/// The maximum number of outputs in one turn.
const OUTPUTS: usize = 100_000;

/// The limit on a node's heap in bytes: a fixed allowance, plus `HEAP_PER_BYTE` for each byte received.
const HEAP: usize = 4 << 20;
const HEAP_PER_BYTE: usize = 64;

/// The limit on the peak heap while one frame is handled: a fixed allowance, plus `FRAME_PER_BYTE` for each byte of
/// this and earlier frames. A two-byte message decodes to a hundred times its size, so the node must not decode all of
/// a frame's messages at once.
const FRAME: usize = 64 << 10;
const FRAME_PER_BYTE: usize = 16;

/// A node and its disk.
pub struct Node {
    replica: Option<Box<Replica>>,
    seat: Option<Seat>,
    settings: Settings,
    starts: u8,
    now: Duration,
    /// The node's disk, and the checks on its writes and messages.
    pub watched: Watched,
    writing: Option<Batch>,
    /// Whether batches become durable immediately, instead of at [`written`](Self::written).
    pub writes_at_once: bool,
    /// Whether inputs accumulate in one turn, instead of each ending a turn.
    pub collects: bool,
    links: BTreeSet<LinkId>,
    /// The messages sent since the caller last drained this, in order.
    pub sent: Vec<(LinkId, Message)>,
    calls: BTreeMap<CallId, Op>,
    /// The calls that have been answered, including those that open a session.
    pub answered: BTreeSet<CallId>,
    /// The bytes of input so far, which scale the memory limits.
    received: usize,
    heap: usize,
}

/// The setup of a node in the fuzzed cluster. `start` counts its starts, and seeds its entropy.
#[must_use]
pub fn setup(seat: Option<Seat>, settings: &Settings, start: u8) -> Setup {
    Setup {
        cluster: Some(CLUSTER.into()),
        cluster_size: Some(SIZE),
        seat,
        settings: settings.clone(),
        entropy: [start; 32],
    }
}

impl Node {
    /// Starts the seat under test, or an observer, on an empty disk.
    #[must_use]
    pub fn new(is_seat: bool, settings: Settings) -> Self {
        let seat = Seat::new(SEAT).filter(|_| is_seat);
        let mut node = Self::on(Watched::default(), seat, settings);
        node.start().expect("a node starts on an empty disk");
        node
    }

    /// Starts the seat under test on a disk that has these records.
    ///
    /// # Errors
    /// The replica rejects the records.
    pub fn open(records: impl IntoIterator<Item = Record>) -> Result<Self, Error> {
        let mut node = Self::on(Watched::holding(records), Seat::new(SEAT), Settings::default());
        node.start().map(|()| node)
    }

    fn on(watched: Watched, seat: Option<Seat>, settings: Settings) -> Self {
        Self {
            replica: None,
            seat,
            settings,
            starts: 0,
            now: Duration::ZERO,
            watched,
            writing: None,
            writes_at_once: true,
            collects: false,
            links: BTreeSet::new(),
            sent: Vec::new(),
            calls: BTreeMap::new(),
            answered: BTreeSet::new(),
            received: 0,
            heap: heap::now(),
        }
    }

    /// Starts or restarts the node from its disk.
    ///
    /// # Errors
    /// The replica rejects the records on its disk.
    pub fn start(&mut self) -> Result<(), Error> {
        self.kill(false);
        self.starts = self.starts.wrapping_add(1);
        self.watched.opening = self.watched.opening.next();
        let loaded = Loaded { opening: self.watched.opening, records: self.watched.records() };
        self.received +=
            loaded.records.iter().map(|record| record.key.len() + record.value.len()).sum::<usize>();
        let replica = Replica::new(setup(self.seat, &self.settings, self.starts), loaded)?;
        self.replica = Some(Box::new(replica));
        self.input(Input::Tick);
        Ok(())
    }

    /// Crashes the node. `write` decides whether a batch in flight reaches the disk.
    pub fn kill(&mut self, write: bool) {
        self.replica = None;
        self.links.clear();
        self.calls.clear();
        self.collects = false;
        if let Some(batch) = self.writing.take().filter(|_| write) {
            self.watched.write(&batch);
        }
    }

    /// Whether the node is running.
    #[must_use]
    pub fn runs(&self) -> bool {
        self.replica.is_some()
    }

    /// Whether the link is up.
    #[must_use]
    pub fn has(&self, link: LinkId) -> bool {
        self.links.contains(&link)
    }

    /// The links that are up.
    #[must_use]
    pub fn links(&self) -> Vec<LinkId> {
        self.links.iter().copied().collect()
    }

    /// The monotonic time since the start of the run.
    #[must_use]
    pub fn now(&self) -> Duration {
        self.now
    }

    /// The wall-clock time, in milliseconds since the Unix epoch.
    #[must_use]
    pub fn unix_ms(&self) -> u64 {
        (UNIX + self.now).as_millis() as u64
    }

    /// The replica's next timer deadline.
    #[must_use]
    pub fn wake_at(&self) -> Option<Duration> {
        self.replica.as_ref()?.wake_at()
    }

    /// Advances the clock, and ticks the replica.
    pub fn pass(&mut self, time: Duration) {
        self.now = self.now.saturating_add(time).min(Duration::from_secs(1 << 32));
        self.input(Input::Tick);
    }

    /// Brings a link up.
    pub fn link(&mut self, link: LinkId, dialed: bool, attested: bool) {
        if self.runs() && self.links.insert(link) {
            self.input(Input::LinkUp { link, dialed, attested, addresses: vec!["ws://h:1".into()] });
        }
    }

    /// Takes a link down.
    pub fn unlink(&mut self, link: LinkId, gone: bool) {
        if self.links.remove(&link) {
            self.input(Input::LinkDown { link, gone });
        }
    }

    /// Delivers a frame if the link is up. Asserts that handling it stays within the memory limit, and that a malformed
    /// frame closes the link, unless the link's accepted Hello is from a newer release.
    pub fn frame(&mut self, link: LinkId, bytes: &[u8]) {
        if !self.links.contains(&link) {
            return;
        }
        self.received += bytes.len();
        let messages = read_frame(bytes);
        messages.iter().flatten().for_each(|message| self.watched.received(link, message));
        let input = Input::Frame { link, bytes: bytes.to_vec() };
        let moment = self.moment();
        let Some(replica) = &mut self.replica else { return };
        let ((), most) = heap::most(|| replica.handle(moment, input));
        // Checked afterwards, because the Hello may be in this frame.
        let is_newer = replica.accepted_hello(link).is_some_and(|hello| hello.newest > PROTOCOL);
        let malformed = messages.is_err() && !is_newer;
        // A reply can contain earlier input, so that counts towards the limit too.
        let limit = FRAME + FRAME_PER_BYTE * bytes.len() + FRAME_PER_BYTE * self.received;
        assert!(
            most <= limit,
            "a frame of {} bytes takes {most}, after {} bytes",
            bytes.len(),
            self.received
        );
        self.end_turn();
        let closes = !self.collects && malformed && self.runs();
        assert!(!(closes && self.has(link)), "a malformed frame must close its link");
    }

    /// Submits a local client's call.
    pub fn call(&mut self, call: CallId, op: Op, timeout: Option<Duration>) {
        if self.runs() {
            self.received += 64;
            self.calls.insert(call, op.clone());
            self.input(Input::Call { call, op, timeout });
        }
    }

    /// Whether a batch is in flight to the disk.
    #[must_use]
    pub fn is_writing(&self) -> bool {
        self.writing.is_some()
    }

    /// Completes or fails the batch in flight, if there is one.
    pub fn written(&mut self, done: Result<(), String>) {
        let Some(batch) = self.writing.take() else { return };
        match done {
            Ok(()) => {
                self.watched.write(&batch);
                self.input(Input::Persisted);
            }
            Err(why) => self.input(Input::PersistFailed { why }),
        }
    }

    fn moment(&self) -> Moment {
        Moment { steady: self.now, unix: UNIX + self.now }
    }

    /// Passes any input to the replica, and then calls [`end_turn`](Self::end_turn).
    pub fn input(&mut self, input: Input) {
        let moment = self.moment();
        let Some(replica) = &mut self.replica else { return };
        self.received += 8;
        replica.handle(moment, input);
        self.end_turn();
    }

    /// Ends the turn and checks the invariants, unless [`collects`](Self::collects) is set.
    pub fn end_turn(&mut self) {
        if self.collects {
            return;
        }
        self.carry_out();
        self.rests();
        let held = heap::now().saturating_sub(self.heap);
        let limit = HEAP + HEAP_PER_BYTE * self.received;
        assert!(held <= limit, "the heap has {held} bytes after {} bytes of input", self.received);
    }

    /// Processes the replica's outputs until it has none left.
    fn carry_out(&mut self) {
        for turns in 0.. {
            assert!(turns < 1_000, "the node never stops writing");
            let Some(replica) = &mut self.replica else { return };
            replica.end_turn();
            let outputs = std::iter::from_fn(|| replica.next_output());
            let outputs: Vec<Output> = outputs.take(OUTPUTS).collect();
            assert!(outputs.len() < OUTPUTS, "too many outputs in one turn");
            outputs.into_iter().for_each(|output| self.output(output));
            if !self.writes_at_once || self.writing.is_none() {
                return;
            }
            if let Some(batch) = self.writing.take() {
                self.watched.write(&batch);
            }
            let moment = self.moment();
            if let Some(replica) = &mut self.replica {
                replica.handle(moment, Input::Persisted);
            }
        }
    }

    fn output(&mut self, output: Output) {
        match output {
            Output::Persist(batch) => {
                assert!(self.writing.is_none(), "two batches are in flight");
                assert!(self.seat.is_some(), "a node without a seat has nothing to write");
                assert_eq!(batch.opening, self.watched.opening, "a batch asserts its own opening");
                self.writing = Some(batch);
            }
            Output::Send { link, frame } => {
                assert!(frame.len() <= self.settings.max_frame, "a frame is over the limit");
                let messages = read_frame(&frame).expect("a node sends frames");
                for message in messages {
                    if let Some(seat) = self.seat {
                        self.watched.sent(link, seat, &message);
                    }
                    self.sent.push((link, message));
                }
            }
            Output::Close { link, .. } => {
                self.links.remove(&link);
            }
            Output::Reply { call, outcome } => {
                let op = self.calls.remove(&call);
                assert!(self.answered.insert(call), "a call is answered twice: {call:?}");
                let id = match op {
                    Some(Op::Put { id, .. } | Op::Swap { id, .. } | Op::Get { id } | Op::Peek { id }) => id,
                    _ => return,
                };
                self.chosen(id, &outcome);
            }
            _ => {}
        }
    }

    fn chosen(&mut self, id: KeyId, outcome: &Outcome) {
        if let Outcome::Value { entry, generation, .. } = outcome {
            self.watched.chosen(&Register { id, generation: *generation }, entry);
        }
    }

    /// Fires due timers, and asserts that the replica eventually has none that is due.
    fn rests(&mut self) {
        for times in 0.. {
            match self.wake_at() {
                Some(at) if at <= self.now => {}
                _ => return,
            }
            assert!(times < 100, "the node's timer is always due");
            let moment = self.moment();
            if let Some(replica) = &mut self.replica {
                replica.handle(moment, Input::Tick);
            }
            self.carry_out();
        }
    }
}
