//! Large messages on slow links.

use super::*;

/// Advances the clock. Each link in `answered` confirms a ping of the given age.
fn advance_time(bench: &mut Bench, time: Duration, answered: &[(u64, Duration)]) {
    bench.cx.now += time;
    for (link, ago) in answered {
        bench.cx.outbox.record_arrival(LinkId(*link), bench.cx.now.saturating_sub(*ago));
    }
    bench.registers.proposer(&mut bench.cx, &bench.electorate).retry_due();
    bench.settle();
}

const STEP: Duration = Duration::from_millis(100);

fn of_length(length: usize) -> Entry {
    Entry { value: Value::new(&"x".repeat(length)).unwrap(), ..entry(1) }
}

#[test]
fn a_long_value_is_sent_once_and_not_forwarded_first() {
    for (length, is_forwarded) in [(30_000, true), (40_000, false)] {
        let mut bench = Bench::new();
        bench.registers.submit(&bench.cx, &key_of(2), Origin::Own(CallId(1)), put(of_length(length)));
        bench.settle();
        let sent = bench.cx.free_outputs();
        let forwarded = sent.iter().any(|(_, message)| matches!(message, Message::Forward { .. }));
        let prepares = sent.iter().any(|(_, message)| matches!(message, Message::Prepare { .. }));
        assert_eq!((forwarded, prepares), (is_forwarded, !is_forwarded), "{length}");
    }
}

#[test]
fn a_large_message_is_resent_only_after_it_should_have_arrived() {
    let mut bench = Bench::new();
    advance_time(&mut bench, STEP, &[(2, Duration::ZERO), (3, Duration::ZERO)]);
    bench.cx.now += STEP;
    bench.registers.submit(&bench.cx, &key_of(1), Origin::Own(CallId(1)), put(of_length(50_000)));
    bench.settle();
    bench.cx.free_outputs();
    // Seat 2 answers pings at once, and seat 3 after a while.
    let mut again = [0, 0];
    for _ in 0..600 {
        advance_time(&mut bench, STEP, &[(2, Duration::ZERO), (3, Duration::from_secs(8))]);
        for (link, message) in bench.cx.free_outputs() {
            assert!(matches!(message, Message::Accept { .. }));
            again[link.0 as usize - 2] += 1;
        }
    }
    assert!(again[0] > 5 && (3..=again[0]).contains(&again[1]), "{again:?}");
}

#[test]
fn forwarding_a_large_value_to_a_paused_home_seat_times_out() {
    let mut bench = Bench::new();
    advance_time(&mut bench, STEP, &[(2, Duration::ZERO), (3, Duration::ZERO)]);
    bench.cx.now += STEP;
    bench.registers.submit(&bench.cx, &key_of(2), Origin::Own(CallId(1)), put(of_length(30_000)));
    bench.settle();
    let both_phases = (1..100).find(|_| {
        advance_time(&mut bench, STEP, &[(3, Duration::ZERO)]);
        bench.cx.free_outputs().iter().any(|(_, message)| matches!(message, Message::Prepare { .. }))
    });
    assert!(both_phases.is_some_and(|steps| steps > 20), "after {both_phases:?} steps");
}
