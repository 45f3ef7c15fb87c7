//! Puts that wait in turn.

use super::*;

/// A put with a lease of its own that waits for its turn, and how it is called here.
fn waiting(n: u8) -> (Origin, Entry, Goal) {
    let entry = Entry { leases: vec![Lease::own_latch(RequestId([n; 16]))], ..entry(n) };
    (Origin::Own(CallId(n.into())), entry.clone(), Goal::Put { entry, within: None, turn: Some(Turn::Last) })
}

/// Another seat answers the reads that are under way: this entry was chosen, and is in force. Returns how many leases each
/// read has named.
fn in_force(bench: &mut Bench, entry: &Entry) -> Vec<usize> {
    let mut named = Vec::new();
    for (link, message) in bench.cx.take_sent() {
        let Message::Read { query, asked, .. } = message else { continue };
        if link.0 == 2 {
            named.push(asked.len());
            let state = AcceptorState::Learned { entry: entry.clone() };
            bench.say(2, Message::ReadReply { query, state, ended: vec![] });
        }
    }
    bench.settle();
    named
}

/// Several puts wait at a key that is held: all that come later queue behind the first.
fn queue_of(bench: &mut Bench, id: &KeyId, held: &Entry, pending: std::ops::Range<u8>) {
    let slot = bench.registers.table.records.open(id);
    bench.registers.learner(&mut bench.cx).learn(slot, Generation(0), held.clone());
    for n in pending {
        let (origin, _, goal) = waiting(n);
        bench.registers.submit(&bench.cx, id, origin, goal);
        bench.settle();
        for named in in_force(bench, held) {
            assert!(named <= 3, "{n} has had {named} leases asked about");
        }
    }
}

/// The holder's lease ends: it is the turn of another, which is granted the key in this generation.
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
        bench.say(from, Message::Accepted { query, flagged: false });
    }
    let won = Outcome::Value { entry: entry.clone(), generation: Generation(generation), won: true };
    assert_eq!(bench.cx.take_answers(), [(origin, won)]);
    in_force(bench, &entry);
}

#[test]
fn those_who_wait_for_a_lock_get_it_in_turn_and_one_more_asks_no_more() {
    let mut bench = Bench::new();
    let (id, held) = (key_of(1), waiting(1).1);
    queue_of(&mut bench, &id, &held, 2..100);
    // One of them does not wait any more, and the lease of another has ended.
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
fn who_goes_first_is_the_next_and_nobody_loses_a_turn() {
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
fn those_who_queue_are_told_what_concerns_them() {
    // What can never end is there, so nobody's turn will come.
    let mut bench = Bench::new();
    let (id, held) = (key_of(1), waiting(1).1);
    queue_of(&mut bench, &id, &held, 2..9);
    let slot = bench.registers.table.records.open(&id);
    bench.registers.learner(&mut bench.cx).learn(slot, Generation(1), entry(50));
    bench.settle();
    in_force(&mut bench, &entry(50));
    assert_eq!(bench.cx.take_answers().len(), 7);

    // Another seat was asked for the same, and has put it: it is held, and its holder would wait for itself.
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

/// A node ends while it waits for a lock that somebody waits for all the time. Nobody decides the end of its session, since
/// no key was ever bound to that.
#[test]
fn nothing_is_left_of_those_who_have_waited_in_vain() {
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
        bench.registers.attempts.get(slot).unwrap().ends.len(),
        3,
        "those of the holder and of two that wait"
    );
    assert!(bench.registers.records().capacity() <= before + 1);
}
