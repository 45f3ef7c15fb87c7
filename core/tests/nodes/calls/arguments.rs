//! Arguments by value, calls as futures, and the errors of bad arguments.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, try_join_all};
use futures::task::SpawnExt;
use paxoskv_core::{Chosen, Error, Generation, Key, Value};

use paxoskv_support::virtual_time::{World, test};

#[test]
fn owned_arguments_equal_their_references() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    #[derive(serde::Serialize)]
    struct Job {
        id: u32,
    }
    macro_rules! check {
        ($($owned:expr),* $(,)?) => {$(
            let (key, value) = (Key::new(&$owned).unwrap(), Value::new(&$owned).unwrap());
            assert!(world.run(node.put($owned, $owned)).unwrap().won(), "{key:?}");
            assert_eq!(world.run(node.get(key)).unwrap().unwrap().cbor(), value.cbor());
        )*};
    }
    check! {
        format!("jobs/{}", 1), 5u32, -7, 0.5, true, 'c', (), Some(8u8), ("jobs", 2), [1u8, 2], vec!["a"],
        Cow::Borrowed("cow"), Box::<str>::from("box"), Generation(9), Duration::from_secs(3),
        BTreeMap::from([(1, 2)]), HashMap::from([("a", 1)]), serde_json::json!({ "b": [1] }),
        SocketAddr::from(([10, 0, 0, 1], 80)), Job { id: 1 },
    }
    assert_eq!(world.run(node.set(Arc::<str>::from("arc"), &mut 3)).unwrap().value(), Ok(3));
    assert_eq!(world.run(node.get_or("arc".to_owned(), 0)), Ok(3));
}

#[test]
fn the_types_of_arguments_are_inferred() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    let put: BoxFuture<'static, Result<Chosen, Error>> =
        node.put(Key::new("a").unwrap(), Value::new(&1).unwrap()).into_future();
    world.run(put).unwrap();
    assert_eq!(world.run(node.get_or::<u32>("a", Default::default())), Ok(1));
    let update = node.update::<u32>(&"b".parse::<String>().unwrap(), |_| "2".parse().unwrap());
    assert_eq!(world.run(update).unwrap().value(), Ok(2));
}

#[test]
fn futures_of_calls_can_be_spawned_and_joined() {
    let mut world = World::new();
    let (node, spawner) = (world.slow(Duration::ZERO), world.spawner());
    let puts = try_join_all((0..3u32).map(|n| node.put(format!("k{n}"), n).into_future()));
    assert_eq!(world.run(spawner.spawn_with_handle(puts).unwrap()).unwrap().len(), 3);
    let gets = try_join_all((0..4).map(|n| node.get_or(format!("k{n}"), 9)));
    assert_eq!(world.run(spawner.spawn_with_handle(gets).unwrap()), Ok(vec![0, 1, 2, 9]));
}

#[test]
fn undecodable_data_differs_from_a_bad_argument() {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    let stored = world.run(node.set("k", "text")).unwrap();
    let undecodable = [
        stored.value::<u32>().unwrap_err(),
        world.run(node.get_or("k", 0)).unwrap_err(),
        world.run(node.update("k", |_| 0)).unwrap_err(),
        world.run(node.update_if("k", |_| Some(0))).unwrap_err(),
        Key::new("k").unwrap().decode::<u32>().unwrap_err(),
        Value::new("v").unwrap().decode::<u32>().unwrap_err(),
    ];
    for error in undecodable {
        assert!(error.is_undecodable() && error.code() == "InvalidArgument", "{error}");
    }
    let invalid =
        [world.run(node.get("k").bucket("$end")).unwrap_err(), Value::from_cbor([0xff]).unwrap_err()];
    for error in invalid {
        assert!(!error.is_undecodable() && error.code() == "InvalidArgument", "{error}");
    }
}

#[test]
fn a_programs_own_methods_stay_unambiguous() {
    #[expect(unused_imports, reason = "as with `use paxoskv::*`")]
    use paxoskv_core::IntoValue;

    trait Own: Sized {
        fn into_value(self) -> Self {
            self
        }
    }
    impl Own for u32 {}
    assert_eq!(5_u32.into_value(), 5);
}
