//! Which keys are bound to which lease, and which leases may have to end: by their owners' incarnations, and by their
//! moments.

use std::ops::RangeInclusive;

use crate::replica::runtime::Slot;
use crate::sorted::{Gather, Map, Set};
use crate::types::{Incarnation, Lease};

#[derive(Clone, Default)]
pub(crate) struct Leases {
    /// Keys whose entry, accepted or learned, names a lease.
    attached: Map<Lease, Set<Slot>>,
    /// The sessions among these that are not known to have ended, by their owners.
    sessions: Map<Incarnation, Set<Lease>>,
    /// The deadlines among these that are not known to have ended, by their moments.
    deadlines: Set<(u64, Lease)>,
}

impl Leases {
    /// How many leases there are that keys are bound to.
    pub(crate) fn len(&self) -> usize {
        self.attached.len()
    }

    /// A key is bound to a lease.
    pub(super) fn attach(&mut self, lease: &Lease, key: Slot, has_ended: bool) {
        if !has_ended {
            match *lease {
                Lease::Session { node, boot, .. } => {
                    self.sessions.entry(Incarnation { node, boot }).or_default().insert(lease.clone());
                }
                Lease::Deadline { unix_ms, .. } => {
                    self.deadlines.insert((unix_ms, lease.clone()));
                }
                Lease::Latch { .. } => {}
            }
        }
        self.attached.entry(lease.clone()).or_default().insert(key);
    }

    /// A key is not bound to a lease any more.
    pub(super) fn detach(&mut self, lease: &Lease, key: Slot) {
        let Some(keys) = self.attached.get_mut(lease) else { return };
        keys.remove(&key);
        if keys.is_empty() {
            self.attached.remove(lease);
            self.stop_monitoring(lease);
        }
    }

    /// A lease has ended, or nothing is bound to it any more: nobody need check whether it is over.
    pub(super) fn stop_monitoring(&mut self, lease: &Lease) {
        match *lease {
            Lease::Session { node, boot, .. } => {
                let incarnation = Incarnation { node, boot };
                if let Some(sessions) = self.sessions.get_mut(&incarnation) {
                    sessions.remove(lease);
                    if sessions.is_empty() {
                        self.sessions.remove(&incarnation);
                    }
                }
            }
            Lease::Deadline { unix_ms, .. } => {
                self.deadlines.remove(&(unix_ms, lease.clone()));
            }
            Lease::Latch { .. } => {}
        }
    }

    /// The keys that are bound to a lease.
    pub(crate) fn keys(&self, lease: &Lease) -> Vec<Slot> {
        self.attached.get(lease).into_iter().flatten().copied().gather()
    }

    /// The leases in a range that keys are bound to.
    pub(crate) fn among(&self, leases: &RangeInclusive<Lease>) -> impl Iterator<Item = &Lease> {
        self.attached.range(leases.clone()).map(|(lease, _)| lease)
    }

    pub(crate) fn owners(&self) -> impl Iterator<Item = &Incarnation> {
        self.sessions.keys()
    }

    pub(crate) fn is_owner(&self, incarnation: &Incarnation) -> bool {
        self.sessions.contains_key(incarnation)
    }

    pub(crate) fn sessions_of(&self, incarnation: &Incarnation) -> Vec<Lease> {
        self.sessions.get(incarnation).into_iter().flatten().cloned().gather()
    }

    pub(crate) fn deadlines_until(&self, unix_ms: u64) -> Vec<Lease> {
        let until = self.deadlines.iter().take_while(|(at, _)| *at <= unix_ms);
        until.map(|(_, lease)| lease.clone()).gather()
    }

    pub(crate) fn next_deadline(&self) -> Option<u64> {
        self.deadlines.first().map(|(at, _)| *at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::NodeId;

    #[test]
    fn a_session_is_watched_as_long_as_a_key_is_bound_to_it_and_it_has_not_ended() {
        let owner = Incarnation { node: NodeId([1; 16]), boot: 2 };
        let lease = Lease::Session { node: owner.node, boot: owner.boot, n: 3 };
        let mut leases = Leases::default();
        leases.attach(&lease, Slot::new(1), false);
        leases.attach(&lease, Slot::new(2), false);
        leases.detach(&lease, Slot::new(1));
        assert_eq!(leases.sessions_of(&owner), std::slice::from_ref(&lease));
        leases.stop_monitoring(&lease);
        assert!(!leases.is_owner(&owner));
        assert_eq!(leases.keys(&lease), [Slot::new(2)]);
        leases.detach(&lease, Slot::new(2));
        assert!(leases.attached.is_empty() && leases.sessions.is_empty());
    }
}
