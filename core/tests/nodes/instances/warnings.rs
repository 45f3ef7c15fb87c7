//! Instances say what is wrong, and what to do.

use std::cell::RefCell;
use std::rc::Rc;

use super::deployment::{Deployment, addresses};

#[test]
fn a_healthy_start_warns_of_nothing() {
    let mut deployment = Deployment::ready(5);
    deployment.pass(60.0);
    (1..=5).for_each(|machine| assert_eq!(deployment.warnings(machine), ""));
}

#[test]
fn each_cause_in_dns_is_logged_once() {
    let mut deployment = Deployment::new(1, 3, 0);
    deployment.site.lookup_failures.set(1_000);
    deployment.start(1);
    for (listed, expected) in [
        (None, "the addresses of its peers (no such name)"),
        (Some(0), "the addresses of its peers (the name has no addresses)"),
        (Some(1), "3 instances, but the peers lead to 1"),
        (Some(3), "app002 (connection refused)"),
    ] {
        if let Some(listed) = listed {
            deployment.site.lookup_failures.take();
            deployment.peers.replace(addresses(1..=listed));
        }
        deployment.pass(10.0);
        deployment.assert_waits_for(1, expected);
        assert_eq!(deployment.warnings(1).matches(expected).count(), 1);
    }
    (2..=3).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    deployment.site.lookup_failures.set(1_000);
    deployment.pass(90.0);
    assert_eq!(deployment.warnings(1).matches("cannot look up").count(), 1);
}

#[test]
fn only_a_leaver_that_the_quorum_needs_names_elastic() {
    let mut deployment = Deployment::ready(3);
    for (machine, is_needed) in [(3, false), (2, true)] {
        let process = deployment.running[&machine].process.clone();
        deployment.leave(&[machine]);
        assert_eq!(process.warnings.borrow().concat().contains("`elastic`"), is_needed);
    }
    deployment.pass(5.0);
    assert!(deployment.state(1).waits_for.unwrap().contains("paxoskv recover"));
}

#[test]
fn both_sides_warn_of_another_deployment_and_prefer_their_own_spares() {
    let mut deployment = Deployment::ready(3);
    let own = std::mem::replace(&mut deployment.plan.peers, addresses(3..=5));
    deployment.start_with(4, Rc::new(RefCell::new(addresses(3..=5))), true);
    deployment.wait_until_ready();
    deployment.plan.peers = own;
    deployment.start(6);
    deployment.wait_until_ready();
    deployment.pass(10.0);
    assert!(deployment.warnings(1).contains("app004 has other peers"), "{}", deployment.describe());
    assert!(deployment.warnings(4).contains("app003 has other peers"), "{}", deployment.describe());
    assert!(!deployment.warnings(1).contains("app006"), "an unlisted spare is allowed");
    deployment.leave(&[1]);
    deployment.pass(5.0);
    assert_eq!(deployment.seated(), [2, 3, 6]);
}

#[test]
fn of_two_clusters_only_the_younger_becomes_unready() {
    for restarts_older in [false, true] {
        let mut deployment = Deployment::ready(3);
        deployment.peers.replace(addresses(4..=6));
        let older = Rc::new(RefCell::new(addresses(1..=3)));
        (4..=6).for_each(|machine| deployment.start(machine));
        deployment.pass(3.0);
        if restarts_older {
            deployment.leave(&[1, 2, 3]);
            (1..=3).for_each(|machine| deployment.start_with(machine, older.clone(), true));
            deployment.wait_until_ready();
        }
        older.replace(addresses(1..=6));
        deployment.peers.replace(addresses(1..=6));
        deployment.pass(60.0);
        for machine in 1..=6 {
            // After the restart, nobody knows which is older.
            assert_eq!(deployment.state(machine).has_joined, machine <= 3 || restarts_older, "{machine}");
            assert!(deployment.warnings(machine).contains("another cluster of this name"));
        }
    }
}
