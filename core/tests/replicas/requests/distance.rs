//! The latency of uncontended requests between regions, with whole nodes in virtual time.
//!
//! On average, a request may take 1.2 round trips with three seats, and 1.7 with five.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::transport::Event;
use paxoskv_core::wire::{Message, read_frame};
use paxoskv_core::{Bucket, Cluster, Key, KeyId, Roster, Rule, Rules, Settings, Timer};

use paxoskv_support::virtual_time::{SlowStorage, World};

const ROUND_TRIP: Duration = Duration::from_millis(50);
const FAR: Duration = Duration::from_millis(150);
const SECOND: Duration = Duration::from_secs(1);
const SYNC: Duration = Duration::from_millis(1);

/// Enough keys for every seat to be a home.
const KEYS: u32 = 12;

/// Seats in regions that are equally far apart, and an observer beside each seat.
struct Regions {
    world: World,
    /// The seats and then the observers, each with its region.
    nodes: Vec<(char, Cluster)>,
    shared_votes: Arc<AtomicUsize>,
    names: u32,
}

impl Regions {
    /// `layout` has a letter for the region of each seat.
    fn new(layout: &str, round_trip: Duration) -> Self {
        let mut world = World::with_delay(Duration::from_micros(100));
        let shared_votes = Arc::new(AtomicUsize::new(0));
        let count = shared_votes.clone();
        world.network.intercept(move |from, to, event| {
            if let Event::Frame { bytes, .. } = event {
                let is_shared = |message: &Message| matches!(message, Message::ShareVote { .. });
                count.fetch_add(read_frame(bytes).unwrap().into_iter().filter(is_shared).count(), Relaxed);
            }
            if from[..1] == to[..1] { Duration::ZERO } else { round_trip / 2 }
        });
        let size = layout.len() as u8;
        let nodes = (1..=2 * size).zip(layout.chars().cycle()).map(|(node, region)| {
            let builder = Cluster::builder("test")
                .cluster_size(size)
                .storage(SlowStorage { inner: MemoryStorage::new(), timer: world.timer.clone(), write: SYNC })
                .transport(world.network.endpoint(&format!("{region}{node}")))
                .timer(world.timer.clone())
                .entropy([node; 32])
                .settings(Settings { keep_names: 200, keep_names_for: 5 * SECOND, ..Settings::default() })
                .dial((1..).zip(layout.chars()).map(|(seat, region)| format!("{region}{seat}")));
            (region, world.spawn(if node <= size { builder.seat(node) } else { builder }.build()))
        });
        let nodes = nodes.collect();
        world.pass(5 * SECOND);
        Self { world, nodes, shared_votes, names: 0 }
    }

    fn compacted(mut self) -> Self {
        let seat = self.nodes[0].1.clone();
        self.vacate_keys(&seat);
        self.world.pass(20 * SECOND);
        assert!(self.world.run(seat.put("new", &0)).unwrap().generation().0 > 0, "there is no floor");
        // A shared lock lists its line, and a listing waits for the decisions of writes in flight.
        self.world.pass(SECOND);
        self
    }

    /// Makes a compaction worthwhile.
    fn vacate_keys(&mut self, seat: &Cluster) {
        let session = self.world.run(seat.open_session()).unwrap();
        let puts = (0..200).map(|key| seat.put(&key, &0).bound_to(&session).into_future());
        self.world.run(futures::future::try_join_all(puts.collect::<Vec<_>>())).unwrap();
        self.world.run(session.close()).unwrap();
    }

    /// Local writes stay fast through two compactions, while the seat in region b keeps writing too.
    fn assert_local_during_compactions(mut self) {
        let seat = |region| self.nodes.iter().find(|node| node.0 == region).unwrap().1.clone();
        let (near, far) = (seat('a'), seat('b'));
        for key in 0..KEYS {
            let far = far.clone();
            self.world.begin(async move {
                loop {
                    far.set(&("far", key), &0).await.unwrap();
                }
            });
            self.world.pass(FAR / KEYS);
        }
        let mut floor = 0;
        for _ in 0..2 {
            self.vacate_keys(&near);
            let mut floors = (0..300).map(|_| {
                let (mut took, name) = (Duration::ZERO, self.name());
                self.world.pass(FAR / 5);
                let chosen = self.time(&mut took, near.put(&name, &0).erasable()).unwrap();
                self.time(&mut took, near.erase(&name)).unwrap();
                assert!(took < FAR / 2, "{took:?}");
                chosen.generation().0
            });
            floor = floors.find(|next| *next > floor).unwrap();
        }
    }

    fn name(&mut self) -> String {
        self.names += 1;
        format!("name {}", self.names)
    }

    /// Runs a call, and adds its duration to `total`.
    fn time<T: 'static>(&mut self, total: &mut Duration, call: impl IntoFuture<Output = T> + 'static) -> T {
        let started = self.world.timer.now();
        let result = self.world.run(call);
        *total += self.world.timer.now() - started;
        result
    }

    /// Adds the durations of a put, a mutable put, two swaps, a get and the get of an absent key to `totals`.
    fn use_keys(&mut self, node: &Cluster, totals: &mut [Duration; 6]) {
        let [permanent, key, absent] = [(); 3].map(|()| self.name());
        assert!(self.time(&mut totals[0], node.put(&permanent, &0)).unwrap().won());
        let mut chosen = self.time(&mut totals[1], node.put(&key, &0).mutable()).unwrap();
        for total in &mut totals[2..4] {
            chosen = self.time(total, node.swap(&key, chosen.version(), &1)).unwrap().unwrap();
            assert!(chosen.won());
        }
        assert!(self.time(&mut totals[4], node.get(&key)).unwrap().is_some());
        assert!(self.time(&mut totals[5], node.get(&absent)).unwrap().is_none());
    }

    fn assert_round_trips(mut self, limit: f64) {
        for (index, (_, node)) in self.nodes.clone().iter().enumerate() {
            let mut totals = [Duration::ZERO; 6];
            (0..KEYS).for_each(|_| self.use_keys(node, &mut totals));
            let means = totals.map(|total| total.div_duration_f64(ROUND_TRIP * KEYS));
            assert!(means.iter().all(|mean| *mean <= limit), "node {index}: {means:.2?}");
        }
    }

    /// All requests of one pass together take less than a single round trip to another region.
    fn assert_local(mut self, round_trip: Duration) {
        let local: Vec<_> = self.nodes.iter().filter(|(region, _)| *region == 'a').cloned().collect();
        for pass in 0..2 * KEYS as usize {
            // Each name is used by two nodes, one after the other.
            let (node, name) = (local[pass % local.len()].1.clone(), format!("shared {}", pass / 2));
            let mut totals = [Duration::ZERO; 6];
            self.use_keys(&node, &mut totals);
            let mut others = Duration::ZERO;
            self.time(&mut others, use_leases(node, name));
            assert!(
                totals.iter().sum::<Duration>() + others < round_trip,
                "pass {pass}: {totals:?}, {others:?}"
            );
        }
    }
}

async fn use_leases(node: Cluster, name: String) {
    node.lock(&name).await.unwrap().release().await.unwrap();
    node.lock(&name).try_now().await.unwrap().unwrap().release().await.unwrap();
    node.lock(format!("{name} for readers")).shared().await.unwrap().release().await.unwrap();
    node.open_session().await.unwrap().close().await.unwrap();
    let session = node.open_session().ttl(10 * SECOND).await.unwrap();
    node.renew_session(session.id()).await.unwrap();
    node.lock(&name).bound_to(&session).await.unwrap().release().await.unwrap();
    session.close().await.unwrap();
    node.set(&name, &1).await.unwrap();
    node.update(&name, |count: Option<u8>| count.unwrap() + 1).await.unwrap();
    node.erase(&name).await.unwrap();
}

#[test]
fn three_regions_take_one_round_trip() {
    Regions::new("abc", ROUND_TRIP).assert_round_trips(1.2);
    Regions::new("abc", ROUND_TRIP).compacted().assert_round_trips(1.2);
}

#[test]
fn five_seats_take_one_and_a_half_round_trips() {
    Regions::new("abcde", ROUND_TRIP).assert_round_trips(1.7);
    Regions::new("aabbc", ROUND_TRIP).compacted().assert_round_trips(1.7);
}

#[test]
fn a_local_pair_never_waits_for_a_distant_seat() {
    Regions::new("aab", FAR).assert_local(FAR);
    Regions::new("baa", 2 * FAR).compacted().assert_local(FAR);
}

#[test]
fn a_compaction_does_not_wait_for_a_distant_seat() {
    let schedule = || Regions::new("baa", FAR).assert_local_during_compactions();
    schedule();
    assert!(Rules::without(Rule::NearSeatsCompact).fail(schedule));
    Regions::new("aab", FAR).assert_local_during_compactions();
}

#[test]
fn a_new_observer_does_not_wait_for_a_distant_seat() {
    let mut regions = Regions::new("baa", FAR);
    let builder = Cluster::builder("test")
        .storage(MemoryStorage::new())
        .transport(regions.world.network.endpoint("a9"))
        .timer(regions.world.timer.clone())
        .entropy([9; 32])
        .dial(["a2".to_owned()]);
    let observer = regions.world.spawn(builder.build());
    let _running = std::mem::replace(&mut regions.nodes, vec![('a', observer)]);
    regions.assert_local(FAR);
}

#[test]
fn a_get_takes_one_round_trip_before_the_decision_has_arrived() {
    let mut regions = Regions::new("abc", ROUND_TRIP);
    let (writer, reader, mut total) =
        (regions.nodes[0].1.clone(), regions.nodes[1].1.clone(), Duration::ZERO);
    for key in 0..KEYS {
        for value in 0..2 {
            regions.world.run(writer.set(&key, &value)).unwrap();
            assert_eq!(regions.time(&mut total, reader.get(&key)).unwrap().unwrap().value(), Ok(value));
        }
    }
    assert!(total.div_duration_f64(2 * KEYS * ROUND_TRIP) <= 1.2, "{total:?}");
}

#[test]
fn the_failure_of_a_near_seat_stalls_nobody() {
    for (layout, client) in [("abc", 3), ("abc", 4), ("aab", 1), ("aab", 3)] {
        let mut regions = Regions::new(layout, ROUND_TRIP);
        let node = regions.nodes[client].1.clone();
        regions.world.network.power_off("a1");
        for _ in 0..KEYS / 2 {
            let mut times = [Duration::ZERO; 6];
            regions.use_keys(&node, &mut times);
            assert!(times.iter().all(|time| *time <= 8 * ROUND_TRIP), "{layout}, node {client}: {times:?}");
        }
    }
}

#[test]
fn a_bypassed_home_seat_gets_its_turns_on_a_busy_key() {
    let Regions { mut world, nodes, .. } = Regions::new("aab", ROUND_TRIP);
    let home = |key: &u32| Roster::empty(3).home(&KeyId::new(Bucket::default(), Key::new(key).unwrap()));
    let key = (0..).find(|key| home(key).get() == 3).unwrap();
    for (_, node) in &nodes[..2] {
        let node = node.clone();
        world.begin(async move {
            loop {
                node.set(&key, &0).await.unwrap();
            }
        });
    }
    for _ in 0..5 {
        world.pass(ROUND_TRIP);
        world.run(nodes[2].1.set(&key, &1).timeout(20 * ROUND_TRIP)).unwrap();
    }
}

#[test]
fn one_region_shares_no_votes() {
    let regions = Regions::new("aaa", ROUND_TRIP);
    let (shared_votes, nodes) = (regions.shared_votes.clone(), regions.nodes.clone());
    let ballots = || nodes.iter().map(|(_, node)| node.counters().ballots).sum::<u64>();
    let before = ballots();
    regions.assert_round_trips(0.1);
    assert_eq!((shared_votes.load(Relaxed), ballots()), (0, before));
}
