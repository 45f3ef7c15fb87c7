//! A map that a prefix watch feeds converges to the store, and never goes backwards.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream::BoxStream;
use futures::{FutureExt, StreamExt, TryStreamExt};
use paxoskv_core::{Error, Key, KeyVersion, PrefixEvent, Rule, Rules, Settings};

use paxoskv_support::fleet::Fleet;

const NODES: [u8; 4] = [1, 2, 3, 5];
const KEYS: u8 = 12;
const SECOND: Duration = Duration::from_secs(1);

struct Cache {
    events: BoxStream<'static, Result<PrefixEvent, Error>>,
    map: BTreeMap<Key, KeyVersion>,
    /// The map that a reset is filling.
    next: Option<BTreeMap<Key, KeyVersion>>,
    /// Each key's latest version, and whether it is known to have ended.
    latest: BTreeMap<Key, (KeyVersion, bool)>,
}

impl Cache {
    fn new(fleet: &Fleet, node: u8) -> Self {
        let events = fleet.node(node).watch_prefix("k").map_ok(|(key, state)| PrefixEvent::State(key, state));
        Self { events: events.boxed(), map: BTreeMap::new(), next: None, latest: BTreeMap::new() }
    }

    fn resume(&mut self, fleet: &mut Fleet) {
        let node = NODES[usize::from(fleet.below(4))];
        self.events = fleet.node(node).watch_prefix("k").resume().boxed();
    }

    /// Polls this often, so it can stop in the middle of a reset.
    fn read(&mut self, fleet: &mut Fleet, polls: u8) {
        for _ in 0..polls {
            match self.events.next().now_or_never().map(Option::unwrap) {
                Some(Ok(event)) => self.apply(event),
                Some(Err(error)) => {
                    assert_eq!(error, Error::Closed);
                    self.resume(fleet);
                }
                None => fleet.world.pass(SECOND / 200),
            }
        }
    }

    fn apply(&mut self, event: PrefixEvent) {
        match event {
            PrefixEvent::Reset => self.next = Some(BTreeMap::new()),
            PrefixEvent::State(key, state) => {
                let (map, latest) = (self.next.as_mut().unwrap_or(&mut self.map), self.latest.get_mut(&key));
                if let Some(version) = state.found.map(|found| found.version()) {
                    if let Some((before, has_ended)) = latest {
                        let is_revived = *has_ended && version.generation == before.generation;
                        assert!(version >= *before && !is_revived, "{key:?}: {version} after {before}");
                    }
                    self.latest.insert(key.clone(), (version, false));
                    map.insert(key, version);
                } else if let Some((before, has_ended)) = latest {
                    assert!(state.generation > before.generation, "{key:?} is vacant before {before}");
                    *has_ended = true;
                    map.remove(&key);
                }
            }
            PrefixEvent::Listed { exact } => {
                assert!(exact);
                self.map = self.next.take().unwrap();
                self.latest
                    .iter_mut()
                    .for_each(|(key, (_, has_ended))| *has_ended = !self.map.contains_key(key));
            }
            other => panic!("unexpected {other:?}"),
        }
    }
}

/// Returns whether the cluster has compacted.
fn run(seed: u64) -> bool {
    // A listing takes several pages.
    let limits = Settings { max_key: 64, max_value: 1_024, max_frame: 6_000, ..Settings::default() };
    let mut fleet = Fleet::new(Settings { keep_names: 2, keep_names_for: SECOND, ..limits }, seed, &NODES);
    let mut caches = [5, 1, 2, 3].map(|node| Cache::new(&fleet, node));
    let mut healthy = 1;
    for _ in 0..80 {
        let (seat, cache) = (1 + fleet.below(3), usize::from(fleet.below(4)));
        match fleet.below(16) {
            0 => drop(fleet.start(seat)),
            1 => {
                fleet.world.network.heal();
                fleet.isolate(seat);
                healthy = seat % 3 + 1;
            }
            2 => {
                fleet.world.network.heal();
                fleet.world.pass(6 * SECOND);
            }
            // The first keeps one stream throughout.
            3..6 if cache > 0 => caches[cache].resume(&mut fleet),
            kind => {
                for _ in 0..3 {
                    let (node, key) = (fleet.node(healthy), format!("k{}", fleet.below(KEYS)));
                    match kind % 2 {
                        0 => drop(fleet.world.run(node.set(&key, &"v".repeat(400)).timeout(SECOND))),
                        _ => drop(fleet.world.run(node.erase(&key).timeout(SECOND))),
                    }
                }
            }
        }
        let polls = fleet.below(20);
        caches[cache].read(&mut fleet, polls);
    }
    // The observer's cache must converge even if a seat stays cut off.
    for count in [1, caches.len()] {
        for _ in 0..30 {
            fleet.world.pass(SECOND);
            caches[..count].iter_mut().for_each(|cache| cache.read(&mut fleet, 10));
        }
        let listed = fleet.node(healthy).keys("k").map_ok(|listed| (listed.key, listed.found.version()));
        let store: BTreeMap<_, _> = fleet.world.run(listed.try_collect()).unwrap();
        caches[..count].iter().for_each(|cache| assert_eq!(cache.map, store));
        fleet.world.network.heal();
    }
    let status = fleet.node(1).status();
    fleet.world.run(status).unwrap().epoch.0 > 0
}

#[test]
fn caches_converge_and_never_go_backwards() {
    let compacted = (0..20).inspect(|seed| println!("seed {seed}")).filter(|seed| run(*seed)).count();
    assert!(compacted >= 10, "{compacted}");
}

#[test]
fn caches_go_backwards_without_a_sync() {
    assert!(Rules::without(Rule::SyncBeforeListing).fail(caches_converge_and_never_go_backwards));
}

#[test]
fn a_watch_fails_if_another_cluster_takes_over_the_addresses() {
    let mut fleet = Fleet::new(Settings::default(), 0, &NODES);
    let mut watch = fleet.node(5).watch_prefix("");
    let next = fleet.world.begin(async move { watch.try_next().await });
    fleet.world.pass(SECOND);
    (1..=3).for_each(|seat| fleet.crash(seat));
    fleet.stores.clear();
    (1..=3).for_each(|seat| drop(fleet.start(seat)));
    fleet.world.pass(30 * SECOND);
    assert!(matches!(next.take(), Err(Error::Refused { .. })));
}
