//! The Rust column of the table of keys, `tests/keys.tsv`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ciborium::Value as Cbor;
use paxoskv_core::codec::Hex;
use paxoskv_core::{Cluster, Key};
use serde::Serialize;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

use paxoskv_support::virtual_time::World;

const TABLE: &str = include_str!("../../keys.tsv");

#[derive(Serialize)]
struct Fields {
    b: u8,
    a: u8,
}

/// The key that a Rust program would write for a row.
fn rust_key(name: &str) -> Key {
    match name {
        "string" => Key::new("leader"),
        "integer" => Key::new(&5_u8),
        "small BigInt" => Key::new(&5_i128),
        "largest safe integer" => Key::new(&((1_u64 << 53) - 1)),
        "smallest safe integer" => Key::new(&(1 - (1_i64 << 53))),
        "integer that no float holds" => Key::new(&((1_u64 << 53) + 1)),
        "fraction" => Key::new(&0.1),
        "array" => Key::new(&("a", 1, ())),
        "object" => Key::new(&Fields { b: 2, a: 1 }),
        "map with number keys" => Key::new(&BTreeMap::from([(1, 2)])),
        "bytes" => Key::new(&Cbor::Bytes(vec![1])),
        "date" => Key::new(&Cbor::Tag(1, Box::new(0.into()))),
        "NaN" => Key::new(&f64::NAN),
        "whole float" => Key::new(&1.0),
        "negative zero" => Key::new(&-0.0),
        "2^53" => Key::new(&(1_u64 << 53)),
        "-2^53" => Key::new(&-(1_i64 << 53)),
        "1e18 as a float" => Key::new(&1e18),
        "1e18 as an integer" => Key::new(&10_u64.pow(18)),
        "2^60" => Key::new(&(1_u64 << 60)),
        "1e20 as an integer" => Key::new(&10_u128.pow(20)),
        "nested 1e18" => Key::new(&BTreeMap::from([("id", [10_u64.pow(18)])])),
        "set" => Key::new(&BTreeSet::from([1, 2])),
        "set in another order" => Key::new(&BTreeSet::from([2, 1])),
        "map with string keys" => Key::new(&BTreeMap::from([("a", 1)])),
        "undefined" => Key::new(&[None::<u8>]),
        _ => panic!("no Rust value for the row {name:?}"),
    }
    .unwrap()
}

/// Counts warnings about keys.
struct Warnings(Arc<AtomicUsize>);

impl Subscriber for Warnings {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == "paxoskv::keys" && *metadata.level() == Level::WARN
    }
    fn event(&self, _: &Event<'_>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

/// How often a new node warns when it puts a key and gets it.
fn warnings(key: &Key, count: &AtomicUsize) -> usize {
    let mut world = World::new();
    let cluster: Cluster = world.slow(Duration::ZERO);
    assert!(world.run(cluster.put(key.clone(), &1)).unwrap().won());
    assert!(world.run(cluster.get(key.clone())).unwrap().is_some());
    count.swap(0, Ordering::Relaxed)
}

#[test]
fn keys_are_encoded_and_warned_about_as_the_table_says() {
    let count = Arc::new(AtomicUsize::new(0));
    let _subscribed = tracing::subscriber::set_default(Warnings(count.clone()));
    for line in TABLE.lines().filter(|line| !line.starts_with('#')) {
        let columns: Vec<&str> = line.split('\t').collect();
        let (name, rust) = (columns[0], columns[5]);
        assert_eq!(Hex(rust_key(name).cbor()).to_string(), rust.trim_start_matches('!'), "{name}");
        // A key that came from another surface, such as from a listing, gets the same warning here.
        for result in [columns[2], columns[4], rust] {
            let key = Key::from_cbor(&Hex::decode(result.trim_start_matches('!')).unwrap()).unwrap();
            assert_eq!(warnings(&key, &count), usize::from(result.starts_with('!')), "{name}: {result}");
        }
    }
    let (uuid, address) = (Cbor::Bytes(vec![7; 16]), std::net::SocketAddr::from(([10, 0, 0, 1], 80)));
    for key in [Key::new(&uuid), Key::new(&("user", &uuid)), Key::new(&address), Key::new(&address.ip())] {
        assert_eq!(warnings(key.as_ref().unwrap(), &count), 1, "{key:?}");
    }
}
