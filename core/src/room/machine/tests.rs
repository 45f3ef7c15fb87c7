//! Cases that the simulation rarely reaches, or never, because it has no relay.

use super::*;
use crate::types::{SeatState, SeatStatus};

fn store(number: u8) -> StoreId {
    StoreId([number; 16])
}

/// The report of store `own` in a healthy room of three seats. The stores above 3 are standbys.
fn store_status(own: u8, stores: u8) -> StoreStatus {
    let entry = |seat: Seat| SeatStatus {
        seat,
        state: if seat.get() > 3 { SeatState::Waiting } else { SeatState::Connected },
        store: Some(store(seat.get())),
        since: Some(Epoch(1)),
        copied: Some(100),
    };
    let (cluster, seats) = (String::new(), Seat::all(stores).map(entry).collect());
    StoreStatus {
        status: Status { cluster, cluster_size: 3, quorum: true, epoch: Epoch(1), seats, observers: 0 },
        store: store(own),
        seat: Seat::new(own).unwrap(),
        is_removed: false,
        is_settled: true,
        has_copy: true,
        responsive: !(1 << own),
        leaving: Vec::new(),
        current_at: None,
        gathered: Gathered::default(),
    }
}

fn machine() -> Machine {
    Machine::new(Policy { replace_after: Some(500), shrink_after: Some(5_000), shrink: true, heartbeat: 500 })
}

/// Steps a leaving device once a second, from `start` on, until it does more than wait.
fn leave(
    machine: &mut Machine,
    start: Millis,
    online_at: Millis,
    own: Option<&StoreStatus>,
) -> (Millis, Decision) {
    let mut steps = (start..100_000).step_by(1_000).map(|now| {
        let host = Host { now, is_leaving: true, is_offline: now < online_at, ..Host::default() };
        (now, machine.step(host, own.cloned()))
    });
    steps.find(|(_, decision)| !matches!(decision, Decision::Ask | Decision::Act(Action::Wait(_)))).unwrap()
}

fn proposed((time, decision): (Millis, Decision)) -> (Millis, Vec<u8>) {
    let Decision::Decide { next: Some(next), .. } = decision else { panic!("no proposal at {time}") };
    (time, next.seats.iter().map(|of| of.store.0[0]).collect())
}

#[test]
fn a_spare_whose_seat_was_taken_stands_by_even_without_a_quorum() {
    let (mut machine, mut own) = (machine(), StoreStatus { store: store(9), ..store_status(3, 3) });
    own.status.quorum = false;
    assert!(matches!(machine.step(Host::default(), Some(own.clone())), Decision::Ask));
    machine.answered(Some(own.status.clone()));
    let decision = machine.step(Host::default(), Some(own));
    assert!(matches!(decision, Decision::Act(Action::Start(seat)) if seat.get() == 4));
}

#[test]
fn without_the_relay_a_room_shrinks_to_the_store_that_need_not_restart() {
    assert_eq!(proposed(leave(&mut machine(), 0, Millis::MAX, Some(&store_status(2, 4)))), (0, vec![1]));
}

#[test]
fn any_other_hand_over_waits_for_the_relay() {
    let own = store_status(1, 4);
    assert_eq!(proposed(leave(&mut machine(), 0, 8_000, Some(&own))), (8_000, vec![4, 2, 3]));
    let outcome = leave(&mut machine(), 0, Millis::MAX, Some(&own));
    assert!(matches!(outcome, (10_000, Decision::Act(Action::Finish))));
}

#[test]
fn a_standby_that_leaves_waits_to_learn_whether_it_was_seated() {
    let withdrawn = || {
        let mut machine = machine();
        assert!(matches!(
            leave(&mut machine, 0, 0, Some(&store_status(4, 4))),
            (0, Decision::Act(Action::Observe))
        ));
        assert!(machine.summary().holds_seat, "a full relay must admit it");
        machine
    };
    assert!(matches!(leave(&mut withdrawn(), 0, 0, None), (10_000, Decision::Act(Action::Finish))));

    let (mut released, mut status) = (withdrawn(), store_status(1, 3).status);
    released.answered(Some(status.clone()));
    assert!(matches!(leave(&mut released, 0, 0, None), (0, Decision::Decide { next: None, .. })));
    released.decided(Some(false));
    assert!(matches!(leave(&mut released, 1_000, 0, None), (1_000, Decision::Act(Action::Finish))));

    let mut seated = withdrawn();
    (status.epoch, status.seats[0].store) = (Epoch(2), Some(store(4)));
    seated.answered(Some(status));
    assert!(
        matches!(leave(&mut seated, 0, 0, None), (0, Decision::Act(Action::Start(seat))) if seat.get() == 1)
    );
}
