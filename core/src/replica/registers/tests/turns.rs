//! Puts that wait in turn.

use super::*;

/// The origin, entry and goal of a waiting put with its own lease.
fn waiting(n: u8) -> (Origin, Entry, Goal) {
    let entry = Entry { leases: vec![Lease::own_latch(RequestId([n; 16]))], ..entry(n) };
    (Origin::Own(CallId(n.into())), entry.clone(), Goal::Put { entry, within: None, turn: Some(Turn::Last) })
}

/// Answers the pending reads from seat 2: `entry` is chosen and in force. Returns the number of leases that each read
/// named.
fn in_force(bench: &mut Bench, entry: &Entry) -> Vec<usize> {
    let mut named = Vec::new();
    for (link, message) in bench.cx.take_sent() {
        let Message::Read { query, asked, .. } = message else { continue };
        if link.0 == 2 {
            named.push(asked.len());
            let state = AcceptorState::Learned { entry: entry.clone() };
            bench.receive(2, Message::ReadReply { query, state, ended: vec![] });
        }
    }
    bench.settle();
    named
}

/// Queues several puts at a key that `held` occupies.
fn queue_of(bench: &mut Bench, id: &KeyId, held: &Entry, pending: std::ops::Range<u8>) {
    let slot = bench.registers.table.records.open(id);
    bench.registers.learner(&mut bench.cx).learn(slot, Generation(0), held.clone());
    for n in pending {
        let (origin, _, goal) = waiting(n);
        bench.registers.submit(&bench.cx, id, origin, goal);
        bench.settle();
        for named in in_force(bench, held) {
            assert!(named <= 3, "the read for put {n} named {named} leases");
        }
    }
}

/// Ends the holder's lease, and asserts that put `n` wins the key in `generation`.
#[track_caller]
fn passes_on(bench: &mut Bench, generation: u64, holder: &Entry, n: u8) {
    let end = bench.registers.table.records.open(&holder.leases[0].end());
    bench.registers.learner(&mut bench.cx).learn(end, Generation(0), Entry::of_end());
    bench.settle();
    let (origin, entry, _) = waiting(n);
    let sent = bench.cx.free_outputs();
    let accept = sent.iter().find_map(|(_, message)| match message {
        Message::Accept { query, entry: proposed, .. } if *proposed == entry => Some(*query),
        _ => None,
    });
    let Some(query) = accept else { panic!("it is {n}'s turn: {sent:?}") };
    for from in [2, 3] {
        bench.receive(from, Message::Accepted { query, flagged: false });
    }
    let won = Outcome::Value { entry: entry.clone(), generation: Generation(generation), won: true };
    assert_eq!(bench.cx.take_answers(), [(origin, won)]);
    in_force(bench, &entry);
}

#[test]
fn waiters_acquire_in_order_and_reads_do_not_grow_with_the_queue() {
    let mut bench = Bench::new();
    let (id, held) = (key_of(1), waiting(1).1);
    queue_of(&mut bench, &id, &held, 2..100);
    // One waiter cancels, and the lease of another ends.
    bench.registers.cancel(&id, waiting(3).0);
    for lease in waiting(4).1.leases {
        let end = bench.registers.table.records.open(&lease.end());
        bench.registers.learner(&mut bench.cx).learn(end, Generation(0), Entry::of_end());
    }
    bench.settle();
    let ended = Outcome::Failed { error: crate::types::Error::LeaseEnded };
    assert_eq!(bench.cx.take_answers(), [(waiting(4).0, ended)]);
    passes_on(&mut bench, 1, &held, 2);
    passes_on(&mut bench, 2, &waiting(2).1, 5);
    passes_on(&mut bench, 3, &waiting(5).1, 6);
}

#[test]
fn a_priority_put_goes_next_and_the_others_keep_their_order() {
    let mut bench = Bench::new();
    let (id, held) = (key_of(1), waiting(1).1);
    queue_of(&mut bench, &id, &held, 2..5);
    let (origin, entry, _) = waiting(9);
    let goal = Goal::Put { entry, within: None, turn: Some(Turn::First) };
    bench.registers.submit(&bench.cx, &id, origin, goal);
    bench.settle();
    in_force(&mut bench, &held);
    passes_on(&mut bench, 1, &held, 9);
    passes_on(&mut bench, 2, &waiting(9).1, 2);
    passes_on(&mut bench, 3, &waiting(2).1, 3);
}

#[test]
fn queued_puts_are_answered_when_a_decision_settles_them() {
    // A permanent entry is chosen, so no waiter can ever win.
    let mut bench = Bench::new();
    let (id, held) = (key_of(1), waiting(1).1);
    queue_of(&mut bench, &id, &held, 2..9);
    let slot = bench.registers.table.records.open(&id);
    bench.registers.learner(&mut bench.cx).learn(slot, Generation(1), entry(50));
    bench.settle();
    in_force(&mut bench, &entry(50));
    assert_eq!(bench.cx.take_answers().len(), 7);

    // A queued put wins through another seat. Unless it is answered, it waits for its own entry to end.
    let mut bench = Bench::new();
    queue_of(&mut bench, &id, &held, 2..9);
    let slot = bench.registers.table.records.open(&id);
    let (origin, entry, _) = waiting(5);
    bench.registers.learner(&mut bench.cx).learn(slot, Generation(1), entry.clone());
    bench.settle();
    in_force(&mut bench, &entry);
    let won = Outcome::Value { entry, generation: Generation(1), won: true };
    assert_eq!(bench.cx.take_answers(), [(origin, won)]);
}

/// A node stops while waiting for a lock that always has waiters. The end of its session is never decided, because no
/// key was ever attached to it.
#[test]
fn cancelled_waiters_leave_no_state() {
    let mut bench = Bench::new();
    let (id, held) = (key_of(1), waiting(1).1);
    queue_of(&mut bench, &id, &held, 2..4);
    let before = bench.registers.records().capacity();
    for n in 10..100 {
        let (origin, _, goal) = waiting(n);
        bench.registers.submit(&bench.cx, &id, origin, goal);
        bench.settle();
        in_force(&mut bench, &held);
        bench.registers.cancel(&id, origin);
        bench.settle();
    }
    let slot = bench.registers.records().find(&id).unwrap();
    assert_eq!(
        bench.registers.attempts.get(slot).unwrap().indexed.ends.len(),
        3,
        "those of the holder and of two that wait"
    );
    assert!(bench.registers.records().capacity() <= before + 1);
}
