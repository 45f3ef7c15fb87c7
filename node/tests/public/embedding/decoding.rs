//! Values decode whichever language or release wrote them, and errors say what is wrong.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::{IpAddr, SocketAddr};

use futures::StreamExt;
use paxoskv::testing::TestCluster;
use paxoskv::{Key, Value, json};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Mode {
    Fast,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Pool<M = Mode> {
    address: SocketAddr,
    id: Option<Uuid>,
    modes: Vec<M>,
}

fn stored(text: &str) -> Value {
    Value::from_cbor(json::from_text(text).unwrap()).unwrap()
}

/// A value in serde's binary forms.
fn binary(value: &impl Serialize) -> Value {
    let mut cbor = Vec::new();
    ciborium::into_writer(value, &mut cbor).unwrap();
    Value::from_cbor(cbor).unwrap()
}

#[track_caller]
fn agrees<T: DeserializeOwned + Serialize + PartialEq + Debug>(text: &str) {
    let expected = Ok(serde_json::from_str::<T>(text).unwrap());
    assert_eq!(stored(text).decode(), expected);
    assert_eq!(Key::from_cbor(stored(text).cbor()).unwrap().decode(), expected);
    assert_eq!(Value::new(expected.as_ref().unwrap()).unwrap().decode(), expected);
    assert_eq!(binary(expected.as_ref().unwrap()).decode(), expected);
}

#[test]
fn decodes_what_serde_json_reads() {
    agrees::<SocketAddr>(r#""[::1]:80""#);
    agrees::<Uuid>(r#""67e55044-10b1-426f-9247-bb680e5fe0c8""#);
    agrees::<BTreeMap<i16, BTreeMap<bool, IpAddr>>>(r#"{"-1":{"true":"10.0.0.1"},"2":{}}"#);
    agrees::<BTreeMap<IpAddr, (f64, f64, u64, String)>>(
        r#"{"::1":[1,0.30000000000000004,18446744073709551615,"\"\n"]}"#,
    );
    agrees::<Pool>(r#"{"address":"10.0.0.1:80","modes":["Fast"],"unknown":[null]}"#);
    agrees::<Pool>(r#"["10.0.0.1:80",null,[{"Fast":null},"Fast"]]"#);
    agrees::<std::ffi::CString>(r#""bytes from text""#);
}

#[test]
fn decodes_addresses_beside_javascript_types() {
    // A `Set`, the float 1e18, and a `Date`.
    let value = stored(r#"["::1",{"$cbor":"d901028101"},{"$cbor":"fb43abc16d674ec800"},{"$cbor":"c105"}]"#);
    assert_eq!(value.decode(), Ok(("::1".parse::<IpAddr>().unwrap(), [1], 10_u64.pow(18), 5)));
    let not_a_number = stored(r#"["::1",{"$cbor":"f97e00"}]"#);
    assert!(not_a_number.decode::<(IpAddr, f64)>().unwrap().1.is_nan());
}

#[test]
fn values_are_text_and_keys_are_binary() {
    let address = IpAddr::from([10, 0, 0, 1]);
    assert_eq!(Value::new(&address).unwrap().cbor(), b"\x6810.0.0.1");
    assert_eq!(Key::new(&address).unwrap().cbor(), b"\xa1\x62V4\x84\x0a\0\0\x01");
    assert_eq!(Key::new(&Uuid::nil()).unwrap().cbor(), [&[0x50][..], &[0; 16]].concat());
    assert_eq!(Key::new(&(address, Uuid::nil())).unwrap().decode(), Ok((address, Uuid::nil())));
}

#[test]
fn reads_back_addresses_within_buffered_types() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(tag = "type")]
    enum Backend {
        Tcp { address: SocketAddr, id: Uuid },
    }
    let backend = Backend::Tcp { address: "[fe80::1%2]:80".parse().unwrap(), id: Uuid::nil() };
    // JSON can express neither the key nor the float.
    let value = BTreeMap::from([((1, 2), (backend, f64::INFINITY))]);
    assert_eq!(Value::new(&value).unwrap().decode(), Ok(value));
}

#[test]
fn decodes_binary_forms_alone_and_beside_text() {
    let (address, id) = (SocketAddr::from(([10, 0, 0, 1], 80)), Uuid::max());
    let expected = Ok((address, Some(id), vec![address.ip()], f64::INFINITY));
    for value in [
        binary(&(address, id, [address.ip()], f64::INFINITY)),
        binary(&(address, id.to_string(), ["10.0.0.1"], f64::INFINITY)),
        binary(&("10.0.0.1:80", id, [address.ip()], f64::INFINITY)),
    ] {
        assert_eq!(value.decode(), expected);
    }
}

#[test]
fn refuses_to_write_what_is_nested_too_deeply() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    enum Chain {
        End,
        Link(Box<Chain>),
    }
    let chain = |levels| (1..levels).fold(Chain::End, |chain, _| Chain::Link(Box::new(chain)));
    assert!(Value::from_cbor(Value::new(&chain(64)).unwrap().cbor()).is_ok());
    let error = Value::new(&chain(65)).unwrap_err().to_string();
    assert!(error.ends_with("it is nested more than 64 levels deep"), "{error}");
}

#[test]
fn errors_name_the_faulty_field_in_either_encoding() {
    let pool =
        Pool { address: "10.0.0.1:80".parse().unwrap(), id: Some(Uuid::nil()), modes: vec!["Fast", "Slow"] };
    let unknown = "at modes[1]: unknown variant `Slow`, expected `Fast`";
    for (value, reason) in [
        (Value::new(&pool).unwrap(), unknown),
        (binary(&pool), unknown),
        (stored(&serde_json::to_string(&pool).unwrap()), unknown),
        (binary(&BTreeMap::from([("id", pool.id)])), "missing field `address`"),
        (stored(r#"{"address":"10.0.0.1:80"}"#), "missing field `modes`"),
        (stored(r#"{"address":"10.0.0.1"}"#), "at address: invalid socket address syntax"),
    ] {
        let error = value.decode::<Pool>().unwrap_err().to_string();
        assert_eq!(error, format!("cannot decode the value as public::embedding::decoding::Pool: {reason}"));
    }
}

#[tokio::test(start_paused = true)]
async fn errors_name_the_key_after_every_kind_of_call() {
    let cluster = TestCluster::new(1).await;
    let (node, key) = (cluster.node(1), &("pool", 1));
    let set = node.set(key, "text").await.unwrap();
    for result in [
        set.value::<u8>(),
        node.swap(key, set.version(), "other").await.unwrap().unwrap().value(),
        node.get_or(key, 0).await,
        node.update(key, |_| 0_u8).await.map(|_| 0),
        node.watch(key).next().await.unwrap().unwrap().found.unwrap().value(),
        node.watch_prefix("").next().await.unwrap().unwrap().1.found.unwrap().value(),
        node.keys("").next().await.unwrap().unwrap().found.value(),
    ] {
        let error = result.unwrap_err().to_string();
        assert!(error.starts_with(r#"cannot decode the value of ["pool",1] as u8: invalid type"#), "{error}");
    }
}
