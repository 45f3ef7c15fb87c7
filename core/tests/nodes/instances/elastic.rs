//! An elastic cluster shrinks and grows with its instances.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use paxoskv_core::Error;

use super::deployment::{Deployment, LONG, address, addresses};

#[test]
fn creation_seats_the_first_addresses_without_a_warning() {
    let deployment = Deployment::elastic(3);
    assert_eq!(deployment.seated(), [1, 2, 3]);
    (1..=3).for_each(|machine| assert_eq!(deployment.warnings(machine), ""));
}

#[test]
fn any_instances_but_one_can_leave_at_once() {
    for count in [3, 4] {
        for bits in 1..(1u32 << count) - 1 {
            let leaving = Vec::from_iter((1..=count).filter(|n| bits >> (n - 1) & 1 == 1));
            let mut deployment = Deployment::elastic(count);
            deployment.remove(&leaving);
            deployment.wait_until_ready();
            deployment.assert_nothing_lost();
            leaving.iter().for_each(|machine| deployment.start(*machine));
            deployment.wait_until_ready();
            assert_eq!(deployment.seated().len(), 3, "{leaving:?}");
            deployment.assert_nothing_lost();
        }
    }
}

#[test]
fn the_instance_that_stays_keeps_its_lock() {
    let mut deployment = Deployment::elastic(3);
    let guard = deployment.world.run(deployment.running[&3].client.lock("job")).unwrap();
    for machine in [1, 2] {
        deployment.remove(&[machine]);
        deployment.wait_until_ready();
    }
    assert!(deployment.warnings(3).contains("a cluster of 1 cannot lose"), "{}", deployment.describe());
    (1..=2).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    assert!(guard.is_held());
}

#[test]
fn five_seats_follow_the_instances_in_odd_steps() {
    let mut deployment = Deployment::new(1, 5, 5);
    deployment.plan.is_elastic = true;
    (1..=5).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    assert_eq!(deployment.seated().len(), 5);
    deployment.remove(&[2]);
    deployment.pass(10.0);
    assert_eq!(deployment.seated().len(), 3);
    deployment.start(2);
    deployment.wait_until_ready();
    deployment.pass(5.0);
    assert_eq!(deployment.seated().len(), 5);
}

/// Both spares leave at every moment around the growth.
#[test]
fn spares_that_leave_are_not_seated_after_they_have_gone() {
    for step in 0..40 {
        let mut deployment = Deployment::elastic(3);
        deployment.remove(&[2, 3]);
        deployment.site.jitter.set(400_000);
        (2..=3).for_each(|machine| deployment.start(machine));
        let reports = deployment.running[&1].process.node.borrow().clone().unwrap();
        deployment.world.pass_until(LONG, || super::oracle::status(&reports).seats.len() == 3);
        deployment.pass(f64::from(step) * 0.04);
        deployment.remove(&[2, 3]);
        deployment.pass(5.0);
        deployment.wait_until_ready();
        deployment.assert_nothing_lost();
    }
}

#[test]
fn the_only_seat_waits_for_a_successor_that_is_starting() {
    let mut deployment = Deployment::elastic(3);
    deployment.remove(&[2, 3]);
    deployment.site.load_time.set(Duration::from_secs(5));
    deployment.start(2);
    deployment.pass(0.1);
    deployment.remove(&[1]);
    deployment.wait_until_ready();
    deployment.assert_nothing_lost();
}

#[test]
fn the_only_seat_reports_that_it_could_not_hand_over() {
    let mut deployment = Deployment::elastic(3);
    deployment.remove(&[3]);
    deployment.wait_until_ready();
    deployment.cut(1, 2);
    deployment.terminate(1);
    deployment.pass(30.0);
    let result = deployment.running[&1].result.take();
    assert!(matches!(&result, Some(Err(Error::Storage { why })) if why.contains("recover")), "{result:?}");
}

#[test]
fn the_only_seat_is_not_the_last_beside_an_unreadable_report() {
    let mut deployment = Deployment::elastic(3);
    deployment.remove(&[2, 3]);
    // The seat forgets that they were leaving.
    deployment.pass(120.0);
    deployment.site.load_time.set(LONG);
    deployment.site.outdated.borrow_mut().insert(address(2));
    deployment.start(2);
    deployment.pass(0.1);
    deployment.terminate(1);
    deployment.pass(30.0);
    let result = deployment.running[&1].result.take();
    assert!(matches!(&result, Some(Err(Error::Storage { why })) if why.contains("recover")), "{result:?}");
}

#[test]
fn tokens_rise_after_all_instances_were_gone() {
    let mut deployment = Deployment::elastic(3);
    let before = deployment.world.run(deployment.running[&1].client.lock("job")).unwrap().token();
    deployment.remove(&[1, 2, 3]);
    (1..=3).for_each(|machine| deployment.start(machine));
    assert!(deployment.world.run(deployment.running[&1].client.lock("job")).unwrap().token() > before);
}

#[test]
fn the_only_seat_returns_unless_its_peers_have_another_cluster() {
    let mut deployment = Deployment::elastic(3);
    deployment.remove(&[2, 3]);
    deployment.leave(&[1]);
    deployment.start(1);
    deployment.assert_nothing_lost();
    deployment.leave(&[1]);
    let others = Rc::new(RefCell::new(addresses(2..=4)));
    (2..=4).for_each(|machine| deployment.start_with(machine, others.clone(), true));
    deployment.wait_until_ready();
    deployment.start(1);
    deployment.pass(5.0);
    assert!(deployment.running[&1].process.node.borrow().is_none(), "its store has run");
    let result = deployment.running[&1].result.take();
    assert!(matches!(&result, Some(Err(Error::Refused { why })) if why.contains("delete")), "{result:?}");
}

#[test]
fn a_cluster_with_other_instances_does_not_shrink() {
    let mut deployment = Deployment::ready(3);
    deployment.plan.is_elastic = true;
    for machine in [1, 1, 2, 3] {
        deployment.leave(&[machine]);
        assert!(deployment.site.rosters.borrow().iter().all(|(_, roster)| roster.cluster_size == 3));
        deployment.start(machine);
        deployment.wait_until_ready();
    }
    deployment.remove(&[1, 2]);
    deployment.assert_nothing_lost();
}

#[test]
fn the_founder_can_leave_at_any_step_of_the_creation() {
    for step in 0..30 {
        let mut deployment = Deployment::new(step, 3, 3);
        deployment.plan.is_elastic = true;
        deployment.site.jitter.set(100_000);
        (1..=3).for_each(|machine| deployment.start(machine));
        deployment.pass(step as f64 * 0.04);
        deployment.remove(&[1]);
        deployment.peers.replace(addresses(2..=4));
        deployment.start(4);
        deployment.wait_until_ready();
    }
}
