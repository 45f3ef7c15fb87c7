//! The keys attached to each lease, and the leases that the failure detector must monitor.

use std::ops::RangeInclusive;

use crate::replica::runtime::Slot;
use crate::sorted::{Gather, Map, Set};
use crate::types::{Incarnation, Lease};

#[derive(Clone, Default)]
pub(crate) struct Leases {
    /// For each lease, the keys whose accepted or learned entry names it. No set is empty.
    attached: Map<Lease, Set<Slot>>,
    /// Moved from `attached`: the keys of ended leases that still need a change in the journal. No set is empty.
    deferred: Map<Lease, Set<Slot>>,
    /// The sessions in `attached` that are not known to have ended, by owner.
    sessions: Map<Incarnation, Set<Lease>>,
    /// The deadlines in `attached` that are not known to have ended, by Unix time in milliseconds.
    deadlines: Set<(u64, Lease)>,
}

impl Leases {
    /// The number of leases with attached keys.
    pub(crate) fn len(&self) -> usize {
        self.attached.len()
    }

    /// Attaches a key to a lease, and monitors the lease unless it has ended.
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

    pub(super) fn detach(&mut self, lease: &Lease, key: Slot) {
        let Some(keys) = self.attached.get_mut(lease) else { return };
        keys.remove(&key);
        if keys.is_empty() {
            self.attached.remove(lease);
            self.stop_monitoring(lease);
        }
    }

    /// Hides a lease from the failure detector, once it has ended or has no attached keys.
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

    /// The keys attached to a lease.
    pub(crate) fn keys(&self, lease: &Lease) -> Vec<Slot> {
        self.attached.get(lease).into_iter().flatten().copied().gather()
    }

    /// Defers the keys of a lease that has ended, if there are more than `limit`. Returns whether they are deferred.
    pub(super) fn defer_if_above(&mut self, lease: &Lease, limit: usize) -> bool {
        if self.attached.get(lease).is_some_and(|keys| keys.len() > limit) {
            *self.deferred.entry(lease.clone()).or_default() =
                self.attached.remove(lease).unwrap_or_default();
        }
        self.deferred.contains_key(lease)
    }

    pub(super) fn take_deferred(&mut self) -> Option<Slot> {
        let lease = self.deferred.keys().next()?.clone();
        let keys = self.deferred.get_mut(&lease)?;
        let key = *keys.first()?;
        keys.remove(&key);
        if keys.is_empty() {
            self.deferred.remove(&lease);
        }
        Some(key)
    }

    pub(crate) fn has_deferred(&self) -> bool {
        !self.deferred.is_empty()
    }

    /// Keys of a lease that has just ended, including all that are in `wanted`. Visits the shorter of the two lists.
    pub(crate) fn keys_including(&self, lease: &Lease, wanted: &[Slot]) -> Vec<Slot> {
        match self.deferred.get(lease).or(self.attached.get(lease)) {
            Some(keys) if keys.len() > wanted.len() => {
                wanted.iter().copied().filter(|key| keys.contains(key)).gather()
            }
            keys => keys.into_iter().flatten().copied().gather(),
        }
    }

    /// The leases in a range that have attached keys.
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

    pub(crate) fn deadlines_until(&self, unix_ms: u64, limit: usize) -> Vec<Lease> {
        let until = self.deadlines.iter().take_while(|(at, _)| *at <= unix_ms);
        until.take(limit).map(|(_, lease)| lease.clone()).gather()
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
    fn a_session_is_monitored_while_attached_and_not_ended() {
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
