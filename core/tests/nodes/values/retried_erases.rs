//! An erase whose response is lost.
//!
//! The core has no code that reads a key again for a retry, and so no switch for this rule. Without the rule, the test
//! plays a client that does.

use std::time::Duration;

use paxoskv_core::transport::Event;
use paxoskv_core::wire::{Message, Outcome, read_frame, write_frame};
use paxoskv_core::{Rule, Rules};

use paxoskv_support::virtual_time::World;

fn lose_responses_to_erases(_: &str, _: &str, event: &mut Event) -> Duration {
    if let Event::Frame { bytes, .. } = event {
        let mut messages = read_frame(bytes).unwrap();
        messages.retain(|message| !matches!(message, Message::Response { outcome: Outcome::Ended {}, .. }));
        *bytes = write_frame(&messages);
    }
    Duration::ZERO
}

/// Another node puts the key between an erase and its retry. Returns the value that is left.
fn value_after_the_retry(rules: Rules) -> Option<u8> {
    let mut world = World::with_delay(Duration::from_millis(2));
    let [writer, _two, _three] = [1, 2, 3].map(|seat| world.seat(seat));
    let eraser = world.observer();
    world.run(writer.put("key", &1_u8).erasable()).unwrap();
    world.network.intercept(lose_responses_to_erases);
    let erase = world.begin(eraser.erase("key").timeout(Duration::from_secs(60)));
    world.pass(Duration::from_millis(100));
    assert_eq!(world.run(writer.put("key", &2_u8).erasable()).unwrap().value::<u8>().unwrap(), 2);

    // The eraser's links time out, and it sends its request again on new ones.
    (1..=3).for_each(|seat| world.network.cut(&format!("seat {seat}"), "observer"));
    world.pass(Duration::from_secs(5));
    assert!(!erase.is_done());
    world.network.intercept(|_, _, _| Duration::ZERO);
    world.network.heal();
    if !rules.erase_what_was_seen() {
        world.run(eraser.erase("key")).unwrap();
    }
    world.pass_until(Duration::from_secs(10), || erase.is_done());
    assert!(erase.take().unwrap());
    world.run(writer.get("key")).unwrap().map(|found| found.value().unwrap())
}

#[test]
fn a_retried_erase_spares_a_later_put() {
    assert_eq!(value_after_the_retry(Rules::default()), Some(2));
    assert_eq!(value_after_the_retry(Rules::without(Rule::EraseWhatWasSeen)), None);
}
