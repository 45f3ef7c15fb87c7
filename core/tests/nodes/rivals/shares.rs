//! Clients that keep writing one key get equal shares.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use paxoskv_core::SwapId;

use paxoskv_support::virtual_time::{World, test};

/// HTTP clients choose their IDs.
#[test]
fn loops_of_swaps_with_ids_get_equal_shares() {
    let mut world = World::with_delay(Duration::from_millis(1));
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let first = world.run(seats[0].set("counter", &0)).unwrap().version();
    world.pass(Duration::from_secs(3));
    let shares: [Rc<Cell<u32>>; 9] = Default::default();
    for (lane, (seat, share)) in (1..).zip(seats.into_iter().cycle().zip(shares.clone())) {
        world.begin(async move {
            let (mut id, mut version) = (SwapId::first([lane; 16]), first);
            while let Ok(Some(chosen)) = seat.swap("counter", version, &1).id(id).await {
                share.set(share.get() + u32::from(chosen.won()));
                (id, version) = (id.next(), chosen.version());
            }
        });
    }
    world.pass(Duration::from_secs(2));
    let shares = shares.map(|share| share.get());
    assert!(shares.iter().all(|own| shares.iter().all(|other| 2 * own > *other)), "{shares:?}");
}

/// The sets of two nodes that never pause, over links with jitter. Node 0 is an observer.
fn shares_of_sets(pair: [usize; 2]) -> [u32; 2] {
    let mut world = World::with_delay(Duration::ZERO);
    let mut delays = std::iter::successors(Some(1), |delay| Some(delay * 75 % 2_003));
    world.network.intercept(move |_, _, _| Duration::from_micros(delays.next().unwrap()));
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let nodes = pair.map(|node| if node == 0 { world.observer() } else { seats[node - 1].clone() });
    world.pass(Duration::from_secs(3));
    let shares = nodes.map(|node| {
        let share = Rc::new(Cell::new(0));
        let own = share.clone();
        world.begin(async move {
            while node.set("key", &1).await.is_ok() {
                own.set(own.get() + 1);
            }
        });
        share
    });
    world.pass(Duration::from_secs(2));
    shares.map(|share| share.get())
}

/// The home seat learns each decision first. Two of the three pairs include it.
#[test]
fn the_home_seat_and_another_get_similar_shares_of_sets() {
    for pair in [[1, 2], [1, 3], [2, 3]] {
        let [one, other] = shares_of_sets(pair);
        assert!(5 * one > 4 * other && 5 * other > 4 * one, "{pair:?}: {one} and {other}");
    }
}

#[test]
fn a_seat_and_an_observer_get_similar_shares_of_sets() {
    let shares = [1, 2, 3].map(|seat| shares_of_sets([0, seat]));
    assert!(shares.iter().all(|[one, other]| 3 * one > 2 * other && 3 * other > 2 * one), "{shares:?}");
}

/// A seat must not hear that a rival has left the queue before it knows what that rival wrote.
#[test]
fn an_update_gets_its_turn_with_the_current_value() {
    for order in [[0, 1, 2], [0, 2, 1]] {
        let mut world = World::with_delay(Duration::from_millis(1));
        let seats = [1, 2, 3].map(|seat| world.seat(seat));
        world.pass(Duration::from_secs(3));
        let [runs, wins]: [Rc<Cell<u32>>; 2] = Default::default();
        for at in order {
            let (seat, runs, wins) = (seats[at].clone(), runs.clone(), wins.clone());
            world.begin(async move {
                let calls = AtomicU32::new(0);
                let change = |old: Option<u32>| {
                    calls.fetch_add(1, Relaxed);
                    old.unwrap_or(0) + 1
                };
                while seat.update("key", change).await.is_ok() {
                    runs.set(runs.get() + calls.swap(0, Relaxed));
                    wins.set(wins.get() + 1);
                }
            });
            world.pass(Duration::from_millis(21));
        }
        world.pass(Duration::from_secs(2));
        // The first try of each call has an old value.
        assert!(10 * runs.get() < 21 * wins.get(), "{runs:?} runs for {wins:?} updates");
    }
}
