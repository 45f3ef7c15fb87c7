//! What a seed makes of a run: each run has some kinds of faults and not others, so that rare combinations come up.

mod kinds;
mod swaps;
mod swarm;

use std::time::Duration;

use paxoskv_core::Settings;

pub use paxoskv_support::dice::Dice;
pub use swaps::Swaps;
pub use swarm::{Class, Fate, Hazard, Swarm};

/// Seeds from here on are runs of a kind of their own: see [`Plan::new`].
pub const LATE_ANSWERS: u64 = 1 << 40;

/// And from here on, of yet another kind.
pub const TAKE_OVERS: u64 = 1 << 41;

/// And from here on, runs in which keys are bound to sessions.
pub const LEASES: u64 = 1 << 42;

/// And from here on, runs in which clients wait for a lock.
pub const LOCKS: u64 = 1 << 43;

/// And from here on, runs in which seats restart within a moment, while keys are put for the first time.
pub const RESTARTS: u64 = 1 << 44;

/// And from here on, runs in which disks are lost for good, and their stores replaced.
pub const LOST_DISKS: u64 = 1 << 45;

/// And from here on, runs in which the cluster grows and shrinks as well.
pub const RESIZES: u64 = 1 << 46;

/// And from here on, runs in which backups are made.
pub const BACKUPS: u64 = 1 << 47;

/// And from here on, runs in which names of vacant keys are forgotten.
pub const FORGETTING: u64 = 1 << 48;

/// And from here on, runs in which all of that may happen together.
pub const EVERYTHING: u64 = 1 << 49;

/// From here on, one or two keys cycle through generations while messages are late and seats restart.
pub const CYCLES: u64 = 1 << 50;

/// From here on, rosters change while disks are slow and many large values are undecided.
pub const BACKLOGS: u64 = 1 << 51;

/// From here on, clients use whole nodes through the public API: see [`api`](super::api).
pub const API: u64 = 1 << 52;

/// From here on, whole nodes must make progress while faults last.
pub const LASTING: u64 = 1 << 53;

/// From here on, runs of all kinds before [`API`] also have swaps and conditional erases.
pub const SWAPS: u64 = 1 << 54;

/// From here on, many clients swap one or two keys.
pub const HOT_KEYS: u64 = 1 << 55;

/// From here on, TTL sessions are renewed and expire, with keys attached to them.
pub const TTL_SESSIONS: u64 = 1 << 56;

/// From here on, nothing may grow under minutes of steady load.
pub const STEADY: u64 = 1 << 60;

/// One run in this many is of that kind, which takes as long as a hundred others.
const STEADY_EVERY: u64 = 2_000;

/// The first seed of each kind, and its share of all runs.
const KINDS: [(u64, u64); 18] = [
    (0, 2),
    (LATE_ANSWERS, 1),
    (TAKE_OVERS, 1),
    (LEASES, 2),
    (LOCKS, 2),
    (RESTARTS, 1),
    (LOST_DISKS, 1),
    (RESIZES, 1),
    (BACKUPS, 1),
    (FORGETTING, 1),
    (EVERYTHING, 2),
    (CYCLES, 3),
    (BACKLOGS, 1),
    (SWAPS, 3),
    (HOT_KEYS, 2),
    (TTL_SESSIONS, 1),
    (API, 18),
    (LASTING, 16),
];

/// Whether some faults of this seed never heal.
pub fn has_lasting_faults(seed: u64) -> bool {
    (LASTING..SWAPS).contains(&seed)
}

/// The number of runs in plain `cargo test`: enough to include each kind of schedule.
pub const QUICK: u64 = 74;

/// The seed of run `n` when all kinds take turns.
pub fn nth(n: u64) -> u64 {
    if (n + 1).is_multiple_of(STEADY_EVERY) {
        return STEADY + n / STEADY_EVERY;
    }
    let total: u64 = KINDS.iter().map(|(_, share)| share).sum();
    let turn =
        KINDS.iter().flat_map(|(first, share)| (0..*share).map(move |at| first + n / total * share + at));
    turn.zip(0..).find(|(_, at)| *at == n % total).map_or(n, |(seed, _)| seed)
}

/// A run's shape. Times are in microseconds, chances in thousandths.
#[derive(Clone, Debug)]
pub struct Plan {
    /// All else follows from it.
    pub seed: u64,
    /// Seats of the cluster.
    pub seats: u8,
    /// Nodes without a seat.
    pub observers: usize,
    /// Whether seat 1 is given to two stores.
    pub double_seat: bool,
    /// Clients, each with one operation at a time.
    pub clients: usize,
    /// Keys they share.
    pub keys: u64,
    /// Whether all clients are at one key, and soon at the next one.
    pub fresh_keys: bool,
    /// Operations in all.
    pub operations: usize,
    /// Percentages of operations that are gets and erases.
    pub gets: u64,
    /// See `gets`.
    pub erases: u64,
    /// A client's longest pause between operations.
    pub pause: u64,
    /// How long faults go on.
    pub faulty: u64,
    /// Between two faults, on average.
    pub fault_every: u64,
    /// Frames lost.
    pub loss: u64,
    /// Frames repeated.
    pub repeat: u64,
    /// The usual delay of a frame, at most.
    pub delay: u64,
    /// Frames that take much longer.
    pub late: u64,
    /// The usual time of a write, at most.
    pub write: u64,
    /// Writes that take much longer.
    pub slow_write: u64,
    /// How long a seat leaves what it has not learned before it finishes it, in milliseconds.
    pub finish_after: u64,
    /// How often each kind of fault comes up, as weights.
    pub crash: u64,
    /// Links that break in one direction or both.
    pub partition: u64,
    /// Processes that stand still.
    pub freeze: u64,
    /// Stores opened by a second process while the first stands still.
    pub take_over: u64,
    /// Seats started with another disk.
    pub swap_disk: u64,
    /// Clocks that jump ahead.
    pub jump: u64,
    /// All seats crash at once.
    pub blackout: u64,
    /// Two seats that restart at the same time, in no time.
    pub restart: u64,
    /// A seat that restarts in no time.
    pub restart_one: u64,
    /// A seat whose disk is lost for good.
    pub lose_disk: u64,
    /// Another number of seats.
    pub resize: u64,
    /// A backup, which is no fault.
    pub backup: u64,
    /// How long names of vacant keys are kept, in milliseconds; 0 for ever.
    pub forget: u64,
    /// Whether seats whose stores are away get others by themselves.
    pub auto_replace: bool,
    /// How often a client that has none opens a session.
    pub sessions: u64,
    /// Whether half of the clients want a lock.
    pub lockers: bool,
    /// Whether transports know for certain that a process has died.
    pub attested: bool,
    /// `None` if all keys are write-once.
    pub swaps: Option<Swaps>,
    /// Further faults, client behaviour and limits.
    pub swarm: Swarm,
}

impl Plan {
    /// Whether a client lists all keys. With a seat that is given twice, it could move between two clusters.
    pub fn has_lister(&self) -> bool {
        self.seed.is_multiple_of(5) && !self.double_seat
    }

    /// Whether the stores are locked, as those of native nodes are. Nobody can take such a store over.
    pub fn has_exclusive_stores(&self) -> bool {
        self.take_over == 0 && Dice::new(self.seed.rotate_left(48)).chance(700)
    }

    /// Some seeds spread the hosts over two regions, so that a minority is distant, and some over three.
    pub fn regions(&self) -> usize {
        Dice::new(!self.seed).one_of([1, 1, 1, 1, 1, 1, 2, 3])
    }

    /// The additional one-way delay between two hosts, in microseconds.
    pub fn distance(&self, from: usize, to: usize) -> u64 {
        let regions = self.regions();
        if from % regions == to % regions { 0 } else { 6_000 }
    }

    /// The settings of all nodes.
    pub fn settings(&self) -> Settings {
        let ms = Duration::from_millis;
        Settings {
            // The times of sessions below assume the short heartbeat.
            heartbeat: ms(if self.sessions > 0 { 200 } else { self.swarm.heartbeat_ms }),
            peer_timeout: ms(self.swarm.peer_timeout_ms),
            lazy_write: ms(self.swarm.lazy_write_ms),
            max_key: 64,
            max_value: 2 << 10,
            max_frame: self.swarm.max_frame,
            forward_timeout: ms(100),
            retry_after: ms(150),
            finish_after: ms(self.finish_after),
            session_grace: ms(400),
            suspend_after: ms(200),
            auto_replace: self.auto_replace.then_some(ms(1_500)),
            keep_names: if self.forget > 0 { 0 } else { 10_000 },
            keep_names_for: ms(self.forget.max(10)),
            ..Settings::default()
        }
    }

    /// How long everything has to complete after the last fault: a minute. A request for a lock that is lost on its way
    /// is sent again after half a minute. Each jump of its node's clock doubles that, up to 16 minutes.
    pub fn peace(&self) -> u64 {
        if self.jump > 0 && self.lockers { 17 * 60_000_000 } else { 60_000_000 }
    }

    /// The run of a seed. Half of the runs of the basic kinds get a random [`Swarm`] on top.
    pub fn new(seed: u64) -> Self {
        let dice = &mut Dice::new(seed.rotate_left(16) ^ 0x5eed);
        match seed {
            TTL_SESSIONS.. => Self::ttl_sessions(seed, dice),
            HOT_KEYS.. => Self::hot_keys(seed, dice),
            SWAPS.. => Self::any_with_swaps(seed, dice),
            BACKLOGS.. => Self::backlog(seed, dice),
            CYCLES.. => Self::cycles(seed, dice),
            _ if dice.chance(500) => Self { swarm: Swarm::random(dice), ..Self::basic(seed) },
            _ => Self::basic(seed),
        }
    }

    fn cycles(seed: u64, dice: &mut Dice) -> Self {
        Self {
            seed,
            seats: if dice.chance(100) { 5 } else { 3 },
            observers: 0,
            keys: if dice.chance(150) { 2 } else { 1 },
            clients: dice.one_of([3, 4, 6]),
            operations: 300,
            gets: dice.one_of([0, 20]),
            erases: 80,
            pause: dice.one_of([20_000, 60_000]),
            faulty: 9_000_000,
            fault_every: dice.one_of([500_000, 1_000_000]),
            repeat: dice.one_of([0, 0, 50]),
            late: dice.one_of([0, 0, 0, 30]),
            delay: dice.one_of([500, 3_000]),
            write: dice.one_of([300, 3_000, 10_000]),
            slow_write: 0,
            restart_one: dice.one_of([0, 0, 2]),
            swarm: Swarm::for_cycles(dice),
            ..Self::basic(LATE_ANSWERS + dice.below(1 << 40))
        }
    }

    fn backlog(seed: u64, dice: &mut Dice) -> Self {
        let clients = dice.one_of([4, 4, 24, 48]);
        Self {
            seed,
            seats: dice.one_of([3, 3, 3, 5]),
            observers: dice.one_of([0, 0, 1]),
            clients,
            keys: 60,
            operations: 40 + 2 * clients,
            gets: 10,
            erases: dice.one_of([0, 30]),
            pause: dice.one_of([20_000, 300_000]),
            faulty: 6_000_000,
            fault_every: dice.one_of([30_000, 150_000]),
            repeat: 0,
            late: dice.one_of([0, 30]),
            resize: 4,
            lose_disk: dice.one_of([0, 2]),
            backup: dice.one_of([0, 0, 1]),
            swarm: Swarm::for_backlogs(dice),
            ..Self::basic(LATE_ANSWERS + dice.below(1 << 40))
        }
    }
}
