//! An update writes addresses as text, and keeps the integer keys of maps as they are stored.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use ciborium::{Value as Cbor, cbor};
use paxoskv_core::{Key, Value};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;

use paxoskv_support::virtual_time::{World, test};

const TEXT: &str = "10.0.0.2:80";

fn address() -> SocketAddr {
    TEXT.parse().unwrap()
}

/// Compares the stored bytes after an `update` and after an `update_if`.
#[track_caller]
fn assert_updates<T: Serialize + DeserializeOwned + 'static>(
    stored: impl Serialize,
    change: fn(&mut T),
    expected: impl Serialize,
) {
    let mut world = World::new();
    let node = world.slow(Duration::ZERO);
    let change = move |mut old: Option<T>| {
        old.iter_mut().for_each(change);
        old
    };
    for key in ["always", "if"] {
        world.run(node.set(key, &stored)).unwrap();
    }
    let always = world.run(node.update("always", move |old| change(old).unwrap())).unwrap();
    for written in [always, world.run(node.update_if("if", change)).unwrap().unwrap()] {
        assert_eq!(written.cbor(), Value::new(&expected).unwrap().cbor(), "{:?}", written.value::<Cbor>());
    }
}

#[derive(Serialize, Deserialize)]
struct Config {
    hosts: BTreeMap<u32, Option<IpAddr>>,
    peers: Vec<SocketAddr>,
}

#[test]
fn json_stays_json() {
    assert_updates(
        json!({ "hosts": { "1": "::1" }, "peers": ["10.0.0.1:80"] }),
        |config: &mut Config| config.peers.push(address()),
        json!({ "hosts": { "1": "::1" }, "peers": ["10.0.0.1:80", TEXT] }),
    );
    assert_updates(json!("10.0.0.1:80"), |old: &mut SocketAddr| *old = address(), TEXT);
    assert_updates(
        json!({ "1": 1 }),
        |map: &mut BTreeMap<u8, u8>| map.extend([(2, 2)]),
        json!({ "1": 1, "2": 2 }),
    );
}

#[test]
fn text_within_a_tagged_enum_stays_text() {
    #[derive(Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum Route {
        Direct { to: SocketAddr },
    }
    assert_updates(
        json!({ "kind": "Direct", "to": "10.0.0.1:80" }),
        |route: &mut Route| *route = Route::Direct { to: address() },
        json!({ "kind": "Direct", "to": TEXT }),
    );
}

#[test]
fn a_javascript_map_keeps_its_integer_keys() {
    assert_updates(
        cbor!({ 1 => "10.0.0.1:80" }).unwrap(),
        |map: &mut BTreeMap<u8, SocketAddr>| map.extend([(1, address())]),
        cbor!({ 1 => TEXT }).unwrap(),
    );
}

#[test]
fn binary_becomes_text() {
    // A key has the binary form.
    let old = Config { hosts: BTreeMap::from([(1, None)]), peers: vec![address()] };
    let binary: Cbor = Key::new(&old).unwrap().decode().unwrap();
    assert_updates(
        binary,
        |_: &mut Config| {},
        cbor!({ "hosts" => { 1 => null }, "peers" => [TEXT] }).unwrap(),
    );
}

#[test]
fn the_first_address_is_text() {
    assert_updates(json!([]), |peers: &mut Vec<SocketAddr>| peers.push(address()), [TEXT]);
}

#[test]
fn an_address_beside_nan_is_text() {
    assert_updates((TEXT, 0.5), |pair: &mut (SocketAddr, f64)| pair.1 = f64::NAN, (TEXT, f64::NAN));
}

#[test]
fn keys_that_would_not_decode_as_strings_become_integers() {
    assert_updates(
        json!({ "1": 0.5 }),
        |map: &mut BTreeMap<i8, f64>| map.extend([(1, f64::NAN)]),
        BTreeMap::from([(1, f64::NAN)]),
    );
}
