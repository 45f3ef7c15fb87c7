//! Seats follow the instances without an operator.

use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv_core::SeatState;

use super::deployment::{Deployment, LONG, addresses};

#[test]
fn a_wiped_instance_gets_its_seat_back() {
    let mut deployment = Deployment::ready(3);
    for machine in 1..=3 {
        deployment.wipe(machine);
        deployment.start(machine);
        deployment.wait_until_ready();
    }
    assert_eq!(deployment.seated(), [1, 2, 3]);
    deployment.assert_nothing_lost();
}

#[test]
fn a_status_describes_the_instance_that_was_asked() {
    let mut deployment = Deployment::ready(4);
    for restarted in [3, 1] {
        deployment.kill(restarted);
        deployment.start(restarted);
        deployment.wait_until_ready();
        for machine in 1..=4 {
            let (client, seat) =
                (deployment.running[&machine].client.clone(), deployment.state(machine).seat);
            let status = deployment.world.run(client.status()).unwrap();
            let own = status.seats.iter().find(|seat| seat.state == SeatState::Own);
            assert_eq!((own.map(|own| own.seat), status.up()), (seat, 3), "instance {machine}");
            let health = deployment.world.run(async move { client.health(false).await }).unwrap();
            assert!(seat.is_none_or(|seat| seat == health.seat), "instance {machine}");
        }
    }
}

#[test]
fn a_spare_replaces_an_absent_seat_and_keeps_its_locks() {
    let mut deployment = Deployment::ready(4);
    let guard = deployment.world.run(deployment.running[&4].client.lock("job")).unwrap();
    deployment.power_off(2);
    deployment.pass(30.0);
    assert_eq!(deployment.seated(), [1, 3, 4]);
    assert!(guard.is_held());
    deployment.start(2);
    deployment.wait_until_ready();
    assert_eq!(deployment.seated(), [1, 3, 4]);
    deployment.assert_nothing_lost();
}

#[test]
fn a_replaced_store_does_not_pass_a_probe_with_its_old_roster() {
    let mut deployment = Deployment::ready(4);
    deployment.kill(2);
    deployment.pass(30.0);
    for machine in [1, 3, 4] {
        deployment.cut(2, machine);
    }
    deployment.start(2);
    deployment.pass(10.0);
    assert!(deployment.state(2).seat.is_some() && !deployment.state(2).has_joined);
    deployment.heal();
    deployment.wait_until_ready();
    assert!(deployment.state(2).has_joined);
}

#[test]
fn an_observer_follows_a_slow_resolver() {
    let mut deployment = Deployment::ready(3);
    deployment.start_with(9, deployment.peers.clone(), false);
    deployment.wait_until_ready();
    (1..=6).for_each(|machine| deployment.cut(9, machine));
    for old in 1..=3 {
        deployment.peers.replace(addresses(old..=old + 3));
        deployment.start(old + 3);
        assert!(deployment.become_ready(&[old + 3]));
        deployment.leave(&[old]);
        deployment.site.lookup_time.set(Duration::from_secs(3));
    }
    deployment.heal();
    deployment.pass(10.0);
    deployment.wait_until_ready();
    deployment.assert_nothing_lost();
}

#[test]
fn a_spare_is_ready_only_once_it_has_caught_up() {
    let mut deployment = Deployment::ready(3);
    for key in 100..200 {
        deployment.world.run(deployment.running[&1].client.put(&key, &"x".repeat(100_000))).unwrap();
    }
    deployment.start(4);
    assert!(deployment.become_ready(&[4]));
    // The last page may still be on its way.
    let records = deployment.examine(4).1.len();
    assert!(records > 70, "{records}");
}

#[test]
fn a_quick_restart_keeps_the_seat() {
    let mut deployment = Deployment::ready(4);
    deployment.kill(2);
    deployment.pass(3.0);
    deployment.start(2);
    deployment.pass(60.0);
    assert_eq!(deployment.seated(), [1, 2, 3]);
}

#[test]
fn a_spare_takes_a_seat_that_an_operator_has_emptied() {
    let mut deployment = Deployment::ready(5);
    deployment.kill(2);
    deployment.world.run(deployment.running[&1].client.replace(2).timeout(LONG)).unwrap();
    deployment.pass(60.0);
    deployment.wait_until_ready();
    assert_eq!(deployment.seated().len(), 3);
}

#[test]
fn spares_follow_a_resize() {
    let mut deployment = Deployment::ready(6);
    for size in [5, 3] {
        deployment.world.run(deployment.running[&1].client.resize(size).timeout(LONG)).unwrap();
        deployment.pass(60.0);
        deployment.wait_until_ready();
        assert_eq!(deployment.seated().len(), usize::from(size));
    }
    deployment.assert_nothing_lost();
}

#[test]
fn any_three_of_six_can_leave_at_once() {
    let choices = (0..64u32).filter(|bits| bits.count_ones() == 3);
    for leaving in choices.map(|bits| Vec::from_iter((1..=6).filter(|n| bits >> (n - 1) & 1 == 1))) {
        let mut deployment = Deployment::ready(3);
        deployment.peers.replace(addresses(1..=6));
        (4..=6).for_each(|machine| deployment.start(machine));
        deployment.wait_until_ready();
        deployment.leave(&leaving);
        deployment.pass(1.0);
        deployment.wait_until_ready();
        assert_eq!(deployment.seated().len(), 3, "{leaving:?}");
        deployment.assert_nothing_lost();
    }
}

#[test]
fn all_instances_can_leave_and_return() {
    for count in [3, 4, 6] {
        let mut deployment = Deployment::ready(count);
        let (all, before) = (Vec::from_iter(1..=count), deployment.world.timer.micros());
        deployment.leave(&all);
        assert!(deployment.world.timer.micros() - before < 1_000_000, "nobody is left to wait for");
        all.iter().for_each(|machine| deployment.start(*machine));
        deployment.wait_until_ready();
        deployment.assert_nothing_lost();
    }
}

#[test]
fn a_rolling_deployment_with_new_addresses_and_disks_loses_nothing() {
    let stops: [fn(&mut Deployment, u32); 3] =
        [|deployment, machine| deployment.leave(&[machine]), Deployment::kill, Deployment::power_off];
    for (stop, starts_first) in stops.into_iter().flat_map(|stop| [(stop, true), (stop, false)]) {
        let mut deployment = Deployment::ready(3);
        for old in 1..=6 {
            let new = old + 3;
            deployment.peers.replace(addresses(old..=new));
            if !starts_first {
                stop(&mut deployment, old);
            }
            deployment.start(new);
            assert!(deployment.become_ready(&[new]), "{}", deployment.describe());
            deployment.write(new);
            if starts_first {
                stop(&mut deployment, old);
            }
        }
        deployment.pass(30.0);
        assert_eq!((deployment.seated(), deployment.written.borrow().len()), (vec![7, 8, 9], 7));
        deployment.assert_nothing_lost();
    }
}

#[test]
fn a_dead_instance_loses_its_lock_within_ten_seconds() {
    for stop in [Deployment::kill, Deployment::power_off] {
        let mut deployment = Deployment::ready(3);
        let _guard = deployment.world.run(deployment.running[&1].client.lock("job")).unwrap();
        let waiter = deployment.world.begin(deployment.running[&2].client.lock("job"));
        stop(&mut deployment, 1);
        deployment.world.pass(Duration::from_secs(10));
        assert!(waiter.take().unwrap().is_held());
    }
}

#[test]
fn leaving_instances_wait_for_spares_that_load_slowly() {
    let mut deployment = Deployment::ready(6);
    deployment.site.load_time.set(Duration::from_secs(3));
    deployment.leave(&[1, 2, 3]);
    deployment.wait_until_ready();
    assert_eq!(deployment.seated(), [4, 5, 6]);
}

#[test]
fn seats_are_announced_after_many_spares_have_left() {
    let mut deployment = Deployment::ready(3);
    for spare in 4..74 {
        deployment.start(spare);
        deployment.pass(0.3);
        deployment.leave(&[spare]);
    }
    deployment.peers.replace(addresses([1, 2, 74]));
    deployment.start(74);
    deployment.wait_until_ready();
    // While its successor restarts, another spare takes the entry that seat 3 has freed.
    deployment.site.load_time.set(Duration::from_secs(20));
    deployment.kill(3);
    deployment.pass(15.0);
    deployment.site.load_time.take();
    deployment.start(75);
    deployment.pass(30.0);
    assert_eq!(deployment.seated(), [1, 2, 74]);
    let command = deployment.world.node("command").entropy([9; 32]).dial(addresses([1])).build();
    let command = deployment.world.spawn(command);
    deployment.pass(1.0);
    assert_eq!(command.statuses().next().now_or_never().flatten().unwrap().up(), 3);
}

#[test]
fn one_broken_link_evicts_nobody() {
    let mut deployment = Deployment::ready(4);
    deployment.cut(1, 3);
    deployment.pass(60.0);
    assert_eq!(deployment.seated(), [1, 2, 3]);
    deployment.leave(&[1]);
    deployment.pass(5.0);
    assert_eq!(deployment.seated(), [2, 3, 4]);
}

#[test]
fn listed_instances_rejoin_seats_that_are_not_listed() {
    let mut deployment = Deployment::ready(3);
    (4..=6).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    deployment.leave(&[1, 2, 3]);
    (1..=3).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    assert_eq!(deployment.seated(), [4, 5, 6]);
    deployment.leave(&[4, 5, 6]);
    deployment.wait_until_ready();
    assert_eq!(deployment.seated(), [1, 2, 3]);
}

#[test]
fn seats_move_to_hosts_that_have_none() {
    let machines = [1_001, 1_002, 1_003, 2_001, 2_002, 3_001];
    let mut deployment = Deployment::new(1, 3, 0);
    deployment.peers.replace(addresses(machines));
    machines.into_iter().for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    deployment.pass(10.0);
    assert!(deployment.warnings(1_001).contains("one host, host1, has 3 of 3"), "{}", deployment.describe());
    for machine in [1_001, 1_002] {
        deployment.leave(&[machine]);
        deployment.start(machine);
        deployment.wait_until_ready();
        deployment.pass(5.0);
    }
    assert_eq!(deployment.seated(), [1_003, 2_001, 3_001]);
}

#[test]
fn seats_that_are_not_listed_invite_a_new_instance() {
    let mut deployment = Deployment::ready(3);
    (4..=6).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    deployment.remove(&[1, 2, 3]);
    deployment.start(1);
    deployment.wait_until_ready();
    deployment.assert_nothing_lost();
}
