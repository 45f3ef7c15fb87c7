//! Seeded schedules of crashes, partitions, differing lists and lost directories.

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;

use paxoskv_support::dice::{Dice, seeds_of_commit};

use super::deployment::{Deployment, addresses};

/// Names the seed of a failing schedule.
struct Seed(u64);

impl Drop for Seed {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the seed is {}", self.0);
        }
    }
}

fn deployment(seed: u64, dice: &mut Dice) -> (Deployment, u32) {
    let size = dice.one_of([3, 3, 5]);
    let count = u32::from(size) + dice.one_of([0, 0, 1, 2]);
    let deployment = Deployment::new(seed, size, count);
    deployment.site.jitter.set(dice.one_of([2_000, 100_000, 600_000]));
    (deployment, count)
}

/// Starts the instances that are down. Some get a list that lacks another, but overlaps every other list.
fn start_all(deployment: &mut Deployment, count: u32, dice: &mut Dice, per_mille_differing: u64) {
    for machine in (1..=count).filter(|machine| !deployment.running.contains_key(machine)).collect::<Vec<_>>()
    {
        let omitted = dice.between(2, count.into()) as u32;
        let list = addresses((1..=count).filter(|other| *other != omitted));
        match dice.chance(per_mille_differing) {
            true => deployment.start_with(machine, Rc::new(RefCell::new(list)), true),
            false => deployment.start(machine),
        }
        deployment.write(machine);
    }
}

/// Faults strike while the cluster is created. Machine 1 keeps its directory, and with `wipes` no other need.
///
/// Returns whether the instances become ready afterwards.
fn interrupted_creation(seed: u64, wipes: bool) -> bool {
    let (_seed, mut dice) = (Seed(seed), Dice::new(seed));
    let (mut deployment, count) = deployment(seed, &mut dice);
    let pace = deployment.site.jitter.get().max(50_000);
    for _ in 0..dice.between(1, 12) {
        start_all(&mut deployment, count, &mut dice, 20);
        deployment.pass(dice.below(pace * 5) as f64 / 1e6);
        for _ in 0..dice.between(1, 3) {
            let [machine, other] = [(); 2].map(|()| dice.between(1, count.into()) as u32);
            match dice.below(8) {
                0 if machine != other => deployment.cut(machine, other),
                1 => deployment.heal(),
                2 => deployment.power_off(machine),
                3..=5 if wipes && machine != 1 => deployment.wipe(machine),
                _ => deployment.kill(machine),
            }
        }
        deployment.pass(dice.one_of([0.0, 0.0, 0.1, 2.0]));
    }
    deployment.heal();
    let differs = |machine: &u32| !Rc::ptr_eq(&deployment.running[machine].process.peers, &deployment.peers);
    for machine in Vec::from_iter(deployment.running.keys().copied().filter(differs)) {
        deployment.kill(machine);
    }
    start_all(&mut deployment, count, &mut dice, 0);
    let is_ready = deployment.become_ready(&Vec::from_iter(1..=count));
    assert!(is_ready || wipes, "the creation has not finished: {}", deployment.describe());
    deployment.pass(1.0);
    deployment.assert_one_cluster();
    if is_ready {
        deployment.assert_nothing_lost();
    }
    is_ready
}

/// Faults strike a running cluster. A directory is lost only while all instances are ready.
fn operation(seed: u64) {
    let (_seed, mut dice) = (Seed(seed), Dice::new(seed));
    let (mut deployment, count) = deployment(seed, &mut dice);
    for _ in 0..8 {
        let [machine, other] = [(); 2].map(|()| dice.between(1, count.into()) as u32);
        start_all(&mut deployment, count, &mut dice, 0);
        match dice.below(6) {
            0 => {
                deployment.heal();
                // Links that were cut take a while to time out.
                deployment.pass(6.0);
                deployment.wait_until_ready();
                deployment.wipe(machine);
            }
            1 if machine != other => deployment.cut(machine, other),
            2 => {
                (1..=count).filter(|other| *other != machine).for_each(|other| deployment.cut(machine, other))
            }
            3 if machine != other => deployment.leave(&[machine, other]),
            4 => deployment.power_off(machine),
            _ => deployment.leave(&[machine]),
        }
        deployment.write(other);
        deployment.pass(dice.one_of([0.0, 0.3, 3.0, 10.2, 20.0]));
    }
    deployment.heal();
    start_all(&mut deployment, count, &mut dice, 0);
    deployment.pass(6.0);
    deployment.wait_until_ready();
    deployment.assert_nothing_lost();
}

fn run(seeds: Range<u64>) {
    let count = seeds.end - seeds.start;
    seeds.clone().for_each(|seed| assert!(interrupted_creation(seed, false)));
    let ready = seeds.clone().filter(|seed| interrupted_creation(*seed, true)).count() as u64;
    assert!(
        (count / 10..count).contains(&ready),
        "{ready} of {count} schedules with losses have ended ready"
    );
    (seeds.start / 5..seeds.end / 5).for_each(operation);
}

#[test]
fn one_cluster_is_created_and_loses_nothing() {
    run(0..15);
}

#[test]
#[ignore = "long"]
fn more_schedules_create_one_cluster() {
    run(seeds_of_commit(200));
}
