//! A seat whose links carry a megabit a second.

use paxoskv_core::CallId;
use paxoskv_support::stepped::{World, key, key_at, put};

/// Silence where pings take long: TCP waits for some round trips before it sends again what was lost.
#[test]
fn a_peer_may_be_silent_for_longer_where_round_trips_take_long() {
    let mut world = World::new();
    world.closed.clear();
    // Pings wait behind this value for two seconds.
    world.slow = Some((3, 125));
    world.call(3, put(&key_at(3), &"v".repeat(250_000), Vec::new()), None);
    world.pass_milliseconds(2_300);
    // And now nothing comes for four seconds, since a frame takes so long.
    world.slow = Some((3, 1));
    world.call(1, put(&key_at(1), &"v".repeat(4_000), Vec::new()), None);
    world.pass(10);
    assert_eq!(world.closed, []);
}

/// A put of 50 kB is on its way for 0.4 s, and the longest value for 8 s: longer than any peer may be silent.
#[test]
fn long_values_take_their_time_and_no_link_is_lost() {
    let mut world = World::new();
    world.slow = Some((3, 125));
    world.closed.clear();
    let begin = |world: &mut World, name: &str, length: usize| {
        world.call(3, put(&key(name), &"v".repeat(length), Vec::new()), None)
    };
    let puts: Vec<CallId> = (0..20).map(|n| begin(&mut world, &format!("key {n}"), 50_000)).collect();
    world.pass(60);
    assert_eq!(puts.iter().filter(|put| world.has_value(**put)).count(), 20);
    // Its encoding has as many bytes as a value may have.
    let longest = begin(&mut world, "longest", (1 << 20) - 5);
    world.pass(60);
    assert!(world.has_value(longest));
    assert_eq!(world.closed, []);
}
