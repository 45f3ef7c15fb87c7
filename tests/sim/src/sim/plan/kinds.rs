//! The basic kinds of runs. Each stresses one part of the protocol.

use super::{
    BACKUPS, Dice, EVERYTHING, FORGETTING, LATE_ANSWERS, LEASES, LOCKS, LOST_DISKS, Plan, RESIZES, RESTARTS,
    Swarm, TAKE_OVERS,
};

impl Plan {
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
            auto_replace: often(300, 1) > 0,
            ..Self::basic(FORGETTING + dice.below(1 << 40))
        }
    }

    /// The run of a seed of the kinds up to [`EVERYTHING`], without a swarm.
    #[allow(
        clippy::too_many_lines,
        reason = "one draw for each setting, and seeds depend on the order of the draws"
    )]
    pub(in crate::sim) fn basic(seed: u64) -> Self {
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
            attested: seed.is_multiple_of(5),
            restart: 0,
            restart_one: 0,
            lose_disk: 0,
            resize: 0,
            backup: 0,
            forget: 0,
            auto_replace: false,
            swaps: None,
            swarm: Swarm::default(),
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
                // With sessions the histories of all keys have to be judged together, which takes long for many
                // operations.
                sessions: [0, 200][usize::from(seed / 20 % 5 == 1)],
                lockers: seed / 20 % 10 == 1,
                clients: [6, 3][usize::from(seed / 20 % 5 == 1)],
                operations: [150, 25][usize::from(seed / 20 % 5 == 1)],
                gets: 25,
                erases: 45,
                lose_disk: u64::from(seed % 4 == 1),
                resize: u64::from(seed % 4 == 2),
                backup: u64::from(seed % 7 == 1),
                seats: [3, 3, 1, 2, 5][(seed / 11 % 5) as usize],
                fault_every: [60_000, 300_000, 1_000_000][(seed / 5 % 3) as usize],
                faulty: 9_000_000,
                delay: [500, 3_000, 8_000, 60_000][(seed / 2 % 4) as usize],
                write: [300, 3_000][usize::from(seed / 7 % 3 == 1)],
                late: [0, 30, 200][(seed / 13 % 3) as usize],
                slow_write: [0, 0, 50][(seed / 17 % 3) as usize],
                pause: [2_000, 20_000, 300_000][(seed % 3) as usize],
                ..leased
            },
            BACKUPS.. => Self {
                backup: 8,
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
