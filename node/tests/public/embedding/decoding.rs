//! Values that were written as JSON decode as they would with serde_json, and errors say what is wrong.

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

#[track_caller]
fn agrees<T: DeserializeOwned + Serialize + PartialEq + Debug>(text: &str) {
    let expected = Ok(serde_json::from_str::<T>(text).unwrap());
    assert_eq!(stored(text).decode(), expected);
    assert_eq!(Key::from_cbor(stored(text).cbor()).unwrap().decode(), expected);
    assert_eq!(Value::new(expected.as_ref().unwrap()).unwrap().decode(), expected);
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
    assert!(not_a_number.decode::<(IpAddr, Option<f64>)>().is_err());
}

#[test]
fn stored_encodings_stay_binary() {
    assert_eq!(Value::new(&IpAddr::from([10, 0, 0, 1])).unwrap().cbor(), b"\xa1\x62V4\x84\x0a\0\0\x01");
    assert_eq!(Key::new(&Uuid::nil()).unwrap().cbor(), [&[0x50][..], &[0; 16]].concat());
}

#[test]
fn errors_name_the_faulty_field_in_either_encoding() {
    let pool =
        Pool { address: "10.0.0.1:80".parse().unwrap(), id: Some(Uuid::nil()), modes: vec!["Fast", "Slow"] };
    let unknown = "at modes[1]: unknown variant `Slow`, expected `Fast`";
    for (value, reason) in [
        (Value::new(&pool).unwrap(), unknown),
        (stored(&serde_json::to_string(&pool).unwrap()), unknown),
        (Value::new(&BTreeMap::from([("id", pool.id)])).unwrap(), "missing field `address`"),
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
