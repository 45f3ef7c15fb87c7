//! Expiry of a session with a TTL of 4 s.

use std::time::Duration;

use paxoskv_core::codec::Hex;
use paxoskv_core::paxos::QueryId;
use paxoskv_core::wire::{Message, Op, Outcome, TtlTimer, write_frame};
use paxoskv_core::{Entry, Incarnation, NodeId, Opening, RequestId, Roster, Rule, Rules, SessionId};

use super::{SwapSteps, sent_by, version};
use crate::rules::{holds, needs};
use paxoskv_support::stepped::{World, get};

const SESSION: SessionId =
    SessionId { incarnation: Incarnation { node: NodeId([9; 16]), boot: SessionId::TTL_BOOT }, n: 0 };

fn state() -> Entry {
    SESSION.state_entry(Duration::from_secs(4), None, RequestId([200; 16]))
}

fn with_session(world: World) -> World {
    let mut world = world.begin();
    assert!(world.wins(1, Op::Put { id: SESSION.state_key(), entry: state(), within: None, turn: None }));
    world
}

fn renewal() -> Op {
    let (id, value, request) = (SESSION.state_key(), Some(state().value), RequestId([1; 16]));
    Op::Swap { id, expected: version(0), value, request, is_retry: false }
}

/// Whether the session lasts this many more seconds. It must have ended two seconds later.
fn lasts(world: &mut World, seconds: u64) -> bool {
    let [before, after] = [seconds, 2].map(|seconds| {
        world.pass(seconds);
        let call = world.finish(1, get(&SESSION.state_key()));
        world.has_value(call)
    });
    assert!(!after, "it never expires");
    before
}

#[test]
fn a_session_needs_no_heartbeats() {
    needs!(TtlSessionsAreNotSuspected, |world| lasts(&mut with_session(world), 4));
}

#[test]
fn a_backup_has_a_change_of_ttl_that_only_a_dead_seat_had_learned() {
    // The state of a key's session has that session's nonce as its request ID.
    let nonce = RequestId(SESSION.incarnation.node.0);
    let state = |seconds| SESSION.state_entry(Duration::from_secs(seconds), None, nonce);
    let (mut world, id) = (World::default().begin(), SESSION.state_key());
    assert!(world.wins(1, Op::Put { id: id.clone(), entry: state(60), within: None, turn: None }));
    world.arrives = Some(|from, to, message| {
        from != 1 || to == 2 && matches!(message, Message::Prepare { .. } | Message::Accept { .. })
    });
    let (value, request) = (Some(state(600).value), RequestId([1; 16]));
    assert!(world.wins(1, Op::Swap { id, expected: version(0), value, request, is_retry: false }));
    world.kill(1);
    let backup = world.call(3, Op::Backup { number: None, after: None }, None);
    world.pass(5);
    let Some(Outcome::Backup { keys, .. }) = world.outcome(backup) else { panic!("no backup") };
    assert_eq!(keys[0].entry.as_ref().unwrap().value.cbor(), state(600).value.cbor());
}

#[test]
fn a_backup_misses_that_change_unless_its_drain_waits() {
    let rules = Rules::without(Rule::DrainsAwaitTtlChanges);
    assert!(rules.fail(a_backup_has_a_change_of_ttl_that_only_a_dead_seat_had_learned));
}

#[test]
fn a_renewal_adds_no_record() {
    needs!(RenewalsWithoutReceipts, |world| {
        let mut world = with_session(world);
        assert!(world.wins(1, renewal()));
        world.pass(1);
        world.stored(1, "$ended").is_none()
    });
}

#[test]
fn an_observer_accepts_a_renewal_from_a_seat_that_it_has_left() {
    let mut world = with_session(World::default());
    world.start(4);
    world.link_all(&[1, 2, 3, 4]);
    world.pass(1);
    world.arrives = Some(|_, _, message| !matches!(message, Message::Response { .. }));
    let (home, mut call) = (Roster::empty(3).home(&SESSION.state_key()).get(), None);
    let sent = sent_by(&mut world, home, |world| call = Some(world.call(4, renewal(), None)));
    let win = sent.into_iter().find(|message| matches!(message, Message::Response { .. }));
    let (call, win) = call.zip(win).unwrap();
    world.frame(home, 4, write_frame(&[Message::Isolated {}]));
    assert_eq!((world.hedged(), world.outcome(call)), (1, None));
    world.arrives = None;
    world.frame(home, 4, write_frame(&[win]));
    assert_eq!(world.revision_of(call), Some(1));
}

#[test]
fn a_seat_that_has_missed_a_renewal_does_not_end_the_session() {
    needs!(ExpireBySwap, |world| {
        let mut world = with_session(world);
        world.pass(2);
        world.arrives = Some(|_, to, _| to != 3);
        assert!(world.wins(1, renewal()));
        world.arrives = Some(|_, _, message| !matches!(message, Message::Pull { .. }));
        lasts(&mut world, 4)
    });
}

#[test]
fn an_outage_does_not_count_towards_the_ttl() {
    needs!(RestartTtlTimers, |world| {
        let mut world = with_session(world);
        [(1, 2), (1, 3), (2, 3)].into_iter().for_each(|(one, other)| world.unlink(one, other));
        world.pass(10);
        world.link_all(&[1, 2, 3]);
        lasts(&mut world, 4)
    });
}

/// A seat waits like this while its disk is full.
#[test]
fn stalled_disks_do_not_count_towards_the_ttl() {
    let mut world = World::new();
    let entry = SESSION.state_entry(Duration::from_secs(20), None, RequestId([200; 16]));
    assert!(world.wins(1, Op::Put { id: SESSION.state_key(), entry, within: None, turn: None }));
    world.hung_disks = vec![2, 3];
    world.call(1, get(&SESSION.state_key()), None);
    world.pass(40);
    world.hung_disks.clear();
    (2..=3).for_each(|seat| world.start(seat));
    world.link_all(&[1, 2, 3]);
    world.pass(10);
    assert!(world.wins(1, renewal()));
}

#[test]
fn a_session_survives_a_restart_of_all_seats() {
    let mut world = with_session(World::default());
    world.pass(3);
    (1..=3).for_each(|seat| world.start(seat));
    world.pass(10);
    world.link_all(&[1, 2, 3]);
    world.pass(1);
    assert!(world.wins(1, renewal()));
    assert!(lasts(&mut world, 4));
}

#[test]
fn ignores_a_peers_timer_of_another_revision() {
    needs!(TimersMatchRevisions, |world| {
        let mut world = with_session(world);
        assert!(world.wins(1, renewal()));
        let timers = vec![TtlTimer { session: SESSION, revision: 0, at: 0 }];
        world.frame(3, 1, write_frame(&[Message::Timers { clock: 0, timers }]));
        lasts(&mut world, 4)
    });
}

/// The stored form of a clock that reads 9,000 ms, and of a timer for revision 0 at 10,000 ms.
fn timer_records() -> [(Vec<u8>, Vec<u8>); 2] {
    let (node, bytes) = ("09".repeat(16), |hex: &str| Hex::decode(hex).unwrap());
    [
        (b"\x69ttl clock".to_vec(), bytes("192328")),
        (bytes(&format!("840050{node}0000")), bytes(&format!("83828250{node}000000192710"))),
    ]
}

fn restart_with_timer_records(world: &mut World) {
    world.pass_milliseconds(100);
    world.kill(1);
    world.disks.get_mut(&1).unwrap().extend(timer_records());
    world.start(1);
    world.link_all(&[1, 2, 3]);
}

#[test]
fn continues_a_stored_timer_and_then_removes_it() {
    let mut world = with_session(World::default());
    restart_with_timer_records(&mut world);
    assert!(lasts(&mut world, 0));
    world.pass(6);
    let [_, (timer, _)] = timer_records();
    assert!(world.disks.values().all(|disk| !disk.contains_key(&timer)));
}

/// An earlier release leaves such a record, because it ignores timers.
#[test]
fn ignores_a_stored_timer_of_another_revision() {
    needs!(TimersMatchRevisions, |world| {
        let mut world = with_session(world);
        assert!(world.wins(1, renewal()));
        restart_with_timer_records(&mut world);
        lasts(&mut world, 3)
    });
}

#[test]
fn an_observer_renews_within_a_second_whichever_seat_is_paused() {
    let pauses: [fn(u8, u8, &Message) -> bool; 3] =
        [|_, to, _| to != 1, |_, to, _| to != 2, |_, to, _| to != 3];
    for pause in pauses {
        let mut world = with_session(World::default());
        world.start(4);
        world.link_all(&[1, 2, 3, 4]);
        world.arrives = Some(pause);
        let call = world.call(4, renewal(), Some(1));
        world.pass(1);
        assert!(world.has_won(call));
    }
}

#[test]
fn a_session_is_renewed_in_every_step_of_a_pause() {
    holds(|world| {
        let mut world = with_session(world);
        let query = QueryId { opening: Opening(1), number: 1_000 };
        let pause = |step| Message::Pause { query, step };
        (0..).zip([pause(4), pause(2), Message::Bind { query, learned: 0 }]).all(|(revision, step)| {
            let frame = write_frame(&[step]);
            [(1, 2), (2, 3), (3, 1)].into_iter().for_each(|(from, to)| world.frame(from, to, frame.clone()));
            let (id, value, request) =
                (SESSION.state_key(), Some(state().value), RequestId([revision + 1; 16]));
            let read = world.call(1, get(&id), None);
            let expected = version(revision.into());
            let renewal = world.call(1, Op::Swap { id, expected, value, request, is_retry: false }, None);
            world.has_value(read) && world.has_won(renewal)
        })
    });
}
