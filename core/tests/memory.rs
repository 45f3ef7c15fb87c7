//! How much memory nodes take: for stored keys, for calls that are over, and for frames of many short messages.
#![cfg(not(target_family = "wasm"))] // it counts what the allocator gives
#![allow(clippy::unwrap_used)] // a test that cannot go on has failed

use std::sync::Mutex;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv_core::replica::{Input, Output, Replica};
use paxoskv_core::wire::{Message, Op, Outcome, write_frame};
use paxoskv_core::{
    CallId, Entry, Error, Incarnation, Key, KeyVersion, Lease, Moment, NodeId, Opening, RequestId, Seat,
    SessionId, Settings, SwapId, Value,
};
use paxoskv_support::stepped::{Loaded, Setup, UNRECORDED, World, get, hello, key, put};
use paxoskv_support::virtual_time;
use peak_alloc::PeakAlloc;

#[global_allocator]
static ALLOCATOR: PeakAlloc = PeakAlloc;

/// The allocator counts for the whole process, so these tests run one after the other.
static ALONE: Mutex<()> = Mutex::new(());

const OBSERVER: u8 = 4;

/// Calls of each kind.
const CALLS: u64 = 25_000;

/// Longer than any test, and any process.
const TIMEOUT: Duration = Duration::from_secs(1_000 * 24 * 3600);

/// Makes many calls of a node, and checks that nothing is left of them.
fn nothing_is_left(world: &mut World, at: u8, is_cancelled: bool) {
    let get = get(&key("key"));
    let mut next = UNRECORDED;
    let mut calls = |world: &mut World, count: u64| {
        for n in next..next + count {
            world.call_unrecorded(at, CallId(n), get.clone(), TIMEOUT);
            if is_cancelled {
                world.cancel(at, CallId(n));
            }
        }
        next += count;
        (ALLOCATOR.current_usage(), world.wake_at(at))
    };
    let (before, wake_at) = calls(world, 1_000);
    let (after, wakes_at) = calls(world, CALLS);
    let growth = after.saturating_sub(before);
    assert!(
        growth < 256 << 10,
        "{CALLS} calls of node {at} (cancelled: {is_cancelled}) leave {growth} bytes"
    );
    assert_eq!(wake_at, wakes_at);
}

#[test]
fn calls_that_are_over_leave_nothing_of_their_timeouts() {
    let _alone = ALONE.lock();
    let mut world = World::new();
    world.start(OBSERVER);
    world.link_all(&[1, 2, 3, OBSERVER]);
    assert_eq!(world.put_number(1, "key", 1), Some((1, true)));
    for at in [1, OBSERVER] {
        world.arrives = None;
        nothing_is_left(&mut world, at, false);
        // The seat that is asked has no quorum, so that the call is pending when it is cancelled.
        world.arrives =
            Some(|_, _, message| !matches!(message, Message::ReadReply { .. } | Message::Promise { .. }));
        nothing_is_left(&mut world, at, true);
    }
}

/// Values of 10 kB are put and erased, each under a name of its own. Seats keep the names alone.
#[test]
fn an_erased_value_takes_no_memory() {
    let _alone = ALONE.lock();
    let mut world = World::new();
    world.link_all(&[1, 2, 3]);
    let value = "x".repeat(10_000);
    let mut calls = UNRECORDED..;
    let mut call = |world: &mut World, op| {
        let call = CallId(calls.next().unwrap());
        world.call_unrecorded(1, call, op, TIMEOUT);
    };
    let mut names = |world: &mut World, names: std::ops::Range<u128>| {
        for n in names {
            let lease = Lease::Latch { nonce: n.to_be_bytes() };
            call(world, put(&key(&format!("name {n}")), &value, vec![lease.clone()]));
            call(world, Op::End { lease });
        }
        world.pass(2);
        ALLOCATOR.current_usage()
    };
    let before = names(&mut world, 0..100);
    let growth = names(&mut world, 100..1_100).saturating_sub(before) / 3_000;
    assert!(growth < 1_000, "{growth} bytes are left of a name");
}

/// The seat holds each value in its reply to its own read, and in a row that only a batch would free.
#[test]
fn a_seat_with_a_hung_disk_stays_bounded_and_recovers() {
    let _alone = ALONE.lock();
    let mut world = World::new();
    world.hung_disks = vec![3];
    // Catching up would tell the seat that a key's generation is over, and free its value.
    world.arrives = Some(|_, _, message| !matches!(message, Message::Stale { .. }));
    let (before, value) = (ALLOCATOR.current_usage(), "x".repeat(250_000));
    let mut calls = (UNRECORDED..).map(CallId);
    for (is_one_key, count, limit) in [(true, 100, 8 << 20), (false, 240, 42 << 20)] {
        for n in 0..count {
            let lease = Lease::Latch { nonce: u128::to_be_bytes(count * 10 + n) };
            let id = key(&format!("name {}", if is_one_key { 0 } else { n }));
            for op in [put(&id, &value, vec![lease.clone()]), get(&id), Op::End { lease }] {
                world.call_unrecorded(3, calls.next().unwrap(), op, Duration::from_secs(1));
            }
            world.pass_milliseconds(80);
        }
        let growth = ALLOCATOR.current_usage().saturating_sub(before);
        assert!(growth < limit, "{growth} bytes after {count} values");
        let call = world.call(3, put(&key(&format!("probe {count}")), "value", vec![]), None);
        world.pass(1);
        assert_eq!(world.has_value(call), is_one_key);
    }
    (world.hung_disks, world.arrives) = (Vec::new(), None);
    world.pass(1);
    world.kill(2);
    assert_eq!(world.put_number(3, "after", 1), Some((1, true)));
}

/// Each client greets all nodes, swaps in a lane of its own, uses a TTL session and leaves. Disks count as memory here.
#[test]
fn short_lived_clients_leave_no_memory_at_seats_or_spares() {
    // Each node's index doubles once, at a time that its random seed decides. A long first half covers that.
    const CLIENTS: u64 = 4_000;
    const CLIENT: u8 = 9;
    let _alone = ALONE.lock();
    let mut world = World::with(Settings { keep_names_for: Duration::from_secs(1), ..Settings::default() });
    world.start_spare(4);
    world.link_all(&[1, 2, 3, 4]);
    let mut calls = (UNRECORDED..).map(CallId);
    let mut call = |world: &mut World, op| world.call_unrecorded(1, calls.next().unwrap(), op, TIMEOUT);
    let create = |id, entry| Op::Put { id, entry, within: None, turn: None };
    let session = |n| SessionId { incarnation: Incarnation { node: NodeId([1; 16]), boot: 0 }, n };
    let erasable = Entry { leases: vec![Lease::own_latch(Entry::of_end().request)], ..Entry::of_end() };
    call(&mut world, create(key("key"), erasable.into_mutable()));
    let usage = [0..CLIENTS, CLIENTS..2 * CLIENTS].map(|clients| {
        for n in clients {
            let Message::Hello { mut hello } = hello(CLIENT) else { unreachable!() };
            let name = u128::from(n + 1).to_le_bytes();
            (hello.node, hello.claim) = (NodeId(name), None);
            for node in 1..=4 {
                world.link(node, CLIENT);
                world.frame(
                    CLIENT,
                    node,
                    write_frame(&[Message::Hello { hello: hello.clone() }, Message::Goodbye {}]),
                );
            }
            let (expected, value) =
                (KeyVersion { revision: n, ..KeyVersion::default() }, Some(Entry::of_end().value));
            let request = SwapId::first(name).into();
            call(&mut world, Op::Swap { id: key("key"), expected, value, request, is_retry: false });
            let state = session(n).state_entry(Duration::from_secs(1), None, RequestId(name));
            call(&mut world, create(session(n).state_key(), state));
            world.pass_milliseconds(20);
        }
        world.pass(10);
        (world.closed, world.with_quorum, world.without_quorum) = Default::default();
        ALLOCATOR.current_usage()
    });
    assert_eq!(world.format(4), 8, "the spare has dropped no receipt");
    let growth = usage[1].saturating_sub(usage[0]) as u64;
    println!("{CLIENTS} clients leave {growth} bytes");
    assert!(growth < 8 * CLIENTS);
}

/// Handles the inputs with a disk that keeps nothing in memory. Returns the number of puts that won.
fn turn(seat: &mut Replica, now: Duration, mut inputs: Vec<Input>) -> u64 {
    let mut won = 0;
    while !inputs.is_empty() {
        inputs.drain(..).for_each(|input| seat.handle(Moment { steady: now, unix: now }, input));
        seat.end_turn();
        while let Some(output) = seat.next_output() {
            match output {
                Output::Persist(_) => inputs.push(Input::Persisted),
                Output::Reply { outcome: Outcome::Value { won: true, .. }, .. } => won += 1,
                _ => {}
            }
        }
    }
    won
}

/// The allocator's rounding is not counted. A large step means that a collection has moved all its items, during which
/// the seat answers nothing.
#[test]
fn a_million_keys_take_at_most_215_bytes_each_and_the_table_grows_in_small_steps() {
    const KEYS: u64 = 1_000_000;
    const PER_TURN: u64 = 100;
    let _alone = ALONE.lock();
    let (cluster, settings) = (Some("test".into()), Settings::default());
    let setup = Setup { cluster, cluster_size: Some(1), seat: Seat::new(1), settings, entropy: [1; 32] };
    let mut seat = Replica::new(setup, Loaded { opening: Opening(1), records: vec![] }).unwrap();
    turn(&mut seat, Duration::ZERO, vec![Input::Tick]);
    let value = "x".repeat(64);
    let call = |n: u64| {
        let id = key(&format!("{:016x}", n.wrapping_mul(0x9e37_79b9_7f4a_7c15)));
        Input::Call { call: CallId(n), op: put(&id, &value, vec![]), timeout: Some(TIMEOUT) }
    };
    let (empty, mut won, mut largest_step) = (ALLOCATOR.current_usage(), 0, 0);
    for n in 0..KEYS / PER_TURN {
        ALLOCATOR.reset_peak_usage();
        let before = ALLOCATOR.current_usage();
        let calls = (n * PER_TURN..(n + 1) * PER_TURN).map(call).collect();
        won += turn(&mut seat, Duration::from_millis(n), calls);
        largest_step = largest_step.max(ALLOCATOR.peak_usage().saturating_sub(before));
    }
    assert_eq!(won, KEYS);
    let per_key = (ALLOCATOR.current_usage() - empty) as u64 / KEYS;
    println!("{per_key} bytes per key, and at most {largest_step} bytes in one step");
    assert!(per_key <= 215);
    assert!(largest_step < 2 << 20);
}

/// How many bytes more than before are allocated at most while a frame of a greeted peer is handled.
fn most_while_handling(frame: Vec<u8>) -> usize {
    let mut world = World::default();
    world.start(1);
    world.link(1, 2);
    world.frame(2, 1, write_frame(&[hello(2)]));
    assert!(world.are_linked(1, 2));
    ALLOCATOR.reset_peak_usage();
    let before = ALLOCATOR.current_usage();
    world.frame(2, 1, frame);
    ALLOCATOR.peak_usage().saturating_sub(before)
}

/// A frame of so many bytes, in which one message is repeated.
fn repeated(message: &[u8], len: usize) -> Vec<u8> {
    let count = (len - 5) / message.len();
    let mut frame = vec![0x9a];
    frame.extend(u32::try_from(count).unwrap().to_be_bytes());
    frame.extend(message.repeat(count));
    frame
}

/// A message of two bytes takes a hundred times as many in memory, so a frame's messages are never there all at once.
#[test]
fn a_frame_of_short_messages_takes_no_more_memory_than_its_bytes() {
    let _alone = ALONE.lock();
    let (goodbye, pong) = (&[0x81, 0x02][..], &[0x82, 0x04, 0x00][..]);
    for message in [goodbye, pong] {
        let most = most_while_handling(repeated(message, 4 << 20));
        assert!(most < 2 << 20, "{message:02x?}: {most} bytes");
    }
}

#[test]
fn dropped_futures_leave_no_wakers() {
    const POLLS: usize = 100_000;
    let _alone = ALONE.lock();
    let mut world = virtual_time::World::new();
    let cluster = world.slow(Duration::from_millis(50));
    let lock = world.run(cluster.lock("a")).unwrap();
    let before = ALLOCATOR.current_usage();
    for _ in 0..POLLS {
        assert!(lock.lost().now_or_never().is_none());
        let mut changes = cluster.statuses();
        assert!(changes.next().now_or_never().is_some());
        assert!(changes.next().now_or_never().is_none());
    }
    let growth = ALLOCATOR.current_usage().saturating_sub(before);
    assert!(growth < POLLS, "{POLLS} polls leave {growth} bytes");
}

#[test]
fn a_huge_key_or_value_is_refused_without_a_copy() {
    let _alone = ALONE.lock();
    let part = "x".repeat(1 << 20);
    let huge = vec![part.as_str(); 1_000];
    ALLOCATOR.reset_peak_usage();
    let before = ALLOCATOR.current_usage();
    for error in [Key::new(&huge).unwrap_err(), Value::new(&huge).unwrap_err()] {
        assert!(matches!(error, Error::TooLarge { size: 1_048_581_003, .. }), "{error}");
    }
    let most = ALLOCATOR.peak_usage().saturating_sub(before);
    assert!(most < 128 << 20, "{most} bytes");
}
