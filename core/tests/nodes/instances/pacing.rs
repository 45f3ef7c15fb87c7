//! Instances react to events instead of waiting for timers, and do not ask their peers more often for that.

use std::time::Duration;

use futures::{FutureExt, StreamExt};
use paxoskv_core::Timer;

use super::deployment::{Deployment, LONG, address};
use super::host::client_name;

/// The virtual time until all running instances are ready.
fn time_until_ready(deployment: &mut Deployment) -> Duration {
    let processes = Vec::from_iter(deployment.running.values().map(|running| running.process.clone()));
    let start = deployment.site.timer.now();
    deployment.world.pass_until(LONG, || processes.iter().all(|process| process.state.borrow().is_ready));
    deployment.site.timer.now() - start
}

#[test]
fn last_arrival_creates_the_cluster_promptly() {
    for seed in 0..10 {
        let mut deployment = Deployment::new(seed, 3, 3);
        for machine in 1..=2 {
            deployment.start(machine);
            deployment.pass(1.0 + seed as f64 * 0.04);
        }
        deployment.site.connections.set(0);
        deployment.start(3);
        let (time, connections) = (time_until_ready(&mut deployment), deployment.site.connections.get());
        assert!(time < Duration::from_millis(150), "seed {seed}: {time:?}");
        assert!(connections <= 36, "seed {seed}: {connections} connections");
    }
}

#[test]
fn waiting_instances_do_not_wake_each_other() {
    // The last two are not listed, so their visits cannot be explained by their answers.
    let machines = [1, 2, 3, 4, 6, 7];
    let mut deployment = Deployment::new(1, 3, 5);
    machines.into_iter().for_each(|machine| deployment.start(machine));
    deployment.pass(5.0);
    deployment.site.connections.set(0);
    deployment.pass(40.0);
    // Each asks five addresses every 400 ms.
    let connections = deployment.site.connections.get();
    assert!(connections <= machines.len() as u64 * 5 * 101, "{connections} connections");
}

#[test]
fn instance_is_ready_as_soon_as_its_observer_has_a_quorum() {
    for delay in [1.0, 1.1, 1.2] {
        let mut deployment = Deployment::ready(3);
        deployment.kill(1);
        (2..=3).for_each(|other| deployment.site.network.cut(&client_name(&address(1)), &address(other)));
        deployment.start(1);
        deployment.pass(delay);
        deployment.assert_waits_for(1, "its own links");
        deployment.heal();
        let client = deployment.running[&1].client.clone();
        let has_quorum = || client.statuses().next().now_or_never().flatten().is_some_and(|its| its.quorum);
        deployment.world.pass_until(LONG, has_quorum);
        deployment.pass(0.01);
        assert!(deployment.state(1).is_ready, "{}", deployment.describe());
    }
}
