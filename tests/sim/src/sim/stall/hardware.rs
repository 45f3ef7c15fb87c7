//! The timing of links, CPUs of limited capacity and disks, all with jitter.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use paxoskv_core::Timer;
use paxoskv_core::transport::Event;

use super::scenario::{Fault, Scenario, Scope};
use paxoskv_support::dice::{Dice, Stream, Streams};
use paxoskv_support::virtual_time::VirtualTimer;

/// The CPU time of a received frame, in addition to [`NANOS_PER_BYTE`].
const FRAME_COST: Duration = Duration::from_micros(10);
const NANOS_PER_BYTE: u64 = 300;

/// The most that is added to a frame's delay, in microseconds.
const JITTER: u64 = 400;

/// The longest hiccup of a healthy CPU or disk, in microseconds.
const HICCUP: u64 = 10_000;

const SLOW_SYNC: Duration = Duration::from_millis(200);

/// Seats are the hosts with their numbers, and observers have higher ones. A host's address is its number.
pub(super) struct Hardware {
    scenario: Scenario,
    clock: VirtualTimer,
    dice: Streams,
    pub(super) fault_time: Range<Duration>,
    /// When each host's CPU will have handled all that was sent to it.
    busy_until: BTreeMap<usize, Duration>,
}

#[derive(Clone)]
pub(super) struct Shared(Arc<Mutex<Hardware>>);

impl Shared {
    pub(super) fn new(scenario: Scenario, clock: VirtualTimer) -> Self {
        let (dice, (fault_time, busy_until)) = (Streams::new(scenario.seed), Default::default());
        Self(Arc::new(Mutex::new(Hardware { scenario, clock, dice, fault_time, busy_until })))
    }

    pub(super) fn get(&self) -> MutexGuard<'_, Hardware> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Hardware {
    pub(super) fn fault_of(&self, host: usize) -> Option<Fault> {
        let is_faulty = self.scenario.faulty.iter().any(|seat| usize::from(*seat) == host);
        self.scenario.fault.filter(|_| is_faulty && self.fault_time.contains(&self.clock.now()))
    }

    fn is_cut(&self, from: usize, to: usize) -> bool {
        let applies = |scope, peer: usize| match scope {
            Scope::All => true,
            Scope::Seats => peer <= self.scenario.seats.into(),
            Scope::OneSeat => self.scenario.healthy_seats().next().map(usize::from) == Some(peer),
        };
        match (self.fault_of(from), self.fault_of(to)) {
            (Some(Fault::CutOff(scope) | Fault::CannotSend(scope)), _) if applies(scope, to) => true,
            (_, Some(Fault::CutOff(scope) | Fault::CannotReceive(scope))) => applies(scope, from),
            _ => false,
        }
    }

    /// How much longer than the link's delay it takes until the receiver has handled an event.
    pub(super) fn added_delay(&mut self, from: &str, to: &str, event: &Event) -> Duration {
        let ([from, to], now) = ([from, to].map(|host| host.parse().unwrap_or_default()), self.clock.now());
        // Connecting needs both directions and both hosts.
        let hangs = matches!(event, Event::Up { .. })
            && (self.is_cut(to, from) || self.fault_of(from) == Some(Fault::Frozen));
        if hangs || self.is_cut(from, to) {
            return self.fault_time.end - now;
        }
        let bytes = if let Event::Frame { bytes, .. } = event { bytes.len() as u64 } else { 0 };
        let dice = self.dice.of(Stream::Link(from, to));
        let cost = FRAME_COST + Duration::from_nanos(bytes * NANOS_PER_BYTE) + hiccup(dice, 1);
        let busy_until = self.busy_until.entry(to).or_default();
        *busy_until = now.max(*busy_until) + cost;
        *busy_until - now + Duration::from_micros(dice.below(JITTER))
    }

    pub(super) fn sync_time(&mut self, host: usize) -> Duration {
        if self.fault_of(host) == Some(Fault::SlowDisk) {
            return SLOW_SYNC;
        }
        let dice = self.dice.of(Stream::Disk(host));
        self.scenario.sync * dice.one_of([4, 5, 6]) / 4 + hiccup(dice, 5)
    }
}

fn hiccup(dice: &mut Dice, per_mille: u64) -> Duration {
    Duration::from_micros(if dice.chance(per_mille) { dice.below(HICCUP) } else { 0 })
}
