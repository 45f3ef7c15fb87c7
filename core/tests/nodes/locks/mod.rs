//! When a holder keeps its lock, and how soon a failed one is replaced, in virtual time.

mod call_order;
mod claims;
mod counters;
mod counting;
mod distant;
mod eviction;
mod exclusion;
mod leftovers;
mod lines;
mod listings;
mod long_lines;
mod marked;
mod old_client;
mod remote;
mod rosters;
mod round_trips;
mod shared_renewals;
mod short_lived;
mod site;
mod stealing;
mod times;
mod turns;
mod uncontended;
mod upgrade;

use std::time::Duration;

use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::transport::Event;
use paxoskv_core::wire::Message;
use paxoskv_core::{Rule, Rules, Settings};

use paxoskv_support::virtual_time::World;
use site::{OBSERVER, OTHER_OBSERVER, Site, Stop};

/// Offsets in milliseconds, which spread a fault over the periods of heartbeats, pings and checks.
fn phases() -> impl Iterator<Item = u64> {
    (0..500).step_by(70)
}

fn timeouts(peer_timeout: u64, session_grace: u64, suspend_after: u64) -> Settings {
    let [peer_timeout, session_grace, suspend_after] =
        [peer_timeout, session_grace, suspend_after].map(Duration::from_millis);
    Settings { peer_timeout, session_grace, suspend_after, ..Settings::default() }
}

#[test]
fn a_holder_keeps_its_lock_through_rolling_restarts() {
    for how in [Stop::Leave, Stop::Kill, Stop::PowerOff] {
        for (holder, delay) in [(OBSERVER, 2), (OBSERVER, 20), (1, 2), (1, 20)] {
            let mut site = Site::new();
            site.network.delay(Duration::from_millis(delay));
            let contest = site.contest("lock", holder, OTHER_OBSERVER);
            for (n, seat) in (0..30).zip((1..=3).filter(|seat| *seat != holder).cycle()) {
                site.restart(seat, how, if n == 0 { 4_000 } else { 20 + 8 * n });
                assert!(contest.is_unchanged(), "{how:?}, holder {holder}, delay {delay}, restart {n}");
            }
        }
    }
}

/// At some phases the quorum returns after the last regular heartbeat that could still be in time.
#[test]
fn a_holder_keeps_its_lock_through_a_brief_loss_of_the_quorum() {
    for phase in phases() {
        let mut site = Site::new();
        site.stop(3, Stop::Kill);
        let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
        site.pass(phase);
        site.restart(2, Stop::Kill, 280);
        site.pass(2_000);
        assert!(contest.is_unchanged(), "phase {phase}");
    }
}

#[test]
fn a_holder_keeps_its_lock_while_a_seat_is_frozen() {
    for (phase, holder) in phases().zip([OBSERVER, 1].into_iter().cycle()) {
        let mut site = Site::new();
        let contest = site.contest("lock", holder, OTHER_OBSERVER);
        site.pass(phase);
        site.isolate(2);
        site.pass(5_000);
        site.network.heal();
        site.pass(5_000);
        assert!(contest.is_unchanged(), "holder {holder}, phase {phase}");
    }
}

#[test]
fn a_holder_keeps_its_lock_while_a_seat_has_a_slow_disk() {
    for sync in [200, 1_000] {
        let mut site = Site::new();
        site.sync = Duration::from_millis(sync);
        site.restart(2, Stop::Kill, 0);
        let contests =
            [1, 2, OBSERVER].map(|holder| site.contest(&holder.to_string(), holder, OTHER_OBSERVER));
        site.pass(10_000);
        assert!(contests.iter().all(site::Contest::is_unchanged), "{sync} ms per sync");
    }
}

/// The stalled links time out with old last frames, while the third seat relays heartbeats.
#[test]
fn one_working_link_keeps_a_lock_even_if_a_heartbeat_is_lost() {
    for phase in phases() {
        // The holder closes the links later than the seats, so it sends no extra heartbeat at that moment.
        let mut site =
            Site::with(|_| {}, |host| timeouts(if host == OBSERVER { 3_000 } else { 2_000 }, 1_000, 500));
        site.pass(phase);
        let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
        site.cut(OBSERVER, [2, 3]);
        site.pass(600 + phase);
        site.lose(|message| matches!(message, Message::Heartbeat { .. }));
        site.pass(150);
        site.lose(|_| false);
        site.pass(4_000);
        assert!(contest.is_unchanged(), "phase {phase}");
    }
}

#[test]
fn a_seat_with_one_link_passes_its_lock_on() {
    let mut world = World::with_delay(Duration::from_millis(2));
    let seats = [1, 2, 3, 4, 5].map(|seat: u8| {
        let node = world.node(&seat.to_string()).storage(MemoryStorage::new()).entropy([seat; 32]);
        world.spawn(node.seat(seat).cluster_size(5).dial((1..=5).map(|seat| seat.to_string())).build())
    });
    let held = world.run(seats[4].lock("a")).unwrap();
    for other in ["2", "3", "4"] {
        world.network.cut("5", other);
        world.network.cut(other, "5");
    }
    world.pass(Duration::from_secs(10));
    assert!(held.is_held());
    let (released, next) = (world.begin(held.release()), world.begin(seats[1].lock("a")));
    world.pass(Duration::from_secs(3));
    assert!(released.is_done() && next.is_done());
}

/// The slowest failover, over all phases, various home seats, and observers and seats in both roles.
fn slowest_failover(fail: fn(&mut Site, u8)) -> u128 {
    let roles = [(OBSERVER, OTHER_OBSERVER), (OBSERVER, 2), (1, OTHER_OBSERVER), (1, 2)];
    let cases = phases().flat_map(|phase| roles.map(|roles| (phase, roles)));
    let times = cases.map(|(phase, (holder, waiter))| {
        let mut site = Site::new();
        let contest = site.contest(&phase.to_string(), holder, waiter);
        site.pass(phase);
        fail(&mut site, holder);
        site.failover(&contest)
    });
    times.max().unwrap()
}

#[test]
fn a_silent_holder_is_replaced_within_three_seconds() {
    let time = slowest_failover(|site, holder| site.isolate(holder));
    assert!((2_000..=3_000).contains(&time), "{time} ms");
}

#[test]
fn a_killed_holder_is_replaced_when_the_grace_ends() {
    let time = slowest_failover(|site, holder| site.stop(holder, Stop::Kill));
    assert!((1_000..=1_100).contains(&time), "{time} ms");
}

#[test]
fn lost_suspicion_queries_delay_failover_by_one_check() {
    let mut site = Site::new();
    let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
    site.lose(|message| matches!(message, Message::SuspicionQuery { .. }));
    site.stop(OBSERVER, Stop::Kill);
    site.pass(1_100);
    site.lose(|_| false);
    let time = site.failover(&contest);
    assert!(time <= 250, "{time} ms");
}

#[test]
fn the_holder_gives_up_first_whatever_the_nodes_settings_are() {
    // Long and short timeouts, and a grace that outlasts the links.
    let choices = [timeouts(3_000, 1_000, 500), timeouts(800, 200, 100), timeouts(1_000, 5_000, 4_900)];
    for case in (0..81).step_by(5) {
        let mut site = Site::with(|_| {}, |host| choices[case / 3_usize.pow((host - 1).into()) % 3].clone());
        let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
        assert!(contest.is_unchanged(), "case {case}");
        site.isolate(OBSERVER);
        assert!(site.failover(&contest) <= 5_100, "case {case}");
    }
}

#[test]
fn a_busy_tab_keeps_its_lock_for_a_minute_and_loses_it_within_two() {
    let attest = |_: &str, _: &str, event: &mut Event| {
        if let Event::Up { attested, .. } = event {
            *attested = true;
        }
        Duration::ZERO
    };
    let mut site = Site::with(|network| network.intercept(attest), |_| timeouts(3_000, 90_000, 75_000));
    let contest = site.contest("lock", OBSERVER, OTHER_OBSERVER);
    site.isolate(OBSERVER);
    site.pass(60_000);
    assert!(contest.is_unchanged());
    let time = 60_000 + site.failover(&contest);
    assert!((110_000..120_000).contains(&time), "{time} ms");
}

#[test]
fn links_outlast_a_ping_interval_above_the_peer_timeout() {
    let mut site =
        Site::with(|_| {}, |_| Settings { heartbeat: Duration::from_millis(2_500), ..Settings::default() });
    site.network.intercept(|_, _, event| {
        assert!(!matches!(event, Event::Up { .. }), "a link was replaced");
        Duration::ZERO
    });
    site.pass(10_000);
}

#[test]
fn silence_counts_from_the_latest_contact() {
    assert!(
        Rules::without(Rule::LatestContactCounts)
            .fail(one_working_link_keeps_a_lock_even_if_a_heartbeat_is_lost)
    );
}
