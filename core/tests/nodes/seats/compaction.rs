//! Any seat can coordinate a compaction, so it has to work in wasm too.

use std::time::Duration;

use paxoskv_core::Settings;

use paxoskv_support::virtual_time::{World, test};

#[test]
fn seats_delete_vacant_keys_and_never_reuse_a_generation() {
    let keep_names_for = Duration::from_secs(1);
    let mut world = World::with(Settings { keep_names: 10, keep_names_for, ..Settings::default() });
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    world.run(seats[0].put("kept", &1)).unwrap();
    for key in 0..40 {
        world.run(seats[0].put(&key, &1).erasable()).unwrap();
        world.run(seats[1].erase(&key)).unwrap();
    }
    world.pass(30 * keep_names_for);
    for seat in seats.clone() {
        assert!(world.run(seat.status()).unwrap().epoch.0 > 0, "a compaction starts an epoch");
        assert!(!world.run(seat.put("kept", &2)).unwrap().won());
        assert_eq!(world.run(async move { seat.vacant_keys().await }), Ok(0));
    }
    let again = world.run(seats[2].put(&0, &2)).unwrap();
    assert!(again.won() && again.generation().0 > 0, "{again:?}");
}
