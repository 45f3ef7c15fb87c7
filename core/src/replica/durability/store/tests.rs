//! Stores that must not open.

use super::*;
use crate::paxos::{Acceptor, AcceptorState};
use crate::types::{Entry, RequestId, Value};

#[test]
fn refuses_a_store_of_a_newer_release() {
    let mut meta = Meta::of_new("demo", StoreId([1; 16]), NodeId([1; 16]));
    meta.format = FORMAT + 1;
    let load = |rules| {
        let loaded = Loaded { opening: Opening(1), records: vec![meta.to_record()] };
        Store::load(
            rules,
            Expected { cluster: "demo", cluster_size: None, seat: Seat::new(1).unwrap() },
            loaded,
            &mut Random::new([0; 32], 0),
        )
    };
    assert!(load(Rules::default()).err().unwrap().to_string().contains("use the release that wrote it"));
    #[cfg(feature = "broken-rules")]
    assert!(load(Rules::without(crate::rules::Rule::RefuseNewerStores)).is_ok());
}

#[test]
fn refuses_a_damaged_seat_register_even_before_the_bootstrap() {
    let seat = Seat::new(1).unwrap();
    let meta = Meta::of_new("demo", StoreId([1; 16]), NodeId([1; 16]));
    let id = Bootstrap::seat_register(Epoch(0), seat);
    let load = |value| {
        let entry = Entry { value, leases: vec![], request: RequestId([1; 16]) };
        let acceptor = Acceptor { state: AcceptorState::Learned { entry }, ..Acceptor::default() };
        let record = Record { key: encode(&id), value: encode(&Row { acceptor, change: 1 }) };
        let loaded = Loaded { opening: Opening(1), records: vec![meta.to_record(), record] };
        Store::load(
            Rules::default(),
            Expected { cluster: "demo", cluster_size: None, seat },
            loaded,
            &mut Random::new([0; 32], 0),
        )
        .map(drop)
    };
    assert_eq!(load(Value::from_wire(&StoreId([1; 16]))), Ok(()));
    let why = load(Value::from_wire(&1_u64)).unwrap_err().to_string();
    assert!(why.contains("the holder of seat 1 is damaged"), "{why}");
}
