//! A cluster is created once, and only by all listed instances.

use std::cell::RefCell;
use std::rc::Rc;

use futures::{FutureExt, StreamExt};
use paxoskv_core::instance::Record;

use super::deployment::{Deployment, LONG, address, addresses};
use super::host::client_name;

/// Kills instances 2 and 3 just after the first has started a node that may bootstrap. `None` if another was faster.
fn with_one_node_started(seed: u64) -> Option<Deployment> {
    let mut deployment = Deployment::new(seed, 3, 3);
    deployment.site.jitter.set(300_000);
    (1..=3).for_each(|machine| deployment.start(machine));
    let nodes = [1, 2, 3].map(|machine| deployment.running[&machine].process.clone());
    deployment.world.pass_until(LONG, || nodes[0].node.borrow().is_some());
    (2..=3).for_each(|machine| deployment.kill(machine));
    nodes[1..].iter().all(|process| process.node.borrow().is_none()).then_some(deployment)
}

#[test]
fn first_addresses_get_the_seats() {
    let mut deployment = Deployment::new(1, 3, 5);
    for machine in [4, 2, 5, 3, 1] {
        deployment.start(machine);
        deployment.pass(20.0);
    }
    deployment.wait_until_ready();
    let seats = [1, 2, 3, 4, 5].map(|machine| deployment.state(machine).seat.map(|seat| seat.get()));
    assert_eq!(seats, [Some(1), Some(2), Some(3), None, None]);
}

#[test]
fn one_address_gives_a_cluster_of_one() {
    let mut deployment = Deployment::new(1, 1, 1);
    deployment.start(1);
    deployment.wait_until_ready();
    assert_eq!(deployment.seated(), [1]);
    assert_eq!(*deployment.running[&1].process.warnings.borrow(), [""; 0]);
}

#[test]
fn two_addresses_give_a_warning() {
    let mut deployment = Deployment::new(1, 2, 2);
    (1..=2).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    assert!(deployment.describe().contains("a cluster of 2 cannot lose"), "{}", deployment.describe());
}

#[test]
fn a_quorum_waits_for_the_last_instance_and_names_it() {
    let mut deployment = Deployment::new(1, 3, 3);
    (1..=2).for_each(|machine| deployment.start(machine));
    deployment.write(1);
    deployment.pass(60.0);
    deployment.assert_waits_for(1, "app003 (connection refused)");
    assert_eq!(deployment.running[&1].process.warnings.borrow().len(), 1);
    assert_eq!(deployment.written.borrow().len(), 0);
    deployment.start(3);
    deployment.wait_until_ready();
    deployment.pass(1.0);
    assert_eq!(deployment.written.borrow().len(), 1);
}

#[test]
fn differing_lists_create_nothing() {
    let mut deployment = Deployment::new(1, 3, 3);
    (1..=2).for_each(|machine| deployment.start(machine));
    (3..=5).for_each(|machine| deployment.start_with(machine, Rc::new(RefCell::new(addresses(3..=5))), true));
    deployment.pass(60.0);
    // The others have a complete list of their own, and these two join them.
    deployment.wait_until_ready();
    assert_eq!(deployment.seated(), [3, 4, 5]);

    let mut deployment = Deployment::new(1, 3, 3);
    (1..=2).for_each(|machine| deployment.start(machine));
    (3..=4).for_each(|machine| deployment.start_with(machine, Rc::new(RefCell::new(addresses(2..=4))), true));
    deployment.pass(60.0);
    assert_eq!(deployment.seated(), [0; 0]);
    deployment.assert_waits_for(1, "app003 (its peers are \"app002,app003,app004\")");
}

#[test]
fn two_wiped_instances_do_not_start_afresh() {
    let mut deployment = Deployment::ready(3);
    deployment.kill(3);
    for machine in [1, 2] {
        deployment.wipe(machine);
    }
    for machine in 1..=3 {
        deployment.start(machine);
        deployment.write(machine);
        deployment.pass(60.0);
    }
    assert_eq!(deployment.written.borrow().len(), 1);
    deployment.assert_waits_for(3, "seat 1, seat 2");
}

#[test]
fn a_report_without_details_blocks_a_second_cluster() {
    let mut deployment = Deployment::ready(3);
    deployment.site.outdated.borrow_mut().insert(address(3));
    // These are enough for a cluster, and only the report of instance 3 can tell them of the first.
    let peers = Rc::new(RefCell::new(addresses(3..=6)));
    for machine in 4..=6 {
        (1..=2).for_each(|seat| deployment.cut(seat, machine));
        deployment.site.network.cut(&client_name(&address(machine)), &address(3));
        deployment.start_with(machine, peers.clone(), true);
    }
    deployment.write(4);
    deployment.pass(60.0);
    deployment.assert_one_cluster();
    deployment.assert_waits_for(4, "app003 (its report is incomplete or malformed: upgrade it to 0.1.2");
    assert_eq!(deployment.written.borrow().len(), 1);
}

/// Instance 3 agrees to the creation, and never hears of its result.
#[test]
fn data_that_only_the_lost_seats_had_is_not_replaced() {
    let is_reached = (0..100).any(|seed| {
        let mut deployment = Deployment::new(seed, 3, 3);
        deployment.site.jitter.set(300_000);
        (1..=3).for_each(|machine| deployment.start(machine));
        let [first, second, last] = [1, 2, 3].map(|machine| deployment.running[&machine].process.clone());
        deployment.world.pass_until(LONG, || first.node.borrow().is_some() && second.node.borrow().is_some());
        if last.node.borrow().is_some() {
            return false;
        }
        deployment.kill(3);
        deployment.write(1);
        deployment.pass(10.0);
        assert_eq!(deployment.written.borrow().len(), 1);
        (1..=2).for_each(|machine| deployment.wipe(machine));
        (1..=3).for_each(|machine| deployment.start(machine));
        deployment.write(1);
        deployment.pass(60.0);
        deployment.assert_one_cluster();
        assert!(deployment.state(3).waits_for.unwrap().contains("were lost"));
        true
    });
    assert!(is_reached);
}

#[test]
fn an_instance_without_a_store_remembers_the_cluster() {
    let mut deployment = Deployment::ready(3);
    deployment.peers = Rc::new(RefCell::new(addresses(3..=5)));
    // It gets a report, but no link.
    deployment.site.network.cut(&client_name(&address(4)), &address(3));
    deployment.site.load_time.set(LONG);
    deployment.start(4);
    deployment.pass(5.0);
    assert_eq!(deployment.examine(4).1, []);
    deployment.site.load_time.take();
    deployment.wipe(3);
    for machine in 3..=5 {
        (1..=2).for_each(|seat| deployment.cut(seat, machine));
        deployment.start(machine);
    }
    deployment.write(4);
    deployment.pass(60.0);
    deployment.assert_one_cluster();
}

#[test]
fn an_adopted_store_is_not_discarded() {
    let mut deployment = Deployment::ready(3);
    let (disk, store) = deployment.examine(3);
    disk.borrow_mut().record = Some(Record::adopting("test", [3; 16], &store, false).unwrap().encode());
    (1..=2).for_each(|machine| deployment.wipe(machine));
    // Otherwise its own observer would tell it of the cluster.
    deployment.site.network.cut(&client_name(&address(3)), &address(3));
    (1..=3).for_each(|machine| deployment.start(machine));
    deployment.write(1);
    deployment.pass(60.0);
    deployment.assert_one_cluster();
}

#[test]
fn a_restarted_peer_ends_an_attempt_although_another_is_missing() {
    let is_reached = (0..100).any(|seed| {
        let Some(mut deployment) = with_one_node_started(seed) else { return false };
        let node = deployment.running[&1].process.node.borrow().clone().unwrap();
        deployment.start(2);
        deployment.pass(10.0);
        assert!(node.statuses().for_each(|_| async {}).now_or_never().is_some(), "its node is still running");
        true
    });
    assert!(is_reached);
}

#[test]
fn an_instance_without_an_address_observes() {
    let mut deployment = Deployment::new(1, 3, 3);
    deployment.start_with(4, deployment.peers.clone(), false);
    deployment.write(4);
    deployment.pass(5.0);
    assert!(deployment.state(4).waits_for.unwrap().contains("set `listen`"));
    (1..=3).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    deployment.pass(1.0);
    assert_eq!((deployment.seated(), deployment.written.borrow().len()), (vec![1, 2, 3], 1));
}

#[test]
fn slow_answers_only_delay_the_creation() {
    let mut deployment = Deployment::new(1, 3, 3);
    deployment.site.jitter.set(6_000_000);
    (1..=3).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
}

/// Instance 1 keeps a node that may bootstrap, and the others begin again with a list that omits it.
#[test]
fn a_changed_list_waits_for_an_earlier_attempt() {
    let is_reached = (0..100).any(|seed| {
        let Some(mut deployment) = with_one_node_started(seed) else { return false };
        (2..=4).for_each(|machine| {
            deployment.start_with(machine, Rc::new(RefCell::new(addresses(2..=4))), true)
        });
        deployment.pass(60.0);
        assert!(deployment.state(2).waits_for.unwrap().starts_with("app001, which began"));
        true
    });
    assert!(is_reached);
}

#[test]
fn instances_that_may_not_bootstrap_only_resume_a_cluster() {
    let mut deployment = Deployment::ready(3);
    deployment.plan.may_create = false;
    deployment.leave(&[1, 2, 3]);
    (1..=3).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    (1..=3).for_each(|machine| deployment.wipe(machine));
    deployment.start(1);
    deployment.plan.may_create = true;
    (2..=3).for_each(|machine| deployment.start(machine));
    deployment.pass(30.0);
    deployment.assert_waits_for(1, "an existing cluster");
    deployment.assert_waits_for(2, "app001 (it may not create a cluster)");
}

#[test]
fn all_instances_refuse_to_create_a_cluster_with_a_weak_secret() {
    for is_elastic in [false, true] {
        let mut deployment = Deployment::new(1, 3, 3);
        (deployment.plan.is_elastic, deployment.plan.has_weak_secret) = (is_elastic, true);
        (1..=3).for_each(|machine| deployment.start(machine));
        deployment.pass(10.0);
        for machine in 1..=3 {
            let error = deployment.running[&machine].result.take().unwrap().unwrap_err();
            assert!(error.to_string().contains("16 bytes"), "{error}");
            deployment.kill(machine);
        }
        deployment.plan.has_weak_secret = false;
        (1..=3).for_each(|machine| deployment.start(machine));
        deployment.wait_until_ready();
    }
}

#[test]
fn a_cluster_with_a_weak_secret_restarts_replaces_a_seat_and_recovers() {
    let mut deployment = Deployment::ready(3);
    deployment.plan.has_weak_secret = true;
    deployment.leave(&[1, 2, 3]);
    (1..=3).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    deployment.wipe(1);
    deployment.start(1);
    deployment.wait_until_ready();
    deployment.pass(1.0);
    (2..=3).for_each(|machine| deployment.wipe(machine));
    deployment.pass(0.5);
    (2..=3).for_each(|machine| deployment.start(machine));
    deployment.pass(5.0);
    deployment.recover(1);
    deployment.wait_until_ready();
    deployment.assert_nothing_lost();
}
