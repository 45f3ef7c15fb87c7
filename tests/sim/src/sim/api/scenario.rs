//! The cluster, the delays and the workload of one seed. Times are in microseconds, chances in thousandths.

use std::ops::Range;
use std::time::Duration;

use paxoskv_core::Settings;

use super::oracle::{Mode, Target};
use crate::sim::plan::has_lasting_faults;
use paxoskv_support::dice::Dice;

pub(super) const MS: u64 = 1_000;
pub(super) const SECOND: u64 = 1_000 * MS;

/// The number of different aged clusters of each size.
const PASTS: u64 = 2;

/// The longest one-way delay of a frame, and the longest sync of a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Delays {
    pub(super) link: u64,
    pub(super) sync: u64,
}

impl Delays {
    /// The time of one Paxos phase: a round trip, and a sync that waits for the previous one.
    pub(super) fn phase(self) -> u64 {
        2 * (self.link + self.sync)
    }
}

/// How transient faults follow one another. Independent faults would rarely form the longer sequences.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pattern {
    Independent,
    /// One node crashes whenever it reaches the same step.
    CrashLoop,
    /// This node is cut off until a seat proposes to end a session. Then that seat is cut off instead.
    FalseSuspicion(usize),
}

/// The part of the cluster that keeps working while all other faults last.
#[derive(Clone, Debug)]
pub(super) struct Lasting {
    /// The working seats. The first has links to all the others.
    pub(super) quorum: Vec<usize>,
    /// Whether the others lack links to each other.
    pub(super) is_star: bool,
    /// A seat outside the quorum that has clients until it dies.
    pub(super) doomed: Option<usize>,
    pub(super) delays: Delays,
    /// Whether the session timeouts are configured for these delays. If not, heartbeats have to be extended.
    pub(super) has_long_grace: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Scenario {
    /// Seats are the nodes from 1 on. Node 0 is the observer.
    pub(super) seats: usize,
    pub(super) has_observer: bool,
    pub(super) delays: Delays,
    /// Whether links lose and reorder frames until the transient faults end.
    pub(super) is_lossy: bool,
    /// The number of transient faults.
    pub(super) faults: u64,
    pub(super) pattern: Pattern,
    /// Whether they start during the bootstrap.
    pub(super) is_early: bool,
    pub(super) lasting: Option<Lasting>,
    pub(super) targets: Vec<Target>,
    pub(super) modes: Vec<Mode>,
    /// A client's longest pause.
    pub(super) pause: u64,
    pub(super) has_restore: bool,
    /// Whether compactions keep starting new epochs.
    pub(super) has_compaction: bool,
    /// If set, the nodes are spread over this many regions, and only frames between regions take the full delay.
    pub(super) regions: Option<usize>,
    /// Whether the schedule starts by restarting each node in turn.
    pub(super) has_rolling_restart: bool,
    /// If set, the seats start with the stores of this aged cluster.
    pub(super) past: Option<u64>,
    /// Whether the stores are locked, as those of native nodes are.
    pub(super) has_exclusive_stores: bool,
}

impl Scenario {
    pub(super) fn new(seed: u64) -> Self {
        let dice = &mut Dice::new(seed.rotate_left(16));
        let is_lasting = has_lasting_faults(seed);
        let seats = if dice.chance(if is_lasting { 250 } else { 50 }) { 5 } else { 3 };
        let delays = Delays { link: dice.one_of([MS, 5 * MS, 20 * MS]), sync: dice.one_of([0, MS, 5 * MS]) };
        let mut targets = vec![Target::Lock("b"), Target::Lock("c"), Target::Election];
        targets.retain(|_| dice.chance(400));
        targets.push(Target::Lock("a"));
        let mut modes = vec![Mode::Try, Mode::WaitShared, Mode::TryShared];
        modes.retain(|_| dice.chance(400));
        modes.extend(dice.chance(200).then_some(Mode::Steal).into_iter().chain([Mode::Wait]));
        let counting = &mut Dice::new(seed.rotate_left(32));
        if counting.chance(350) {
            modes.extend([Mode::WaitCounting(2); 3]);
            let others = [Mode::WaitCounting(3), Mode::TryCounting(2)];
            modes.extend(others.into_iter().filter(|_| counting.chance(400)));
        }
        let scenario = Self {
            seats,
            has_observer: dice.chance(400),
            delays,
            is_lossy: dice.chance(100),
            faults: dice.one_of(if is_lasting { [0, 1, 2, 3] } else { [0, 2, 3, 5] }),
            pattern: if dice.chance(250) { Pattern::CrashLoop } else { Pattern::Independent },
            is_early: dice.chance(if is_lasting { 300 } else { 100 }),
            lasting: is_lasting.then(|| Lasting::new(dice, seats, delays)),
            targets,
            modes,
            pause: dice.one_of([20 * MS, 200 * MS, SECOND]),
            has_restore: !is_lasting && dice.chance(150),
            has_compaction: !is_lasting && dice.chance(100),
            regions: Dice::new(!seed).one_of([None, None, Some(2), Some(3)]).filter(|_| !is_lasting),
            has_rolling_restart: !is_lasting && seed.is_multiple_of(12),
            past: (seed % 3 == 1).then_some(seed / 3 % PASTS),
            has_exclusive_stores: Dice::new(seed.rotate_left(48)).chance(700),
        };
        if is_lasting || dice.chance(920) {
            return scenario;
        }
        let pattern = Pattern::FalseSuspicion(scenario.nodes().start + dice.index(scenario.nodes().len()));
        Self {
            pattern,
            faults: 1,
            is_early: false,
            targets: vec![Target::Lock("a")],
            pause: SECOND,
            ..scenario
        }
    }

    /// A new cluster with an observer, and without faults or clients.
    pub(super) fn quiet(seats: usize) -> Self {
        Self {
            seats,
            has_observer: true,
            delays: Delays { link: MS, sync: MS },
            is_lossy: false,
            faults: 0,
            pattern: Pattern::Independent,
            is_early: false,
            lasting: None,
            targets: Vec::new(),
            modes: Vec::new(),
            pause: 0,
            has_restore: false,
            has_compaction: false,
            regions: None,
            has_rolling_restart: false,
            past: None,
            has_exclusive_stores: false,
        }
    }

    pub(super) fn nodes(&self) -> Range<usize> {
        usize::from(!self.has_observer)..self.seats + 1
    }

    /// An additional observer, which starts late and dies while it holds a lock.
    pub(super) fn visitor(&self) -> usize {
        self.seats + 1
    }

    /// The nodes that have links to a quorum in the end, and so must answer every call.
    pub(super) fn served(&self) -> Vec<usize> {
        let Some(Lasting { quorum, is_star, .. }) = &self.lasting else { return self.nodes().collect() };
        let seats = if *is_star { &quorum[..1] } else { quorum };
        seats.iter().copied().chain(self.has_observer.then_some(0)).collect()
    }

    /// The time of one Paxos phase in the end.
    pub(super) fn phase(&self) -> u64 {
        self.lasting.as_ref().map_or(self.delays, |lasting| lasting.delays).phase()
    }

    /// Whether the cluster becomes too slow for short TTLs.
    pub(super) fn is_slow(&self) -> bool {
        self.phase() > self.delays.phase()
    }

    /// Whether nothing can make a live client lose its session.
    pub(super) fn is_calm(&self) -> bool {
        let has_faults =
            self.faults > 0 || self.has_rolling_restart || self.is_lossy || self.lasting.is_some();
        !has_faults && !self.has_compaction && !self.modes.contains(&Mode::Steal)
    }

    pub(super) fn settings(&self) -> Settings {
        let mut settings = Settings::default();
        // A retry after the retention time has an unknown outcome, and lasting faults delay retries by seconds.
        if self.lasting.is_none() {
            settings.keep_names_for = Duration::from_secs(1);
        }
        if self.has_compaction {
            settings.keep_names = 0;
        }
        if self.lasting.as_ref().is_some_and(|lasting| lasting.has_long_grace) {
            settings.suspend_after = settings.suspend_after.max(Duration::from_micros(4 * self.phase()));
            settings.session_grace = 2 * settings.suspend_after;
        }
        settings
    }
}

impl Lasting {
    fn new(dice: &mut Dice, seats: usize, usual: Delays) -> Self {
        let mut others: Vec<usize> = (1..=seats).collect();

        let mut slow = |usual| {
            let longest = dice.one_of([400 * MS, SECOND, 2 * SECOND]);
            if dice.chance(350) { dice.between(longest / 4, longest * 5 / 4).min(longest) } else { usual }
        };
        let delays = Delays { link: slow(usual.link), sync: slow(usual.sync) };
        // All seats work only if they are slow, so that some fault always lasts.
        let size = if delays.phase() > usual.phase() && dice.chance(300) { seats } else { seats / 2 + 1 };
        let quorum: Vec<usize> = (0..size).map(|_| others.remove(dice.index(others.len()))).collect();
        Self {
            delays,
            is_star: size > 2 && dice.chance(500),
            doomed: dice.pick(&others).filter(|_| dice.chance(500)),
            has_long_grace: dice.chance(500),
            quorum,
        }
    }
}
