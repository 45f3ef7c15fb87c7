//! Histories that the checker must accept or reject.

use super::*;

/// Judges a history in which each entry has a latch of its number.
fn check(history: &[Operation]) -> Result<(), String> {
    let own = |operation: &Operation| match operation.kind {
        Kind::Put(entry) => Some((entry, vec![entry])),
        _ => None,
    };
    check_leased(history, &history.iter().filter_map(own).collect())
}

#[test]
fn a_lease_ends_for_all_its_keys_at_once() {
    let on = |key, operation: Operation| Operation { key, ..operation };
    let leases = Leases::from([(1, vec![9]), (2, vec![9])]);
    let history = |last| {
        [
            op(Kind::Put(1), 0, 1, Answer::Entry(1, 0)),
            on(1, op(Kind::Put(2), 2, 3, Answer::Entry(2, 0))),
            Operation { key: 0, kind: Kind::End(9), call: 0, returned: None },
            op(Kind::Get, 4, 5, Answer::Absent),
            on(1, op(Kind::Get, 6, 7, last)),
        ]
    };
    assert_eq!(check_leased(&history(Answer::Absent), &leases), Ok(()));
    assert!(check_leased(&history(Answer::Entry(2, 0)), &leases).is_err());
}

#[test]
fn an_entry_that_is_bound_to_an_ended_lease_is_not_put() {
    let leases = Leases::from([(1, vec![9])]);
    let end = op(Kind::End(9), 0, 1, Answer::Ended);
    let put = op(Kind::Put(1), 2, 3, Answer::Entry(1, 0));
    assert!(check_leased(&[put.clone(), end.clone()], &leases).is_err());
    let over = op(Kind::Over(1), 2, 3, Answer::Ended);
    let unplaced = Operation { returned: None, ..put };
    assert_eq!(check_leased(&[end, over.clone(), unplaced.clone()], &leases), Ok(()));
    assert!(check_leased(&[over, unplaced], &leases).is_err());
}

fn op(kind: Kind, call: u64, at: u64, answer: Answer) -> Operation {
    Operation { key: 0, kind, call, returned: Some((at, answer)) }
}

#[test]
fn overlapping_puts_may_take_either_order_but_one() {
    let one = op(Kind::Put(1), 0, 10, Answer::Entry(2, 0));
    let two = op(Kind::Put(2), 1, 9, Answer::Entry(2, 0));
    assert_eq!(check(&[one.clone(), two]), Ok(()));
    let other = op(Kind::Put(2), 1, 9, Answer::Entry(1, 0));
    assert!(check(&[one, other]).is_err());
}

#[test]
fn an_erase_may_be_all_that_is_seen_of_a_put() {
    let put = Operation { key: 0, kind: Kind::Put(1), call: 0, returned: None };
    let erase = op(Kind::Erase, 2, 3, Answer::Ended);
    let absent = op(Kind::Get, 4, 5, Answer::Absent);
    assert_eq!(super::check(&[put.clone(), erase.clone(), absent.clone()]), Ok(()));
    assert!(super::check(&[erase.clone(), absent.clone()]).is_err(), "there was nothing to erase");
    assert!(super::check(&[Operation { call: 4, ..put }, erase, absent]).is_err(), "it came too late");
}

#[test]
fn a_get_must_see_what_was_put_before_it() {
    let put = op(Kind::Put(1), 0, 1, Answer::Entry(1, 0));
    assert!(check(&[put.clone(), op(Kind::Get, 2, 3, Answer::Absent)]).is_err());
    assert_eq!(check(&[put, op(Kind::Get, 0, 3, Answer::Absent)]), Ok(()));
}

#[test]
fn a_value_that_was_seen_does_not_vanish() {
    let put = Operation { key: 0, kind: Kind::Put(1), call: 0, returned: None };
    let seen = op(Kind::Get, 1, 2, Answer::Entry(1, 0));
    let gone = op(Kind::Get, 3, 4, Answer::Absent);
    assert!(check(&[put.clone(), seen.clone(), gone.clone()]).is_err());
    assert_eq!(check(&[put.clone(), gone]), Ok(()));
    let end = Operation { key: 0, kind: Kind::End(1), call: 2, returned: None };
    assert_eq!(check(&[put, seen, end, op(Kind::Get, 3, 4, Answer::Absent)]), Ok(()));
}

#[test]
fn a_successor_has_a_higher_generation() {
    let history = |generation| {
        [
            op(Kind::Put(1), 0, 1, Answer::Entry(1, 3)),
            op(Kind::End(1), 2, 3, Answer::Ended),
            op(Kind::Put(2), 4, 5, Answer::Entry(2, generation)),
        ]
    };
    assert_eq!(check(&history(4)), Ok(()));
    assert!(check(&history(3)).is_err());
}

#[test]
fn erases_that_overlap_may_end_one_entry_together() {
    let put = op(Kind::Put(1), 0, 1, Answer::Entry(1, 0));
    let erase = |call, at, answer| op(Kind::Erase, call, at, answer);
    let both = [put.clone(), erase(2, 9, Answer::Ended), erase(3, 8, Answer::Ended)];
    assert_eq!(check(&both), Ok(()));
    let later = [put.clone(), erase(2, 3, Answer::Ended), erase(4, 5, Answer::Ended)];
    assert!(check(&later).is_err());
    assert!(check(&[put, erase(2, 3, Answer::Absent)]).is_err());
    assert!(check(&[erase(2, 3, Answer::Ended)]).is_err());
}

#[test]
fn a_put_without_an_answer_may_win_many_generations_later() {
    let unanswered = |kind, call| Operation { key: 0, kind, call, returned: None };
    let mut history = vec![unanswered(Kind::Put(100), 1)];
    for n in 0..60 {
        history.push(op(Kind::Put(n), 10 * n, 10 * n, Answer::Entry(n, n)));
        // Either may have ended it, so there are 2⁶⁰ orders.
        history.extend([unanswered(Kind::End(n), 10 * n + 2), unanswered(Kind::End(n), 10 * n + 3)]);
    }
    history.push(op(Kind::Get, 1000, 1001, Answer::Entry(100, 60)));
    assert_eq!(check(&history), Ok(()));
}

#[test]
fn what_was_ended_is_not_seen_again() {
    let history = [
        op(Kind::Put(1), 0, 1, Answer::Entry(1, 0)),
        op(Kind::End(1), 2, 3, Answer::Ended),
        op(Kind::Get, 4, 5, Answer::Entry(1, 0)),
    ];
    assert!(check(&history).is_err());
}

fn unanswered(kind: Kind, call: u64) -> Operation {
    Operation { key: 0, kind, call, returned: None }
}

fn swap(revision: u64, value: u64) -> Kind {
    Kind::Swap { generation: 0, revision, value: Some(value), skipped: 0 }
}

fn erase_if(revision: u64) -> Kind {
    Kind::Swap { generation: 0, revision, value: None, skipped: 0 }
}

fn found(value: u64, revision: u64) -> Answer {
    Answer::found(value, 0, revision)
}

/// Whether these operations are linearizable after entry 1 was put in generation 0.
fn can_follow_put(operations: &[Operation]) -> bool {
    check(&[&[op(Kind::Put(1), 0, 1, found(1, 0))], operations].concat()).is_ok()
}

#[test]
fn exactly_one_swap_of_a_version_wins() {
    let race = |one, two| can_follow_put(&[op(swap(0, 2), 2, 9, one), op(swap(0, 3), 2, 9, two)]);
    assert!(race(found(2, 1), found(2, 1)));
    assert!(race(found(3, 1), found(3, 1)));
    assert!(!race(found(2, 1), found(3, 1)), "both win");
    assert!(!race(found(2, 1), found(3, 2)), "one wins at another version");
    assert!(!race(found(1, 0), found(1, 0)), "both lose");
}

#[test]
fn a_swap_of_another_version_loses() {
    for kind in [swap(1, 2), Kind::Swap { generation: 1, revision: 0, value: Some(2), skipped: 0 }] {
        assert!(can_follow_put(&[op(kind, 2, 3, found(1, 0))]));
        for wrong in [found(2, 1), found(2, 2), Answer::found(2, 1, 1), Answer::Absent] {
            assert!(!can_follow_put(&[op(kind, 2, 3, wrong)]), "{wrong:?}");
        }
    }
}

#[test]
fn a_read_sees_neither_an_old_revision_nor_a_vacancy() {
    let read =
        |call, answer| can_follow_put(&[op(swap(0, 2), 2, 5, found(2, 1)), op(Kind::Get, call, 9, answer)]);
    assert!(read(3, found(1, 0)));
    assert!(read(6, found(2, 1)));
    assert!(!read(6, found(1, 0)));
    assert!(!read(3, Answer::Absent));
}

#[test]
fn a_swap_that_took_effect_does_not_report_a_loss() {
    let next = op(swap(1, 3), 3, 4, found(3, 2));
    assert!(can_follow_put(&[unanswered(swap(0, 2), 2), next.clone()]));
    assert!(can_follow_put(&[op(swap(0, 2), 2, 9, found(2, 1)), next.clone()]));
    assert!(!can_follow_put(&[op(swap(0, 2), 2, 9, found(3, 2)), next]));
}

#[test]
fn a_swap_does_not_revive_an_ended_entry() {
    let after_end =
        |answer| can_follow_put(&[op(Kind::End(1), 2, 3, Answer::Ended), op(swap(0, 2), 4, 5, answer)]);
    assert!(after_end(Answer::Absent));
    assert!(!after_end(found(2, 1)));
}

#[test]
fn a_lease_ends_every_revision() {
    let read = |answer| {
        let end = op(Kind::End(1), 4, 5, Answer::Ended);
        can_follow_put(&[op(swap(0, 2), 2, 3, found(2, 1)), end, op(Kind::Get, 6, 7, answer)])
    };
    assert!(read(Answer::Absent));
    assert!(!read(found(2, 1)));
}

#[test]
fn a_conditional_erase_wins_alone() {
    let race = |kind, answer| can_follow_put(&[op(erase_if(0), 2, 9, Answer::Ended), op(kind, 2, 9, answer)]);
    assert!(race(erase_if(0), Answer::Absent));
    assert!(race(erase_if(0), Answer::Lost));
    assert!(race(swap(0, 2), Answer::Absent));
    assert!(!race(erase_if(0), Answer::Ended));
    assert!(!race(swap(0, 2), found(2, 1)));
    assert!(!can_follow_put(&[op(erase_if(0), 2, 3, Answer::Lost)]), "it has no rival");
    assert!(!can_follow_put(&[op(erase_if(1), 2, 3, Answer::Ended)]), "there is no such version");
    assert!(!can_follow_put(&[op(erase_if(0), 2, 3, Answer::Ended), op(Kind::Get, 4, 5, found(1, 0))]));
}

#[test]
fn one_conditional_erase_may_win_after_a_lease_has_ended() {
    let (end, won) = (op(Kind::End(1), 2, 3, Answer::Ended), op(erase_if(0), 4, 5, Answer::Ended));
    assert!(can_follow_put(&[end.clone(), won.clone()]));
    assert!(!can_follow_put(&[end, won.clone(), won]));
}

#[test]
fn a_swap_may_be_all_that_is_seen_of_a_put() {
    let won = op(swap(0, 2), 2, 3, found(2, 1));
    assert_eq!(check(&[unanswered(Kind::Put(1), 0), won.clone()]), Ok(()));
    assert!(check(&[unanswered(Kind::Put(1), 4), won]).is_err());
}

#[test]
fn many_concurrent_losers_do_not_blow_up_the_search() {
    let mut history = vec![op(swap(0, 2), 2, 9, found(2, 1))];
    history.extend((3..100).map(|value| op(swap(0, value), 2, 9, found(2, 1))));
    assert!(can_follow_put(&history));
    history.push(op(Kind::Get, 10, 11, found(1, 0)));
    assert!(!can_follow_put(&history));
}

/// Any subset of the unanswered puts could come and go first, were it not for their generations.
#[test]
fn many_unanswered_puts_are_not_tried_in_every_combination() {
    let at = |call, kind, answer: Option<Answer>| Operation {
        key: 0,
        kind,
        call,
        returned: answer.map(|answer| (call + 1, answer)),
    };
    let mut history: Vec<Operation> =
        (1..=40).flat_map(|n| [Kind::Put(n), Kind::End(n)]).map(|kind| at(0, kind, None)).collect();
    history.extend([at(10, Kind::Get, Some(Answer::Entry(40, 0))), at(20, Kind::Erase, Some(Answer::Ended))]);
    assert_eq!(check_leased(&history, &(1..=40).map(|n| (n, vec![n])).collect()), Ok(()));
}

#[test]
fn sets_that_share_a_swap_get_distinct_revisions_in_real_time_order() {
    let set = |value, skipped| Kind::Set { generation: 0, revision: 0, value, skipped };
    let with_passenger = |call, revision| {
        can_follow_put(&[op(set(2, 2), 3, 4, found(2, 3)), op(set(3, 0), call, 6, found(3, revision))])
    };
    assert!(with_passenger(2, 1) && with_passenger(2, 2));
    assert!(!with_passenger(2, 3) && !with_passenger(5, 2));
}
