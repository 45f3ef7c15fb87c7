//! The end registers that an attempt waits for.

use super::*;

fn leased(n: u8) -> Entry {
    Entry { leases: vec![Lease::own_latch(RequestId([n; 16]))], ..entry(n) }
}

/// Answers the pending read from seat 2: `entry` is chosen and in force.
fn answer_read(bench: &mut Bench, entry: &Entry) {
    let read = bench.cx.take_sent().into_iter().find_map(|(_, message)| match message {
        Message::Read { query, .. } => Some(query),
        _ => None,
    });
    let state = AcceptorState::Learned { entry: entry.clone() };
    bench.receive(2, Message::ReadReply { query: read.unwrap(), state, ended: vec![] });
}

/// Each put arrives during the read for the one before, so the attempt never ends.
#[test]
fn losing_puts_leave_no_records_while_the_key_stays_busy() {
    let mut bench = Bench::new();
    let (id, held) = (key_of(1), leased(1));
    let slot = bench.registers.table.records.open(&id);
    bench.registers.learner(&mut bench.cx).learn(slot, Generation(0), held.clone());
    for n in 2..200 {
        bench.registers.submit(&bench.cx, &id, Origin::Own(CallId(n.into())), put(leased(n)));
        bench.settle();
        if n > 2 {
            answer_read(&mut bench, &held);
            let lost = Outcome::Value { entry: held.clone(), generation: Generation(0), won: false };
            assert_eq!(bench.cx.take_answers(), [(Origin::Own(CallId(u64::from(n) - 1)), lost)]);
        }
        let records = bench.registers.records().capacity();
        assert!(records <= 5, "{records} records after put {n}");
    }
}
