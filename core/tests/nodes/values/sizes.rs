//! A client that has set no size limits uses those of the seats.

use futures::StreamExt;
use futures::task::LocalSpawnExt;
use paxoskv_core::{Cluster, Error, Settings};

use paxoskv_support::virtual_time::World;

const MIB: usize = 1 << 20;

fn large(max_value: usize) -> Settings {
    Settings { max_key: 6_000, max_value, max_frame: max_value + MIB, ..Settings::default() }
}

/// The client connects only once the world runs, so a call that follows at once precedes that.
fn client(world: &World, name: u8, settings: Settings) -> Cluster {
    let builder = world.node(&format!("client {name}")).entropy([100 + name; 32]).settings(settings);
    let (cluster, driver) = builder.dial(["seat 1".to_owned()]).build().unwrap();
    world.spawner().spawn_local(async { driver.await.unwrap() }).unwrap();
    cluster
}

fn limit<T>(result: Result<T, Error>) -> usize {
    match result.map(drop) {
        Err(Error::TooLarge { limit, .. }) => limit as usize,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_client_writes_and_reads_what_the_seats_allow() {
    let mut world = World::with(large(6 * MIB));
    let _seats = [1, 2, 3].map(|seat| world.seat(seat));
    // Above the default frame.
    let (key, value) = ("k".repeat(5_000), "v".repeat(5 * MIB));
    let writer = client(&world, 1, Settings::default());
    assert!(world.run(writer.put(&key, &value)).unwrap().won());
    let reader = client(&world, 2, Settings::default());
    assert!(world.run(reader.get(&key)).unwrap().unwrap().value::<String>().unwrap() == value);
    let updater = client(&world, 3, Settings::default());
    let update = async move { updater.update("other", |_: Option<String>| "v".repeat(2 * MIB)).await };
    assert!(world.run(update).unwrap().won());

    assert_eq!(limit(world.run(writer.put("over", "v".repeat(6 * MIB)))), 6 * MIB);
    assert_eq!(limit(world.run(writer.put("k".repeat(6_000), 1))), 6_000);
}

#[test]
fn a_client_keeps_limits_that_it_has_set() {
    let mut world = World::with(large(6 * MIB));
    let _seats = [1, 2, 3].map(|seat| world.seat(seat));
    let client = client(&world, 1, Settings { max_key: 100, max_value: 200, ..Settings::default() });
    world.run(client.status()).unwrap();
    assert_eq!(limit(world.run(client.put("k".repeat(100), 1))), 100);
    assert_eq!(limit(world.run(client.put("key", "v".repeat(200)))), 200);
}

/// A seat that runs 0.1.1 would close the link that carries such a value, and the client would send it again for ever.
#[test]
fn a_first_call_beyond_the_seats_limits_is_refused() {
    let mut world = World::new();
    let _seats = [1, 2, 3].map(|seat| world.seat(seat));
    let (key, value) = ("k".repeat(5_000), "v".repeat(5 * MIB));
    let new = |world: &World, name| client(world, name, Settings::default());
    assert_eq!(limit(world.run(new(&world, 1).put("key", value))), MIB);
    assert_eq!(limit(world.run(new(&world, 2).get(&key))), 4 << 10);
    assert_eq!(limit(world.run(new(&world, 3).lock(&key))), 4 << 10);
    let mut watch = new(&world, 4).watch(&key);
    assert_eq!(limit(world.run(async move { watch.next().await.unwrap() })), 4 << 10);
}

/// Its transports' queues were sized before it knew the seats.
#[test]
fn a_client_with_the_default_frame_adopts_at_most_8_mib() {
    let mut world = World::with(large(20 * MIB));
    let _seats = [1, 2, 3].map(|seat| world.seat(seat));
    let clients = [(1, Settings::default()), (2, Settings { max_frame: 64 * MIB, ..Settings::default() })];
    let limits = clients.map(|(name, settings)| {
        let client = client(&world, name, settings);
        limit(world.run(client.put("key", "v".repeat(20 * MIB))))
    });
    assert_eq!(limits, [8 * MIB, 20 * MIB]);
}
