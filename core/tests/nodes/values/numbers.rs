//! Numbers that JSON or JavaScript stored decode into the Rust types that they fit.

use std::collections::BTreeMap;
use std::fmt::Debug;

use ciborium::{Value as Cbor, cbor};
use paxoskv_core::{Key, Value};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use paxoskv_support::virtual_time::test;

#[track_caller]
fn decodes<T: DeserializeOwned + Debug + PartialEq>(
    stored: Result<Cbor, ciborium::value::Error>,
    expected: &T,
) {
    let stored = stored.unwrap();
    assert_eq!(Value::new(&stored).unwrap().decode::<T>().as_ref(), Ok(expected), "value {stored:?}");
    assert_eq!(Key::new(&stored).unwrap().decode::<T>().as_ref(), Ok(expected), "key {stored:?}");
}

#[derive(Debug, Deserialize, PartialEq)]
struct Ratio {
    ratio: f64,
}

#[derive(Debug, Deserialize, PartialEq)]
struct Metres(f32);

#[derive(Debug, Deserialize, PartialEq)]
enum Shape {
    Point,
    Circle(f64),
    Line(f32, f64),
    Square { side: f64 },
}

#[derive(Debug, Deserialize, PartialEq)]
#[serde(untagged)]
enum Untagged {
    Float { ratio: f64 },
    Integer { count: u64 },
}

#[derive(Debug, Deserialize, PartialEq)]
#[serde(tag = "kind")]
enum Tagged {
    Both { ratio: f32, count: i64 },
}

#[derive(Debug, Deserialize, PartialEq)]
struct Flattened {
    scale: f64,
    #[serde(flatten)]
    inner: Ratio,
}

/// A `BigInt` as JavaScript stores it in a value: always with its tag.
fn big_int(bytes: &[u8]) -> Cbor {
    Cbor::Tag(2, Box::new(Cbor::Bytes(bytes.to_vec())))
}

#[test]
fn integers_decode_into_floats_at_any_depth() {
    decodes(cbor!({ "ratio" => 1, "ignored" => [2, "x"] }), &Ratio { ratio: 1.0 });
    decodes(cbor!([-2, 0.5, 3, null]), &(-2.0_f32, 0.5_f64, Some(Metres(3.0)), None::<f64>));
    decodes(cbor!({ "a" => [1, 2.5] }), &BTreeMap::from([("a".to_owned(), vec![1.0, 2.5])]));
    decodes(
        cbor!(["Point", { "Circle" => 1 }, { "Line" => [2, 3] }, { "Square" => { "side" => 4 } }]),
        &[Shape::Point, Shape::Circle(1.0), Shape::Line(2.0, 3.0), Shape::Square { side: 4.0 }],
    );
    decodes(cbor!({ "ratio" => 1 }), &Untagged::Float { ratio: 1.0 });
    decodes(cbor!({ "scale" => 2, "ratio" => 1 }), &Flattened { scale: 2.0, inner: Ratio { ratio: 1.0 } });
    decodes(cbor!([1_000_000_000_000_000_000_u64, i64::MIN]), &[1e18, -(2.0_f64.powi(63))]);
    decodes(cbor!([big_int(&[5]), big_int(&[1, 0, 0, 0, 0, 0, 0, 0, 0])]), &[5.0, 2.0_f64.powi(64)]);
    decodes(cbor!({ "ratio" => big_int(&[5]) }), &Untagged::Float { ratio: 5.0 });
    // A `Date` is a tagged number of seconds.
    decodes(Ok(Cbor::Tag(1, Box::new(60.into()))), &60.0);
}

#[test]
fn whole_floats_decode_into_integers() {
    decodes(cbor!([1e18, -1e18, 1.0, -0.0]), &(10_u64.pow(18), -(10_i64.pow(18)), 1_u8, 0_u32));
    decodes(cbor!([1e20, -1e20]), &(10_u128.pow(20), -(10_i128.pow(20))));
    decodes(cbor!({ 1e18 => 1 }), &BTreeMap::from([(10_u64.pow(18), 1.0)]));
    decodes(cbor!({ "count" => 1e18 }), &Untagged::Integer { count: 10_u64.pow(18) });
    decodes(
        cbor!({ "kind" => "Both", "ratio" => 1, "count" => -1e18 }),
        &Tagged::Both { ratio: 1.0, count: -(10_i64.pow(18)) },
    );
}

#[test]
fn numbers_that_do_not_fit_are_refused() {
    let value = |x: f64| Value::new(&x).unwrap();
    for x in [1.5, -1.0, 2.0_f64.powi(64), f64::NAN, f64::INFINITY] {
        let error = value(x).decode::<u64>().unwrap_err().to_string();
        assert!(error.contains("expected u64"), "{x}: {error}");
    }
    assert!(value(256.0).decode::<u8>().is_err());
    assert!(value(2.0_f64.powi(128)).decode::<u128>().is_err());
    assert!(value(2.0_f64.powi(127)).decode::<i128>().is_err());
    assert!(Value::new("1").unwrap().decode::<f64>().is_err());
}

#[test]
fn a_type_that_accepts_both_kinds_gets_the_stored_one() {
    let stored = cbor!([1e18, 1.0, 1, Cbor::Tag(1, Box::new(5.into())), u128::MAX, i128::MIN]).unwrap();
    decodes(Ok(stored.clone()), &stored);
    decodes(cbor!([u128::MAX, i128::MIN]), &(u128::MAX, i128::MIN));
}

#[test]
fn typed_arrays_decode_into_their_elements() {
    let typed = |tag, bytes: &[u8]| Ok(Cbor::Tag(tag, Box::new(Cbor::Bytes(bytes.to_vec()))));
    decodes(typed(68, &[1, 2]), &vec![1_u8, 2]);
    decodes(typed(69, &[1, 0, 0, 255]), &vec![1_u16, 0xff00]);
    decodes(typed(72, &[127, 128, 255]), &vec![127_i8, -128, -1]);
    decodes(typed(79, &i64::MIN.to_le_bytes()), &[i64::MIN]);
    decodes(typed(85, &0.1_f32.to_le_bytes()), &vec![0.1_f32]);
    decodes(typed(86, &0.1_f64.to_le_bytes()), &vec![0.1_f64]);
    // Incomplete, and big-endian.
    for unknown in [typed(69, &[1]), typed(65, &[0, 1])] {
        assert!(Value::new(&unknown.unwrap()).unwrap().decode::<Vec<u16>>().is_err());
    }
}

#[test]
fn a_surplus_element_is_not_taken_for_the_next_item() {
    let value = Value::new(&((1, 2, 3), 4)).unwrap();
    assert!(value.decode::<((u8, u8), u8)>().is_err());
    let map = Value::new(&BTreeMap::from([((1, 2, 3), 4)])).unwrap();
    assert!(map.decode::<BTreeMap<(u8, u8), u8>>().is_err());
    decodes(cbor!([{ "Point" => null }, 1]), &(Shape::Point, Some(1)));
}
