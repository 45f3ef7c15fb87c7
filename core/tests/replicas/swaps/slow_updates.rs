//! The turns of updates whose functions take long.

use paxoskv_core::wire::Op;
use paxoskv_core::{CallId, SwapId, Value};

use super::{SwapSteps, version, with_key};
use paxoskv_support::stepped::{World, key_at};

const KEEPALIVE: u64 = (1 << 53) - 2;

/// A slow client, and a rival at seat 3 that swaps whenever it can.
struct Race {
    world: World,
    at: u8,
    /// Whether the slow client sends plain swaps and keepalives, as JavaScript does.
    is_plain: bool,
    /// The last swaps of the slow client of the rival and of a third.
    lanes: [SwapId; 3],
    /// The revision from which the slow client computes.
    base: u64,
}

impl Race {
    fn new(at: u8, is_plain: bool) -> Self {
        let mut world = with_key(World::default());
        world.start(4);
        (1..=3).for_each(|seat| world.link(4, seat));
        world.pass(1);
        Self { world, at, is_plain, lanes: [1, 2, 3].map(|lane| SwapId::first([lane; 16])), base: 0 }
    }

    fn op(&mut self, lane: usize, revision: u64) -> Op {
        self.lanes[lane] = self.lanes[lane].next();
        let (id, expected, request) = (key_at(1), version(revision), self.lanes[lane].into());
        let value = Value::new(&lane).unwrap();
        match self.is_plain || lane > 0 {
            true => Op::Swap { id, expected, value: Some(value), request, is_retry: false },
            false => Op::Update { id, expected, value, request, is_retry: false, skipped: 0 },
        }
    }

    fn start_rival(&mut self) -> CallId {
        let op = self.op(1, self.base);
        self.world.call(3, op, None)
    }

    fn swap(&mut self, revision: u64) -> bool {
        let op = self.op(0, revision);
        let call = self.world.finish(self.at, op);
        self.base = self.world.revision_of(call).unwrap();
        self.world.has_won(call)
    }

    /// One try, during which the client sends nothing. Returns whether it wins.
    fn compute(&mut self, seconds: u64) -> bool {
        self.start_rival();
        self.world.pass(seconds);
        self.swap(self.base) || self.is_plain && self.swap(KEEPALIVE)
    }
}

#[test]
fn a_turn_grows_to_the_time_that_the_function_takes() {
    for (at, is_plain, seconds) in [(2, false, 300), (4, false, 12), (2, true, 12)] {
        let mut race = Race::new(at, is_plain);
        assert!((0..4).any(|_| race.compute(seconds)), "{at} {is_plain}");
    }
}

#[test]
fn a_turn_lasts_as_long_as_its_keepalives() {
    let mut race = Race::new(4, true);
    assert!(!race.compute(12));
    let rival = race.start_rival();
    for _ in 0..20 {
        race.world.pass(1);
        assert!(!race.swap(KEEPALIVE) && !race.world.has_won(rival));
    }
    race.world.pass(4);
    assert!(race.world.has_won(rival));
}

#[test]
fn a_long_turn_ends_with_the_clients_node() {
    for at in [2, 4] {
        let mut race = Race::new(at, false);
        assert!(!(0..3).any(|_| race.compute(12)));
        let rival = race.start_rival();
        race.world.pass(5);
        assert!(!race.world.has_won(rival));
        race.world.kill(at);
        race.world.pass(1);
        assert!(race.world.has_won(rival), "{at}");
    }
}

#[test]
fn a_client_that_loses_its_links_in_every_try_finishes() {
    let mut race = Race::new(4, false);
    assert!((0..5).any(|_| {
        (1..=3).for_each(|seat| race.world.unlink(4, seat));
        (1..=3).for_each(|seat| race.world.link(4, seat));
        race.compute(12)
    }));
}

#[test]
fn a_repeated_keepalive_is_answered() {
    let mut race = Race::new(2, true);
    let mut op = race.op(0, KEEPALIVE);
    if let Op::Swap { is_retry, .. } = &mut op {
        *is_retry = true;
    }
    let call = race.world.finish(2, op);
    assert_eq!(race.world.revision_of(call), Some(0));
}

#[test]
fn the_time_between_calls_lengthens_no_turn() {
    let mut race = Race::new(2, false);
    for _ in 0..4 {
        race.lanes[0] = race.lanes[0].next();
        assert!(!race.compute(12));
    }
}

#[test]
fn a_client_that_waits_in_line_gets_a_long_turn_unless_it_is_cancelled() {
    for is_cancelled in [false, true] {
        let mut race = Race::new(2, false);
        let older = race.op(2, KEEPALIVE);
        race.world.finish(3, older);
        race.world.pass(4);
        assert!(!(0..2).any(|_| race.compute(12)));
        race.start_rival();
        race.world.pass(12);
        let [ahead, own] = [race.op(2, KEEPALIVE), race.op(0, race.base)];
        race.world.finish(3, ahead);
        let own = race.world.call(2, own, None);
        if is_cancelled {
            race.world.cancel(2, own);
        }
        race.world.pass(4);
        race.base += 1;
        let rival = race.start_rival();
        race.world.pass(7);
        assert_eq!(race.world.has_won(rival), is_cancelled);
    }
}
