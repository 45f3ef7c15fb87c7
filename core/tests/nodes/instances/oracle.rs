//! What must hold in a deployment whose instances write and take a lock all the time.
//!
//! A lock never has two holders, and nothing excuses that. Its tokens rise, unless instances that are not elastic have
//! lost every directory.
//!
//! Whenever the faults have ended, every instance becomes ready and reads every acknowledged key. The only excuse is a
//! *lost quorum*: the stores that remain of one roster are too few for a quorum. That roster is one of the last two
//! epochs, or one that a store has accepted. A store is lost if its directory has gone after:
//!
//! * a kill;
//! * any departure of an instance that is not elastic;
//! * a departure at whose end no instance stays that has been ready, or that the leaver has reported as failed. Only a
//!   recent kill or partition excuses such a failure. During a partition an unlisted instance does not count as
//!   staying, because the leaver may have no way to know of it.
//!
//! After a lost quorum, a recovery must succeed, and keep every acknowledged key that a running instance had stored. If
//! no directory of the cluster is left at all, the new instances may create an empty one instead. As the manual says,
//! the recovery is run at an unlisted instance if one survives, because new instances do not know its address.
//! With a fixed list, a listed instance is started before the check if there are several others, which need it to meet.
//!
//! Two things are never generated, because they are documented to give a second cluster: a name or a list that leads
//! only to new instances while an old one runs, and a recovery during a partition.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;

use futures::{FutureExt, StreamExt};
use paxoskv_core::recipes::LockGuard;
use paxoskv_core::{Cluster, Generation, NextRoster, Status, StoreId, quorum};
use paxoskv_support::dice::Dice;

use super::deployment::{Deployment, Running};

#[derive(Default)]
pub(super) struct Oracle {
    holders: RefCell<Vec<(u32, LockGuard)>>,
    pub(super) last_token: Cell<Option<Generation>>,
    pub(super) grants: Cell<u64>,
    pub(super) lost_stores: RefCell<BTreeSet<StoreId>>,
}

pub(super) fn status(node: &Cluster) -> Status {
    node.statuses().next().now_or_never().flatten().unwrap()
}

impl Oracle {
    /// Makes an instance take the lock again and again.
    pub(super) fn contend(self: &Rc<Self>, machine: u32, running: &Running, mut dice: Dice) {
        let (oracle, client, timer) =
            (self.clone(), running.client.clone(), running.process.site.timer.clone());
        running.process.spawn(async move {
            loop {
                if let Ok(guard) = client.lock("job").await {
                    oracle.grant(machine, guard);
                    timer.sleep_micros(dice.one_of([100_000, 1_000_000, 12_000_000])).await;
                    oracle.release(machine);
                }
                timer.sleep_micros(dice.between(100_000, 1_000_000)).await;
            }
        });
    }

    fn grant(&self, machine: u32, guard: LockGuard) {
        if guard.is_held() {
            let rival =
                self.holders.borrow().iter().find(|(_, other)| other.is_held()).map(|(other, _)| *other);
            assert_eq!(rival, None, "instance {machine} is a second holder");
            let last = self.last_token.replace(Some(guard.token()));
            assert!(last < Some(guard.token()), "token {:?} follows {last:?}", guard.token());
            self.grants.set(self.grants.get() + 1);
        }
        self.holders.borrow_mut().push((machine, guard));
    }

    pub(super) fn release(&self, machine: u32) {
        self.holders.borrow_mut().retain(|(other, _)| *other != machine);
    }

    pub(super) fn has_lost_quorum(&self, deployment: &Deployment) -> bool {
        let (rosters, lost) = (deployment.site.rosters.borrow(), self.lost_stores.borrow());
        // The last roster may be only accepted, so two earlier ones count as well.
        let last = rosters.iter().filter_map(|(epoch, _)| Some((*epoch)?.0 + 1)).max().unwrap_or(0);
        let is_dead = |roster: &NextRoster| {
            roster.seats.iter().filter(|of| !lost.contains(&of.store)).count()
                < quorum(roster.cluster_size as u8)
        };
        rosters
            .iter()
            .any(|(epoch, roster)| epoch.map_or(0, |epoch| epoch.0 + 1) + 2 >= last && is_dead(roster))
    }
}
