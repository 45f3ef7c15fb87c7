//! What a fault has left at a key delays the next request only briefly.

use paxoskv_core::paxos::QueryId;
use paxoskv_core::wire::{Arrival, Message, write_frame};
use paxoskv_core::{Ballot, Epoch, Generation, Opening, Register, Round, Seat};

use paxoskv_support::stepped::{World, key, key_at, put};

#[test]
fn a_put_does_not_wait_for_a_place_whose_withdrawal_was_lost() {
    let mut world = World::new();
    let oldest = Some(Arrival { before: Generation(1), time: 1 });
    world.frame(2, 1, write_frame(&[Message::Waiting { id: key("key"), oldest }]));
    let call = world.call(1, put(&key("key"), "value", Vec::new()), None);
    assert!(world.has_value(call));
}

#[test]
fn an_abandoned_ballot_counts_as_one_collision() {
    const ROUND_TRIP: u64 = 200;
    let mut world = World::new();
    let prepare = |seat| {
        write_frame(&[Message::Prepare {
            query: QueryId { opening: Opening(1), number: u64::MAX },
            register: Register { id: key_at(1), generation: Generation(0) },
            ballot: Ballot {
                epoch: Epoch(0),
                round: Round(9),
                seat: Seat::new(seat).unwrap(),
                opening: Opening(1),
            },
            asked: Vec::new(),
        }])
    };
    world.frame(2, 3, prepare(2));
    world.frame(3, 2, prepare(3));
    world.distant = Some((1, ROUND_TRIP / 2));
    world.pass(20);
    let call = world.call(1, put(&key_at(1), "value", Vec::new()), None);
    // One round trip is refused, two are left to the rival, and the ballot takes two.
    world.pass_milliseconds(6 * ROUND_TRIP);
    assert_eq!(world.nodes[&1].counters().outbid, 1);
    assert!(world.has_value(call));
}
