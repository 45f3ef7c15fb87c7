//! What was chosen is learned, whatever has become of its proposers.

use paxoskv_core::wire::{Message, Op, Outcome};
use paxoskv_core::{Lease, Roster};
use paxoskv_support::stepped::{World, get, key, key_at, put, watch};

/// One of the two seats that voted for an entry crashes before its vote arrives, and the put is given up while the other
/// is alone. Watchers of the key are notified of the entry all the same.
#[test]
fn what_was_accepted_for_a_put_that_was_given_up_is_finished() {
    let mut world = World::new();
    let id = key_at(1);
    world.arrives = Some(|from, to, message| match message {
        Message::Accept { .. } => to == 2,
        Message::Accepted { .. } => false,
        _ => from != 2,
    });
    let given_up = world.call(1, put(&id, "value", Vec::new()), Some(5));
    world.arrives = None;
    world.kill(2);
    world.unlink(1, 3);
    world.pass(6);
    assert!(matches!(world.outcome(given_up), Some(Outcome::Failed { .. })));
    world.link(1, 3);
    let watches = [1, 3].map(|seat| world.call(seat, watch(&id), None));
    world.pass(10);
    assert_eq!(watches.map(|watch| world.has_value(watch)), [true, true]);
}

/// What nodes send one another for a call: how many messages, and their bytes.
fn sent(world: &mut World, at: u8, op: Op) -> (usize, usize) {
    let before = world.sent;
    let call = world.call(at, op, None);
    assert!(world.outcome(call).is_some());
    (world.sent.0 - before.0, world.sent.1 - before.1)
}

/// Accept and vote and outcome, for each of the two other seats. A seat that is not the key's home forwards the put first.
#[test]
fn a_put_takes_three_messages_for_each_other_seat_and_at_most_three_times_its_bytes() {
    let (id, value) = (key("a key of 16 byte"), "v".repeat(64));
    let home = Roster::empty(3).home(&id).get();
    for (at, expected) in [(home, 6), (home % 3 + 1, 7)] {
        let (messages, bytes) = sent(&mut World::new(), at, put(&id, &value, Vec::new()));
        assert_eq!(messages, expected);
        assert!(bytes <= 2 * 3 * (16 + 64), "{bytes} bytes in {messages} messages");
    }
}

/// A question and its answer, for each of the two other seats. A value that is there for good is known everywhere.
#[test]
fn a_get_asks_each_other_seat_once_and_nobody_for_what_is_learned() {
    let mut world = World::new();
    let [absent, leased, learned] = ["absent", "leased", "learned"].map(key);
    for (id, leases) in [(&leased, vec![Lease::Latch { nonce: [1; 16] }]), (&learned, Vec::new())] {
        let put = world.call(1, put(id, "value", leases), None);
        assert!(world.has_value(put));
    }
    for seat in 1..=3 {
        let messages = [&absent, &leased, &learned].map(|id| sent(&mut world, seat, get(id)).0);
        assert_eq!(messages, [4, 4, 0], "at seat {seat}");
    }
}

#[test]
fn a_standby_in_a_room_learns_a_decision_at_once_unless_its_link_lags() {
    let is_copied = |is_room, lags, bytes| {
        let (mut world, id) = (World::new(), key_at(1));
        world.start_spare(4);
        (1..=3).for_each(|seat| world.link(seat, 4));
        world.pass(3);
        if lags {
            world.arrives = Some(|from, _, message| from != 4 || !matches!(message, Message::Pong { .. }));
            world.pass(2);
        }
        if is_room {
            world.call(1, Op::StoreStatus { within: 0, is_recovering: false }, None);
        }
        let put = world.call(1, put(&id, &"v".repeat(bytes), Vec::new()), None);
        assert!(world.has_value(put));
        // No time has passed, so no ping has started a pull.
        (1..=3).for_each(|seat| world.kill(seat));
        world.pass(1);
        world.stored(4, "").is_some()
    };
    assert!(is_copied(true, false, 10) && is_copied(true, false, 10_000));
    assert!(!is_copied(false, false, 10) && !is_copied(true, true, 10));
}
