//! Calls finish at every seat while the cluster compacts as often as it may.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::transport::Event;
use paxoskv_core::wire::{Message, read_frame, write_frame};
use paxoskv_core::{Cluster, Error, Rule, Rules, Settings};

use paxoskv_support::virtual_time::{SlowStorage, World};

/// The period of a seat's ticks, at which compactions start.
const TICK: Duration = Duration::from_millis(500);

/// The virtual time after which a call counts as starved.
const PATIENCE: Duration = Duration::from_secs(20);

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// How seat 3 differs from the other two.
#[derive(Clone, Copy, Debug, Default)]
struct Third {
    /// The one-way delay of its links.
    delay: Duration,
    /// The time that its writes take.
    write: Duration,
    /// How much later its ticks are.
    offset: Duration,
}

struct Compacting {
    world: World,
    seats: [Cluster; 3],
    third: Third,
}

impl Compacting {
    /// `write` is the time that the writes of seats 1 and 2 take.
    fn new(write: Duration, third: Third) -> Self {
        let mut world = World::with_delay(ms(1));
        world.settings = Settings { keep_names: 0, keep_names_for: ms(200), ..Settings::default() };
        world
            .network
            .intercept(move |from, to, _| if from == "3" || to == "3" { third.delay } else { ms(0) });
        let seats = [(1, write, ms(0)), (2, write, ms(0)), (3, third.write, third.offset)];
        let seats = seats.map(|(seat, write, offset)| {
            world.pass(offset);
            let disk = SlowStorage { inner: MemoryStorage::new(), timer: world.timer.clone(), write };
            let node = world.node(&seat.to_string()).seat(seat).storage(disk).entropy([seat; 32]);
            world.spawn(node.dial(["1", "2", "3"].map(String::from)).build())
        });
        world.pass(10 * TICK);
        Self { world, seats, third }
    }

    fn epoch(&mut self, seat: usize) -> u64 {
        self.world.run(self.seats[seat - 1].status()).unwrap().epoch.0
    }

    /// From now on, these messages are lost, and no link has an extra delay.
    fn lose(&self, is_lost: fn(from: &str, to: &str, &Message) -> bool) {
        self.world.network.intercept(move |from, to, event| {
            if let Event::Frame { bytes, .. } = event {
                let mut messages = read_frame(bytes).unwrap();
                messages.retain(|message| !is_lost(from, to, message));
                *bytes = write_frame(&messages);
            }
            Duration::ZERO
        });
    }

    /// Makes a call at seat 3 in each phase of a tick.
    fn finishes(&mut self, what: &str, call: impl AsyncFn(Cluster) -> Result<(), Error> + Clone + 'static) {
        for phase in 0..5 {
            self.world.pass(TICK * phase / 5);
            let (call, seat) = (call.clone(), self.seats[2].clone());
            let begun = self.world.begin(async move { call(seat).await });
            self.world.pass_until(PATIENCE, || begun.is_done());
            assert!(begun.is_done(), "{what} starves with {:?}", self.third);
            assert_eq!(begun.take(), Ok(()), "{what} with {:?}", self.third);
        }
    }

    fn releases_finish(&mut self) {
        let guard = self.world.run(self.seats[0].lock("job").ttl(100 * PATIENCE).timeout(PATIENCE)).unwrap();
        let session = guard.detach();
        self.world.run(self.seats[0].renew_session(session).timeout(PATIENCE)).unwrap();
        // The later releases find no hold, and scan for requests to withdraw.
        self.finishes("a release", async move |seat| {
            seat.lock("job").release_for(session, None).await.map(drop)
        });
    }

    fn all_calls_finish(mut self) {
        let before = self.epoch(1);
        self.releases_finish();
        self.finishes("a listing", list);
        self.finishes("a backup", back_up);
        self.finishes("a set", async |seat| seat.set("key", &1).await.map(drop));
        self.finishes("a shared lock", async |seat| seat.lock("store").shared().await?.release().await);
        assert!(self.epoch(1) > before + 1, "compactions must go on");
    }
}

async fn list(seat: Cluster) -> Result<(), Error> {
    seat.keys("").consistent().try_collect::<Vec<_>>().await.map(drop)
}

async fn back_up(seat: Cluster) -> Result<(), Error> {
    seat.backup().next().await.transpose().map(drop)
}

#[test]
fn calls_finish_at_a_distant_seat() {
    for (delay, offset) in [(60, 0), (60, 50), (60, 450), (150, 0), (300, 250)] {
        Compacting::new(ms(0), Third { delay: ms(delay), offset: ms(offset), ..Third::default() })
            .all_calls_finish();
    }
}

#[test]
fn a_distant_seat_gets_time_to_vote() {
    let schedule =
        || Compacting::new(ms(0), Third { delay: ms(300), ..Third::default() }).finishes("a listing", list);
    schedule();
    assert!(Rules::without(Rule::EpochsOutlastTransfers).fail(schedule));
}

#[test]
fn calls_finish_at_a_seat_with_a_slow_disk() {
    let schedule = || Compacting::new(ms(0), Third { write: ms(600), ..Third::default() }).all_calls_finish();
    schedule();
    assert!(Rules::without(Rule::EpochsOutlastTransfers).fail(schedule));
}

#[test]
fn a_release_finishes_even_if_each_tick_meets_a_compaction() {
    fn schedule() {
        for offset in (100..=200).step_by(25) {
            Compacting::new(ms(30), Third { offset: ms(offset), ..Third::default() }).releases_finish();
        }
    }
    schedule();
    assert!(Rules::without(Rule::NewVotersAreAskedAgain).fail(schedule));
}

/// Makes a call at seat 3 while it is sealed. That seat votes first, so the others drop its first queries.
fn needs_no_tick(call: impl AsyncFnOnce(Cluster) -> Result<(), Error> + 'static) {
    let mut cluster = Compacting::new(ms(5), Third { write: ms(5), ..Third::default() });
    cluster.lose(|_, to, message| to != "3" && matches!(message, Message::State { votes: false, .. }));
    let before = cluster.epoch(3);
    let has_begun = (0..PATIENCE.as_millis()).any(|_| {
        cluster.world.pass(ms(1));
        cluster.epoch(3) > before
    });
    assert!(has_begun, "no compaction has ended");
    let seat = cluster.seats[2].clone();
    let begun = cluster.world.begin(async move { call(seat).await });
    cluster.world.pass(TICK / 2);
    assert!(begun.is_done());
    assert_eq!(begun.take(), Ok(()));
}

#[test]
fn listings_and_backups_go_on_once_a_quorum_votes() {
    let schedules: [fn(); 2] = [|| needs_no_tick(list), || needs_no_tick(back_up)];
    for schedule in schedules {
        schedule();
        assert!(Rules::without(Rule::NewVotersAreAskedAgain).fail(schedule));
    }
}

#[test]
fn a_seat_that_never_reports_its_vote_cannot_stop_compactions() {
    let mut cluster = Compacting::new(ms(0), Third::default());
    cluster.lose(|from, _, message| from == "3" && matches!(message, Message::State { .. }));
    let before = cluster.epoch(1);
    cluster.world.pass(PATIENCE);
    assert!(cluster.epoch(1) > before + 2);
}
