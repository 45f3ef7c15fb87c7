//! Instances with a backup create exactly one cluster, which has its keys.

use paxoskv_core::{Bucket, Entry, Generation, Key, KeyId, RequestId, SavedKey, Value};

use super::deployment::{Deployment, LONG, address, addresses};

fn with_backup(seed: u64, machines: &[u32]) -> Deployment {
    let deployment = Deployment::new(seed, 3, 3);
    let id = KeyId::new(Bucket::default(), Key::new("saved").unwrap());
    let entry =
        Some(Entry { value: Value::new(&1).unwrap(), leases: Vec::new(), request: RequestId([1; 16]) });
    let keys = vec![SavedKey { id, generation: Generation(0), entry }];
    let backups = addresses(machines.iter().copied()).into_iter().map(|address| (address, keys.clone()));
    deployment.site.backups.borrow_mut().extend(backups);
    deployment
}

#[track_caller]
fn assert_restored(deployment: &mut Deployment) {
    deployment.wait_until_ready();
    (1..=3).for_each(|machine| deployment.write(machine));
    deployment.pass(2.0);
    assert_eq!(deployment.seated().len(), 3, "{}", deployment.describe());
    deployment.assert_nothing_lost();
    let client = deployment.running[&1].client.clone();
    assert!(deployment.world.run(client.get("saved").timeout(LONG)).unwrap().is_some());
}

#[test]
fn any_instance_may_crash_during_a_restore() {
    for machines in [&[1, 2, 3][..], &[2]] {
        for step in 0..45 {
            let (mut deployment, victim) = (with_backup(step.into(), machines), step % 3 + 1);
            deployment.site.jitter.set(60_000);
            (1..=3).for_each(|machine| deployment.start(machine));
            for _ in 0..2 {
                deployment.pass(f64::from(step) * 0.02);
                deployment.kill(victim);
                deployment.start(victim);
            }
            assert_restored(&mut deployment);
        }
    }
}

/// Counterexample: the first instance restores by itself. Replaced behind a partition, it starts a second cluster.
#[test]
fn a_replaced_instance_does_not_restore_again() {
    let mut deployment = with_backup(1, &[1, 2, 3]);
    (1..=3).for_each(|machine| deployment.start(machine));
    assert_restored(&mut deployment);
    deployment.wipe(1);
    (2..=3).for_each(|other| deployment.cut(1, other));
    deployment.start(1);
    deployment.write(1);
    deployment.pass(60.0);
    assert_eq!(deployment.state(1).seat, None);
    deployment.heal();
    assert_restored(&mut deployment);
    assert!(deployment.warnings(1).contains("does not restore its backup"));
}

/// Counterexample: instance 1 forgets the store that it has written, 2 restores again, and 1 then runs its store.
#[test]
fn a_written_store_counts_although_its_instance_restarts_without_the_backup() {
    let mut deployment = with_backup(1, &[1, 2, 3]);
    deployment.site.jitter.set(1_000_000);
    (1..=3).for_each(|machine| deployment.start(machine));
    assert!((0..60_000).any(|_| {
        deployment.pass(0.001);
        deployment.warnings(1).contains("has restored")
    }));
    deployment.kill(1);
    deployment.site.jitter.set(2_000);
    deployment.site.backups.borrow_mut().remove(&address(1));
    deployment.start(1);
    assert_restored(&mut deployment);
    assert!(!deployment.warnings(2).contains("has restored"));
}

#[test]
fn a_restore_may_keep_a_weak_secret() {
    let mut deployment = with_backup(1, &[2]);
    deployment.plan.has_weak_secret = true;
    (1..=3).for_each(|machine| deployment.start(machine));
    assert_restored(&mut deployment);
}
