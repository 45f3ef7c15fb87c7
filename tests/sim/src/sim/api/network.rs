//! The delays and faults that are in force, and what they do to each frame.

use std::collections::BTreeSet;
use std::task::Waker;
use std::time::Duration;

use paxoskv_core::transport::Event;
use paxoskv_core::wire::{Message, read_frame};
use paxoskv_core::{Bootstrap, Seat};

use super::scenario::{Delays, MS, Scenario};
use crate::sim::disk::is_bootstrap;
use crate::sim::quiet::Activity;
use paxoskv_support::dice::{Dice, Stream, Streams};
use paxoskv_support::virtual_time::VirtualTimer;

/// The share of frames that a lossy link drops, in thousandths.
const LOSS: u64 = 30;

/// The share that it reorders.
const REORDERING: u64 = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fault {
    /// Nothing passes from the first node to the second.
    Cut(usize, usize),
    CannotSend(usize),
    CannotReceive(usize),
    /// The node's frames take up to half a second longer.
    Lagging(usize),
    /// Round trips to the node take 150 ms longer.
    Distant(usize),
    /// Frames from the first node to the second take 20 ms longer.
    Slower(usize, usize),
    Frozen(usize),
    HungDisk(usize),
}

/// Waits for a message, so that a fault can strike its sender in the middle of an exchange.
pub(super) struct Trap {
    pub(super) matches: Box<Matcher>,
    /// Whether the first matching frame still leaves. No later frame of that sender does.
    pub(super) lets_pass: bool,
    pub(super) caught: Option<usize>,
}

/// A predicate on a sender and its message.
type Matcher = dyn Fn(usize, &Message) -> bool + Send;

pub(super) struct Conditions {
    clock: VirtualTimer,
    pub(super) dice: Streams,
    pub(super) delays: Delays,
    regions: Option<usize>,
    pub(super) is_lossy: bool,
    pub(super) has_jitter: bool,
    pub(super) faults: BTreeSet<Fault>,
    pub(super) trap: Option<Trap>,
    /// Present while the cluster is expected to go quiet.
    pub(super) activity: Option<Activity>,
    /// The seats that some proposal for the bootstrap has left empty.
    pub(super) left_out: BTreeSet<usize>,
    is_bootstrapped: bool,
    /// Tasks that wait for a fault to heal or for the trap.
    pub(super) waiters: Vec<Waker>,
    seats: usize,
    trace: bool,
}

impl Conditions {
    pub(super) fn new(scenario: &Scenario, clock: VirtualTimer, seed: u64, trace: bool) -> Self {
        Self {
            clock,
            dice: Streams::new(seed),
            delays: scenario.delays,
            regions: scenario.regions,
            is_lossy: scenario.is_lossy,
            has_jitter: true,
            faults: BTreeSet::new(),
            trap: None,
            activity: None,
            left_out: BTreeSet::new(),
            is_bootstrapped: scenario.past.is_some(),
            waiters: Vec::new(),
            seats: scenario.seats,
            trace,
        }
    }

    pub(super) fn is_cut(&self, from: usize, to: usize) -> bool {
        let cuts = [Fault::Cut(from, to), Fault::CannotSend(from), Fault::CannotReceive(to)];
        cuts.iter().any(|cut| self.faults.contains(cut))
    }

    /// The network's hook. It returns an event's delay, or replaces a lost event with an empty frame, which the
    /// receiver skips. So a peer behind a cut is not notified when a link closes, and has to time out.
    pub(super) fn transmit(&mut self, from: usize, to: usize, event: &mut Event) -> Duration {
        let (link, is_lost) = match event {
            Event::Frame { link, bytes } => {
                let is_inspected =
                    self.trace || self.trap.is_some() || self.activity.is_some() || !self.is_bootstrapped;
                (
                    *link,
                    is_inspected && self.inspect(from, to, bytes)
                        || self.is_lossy && self.dice.of(Stream::Link(from, to)).chance(LOSS),
                )
            }
            Event::Down { link, .. } => (*link, false),
            _ => return Duration::from_micros(self.delays.link),
        };
        if is_lost || self.is_cut(from, to) {
            *event = Event::Frame { link, bytes: Vec::new() };
            return Duration::ZERO;
        }
        Duration::from_micros(self.delay(from, to))
    }

    /// Whether the next frame of a link overtakes the one that has just arrived.
    pub(super) fn reorders(&self, dice: &mut Dice) -> bool {
        self.is_lossy && dice.chance(REORDERING)
    }

    /// Returns whether the trap drops the frame.
    fn inspect(&mut self, from: usize, to: usize, frame: &[u8]) -> bool {
        let messages = read_frame(frame).unwrap_or_default();
        for message in &messages {
            self.follow_bootstrap(message);
            if let Some(activity) = &mut self.activity {
                activity.record_message(self.clock.micros(), from, message);
            }
            if self.trace {
                println!("{:>9} {from} -> {to} {message:?}", self.clock.micros());
            }
        }
        let Some(trap) = &mut self.trap else { return false };
        if trap.caught.is_none() && messages.iter().any(|message| (trap.matches)(from, message)) {
            trap.caught = Some(from);
            self.waiters.drain(..).for_each(Waker::wake);
            return !trap.lets_pass;
        }
        trap.caught == Some(from)
    }

    fn follow_bootstrap(&mut self, message: &Message) {
        if let Message::Accept { register, entry, .. } | Message::Chosen { register, entry } = message
            && is_bootstrap(&register.id)
            && let Some(bootstrap) = Bootstrap::from_value(&entry.value)
        {
            let is_empty = |seat: &Seat| bootstrap.seats.iter().all(|seated| seated.seat != *seat);
            let empty = Seat::all(self.seats as u8).filter(is_empty);
            self.left_out.extend(empty.map(|seat| usize::from(seat.get())));
            self.is_bootstrapped |= matches!(message, Message::Chosen { .. });
        }
    }

    fn delay(&mut self, from: usize, to: usize) -> u64 {
        let lag = if self.faults.contains(&Fault::Lagging(from)) {
            self.dice.of(Stream::Link(from, to)).below(500 * MS)
        } else {
            0
        };
        let is_distant = [from, to].iter().any(|node| self.faults.contains(&Fault::Distant(*node)));
        let lag = lag + if is_distant { 75 * MS } else { 0 };
        let lag = lag + if self.faults.contains(&Fault::Slower(from, to)) { 20 * MS } else { 0 };
        let delay = self.jittered(Stream::Link(from, to), self.delays.link);
        lag + match self.regions {
            Some(regions) if from % regions == to % regions => delay / 16,
            Some(_) => delay.max(self.delays.link * 3 / 4),
            None => delay,
        }
    }

    /// Short delays vary widely, which reorders events. Long ones stay long, so that no retry succeeds by luck.
    pub(super) fn jittered(&mut self, stream: Stream, longest: u64) -> u64 {
        longest
            - if self.has_jitter {
                self.dice.of(stream).below(longest.min(20 * MS + longest / 10))
            } else {
                0
            }
    }
}

#[cfg(test)]
mod tests {
    use super::{Conditions, MS, Scenario, Stream, VirtualTimer};

    #[test]
    fn more_frames_do_not_change_other_links_or_disks() {
        let times = |frames| {
            let mut conditions = Conditions::new(&Scenario::quiet(3), VirtualTimer::default(), 0, false);
            for _ in 0..frames {
                conditions.delay(1, 2);
            }
            [conditions.delay(2, 1), conditions.delay(1, 3), conditions.jittered(Stream::Disk(1), MS)]
        };
        assert_eq!(times(0), times(10));
    }
}
