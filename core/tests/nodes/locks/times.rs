//! Which session times a holder uses, and what happens to its lock while the seats' times change.

use std::time::Duration;

use paxoskv_core::wire::Message;
use paxoskv_core::{Builder, Rule, Rules, Settings};

use super::site::{OBSERVER, OTHER_OBSERVER, Site, Stop};
use super::{phases, timeouts};

const SEATS: [u8; 3] = [1, 2, 3];

/// The seats have the times of `peers`, and the observers have set none.
fn with_long_times() -> Site {
    Site::with(|_| {}, |host| if host < OBSERVER { Settings::for_peers() } else { Settings::default() })
}

fn restart_with(site: &mut Site, seat: u8, settings: Settings) {
    site.stop(seat, Stop::Kill);
    site.start(seat, settings);
}

/// How many milliseconds a holder relies on its lock once it is cut off.
fn time_to_loss(site: &mut Site, holder: u8) -> u128 {
    let held = site.run(site.at(holder).lock(site.now().as_millis().to_string())).unwrap();
    site.pass(3_000);
    assert!(held.is_held());
    site.isolate(holder);
    let start = site.now();
    site.until(|| !held.is_held());
    let time = (site.now() - start).as_millis();
    site.network.heal();
    site.pass(5_000);
    time
}

fn uses_long_times(site: &mut Site, holder: u8) -> bool {
    match time_to_loss(site, holder) {
        0..=500 => false,
        4_000..=6_000 => true,
        time => panic!("the lock was lost after {time} ms"),
    }
}

#[test]
fn a_client_without_times_keeps_its_lock_through_an_outage() {
    for phase in phases() {
        let mut site = with_long_times();
        let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
        site.pass(4 * phase);
        site.isolate(OBSERVER);
        site.pass(3_000);
        site.network.heal();
        site.pass(10_000);
        assert!(contest.is_unchanged(), "phase {phase}");
        site.isolate(OBSERVER);
        assert!(site.failover(&contest) <= 8_500, "phase {phase}");
    }
}

#[test]
fn a_client_follows_the_seats_that_are_up() {
    let mut site = with_long_times();
    site.stop(3, Stop::Kill);
    restart_with(&mut site, OBSERVER, Settings::default());
    assert!(uses_long_times(&mut site, OBSERVER));
}

#[test]
fn a_client_follows_the_seats_over_a_slow_link() {
    let mut site = with_long_times();
    site.network.delay(Duration::from_millis(400));
    let held = site.run(site.at(OBSERVER).lock("lock")).unwrap();
    site.pass(60_000);
    assert!(held.is_held());
}

#[test]
fn a_client_keeps_shorter_times_that_it_has_set() {
    let mut site = with_long_times();
    restart_with(&mut site, OBSERVER, timeouts(2_000, 3_000, 1_500));
    assert!((1_000..=1_500).contains(&time_to_loss(&mut site, OBSERVER)));
    assert_eq!(site.at(OBSERVER).suspension_notice(), Duration::from_millis(1_500));
    assert_eq!(site.at(OTHER_OBSERVER).suspension_notice(), Duration::from_secs(2));

    site.stop(OBSERVER, Stop::Kill);
    site.start_as(OBSERVER, Settings::default(), Builder::keep_session_times);
    assert!(!uses_long_times(&mut site, OBSERVER));
}

#[test]
fn a_client_with_the_times_of_peers_follows_longer_ones() {
    let longer = || timeouts(5_000, 30_000, 15_000);
    let mut site = Site::with(|_| {}, |host| if host < OBSERVER { longer() } else { Settings::for_peers() });
    assert!(time_to_loss(&mut site, OBSERVER) >= 10_000);
}

#[test]
fn the_notice_ends_before_a_shorter_grace_of_the_seats() {
    let shorter = || timeouts(2_000, 300, 150);
    let site = Site::with(|_| {}, |host| if host < OBSERVER { shorter() } else { Settings::default() });
    assert_eq!(site.at(OBSERVER).suspension_notice(), Duration::from_millis(150));
}

#[test]
fn the_notice_allows_for_a_seat_that_is_no_longer_linked() {
    let mut site = Site::new();
    restart_with(&mut site, 1, timeouts(2_000, 60_000, 30_000));
    let _held = site.run(site.at(OBSERVER).lock("lock")).unwrap();
    site.stop(2, Stop::Kill);
    site.stop(3, Stop::Kill);
    site.pass(3_000);
    assert!(site.at(OBSERVER).suspension_notice() <= Duration::from_millis(500));
}

#[test]
fn a_holder_keeps_its_lock_while_the_times_are_lowered() {
    for (seat, phase) in SEATS.into_iter().flat_map(|seat| phases().map(move |phase| (seat, phase))) {
        let mut site = with_long_times();
        let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
        site.stop(seat, Stop::Kill);
        site.pass(4 * phase);
        site.start(seat, Settings::default());
        site.pass(10_000);
        assert!(contest.is_unchanged(), "seat {seat}, phase {phase}");
    }
}

/// Such seats announce nothing to observers, and do not remember their times when they restart.
#[test]
fn a_client_does_not_follow_seats_of_0_1_1() {
    let mut site = with_long_times();
    site.lose(|message| matches!(message, Message::Limits { .. }));
    restart_with(&mut site, OBSERVER, Settings::default());
    assert!(!uses_long_times(&mut site, OBSERVER));
}

#[test]
fn holders_follow_raised_times_once_all_seats_have_them() {
    let mut site = Site::new();
    for seat in SEATS {
        restart_with(&mut site, seat, Settings::for_peers());
        for holder in [1, OBSERVER] {
            assert_eq!(uses_long_times(&mut site, holder), seat == 3, "holder {holder} after seat {seat}");
        }
    }
}

#[test]
fn a_holder_keeps_its_lock_while_the_times_are_raised() {
    for phase in phases() {
        let mut site = Site::new();
        let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
        for seat in SEATS {
            restart_with(&mut site, seat, Settings::for_peers());
            site.pass(3_000 + phase);
        }
        site.isolate(OBSERVER);
        site.pass(3_000);
        assert!(contest.is_unchanged(), "phase {phase}");
    }
}

#[test]
fn a_seat_that_is_down_keeps_its_shorter_time_until_it_leaves_the_roster() {
    let mut site = with_long_times();
    restart_with(&mut site, 3, Settings::default());
    assert!(!uses_long_times(&mut site, OBSERVER));
    site.stop(3, Stop::Kill);
    assert!(!uses_long_times(&mut site, OBSERVER));
    site.run(site.at(1).resize(1)).unwrap();
    site.pass(3_000);
    assert!(uses_long_times(&mut site, OBSERVER));
}

/// Seat 2 comes back without a record of its grace, and forms a quorum with seat 1.
#[test]
fn a_holder_uses_the_shortest_time_of_all_seats() {
    let mut site = with_long_times();
    restart_with(&mut site, 1, Settings::default());
    site.pass(10_000);
    let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
    site.isolate(OBSERVER);
    site.stop(2, Stop::Kill);
    site.remove_record(2, "grace");
    site.start(2, Settings::default());
    site.failover(&contest);
}

#[test]
fn seats_that_restart_with_shorter_times_outwait_a_holder_that_is_cut_off() {
    for restarts in [1, 2] {
        let mut site = with_long_times();
        let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
        site.isolate(OBSERVER);
        for _ in 0..restarts {
            SEATS.into_iter().for_each(|seat| restart_with(&mut site, seat, Settings::default()));
            site.pass(700);
        }
        assert!(site.failover(&contest) <= 8_500);

        // The earlier times are over, even for a seat that restarts again.
        site.pass(1_000);
        SEATS.into_iter().for_each(|seat| restart_with(&mut site, seat, Settings::default()));
        let contest = site.contest("next", OTHER_OBSERVER, 1);
        site.stop(OTHER_OBSERVER, Stop::Kill);
        assert!(site.failover(&contest) <= 1_500);
    }
}

#[test]
fn new_seats_with_shorter_times_outwait_a_holder_that_is_cut_off() {
    for restarts in [false, true] {
        let mut site = with_long_times();
        site.run(site.at(1).resize(1)).unwrap();
        site.pass(10_000);
        for seat in [2, 3] {
            site.start_spare(seat, Settings::default());
        }
        site.pass(10_000);
        let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
        site.isolate(OBSERVER);
        site.run(site.at(1).resize(3)).unwrap();
        site.pass(200);
        if restarts {
            [2, 3].into_iter().for_each(|seat| restart_with(&mut site, seat, Settings::default()));
        }
        // The holder keeps its 2 s to stop.
        assert!((9_500..=11_000).contains(&site.failover(&contest)));
    }
}

#[test]
fn each_rule_for_lowering_the_times_is_needed() {
    let fails = |rule, test: fn()| Rules::without(rule).fail(test);
    assert!(fails(Rule::OwnersUseShortestTime, a_holder_uses_the_shortest_time_of_all_seats));
    assert!(fails(
        Rule::GraceSurvivesRestarts,
        seats_that_restart_with_shorter_times_outwait_a_holder_that_is_cut_off
    ));
    assert!(fails(Rule::GraceIsInherited, new_seats_with_shorter_times_outwait_a_holder_that_is_cut_off));
}
