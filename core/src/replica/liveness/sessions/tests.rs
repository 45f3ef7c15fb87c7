//! Unit tests of heartbeats and suspension.

use super::*;
use crate::replica::registers::Registers;
use crate::rules::Rules;

fn seat(n: u8) -> Seat {
    Seat::new(n).unwrap()
}

fn of_three(epoch: u64) -> Terms {
    Terms { epoch: Epoch(epoch), quorum: 2, suspend_after: 500 }
}

fn states(cx: &mut Context) -> Vec<SessionState> {
    let outputs = std::iter::from_fn(|| cx.outbox.next());
    outputs
        .filter_map(|output| match output {
            Output::Session { state, .. } => Some(state),
            _ => None,
        })
        .collect()
}

#[test]
fn session_opens_on_quorum_and_suspension_counts_from_send_time() {
    let (mut cx, electorate) = (Context::for_tests(), Electorate::of_three());
    let registers = Registers::new("test".into(), 3);
    let mut sessions = Sessions::new(cx.settings.suspend_after);
    sessions.open(&mut cx, &electorate, registers.records(), CallId(1), None);
    let sent = cx.now;
    sessions.handle_ack(&mut cx, 1, seat(2), of_three(0));
    assert_eq!(states(&mut cx), [], "one seat is no quorum");
    cx.now += Duration::from_millis(100);
    sessions.handle_ack(&mut cx, 1, seat(3), of_three(0));
    assert!(matches!(states(&mut cx)[..], [SessionState { suspended: false, .. }]));

    cx.now = sent + Duration::from_millis(499);
    sessions.check_suspension(&mut cx);
    assert_eq!(states(&mut cx), []);
    cx.now = sent + Duration::from_millis(500);
    sessions.check_suspension(&mut cx);
    assert!(matches!(states(&mut cx)[..], [SessionState { suspended: true, suspensions: 1, .. }]));
}

/// Whether a session opens after seats 2 and 3 acknowledge with these terms.
fn opens(rules: Rules, terms: [Terms; 2]) -> bool {
    let (mut cx, electorate) = (Context::for_tests(), Electorate::of_three());
    cx.rules = rules;
    let registers = Registers::new("test".into(), 3);
    let mut sessions = Sessions::new(cx.settings.suspend_after);
    sessions.open(&mut cx, &electorate, registers.records(), CallId(1), None);
    for (n, terms) in [2, 3].into_iter().zip(terms) {
        sessions.handle_ack(&mut cx, 1, seat(n), terms);
    }
    !sessions.suspended
}

#[test]
fn acks_from_different_epochs_form_no_quorum() {
    let two_epochs = [of_three(0), of_three(1)];
    assert!(!opens(Rules::default(), two_epochs));
    #[cfg(feature = "broken-rules")]
    assert!(opens(Rules::without(crate::rules::Rule::HeartbeatsOfOneRoster), two_epochs));
}

#[test]
fn quorum_size_comes_from_the_acks() {
    assert!(opens(Rules::default(), [of_three(1); 2]));
    // The cluster has grown to five seats, which this node does not know yet.
    assert!(!opens(Rules::default(), [Terms { quorum: 3, ..of_three(1) }; 2]));
}

#[test]
fn a_session_opens_at_once_for_a_minute_after_the_last() {
    let (mut cx, electorate) = (Context::for_tests(), Electorate::of_three());
    let registers = Registers::new("test".into(), 3);
    let mut sessions = Sessions::new(cx.settings.suspend_after);
    let mut opens_at_once_after = |seconds: u64| {
        for _ in 0..seconds * 10 {
            cx.now += Duration::from_millis(100);
            sessions.check_suspension(&mut cx);
            sessions.heartbeat_due(&mut cx, &electorate);
            [2, 3]
                .into_iter()
                .for_each(|n| sessions.handle_ack(&mut cx, sessions.count, seat(n), of_three(0)));
        }
        states(&mut cx);
        sessions.open(&mut cx, &electorate, registers.records(), CallId(seconds), None);
        let is_open = states(&mut cx).len() == 1;
        sessions.close(&mut cx, sessions.next - 1);
        is_open
    };
    assert_eq!([0, 59, 61].map(&mut opens_at_once_after), [false, true, false]);
}

/// A tab sends no heartbeats while its page computes or shows a dialog.
#[test]
fn an_owner_may_be_busy_for_a_minute_at_any_time() {
    let (mut cx, electorate) = (Context::for_tests(), Electorate::of_three());
    let suspend_after = Duration::from_secs(75);
    let terms = Terms { suspend_after: 75_000, ..of_three(0) };
    let mut sessions = Sessions::new(suspend_after);
    sessions.open(&mut cx, &electorate, Registers::new("test".into(), 3).records(), CallId(1), None);
    for _ in 0..100 {
        [2, 3].into_iter().for_each(|n| sessions.handle_ack(&mut cx, sessions.count, seat(n), terms));
        let next = cx.timers.next().unwrap();
        let answered_until = sessions.answered_until().unwrap();
        assert!(answered_until >= next + Duration::from_secs(60), "it is busy just before {next:?}");
        cx.now = next;
        sessions.heartbeat_due(&mut cx, &electorate);
    }
}

#[test]
fn a_closed_session_leaves_no_timer_behind() {
    let (mut cx, electorate) = (Context::for_tests(), Electorate::of_three());
    let registers = Registers::new("test".into(), 3);
    let mut sessions = Sessions::new(cx.settings.suspend_after);
    sessions.open(&mut cx, &electorate, registers.records(), CallId(1), Some(Duration::MAX));
    assert!(cx.timers.next().is_some());
    sessions.cancel(&mut cx, CallId(1));
    cx.now += Duration::from_secs(60);
    assert_eq!(cx.timers.take_due(cx.now), Some(Timer::Heartbeat));
    sessions.heartbeat_due(&mut cx, &electorate);
    assert_eq!(cx.timers.next(), None);
    assert!(cx.events.iter().any(|event| matches!(event, Event::SessionClosed(_))));
}

#[test]
fn acknowledgements_that_are_always_late_reach_the_warning() {
    let (mut cx, electorate) = (Context::for_tests(), Electorate::of_three());
    // The default times would be extended.
    cx.settings.session_grace *= 2;
    let mut sessions = Sessions::new(cx.settings.suspend_after);
    sessions.open(&mut cx, &electorate, Registers::new("test".into(), 3).records(), CallId(1), None);
    for number in 1..=WARN_AFTER {
        cx.now += Duration::from_secs(1);
        sessions.heartbeat_due(&mut cx, &electorate);
        sessions.handle_ack(&mut cx, number.into(), seat(2), of_three(0));
    }
    assert_eq!(sessions.late_acks, WARN_AFTER);
    for from in [2, 3] {
        sessions.handle_ack(&mut cx, sessions.count, seat(from), of_three(0));
    }
    assert_eq!(sessions.late_acks, 0);
}
