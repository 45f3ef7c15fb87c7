//! What a seed makes of a run: each run has some kinds of faults and not others, so that rare combinations come up.

use std::time::Duration;

use paxoskv_core::Settings;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// Random decisions, all of one seed.
pub struct Dice(ChaCha8Rng);

impl Dice {
    /// Dice that fall the same way each time.
    pub fn new(seed: u64) -> Self {
        Self(ChaCha8Rng::seed_from_u64(seed))
    }

    /// A number below `n`, or 0.
    pub fn below(&mut self, n: u64) -> u64 {
        self.0.next_u64() % n.max(1)
    }

    /// A number from `low` to `high`.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        low + self.below(high - low + 1)
    }

    /// True in `per_mille` of a thousand cases.
    pub fn chance(&mut self, per_mille: u64) -> bool {
        self.below(1000) < per_mille
    }

    /// One of several.
    pub fn pick<T: Copy>(&mut self, of: &[T]) -> Option<T> {
        let at = usize::try_from(self.below(of.len() as u64)).ok()?;
        of.get(at).copied()
    }

    /// Random bytes.
    pub fn bytes<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        self.0.fill_bytes(&mut bytes);
        bytes
    }
}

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

/// The seed of the `n`th run where all kinds take turns. More than half are of the kinds above.
pub const fn nth(n: u64) -> u64 {
    match n % 10 {
        1 => EVERYTHING + n,
        8 => LATE_ANSWERS + n,
        9 => TAKE_OVERS + n,
        6 | 7 => LEASES + n,
        5 => LOCKS + n,
        4 => RESTARTS + n,
        2 if n % 20 == 2 => BACKUPS + n,
        2 => FORGETTING + n,
        3 if n % 20 == 3 => LOST_DISKS + n,
        3 => RESIZES + n,
        _ => n,
    }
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
    /// Of a hundred operations, so many are gets, and so many erases.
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
    /// Whether processes may start as those of the release before.
    pub upgrades: bool,
    /// Whether transports know for certain that a process has died.
    pub attested: bool,
}

impl Plan {
    /// The settings of all nodes.
    pub fn settings(&self) -> Settings {
        let ms = Duration::from_millis;
        Settings {
            heartbeat: ms(200),
            peer_timeout: ms(900),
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

    /// How long everything has to complete after the last fault: a minute. A request for a lock that is lost on its way is sent again
    /// after half a minute. Each jump of its node's clock doubles that, up to 16 minutes.
    pub fn peace(&self) -> u64 {
        if self.jump > 0 && self.lockers { 17 * 60_000_000 } else { 60_000_000 }
    }

    /// A run with compactions, to which each other kind of fault and change is added by chance.
    fn everything(seed: u64) -> Self {
        let mut dice = Dice::new(seed.rotate_left(32));
        let mut often = |per_mille, weight| if dice.chance(per_mille) { weight } else { 0 };
        Self {
            seed,
            take_over: often(400, 2),
            swap_disk: often(300, 2),
            jump: often(300, 1),
            restart_one: often(200, 2),
            lose_disk: often(600, 3),
            resize: often(600, 3),
            backup: often(300, 1),
            upgrades: often(400, 1) > 0,
            auto_replace: often(300, 1) > 0,
            ..Self::new(FORGETTING + dice.below(1 << 40))
        }
    }

    /// The run of a seed.
    #[allow(
        clippy::too_many_lines,
        reason = "one draw for each setting, and seeds depend on the order of the draws"
    )]
    pub fn new(seed: u64) -> Self {
        let mut dice = Dice::new(seed);
        let dice = &mut dice;
        let mut often = |per_mille, weight| if dice.chance(per_mille) { weight } else { 0 };
        let (crash, partition, freeze) = (often(600, 4), often(600, 6), often(250, 2));
        let (take_over, swap_disk, jump, blackout) =
            (often(200, 3), often(150, 2), often(250, 1), often(150, 1));
        let plan = Self {
            seed,
            seats: dice.pick(&[3, 3, 3, 3, 3, 3, 3, 5, 5, 2]).unwrap_or(3),
            observers: dice.pick(&[0, 0, 1, 2]).unwrap_or(0),
            double_seat: dice.chance(80),
            clients: dice.pick(&[2, 3, 4, 6]).unwrap_or(3),
            keys: dice.pick(&[1, 1, 2, 3]).unwrap_or(1),
            fresh_keys: false,
            operations: dice.pick(&[12, 25, 40, 60]).unwrap_or(25),
            gets: dice.pick(&[20, 40, 60]).unwrap_or(40),
            erases: dice.pick(&[0, 15, 30, 40]).unwrap_or(15),
            pause: dice.pick(&[2_000, 20_000, 200_000]).unwrap_or(20_000),
            faulty: dice.pick(&[2_000_000, 5_000_000, 9_000_000]).unwrap_or(5_000_000),
            fault_every: dice.pick(&[30_000, 150_000, 500_000]).unwrap_or(150_000),
            loss: dice.pick(&[0, 0, 0, 20, 150, 400]).unwrap_or(0),
            repeat: dice.pick(&[0, 0, 50, 200]).unwrap_or(0),
            delay: dice.pick(&[500, 3_000, 30_000]).unwrap_or(3_000),
            late: dice.pick(&[0, 30, 200]).unwrap_or(30),
            write: dice.pick(&[300, 3_000, 20_000]).unwrap_or(3_000),
            finish_after: dice.pick(&[400, 400, 5_000]).unwrap_or(400),
            slow_write: dice.pick(&[0, 50, 300]).unwrap_or(50),
            crash,
            partition,
            freeze,
            take_over,
            swap_disk,
            jump,
            blackout,
            sessions: dice.pick(&[0, 0, 200]).unwrap_or(0),
            lockers: false,
            upgrades: false,
            attested: seed.is_multiple_of(5),
            restart: 0,
            restart_one: 0,
            lose_disk: 0,
            resize: 0,
            backup: 0,
            forget: 0,
            auto_replace: false,
        };
        let calm = Self {
            crash: 0,
            partition: 0,
            freeze: 0,
            take_over: 0,
            swap_disk: 0,
            jump: 0,
            blackout: 0,
            ..plan.clone()
        };
        let one_key = Self {
            keys: 1,
            clients: 6,
            operations: 60,
            pause: 2_000,
            double_seat: false,
            loss: 0,
            sessions: 0,
            ..calm
        };
        let leased = Self {
            sessions: 400,
            keys: 2,
            clients: 4,
            observers: 1,
            operations: 40,
            double_seat: false,
            swap_disk: 0,
            take_over: 0,
            jump: 0,
            ..plan.clone()
        };
        // Many keys are put for the first time while seats move; or a few change owners, while all else fails as well.
        let lost_disks = match seed % 2 {
            0 => Self {
                lose_disk: 4,
                fault_every: 20_000,
                faulty: 5_000_000,
                seats: 3,
                observers: 0,
                clients: 6,
                fresh_keys: true,
                keys: 200,
                operations: 300,
                gets: 0,
                erases: 0,
                pause: [20_000, 60_000][usize::from(seed / 2 % 2 == 1)],
                delay: [500, 30_000][usize::from(seed / 4 % 2 == 1)],
                write: 3_000,
                slow_write: 0,
                ..one_key.clone()
            },
            _ => Self {
                lose_disk: 4,
                seats: [3, 3, 3, 5][(seed / 2 % 4) as usize],
                lockers: seed.is_multiple_of(3),
                sessions: [0, 200][usize::from(seed % 4 == 1)],
                crash: [0, 2, 4][(seed / 4 % 3) as usize],
                partition: [0, 3][usize::from(seed % 5 < 3)],
                freeze: u64::from(seed % 7 == 1),
                take_over: [0, 2][usize::from(seed % 11 < 3)],
                fault_every: [100_000, 400_000][usize::from(seed / 3 % 2 == 1)],
                faulty: 9_000_000,
                operations: 60,
                pause: [20_000, 300_000][usize::from(seed / 5 % 2 == 1)],
                ..leased.clone()
            },
        };
        let lost_disks = Self { auto_replace: seed / 3 % 3 == 1, ..lost_disks };
        match seed {
            EVERYTHING.. => Self::everything(seed),
            FORGETTING.. => Self {
                // Each time seats begin anew to suspect others, so with sessions it must not be too often.
                forget: match (seed / 20 % 5, seed % 3) {
                    (1, _) => 3_000,
                    (_, 1) => 1_000,
                    _ => 100,
                },
                keys: [3, 8, 20][(seed / 3 % 3) as usize],
                // With sessions the histories of all keys have to be judged together, which takes long for many operations.
                sessions: [0, 200][usize::from(seed / 20 % 5 == 1)],
                lockers: seed / 20 % 10 == 1,
                clients: [6, 3][usize::from(seed / 20 % 5 == 1)],
                operations: [150, 25][usize::from(seed / 20 % 5 == 1)],
                gets: 25,
                erases: 45,
                lose_disk: u64::from(seed % 4 == 1),
                resize: u64::from(seed % 4 == 2),
                backup: u64::from(seed % 7 == 1),
                upgrades: seed % 7 == 3,
                seats: [3, 3, 1, 2, 5][(seed / 11 % 5) as usize],
                // All seats have to be up at some time.
                fault_every: [60_000, 300_000, 1_000_000][(seed / 5 % 3) as usize],
                faulty: 9_000_000,
                // And they have to pause for a short time.
                delay: [500, 3_000, 8_000][(seed / 2 % 3) as usize],
                write: [300, 3_000][usize::from(seed / 7 % 3 == 1)],
                late: [0, 30, 200][(seed / 13 % 3) as usize],
                slow_write: [0, 0, 50][(seed / 17 % 3) as usize],
                pause: [2_000, 20_000, 300_000][(seed % 3) as usize],
                ..leased
            },
            BACKUPS.. => Self {
                backup: 8,
                upgrades: seed % 7 == 3,
                lose_disk: u64::from(seed % 4 == 1),
                keys: 6,
                clients: 6,
                operations: 80,
                // Else the histories of all keys have to be judged together, which takes long for so many operations.
                sessions: 0,
                fault_every: 60_000,
                pause: [2_000, 50_000][usize::from(seed % 3 == 1)],
                ..leased
            },
            RESIZES.. => Self {
                resize: 4,
                lose_disk: [0, 2][usize::from(seed / 2 % 3 == 1)],
                seats: [3, 3, 1, 5, 2][(seed / 7 % 5) as usize],
                ..lost_disks
            },
            LOST_DISKS.. => lost_disks,
            RESTARTS.. => Self {
                restart_one: 3,
                take_over: u64::from(seed % 4 == 3),
                fault_every: 20_000,
                fresh_keys: true,
                keys: 50,
                clients: 2,
                operations: 200,
                gets: 0,
                erases: 0,
                pause: [500, 20_000, 60_000][(seed % 3) as usize],
                delay: 5_000,
                late: 0,
                loss: [0, 200][usize::from(seed % 5 == 4)],
                write: 10_000,
                finish_after: [400, 5_000][usize::from(seed.is_multiple_of(2))],
                ..one_key
            },
            LOCKS.. => {
                let one_of =
                    |of: &[u64], by: u64| of[usize::try_from(seed / by % of.len() as u64).unwrap_or(0)];
                Self {
                    lockers: true,
                    sessions: 50,
                    operations: 50,
                    // The lock is held for so long at most: long enough to be lost.
                    pause: 1_200_000,
                    gets: 80,
                    clients: 6,
                    faulty: 9_000_000,
                    fault_every: one_of(&[300_000, 700_000, 1_500_000], 1),
                    late: one_of(&[0, 200, 400], 3),
                    loss: one_of(&[0, 400], 9),
                    delay: plan.delay.min(3_000),
                    partition: 4,
                    crash: one_of(&[4, 0], 18),
                    freeze: one_of(&[0, 6, 0, 0], 1),
                    restart: one_of(&[0, 0, 8, 0], 1),
                    slow_write: 0,
                    observers: plan.observers.max(1),
                    ..leased
                }
            }
            // Few keys change owners often; many are put for the first time often.
            LEASES.. => match seed % 4 {
                0 => leased,
                1 => Self { keys: 12, pause: 2_000, late: 300, clients: 6, gets: 50, ..leased },
                // One session for a lock and for other keys, which change owners often.
                _ => Self { lockers: true, sessions: 50, operations: 60, pause: 50_000, ..leased },
            },
            // Readers ask a process whose store was taken over while it stood still.
            TAKE_OVERS.. => {
                Self { take_over: 4, partition: 2, gets: 60, fault_every: 150_000, delay: 500, ..one_key }
            }
            // What is late and repeated between observers and seats, while one key changes owners.
            LATE_ANSWERS.. => Self { observers: 2, erases: 40, repeat: 500, late: 300, ..one_key },
            _ => plan,
        }
    }
}
