//! Several processes open one seat's store.
//!
//! Counting and checking openings is the job of a [`Storage`], so the core has no switch for those two rules. With all
//! rules these tests run on [`MemoryStorage`] as it is. Without one, [`Store`] hides that part of the contract.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::future::RemoteHandle;
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::storage::{Batch, Loaded, StorageError};
use paxoskv_core::transport::Event;
use paxoskv_core::wire::{Message, read_frame, write_frame};
use paxoskv_core::{Cluster, Error, Opening, Roster, Rule, Rules, Storage};

use paxoskv_support::stepped::key;
use paxoskv_support::virtual_time::{SlowStorage, World};

const WRITE: Duration = Duration::from_millis(20);
const TIMEOUT: Duration = Duration::from_secs(5);

struct Store {
    inner: SlowStorage,
    latest: Arc<Mutex<Opening>>,
    rules: Rules,
}

impl Storage for Store {
    async fn open(&mut self) -> Result<Loaded, StorageError> {
        let loaded = self.inner.open().await?;
        *self.latest.lock().unwrap() = loaded.opening;
        Ok(if self.rules.count_openings() { loaded } else { Loaded { opening: Opening(1), ..loaded } })
    }

    async fn apply(&mut self, mut batch: Batch) -> Result<(), StorageError> {
        // If all openings have one number, the check always passes.
        if !self.rules.check_opening() || !self.rules.count_openings() {
            batch.opening = *self.latest.lock().unwrap();
        }
        self.inner.apply(batch).await
    }
}

/// Dropping it crashes the process.
struct Process {
    node: Cluster,
    _driver: RemoteHandle<Result<(), Error>>,
}

struct Seats {
    world: World,
    rules: Rules,
    /// Each seat's store, and its latest opening.
    stores: [(MemoryStorage, Arc<Mutex<Opening>>); 3],
    starts: u8,
}

impl Seats {
    /// A cluster whose processes have the addresses 1, 2 and 3.
    fn new(rules: Rules) -> (Self, [Process; 3]) {
        let world = World::with_delay(Duration::from_millis(2));
        let mut seats = Self { world, rules, stores: Default::default(), starts: 0 };
        let processes = [1, 2, 3].map(|seat| seats.start(seat, &seat.to_string(), &["1", "2", "3"]));
        seats.world.pass(Duration::from_secs(3));
        (seats, processes)
    }

    fn start(&mut self, seat: u8, address: &str, peers: &[&str]) -> Process {
        self.starts += 1;
        let (inner, latest) = self.stores[usize::from(seat) - 1].clone();
        let inner = SlowStorage { inner, timer: self.world.timer.clone(), write: WRITE };
        let builder = self.world.node(address).seat(seat).storage(Store { inner, latest, rules: self.rules });
        let builder = builder.entropy([self.starts; 32]).dial(peers.iter().map(ToString::to_string));
        let (node, driver) = builder.build().unwrap();
        let process =
            Process { node, _driver: self.world.spawner().spawn_local_with_handle(driver).unwrap() };
        self.world.settle();
        process
    }

    /// Cuts off seat 3, and starts a second process on the store of seat 2, which reaches only seat 3.
    fn take_over_seat_2(&mut self) -> Process {
        for other in ["1", "2"] {
            self.world.network.cut("3", other);
            self.world.network.cut(other, "3");
        }
        self.world.pass(Duration::from_secs(5));
        for other in ["1", "2"] {
            self.world.network.cut("successor", other);
            self.world.network.cut(other, "successor");
        }
        self.start(2, "successor", &["3"])
    }

    /// From now on, the Accept messages to these addresses are lost.
    fn lose_accepts_to(&self, addresses: &'static [&str]) {
        self.world.network.intercept(move |_, to, event| {
            if let Event::Frame { bytes, .. } = event
                && addresses.contains(&to)
            {
                let mut messages = read_frame(bytes).unwrap();
                messages.retain(|message| !matches!(message, Message::Accept { .. }));
                *bytes = write_frame(&messages);
            }
            Duration::ZERO
        });
    }

    /// The value that a put finds or writes, unless it fails.
    fn put(&mut self, at: &Process, name: &str, value: u8) -> Option<u8> {
        let put = self.world.run(at.node.put(name, &value).timeout(TIMEOUT));
        put.ok().map(|chosen| chosen.value().unwrap())
    }
}

/// The outcomes of a schedule with all rules, and without `rule`.
fn with_and_without<T>(rule: Rule, schedule: fn(Rules) -> T) -> [T; 2] {
    [Rules::default(), Rules::without(rule)].map(|rules| rules.on_thread(move || schedule(rules)))
}

/// The home seat crashes when its Accept has left, but its own vote is not written. After the restart it proposes
/// another value. Seat 2 has voted for the first one, and is told only which ballot has won.
#[test]
fn a_restarted_seat_does_not_use_its_ballot_for_a_second_value() {
    let [kept, broken] = with_and_without(Rule::CountOpenings, |rules| {
        let mut names = (0..).map(|n| format!("key {n}"));
        let name = names.find(|name| Roster::empty(3).home(&key(name)).get() == 1).unwrap();
        let (mut seats, [one, two, _three]) = Seats::new(rules);
        seats.lose_accepts_to(&["3"]);
        seats.world.begin(one.node.put(&name, &1_u8));
        seats.world.pass(WRITE / 2);
        drop(one);
        seats.world.pass(WRITE * 2);

        seats.lose_accepts_to(&["2"]);
        let one = seats.start(1, "1", &["2", "3"]);
        seats.world.pass(WRITE * 10);
        let second = seats.put(&one, &name, 2).unwrap();
        seats.world.pass(WRITE * 2);
        (second, seats.put(&two, &name, 3).unwrap())
    });
    assert_eq!(kept.0, kept.1);
    assert_eq!(broken, (2, 1), "two values are chosen");
}

/// The old process writes its vote after the new one has read the store.
#[test]
fn a_process_whose_store_was_taken_over_cannot_vote() {
    let outcomes = with_and_without(Rule::CheckOpening, |rules| {
        let (mut seats, [one, _two, three]) = Seats::new(rules);
        let _successor = seats.take_over_seat_2();
        (seats.put(&one, "key", 1), seats.put(&three, "key", 2))
    });
    assert_eq!(outcomes, [(None, Some(2)), (Some(1), Some(2))]);
}

/// The old process has nothing to write, and still finds the key vacant in its memory.
#[test]
fn a_process_whose_store_was_taken_over_answers_no_read() {
    let [kept, broken] = with_and_without(Rule::AssertWithAnswers, |rules| {
        let (mut seats, [one, _two, three]) = Seats::new(rules);
        let _successor = seats.take_over_seat_2();
        assert_eq!(seats.put(&three, "key", 1), Some(1));
        seats.world.run(one.node.get("key").timeout(TIMEOUT))
    });
    assert!(kept.is_err(), "{kept:?}");
    assert!(matches!(broken, Ok(None)), "the get misses an acknowledged put: {broken:?}");
}
