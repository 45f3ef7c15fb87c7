//! A recovery makes one working cluster from the survivors of a lost quorum.

use std::time::Duration;

use futures::StreamExt;
use paxoskv_core::Timer;

use super::deployment::{Deployment, LONG, address, addresses};
use super::host::client_name;

/// Seats 1 and 2 are gone, and their peers have noticed.
fn without_quorum(listed: u32) -> Deployment {
    let mut deployment = Deployment::ready(listed);
    lose_quorum(&mut deployment);
    deployment
}

fn lose_quorum(deployment: &mut Deployment) {
    deployment.pass(1.0);
    (1..=2).for_each(|machine| deployment.wipe(machine));
    deployment.pass(0.5);
}

#[test]
fn refuses_while_any_instance_has_a_quorum() {
    let mut deployment = without_quorum(3);
    let plan = deployment.plan_recovery(3).unwrap();
    assert_eq!((plan.instances(), plan.seats(), plan.copies()), (1, (1, 3), 1));

    let mut deployment = Deployment::ready(3);
    // Seat 3 has no links, but gets reports.
    (1..=2).for_each(|seat| deployment.cut(3, seat));
    deployment.site.cuts.take();
    deployment.pass(30.0);
    assert!(deployment.plan_recovery(3).unwrap_err().to_string().contains("has a quorum"));
    let recovery = deployment.begin_recovery(3, &plan);
    deployment.pass(30.0);
    assert!(recovery.take().unwrap_err().to_string().contains("has a quorum"));
}

#[test]
fn refuses_beside_an_instance_whose_report_is_unreadable() {
    let mut deployment = Deployment::ready(3);
    (1..=2).for_each(|seat| deployment.cut(3, seat));
    deployment.site.cuts.take();
    deployment.site.outdated.replace(addresses(1..=2).into_iter().collect());
    deployment.pass(30.0);
    let error = deployment.plan_recovery(3).unwrap_err().to_string();
    assert!(error.contains("app001") && error.contains("upgrade it"), "{error}");
}

#[test]
fn survivors_and_new_instances_keep_the_data_and_grow() {
    let mut deployment = without_quorum(3);
    (1..=2).for_each(|machine| deployment.start(machine));
    deployment.pass(5.0);
    assert!(deployment.warnings(1).contains("paxoskv recover"), "{}", deployment.describe());
    deployment.write(3);
    deployment.recover(1);
    deployment.wait_until_ready();
    deployment.pass(1.0);
    assert_eq!((deployment.seated().len(), deployment.written.borrow().len()), (3, 2));
    deployment.assert_nothing_lost();
    deployment.leave(&[1, 2, 3]);
    (1..=3).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    deployment.assert_nothing_lost();
}

#[test]
fn merges_the_writes_of_all_survivors() {
    let mut deployment = Deployment::new(1, 5, 5);
    (1..=5).for_each(|machine| deployment.start(machine));
    deployment.wait_until_ready();
    deployment.cut(4, 5);
    for (writer, absent) in [(4, 5), (5, 4)] {
        (1..=3).for_each(|seat| deployment.cut(absent, seat));
        deployment.pass(6.0);
        deployment.write(writer);
        deployment.pass(6.0);
        deployment.kill(writer);
        deployment.heal();
    }
    (1..=3).for_each(|machine| deployment.wipe(machine));
    deployment.heal();
    (4..=5).for_each(|machine| deployment.start(machine));
    deployment.pass(1.0);
    assert_eq!((deployment.recover(4).seats(), deployment.written.borrow().len()), ((2, 5), 2));
    deployment.assert_nothing_lost();
}

#[test]
fn a_spare_alone_keeps_the_data() {
    let mut deployment = without_quorum(4);
    deployment.wipe(3);
    deployment.start_with(9, deployment.peers.clone(), false);
    deployment.pass(1.0);
    // An instance without a directory passes the call on.
    assert_eq!(deployment.recover(9).seats(), (0, 3));
    deployment.assert_nothing_lost();
}

#[test]
fn instances_that_have_only_heard_of_a_cluster_start_an_empty_one() {
    let mut deployment = Deployment::ready(3);
    // Instance 1 gets a report, but no link.
    [address(1), client_name(&address(1))]
        .iter()
        .for_each(|from| deployment.site.network.cut(from, &address(3)));
    (1..=2).for_each(|machine| deployment.wipe(machine));
    for machine in [1, 3, 2, 1] {
        deployment.wipe(machine);
        deployment.start(machine);
        deployment.pass(2.5);
    }
    deployment.heal();
    deployment.pass(20.0);
    assert!(deployment.state(1).waits_for.unwrap().contains("paxoskv recover"));
    deployment.written.take();
    assert!(deployment.recover(2).to_string().contains("all data is lost"));
    deployment.wait_until_ready();
    assert_eq!(deployment.seated().len(), 3);
}

#[test]
fn two_calls_at_once_give_one_cluster() {
    for delay in [0.0, 0.01, 0.05, 4.0, 8.0, 8.1, 9.0] {
        let mut deployment = without_quorum(5);
        deployment.site.jitter.set(100_000);
        // The two coordinators have only instance 5 in common.
        deployment.cut(3, 4);
        let [one, other] = [3, 4].map(|machine| deployment.plan_recovery(machine).unwrap());
        let first = deployment.begin_recovery(3, &one);
        deployment.pass(delay);
        let second = deployment.begin_recovery(4, &other);
        deployment.pass(40.0);
        let has_founded = |machine: &&u32| deployment.warnings(**machine).contains("has recovered");
        assert_eq!([3, 4].iter().filter(has_founded).count(), 1, "{}", deployment.describe());
        deployment.heal();
        deployment.pass(30.0);
        deployment.wait_until_ready();
        assert_eq!((first.take(), second.take()), (Ok(()), Ok(())));
        assert_eq!(deployment.seated().len(), 3);
    }
}

#[test]
fn a_holder_stops_before_its_lock_is_granted_again_with_a_higher_token() {
    for (ttl, is_shared) in [(None, false), (Some(100), false), (Some(100), true)] {
        let mut deployment = Deployment::ready(4);
        let holder = deployment.running[&4].client.clone();
        let lock = if is_shared { holder.lock("job").shared() } else { holder.lock("job") };
        let lock = match ttl {
            Some(seconds) => lock.ttl(Duration::from_secs(seconds)),
            None => lock,
        };
        let guard = deployment.world.run(lock).unwrap();
        deployment.pass(1.0);
        // The holder never hears of the recovery, and is not even asked.
        (1..=3).for_each(|seat| deployment.cut(4, seat));
        deployment.site.responders.borrow_mut().remove("app004");
        deployment.site.cuts.take();
        (1..=2).for_each(|machine| deployment.wipe(machine));
        deployment.pass(0.1);
        let waiter = deployment.world.begin(deployment.running[&3].client.lock("job"));
        deployment.recover(3);
        let other = deployment.running[&3].client.lock("other").timeout(Duration::from_secs(1));
        drop(deployment.world.run(other).unwrap());
        deployment.world.pass_until(LONG, || waiter.is_done());
        assert!(!guard.is_held(), "at {:?} with {ttl:?}", deployment.world.timer.now());
        assert!(waiter.take().unwrap().token() > guard.token());
    }
}

#[test]
fn the_application_goes_on_without_stale_state() {
    let mut deployment = Deployment::ready(4);
    let client = deployment.running[&3].client.clone();
    let session = deployment.world.run(client.session()).unwrap();
    deployment.world.run(client.put("bound", &1).bound_to(&session)).unwrap();
    let mut watch = client.watch("bound");
    let watch = deployment.world.run(async move { watch.next().await.map(|_| watch) }).unwrap();
    let change = deployment.world.begin(watch.into_future());
    // Its observer caches a key that no survivor has.
    for (seat, other) in
        [(1, 3), (2, 3), (1, 4), (2, 4)].map(|(seat, other)| (addresses([seat]), addresses([other])))
    {
        deployment.site.network.cut(&seat[0], &other[0]);
    }
    deployment.pass(6.0);
    deployment.world.run(client.put("lost", &1)).unwrap();
    lose_quorum(&mut deployment);
    deployment.heal();
    deployment.pass(6.0);
    deployment.recover(4);
    assert!(deployment.world.run(client.put("lost", &2)).unwrap().won());
    deployment.pass(1.0);
    assert_eq!(change.take().0.unwrap().unwrap().found, None);
    assert_ne!(deployment.world.run(client.session()).unwrap().id(), session.id());
}

#[test]
fn an_old_seat_that_returns_finds_no_quorum_and_follows() {
    let mut deployment = Deployment::ready(4);
    deployment.kill(1);
    deployment.wipe(2);
    deployment.pass(1.0);
    let plan = deployment.plan_recovery(4).unwrap();
    let recovery = deployment.begin_recovery(4, &plan);
    deployment.pass(2.0);
    deployment.kill(3);
    [1, 3].into_iter().for_each(|machine| deployment.start(machine));
    deployment.pass(1.0);
    assert!(deployment.running[&3].process.node.borrow().is_none(), "a sealed store has run");
    deployment.world.pass_until(LONG, || recovery.is_done());
    assert_eq!(recovery.take(), Ok(()));
    deployment.wait_until_ready();
    assert_eq!(deployment.seated(), [1, 3, 4]);
}

/// The coordinator crashes at every moment around the replacement of its store, which has the only data.
#[test]
fn an_interrupted_recovery_can_be_repeated() {
    for step in 0..20 {
        let mut deployment = without_quorum(3);
        deployment.start(1);
        deployment.pass(3.0);
        deployment.site.jitter.set(400_000);
        let plan = deployment.plan_recovery(3).unwrap();
        deployment.begin_recovery(3, &plan);
        let (site, before) = (deployment.site.clone(), deployment.site.rosters.borrow().len());
        deployment.world.pass_until(Duration::from_secs(step), || site.rosters.borrow().len() > before);
        deployment.pass(step.saturating_sub(15) as f64 * 0.01);
        deployment.kill(3);
        deployment.start(3);
        deployment.pass(15.0);
        if !deployment.state(3).is_ready {
            deployment.recover(1);
        }
        deployment.wait_until_ready();
        deployment.assert_nothing_lost();
    }
}

#[test]
fn a_session_gets_its_ttl_even_if_the_survivor_has_missed_its_lock() {
    let mut deployment = Deployment::ready(3);
    deployment.start_with(9, deployment.peers.clone(), false);
    let holder = deployment.running[&9].client.clone();
    let session = deployment.world.run(holder.open_session().ttl(Duration::from_secs(40))).unwrap();
    deployment.pass(1.0);
    [1, 2, 9].into_iter().for_each(|other| deployment.cut(3, other));
    deployment.pass(6.0);
    let guard = deployment.world.run(holder.lock("job").bound_to(&session)).unwrap();
    (1..=2).for_each(|machine| deployment.wipe(machine));
    deployment.recover(3);
    let _next = deployment.world.run(deployment.running[&3].client.lock("job")).unwrap();
    assert!(!guard.is_held());
}

/// The machines of the lost seats vanish, so that the survivors keep their last reports, which have a quorum.
#[test]
fn the_data_outlives_a_coordinator_that_is_lost_at_any_step() {
    for has_founded in [false, true] {
        let mut deployment = Deployment::ready(4);
        deployment.pass(35.0);
        (1..=2).for_each(|machine| deployment.power_off(machine));
        deployment.pass(7.0);
        deployment.site.load_time.set(Duration::from_secs(1));
        let plan = deployment.plan_recovery(4).unwrap();
        deployment.begin_recovery(4, &plan);
        let follower = deployment.running[&3].process.clone();
        let step = if has_founded { "joins cluster" } else { "a recovery stops" };
        deployment.world.pass_until(LONG, || follower.warnings.borrow().concat().contains(step));
        deployment.pass(0.1);
        deployment.wipe(4);
        deployment.pass(30.0);
        assert_eq!(deployment.warnings(3).contains("joins cluster"), has_founded);
        assert_eq!(deployment.recover(3).copies(), 1);
        deployment.assert_nothing_lost();
    }
}
