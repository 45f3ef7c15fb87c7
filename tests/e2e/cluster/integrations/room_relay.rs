//! `paxoskv relay`: introductions and forwarding.

mod bounds;
mod command;
mod deployment;
mod harness;

use paxoskv_links::room::{FromRelay, Refusal, RoomId, ToRelay};
use tokio_tungstenite::tungstenite::Message;

use harness::Relay;

#[test]
fn announces_departures_and_does_not_reuse_ids() {
    let relay = Relay::start("");
    let [mut stays, mut closes, crashes] = relay.room(1);
    closes.socket.close(None).unwrap();
    stays.receives(&FromRelay::Left(closes.id));
    let crashed = crashes.id;
    drop(crashes);
    stays.receives(&FromRelay::Left(crashed));
    let mut next = relay.join(1);
    assert!(next.id > crashed && next.found == [stays.id]);
    stays.send(crashed, b"discarded");
    stays.transfer(&mut next, 1);
}

#[test]
fn delivers_only_to_the_addressed_peer_in_the_same_room() {
    let relay = Relay::start("");
    let ([mut a, mut b, mut c], [mut x, mut y]) = (relay.room(1), relay.room(2));
    x.send(c.id, b"only the other room has this ID");
    x.transfer(&mut y, 1);
    let gone = y.id;
    drop(y);
    x.receives(&FromRelay::Left(gone));
    // Anything that leaked would arrive ahead of these.
    a.transfer(&mut b, 1);
    b.transfer(&mut c, 1);
    c.transfer(&mut a, 1);
}

#[test]
fn default_limits_carry_a_transfer_larger_than_the_queue_and_the_burst() {
    let relay = Relay::start("");
    let [mut a, mut b] = relay.room(1);
    a.transfer(&mut b, 100 << 20);
}

#[test]
fn refuses_invalid_messages_and_keeps_serving() {
    let relay = Relay::start("");
    let [mut a, mut b] = relay.room(1);
    for (message, refusal, words) in [
        (Message::text("hello"), Refusal::Malformed, "binary"),
        (Message::binary(vec![]), Refusal::Malformed, "length"),
        (Message::binary(vec![0, 2]), Refusal::Version, "version 1"),
        (Message::binary(ToRelay::Send(b.id, b"x").encode()), Refusal::Malformed, "first message"),
    ] {
        let mut peer = relay.connect(&[]);
        peer.socket.send(message).unwrap();
        peer.is_closed(refusal, words);
    }
    let mut twice = relay.join(2);
    twice.write(ToRelay::Join(RoomId([1; 32])));
    twice.is_closed(Refusal::Malformed, "only one room");
    a.transfer(&mut b, 1);
}
