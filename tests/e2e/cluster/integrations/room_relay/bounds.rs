//! Each limit refuses with its option's name, and spares the other peers.

use paxoskv_harness::http::ask;
use paxoskv_links::room::{FromRelay, MAX_PAYLOAD, PeerId, Refusal, ToRelay};
use tokio_tungstenite::tungstenite::Message;

use super::harness::{FULL, Peer, Relay, assert_refused, tcp};

#[test]
fn limits_rooms_and_frees_empty_ones() {
    let relay = Relay::start("--max-rooms 2");
    let (_first, second) = (relay.join(1), relay.join(2));
    assert_refused(relay.try_join(3), Refusal::TooManyRooms, "--max-rooms is 2");
    relay.join(1);
    drop(second);
    relay.join_when_free(3);
}

#[test]
fn limits_peers_and_connections_until_one_leaves() {
    for (option, refusal) in [
        ("--max-peers", Refusal::RoomFull),
        ("--max-connections", Refusal::TooManyConnections),
        ("--max-per-address", Refusal::TooManyConnections),
    ] {
        let relay = Relay::start(&format!("{option} 2"));
        let [mut a, mut b] = relay.room(1);
        assert_refused(relay.try_join(1), refusal, &format!("{option} is 2"));
        assert_eq!(relay.try_join(2).is_ok(), refusal == Refusal::RoomFull);
        relay.process.logs(option);
        assert_eq!(ask(&relay.at, "GET /healthz", &[], b"").status, 200);
        a.transfer(&mut b, 1);
        drop(b);
        relay.join_when_free(1);
    }
}

#[test]
fn a_full_room_has_a_limited_reserve_for_spares_and_seats() {
    let (relay, mut peers) = (Relay::start("--max-peers 2"), Vec::new());
    for (query, places) in
        [("paxoskv-role=other", 2), ("a=b&paxoskv-role=seat", 12), ("paxoskv-role=spare", 8)]
    {
        let join = || Peer::over(tcp(&relay.at), &format!("{}?{query}", relay.url), &[]).join(1);
        peers.extend((0..places).map(|_| join().unwrap()));
        assert_refused(join(), Refusal::RoomFull, "--max-peers is 2");
    }
}

#[test]
fn refuses_clearly_at_the_open_file_limit() {
    let relay = Relay::start_by(&["sh", "-c", "ulimit -n 128 && exec \"$0\" \"$@\""], "");
    relay.process.logs("lowers --max-connections to 96");
    // The last of these are refused, and never close their sockets.
    let _held: Vec<_> = (0..160).map(|_| relay.connect(&[])).collect();
    assert_refused(relay.try_join(1), Refusal::TooManyConnections, "--max-connections is 96");
}

#[test]
fn believes_forwarded_addresses_only_from_trusted_proxies() {
    let join = |relay: &Relay, hops| relay.connect(&[("x-forwarded-for", hops)]).join(1);
    let direct = Relay::start("--max-per-address 1");
    let _first = join(&direct, "192.0.2.1").unwrap();
    assert_refused(join(&direct, "192.0.2.2"), Refusal::TooManyConnections, "this address");

    let proxied = Relay::start("--max-per-address 1 --trusted-proxy 127.0.0.1,10.0.0.0/8");
    let _distinct = ["192.0.2.1", "192.0.2.2", "2001:db8::1", "2001:db8:0:1::1", "invalid"]
        .map(|hops| join(&proxied, hops).unwrap());
    for same in
        ["192.0.2.9, 192.0.2.1", "192.0.2.1:80, 10.1.1.1", "::ffff:192.0.2.1", "2001:db8::2", "192.0.2.9, x"]
    {
        assert_refused(join(&proxied, same), Refusal::TooManyConnections, "this address");
    }
}

#[test]
fn logs_each_of_two_limits_that_share_a_close_code() {
    let relay = Relay::start("--max-per-address 1 --max-connections 2 --trusted-proxy ::ffff:127.0.0.1");
    let join = |client| relay.connect(&[("x-forwarded-for", client)]).join(1);
    let _peers = ["192.0.2.1", "192.0.2.1", "192.0.2.2", "192.0.2.3"].map(join);
    relay.process.logs("--max-per-address is 1");
    relay.process.logs("--max-connections is 2");
}

#[test]
fn limits_the_join_rate() {
    let relay = Relay::start("--max-join-rate 1");
    let refused = (0..100).map(|room| relay.try_join(room)).find(Result::is_err);
    assert_refused(refused.unwrap(), Refusal::TooFast, "--max-join-rate is 1");
    relay.join_when_free(1);
}

#[test]
fn limits_the_message_size() {
    for (options, limit, excess) in [("", MAX_PAYLOAD, 1), ("--max-message 512KiB", 512 << 10, 8 << 20)] {
        let relay = Relay::start(options);
        let [mut a, mut b] = relay.room(1);
        a.send(b.id, &vec![1; limit]);
        b.receives(&FromRelay::Received(a.id, &vec![1; limit]));
        a.send(b.id, &vec![1; limit + excess]);
        a.is_closed(Refusal::TooBig, &format!("--max-message is {limit}"));
        b.receives(&FromRelay::Left(a.id));
    }
}

#[test]
fn limits_the_message_rate_including_control_frames() {
    let relay = Relay::start("--max-message-rate 10");
    let [mut a, mut b] = relay.room(1);
    for message in [Message::binary(ToRelay::Pong.encode()), Message::Pong(vec![].into())] {
        let mut fast = relay.join(2);
        (0..1000).for_each(|_| fast.socket.send(message.clone()).unwrap());
        fast.is_closed(Refusal::TooFast, "--max-message-rate is 10");
    }
    a.transfer(&mut b, 1);
}

#[test]
fn slows_a_peer_to_the_byte_rate_without_loss() {
    let relay = Relay::start("--max-byte-rate 64KiB --max-message 512KiB");
    let [mut a, mut b] = relay.room(1);
    // One message that exceeds the burst, however slow this machine is.
    let payload = vec![1; 6 * MAX_PAYLOAD];
    a.send(b.id, &payload);
    relay.process.logs("--max-byte-rate");
    b.receives(&FromRelay::Received(a.id, &payload));
}

#[test]
fn the_byte_rate_delays_reading() {
    // Unless the relay spreads them out to four a second, 32 full messages exceed this message rate.
    let relay = Relay::start("--max-byte-rate 256KiB --max-message-rate 5");
    let [mut a, mut b] = relay.room(1);
    a.transfer(&mut b, 32 * MAX_PAYLOAD);
}

/// Sends to `deaf` until it is removed. Each message is followed by one that `witness` must receive.
fn overflow(sender: &mut Peer, deaf: PeerId, witness: &mut Peer) {
    let echo = FromRelay::Received(sender.id, b"not stalled");
    let left = (0..1000).find_map(|_| {
        sender.send(deaf, &FULL);
        sender.send(witness.id, b"not stalled");
        Some(witness.next().unwrap()).filter(|message| *message != echo.encode())
    });
    assert_eq!(left.expect("the reader is removed"), FromRelay::Left(deaf).encode());
    witness.receives(&echo);
}

#[test]
fn removes_a_slow_reader_without_stalling_the_others() {
    for (option, other) in [("--max-queue", "--max-total-queue"), ("--max-total-queue", "--max-queue")] {
        let relay = Relay::start(&format!("{option} 1MiB {other} 1GiB"));
        let [mut sender, mut deaf, mut witness] = relay.room(1);
        overflow(&mut sender, deaf.id, &mut witness);
        deaf.is_closed(Refusal::TooSlow, &format!("{option} is 1048576"));
        sender.transfer(&mut witness, 4 << 20);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn readers_that_never_read_do_not_grow_memory() {
    let relay = Relay::start("--max-total-queue 4MiB");
    let before = relay.process.memory("VmHWM");
    // Each stays below --max-queue. Together they are sent 140 MiB.
    let _deaf = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].map(|room| {
        let [mut sender, deaf] = relay.room(room);
        (0..(14 << 20) / MAX_PAYLOAD).for_each(|_| sender.send(deaf.id, &FULL));
        (sender, deaf)
    });
    let grown = relay.process.memory("VmHWM").saturating_sub(before);
    assert!(grown < 40 << 10, "grew by {grown} KiB");
}

#[test]
fn removes_silent_peers_and_keeps_those_that_answer_pings() {
    let relay = Relay::start("--idle-timeout 4s");
    let [mut alive, mut dead] = relay.room(1);
    let mut never_joins = relay.connect(&[]);
    alive.receives(&FromRelay::Left(dead.id));
    dead.is_closed(Refusal::Silent, "--idle-timeout");
    never_joins.is_closed(Refusal::Silent, "--idle-timeout");
    assert_eq!(relay.join(1).found, [alive.id]);
}

#[test]
fn restricts_origins_only_on_request() {
    let join = |relay: &Relay, origin| relay.connect(&[("origin", origin)]).join(1);
    assert!(join(&Relay::start(""), "https://other.example").is_ok());
    let relay = Relay::start("--allow-origin https://app.example");
    assert!(join(&relay, "https://app.example").is_ok());
    for origin in ["https://other.example", "http://app.example", "null"] {
        assert_refused(join(&relay, origin), Refusal::Origin, "--allow-origin");
    }
}
