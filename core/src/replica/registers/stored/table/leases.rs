//! The keys attached to each lease, and the leases that the failure detector must monitor.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use super::order::Order;
use super::records::Records;
use crate::replica::runtime::Slot;
use crate::sorted::{Gather, Map};
use crate::types::{Incarnation, KeyId, Lease, SessionId};

/// A session with this many keys also has them in listing order.
const ORDER_FROM: usize = 512;

#[derive(Clone, Default)]
pub(crate) struct Leases {
    /// For each lease, the keys whose accepted or learned entry names it. No set is empty.
    attached: BTreeMap<Lease, BTreeSet<Slot>>,
    /// Moved from `attached`: the keys of ended leases that still need a change in the journal. No set is empty.
    deferred: BTreeMap<Lease, BTreeSet<Slot>>,
    /// The sessions in `attached` that are not known to have ended, by owner: first those without a TTL, then
    /// those with one, whose owners need not be linked and can be as many as the keys.
    sessions: [BTreeMap<Incarnation, BTreeSet<Lease>>; 2],
    /// The keys in `attached` again, for the sessions that have reached [`ORDER_FROM`].
    ordered: Map<Lease, Order>,
    /// The deadlines in `attached` that are not known to have ended, by Unix time in milliseconds.
    deadlines: BTreeSet<(u64, Lease)>,
}

/// An owner's index in [`Leases::sessions`].
fn kind(boot: u64) -> usize {
    usize::from(boot == SessionId::TTL_BOOT)
}

impl Leases {
    /// The number of leases with attached keys.
    pub(crate) fn len(&self) -> usize {
        self.attached.len()
    }

    /// Attaches a key to a lease, and monitors the lease unless it has ended.
    pub(super) fn attach(&mut self, records: &Records, lease: &Lease, key: Slot) {
        if !records.has_ended(lease) {
            match *lease {
                Lease::Session { node, boot, .. } => {
                    self.sessions[kind(boot)]
                        .entry(Incarnation { node, boot })
                        .or_default()
                        .insert(lease.clone());
                }
                Lease::Deadline { unix_ms, .. } => {
                    self.deadlines.insert((unix_ms, lease.clone()));
                }
                Lease::Latch { .. } => {}
            }
        }
        let keys = self.attached.entry(lease.clone()).or_default();
        if !keys.insert(key) || lease.session().is_none() {
            return;
        }
        let insert = |order: &mut Order, key| {
            records.id(key).inspect(|id| order.insert(id, key, |slot| records.id(slot)));
        };
        if let Some(order) = self.ordered.get_mut(lease) {
            insert(order, key);
        } else if keys.len() >= ORDER_FROM {
            let order = self.ordered.entry(lease.clone()).or_default();
            keys.iter().for_each(|key| insert(order, *key));
        }
    }

    pub(super) fn detach(&mut self, records: &Records, lease: &Lease, key: Slot) {
        let Some(keys) = self.attached.get_mut(lease) else { return };
        debug_assert!(!keys.is_empty(), "a lease without keys is removed");
        if keys.remove(&key)
            && let Some(order) = self.ordered.get_mut(lease)
        {
            records.id(key).inspect(|id| order.remove(id, key));
        }
        if keys.is_empty() {
            self.take_keys(lease);
            self.stop_monitoring(lease);
        }
    }

    fn take_keys(&mut self, lease: &Lease) -> BTreeSet<Slot> {
        self.ordered.remove(lease);
        self.attached.remove(lease).unwrap_or_default()
    }

    /// The keys of a large session from `first` onwards, in listing order. `None` if it has few.
    pub(crate) fn keys_from<'a>(
        &'a self,
        records: &'a Records,
        lease: &Lease,
        first: &KeyId,
    ) -> Option<impl Iterator<Item = &'a KeyId> + use<'a>> {
        let order = self.ordered.get(lease)?;
        Some(order.from(first.clone(), |slot| records.id(slot)).map(|(id, _)| id))
    }

    /// Hides a lease from the failure detector, once it has ended or has no attached keys.
    pub(super) fn stop_monitoring(&mut self, lease: &Lease) {
        match *lease {
            Lease::Session { node, boot, .. } => {
                let incarnation = Incarnation { node, boot };
                if let Some(sessions) = self.sessions[kind(boot)].get_mut(&incarnation) {
                    sessions.remove(lease);
                    if sessions.is_empty() {
                        self.sessions[kind(boot)].remove(&incarnation);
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

    /// Whether any entry that names the lease is not known to have ended.
    pub(crate) fn has_live_entry(&self, records: &Records, lease: &Lease) -> bool {
        let attached = self.attached.get(lease).into_iter().flatten();
        attached.filter_map(|slot| records.get(*slot)?.held().entry()).any(|entry| !records.is_expired(entry))
    }

    /// Defers the keys of a lease that has ended, if there are more than `limit`. Returns whether they are deferred.
    pub(super) fn defer_if_above(&mut self, lease: &Lease, limit: usize) -> bool {
        if self.attached.get(lease).is_some_and(|keys| keys.len() > limit) {
            *self.deferred.entry(lease.clone()).or_default() = self.take_keys(lease);
        }
        self.deferred.contains_key(lease)
    }

    pub(super) fn take_deferred(&mut self) -> Option<Slot> {
        let lease = self.deferred.keys().next()?.clone();
        let keys = self.deferred.get_mut(&lease)?;
        debug_assert!(!keys.is_empty(), "an empty set would block all later ones");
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

    pub(crate) fn owners(&self, includes_ttl: bool) -> impl Iterator<Item = &Incarnation> {
        self.sessions[..=usize::from(includes_ttl)].iter().flat_map(BTreeMap::keys)
    }

    pub(crate) fn has_ttl_sessions(&self) -> bool {
        !self.sessions[kind(SessionId::TTL_BOOT)].is_empty()
    }

    pub(crate) fn is_owner(&self, incarnation: &Incarnation) -> bool {
        self.sessions[kind(incarnation.boot)].contains_key(incarnation)
    }

    pub(crate) fn sessions_of(&self, incarnation: &Incarnation) -> Vec<Lease> {
        self.sessions[kind(incarnation.boot)].get(incarnation).into_iter().flatten().cloned().gather()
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
    use crate::types::{Bucket, Key, NodeId};

    #[test]
    fn a_session_is_monitored_while_attached_and_not_ended() {
        let owner = Incarnation { node: NodeId([1; 16]), boot: 2 };
        let lease = Lease::Session { node: owner.node, boot: owner.boot, n: 3 };
        let (mut leases, records) = (Leases::default(), Records::new(3));
        leases.attach(&records, &lease, Slot::new(1));
        leases.attach(&records, &lease, Slot::new(2));
        leases.detach(&records, &lease, Slot::new(1));
        assert_eq!(leases.sessions_of(&owner), std::slice::from_ref(&lease));
        leases.stop_monitoring(&lease);
        assert!(!leases.is_owner(&owner));
        assert_eq!(leases.keys(&lease), [Slot::new(2)]);
        leases.detach(&records, &lease, Slot::new(2));
        assert!(leases.attached.is_empty() && leases.owners(true).next().is_none());
    }

    #[test]
    fn a_large_session_keeps_its_keys_in_order() {
        let lease = Lease::Session { node: NodeId([1; 16]), boot: SessionId::TTL_BOOT, n: 3 };
        let id = |n: usize| KeyId::new(Bucket::default(), Key::new(&n).unwrap());
        let (mut leases, mut records) = (Leases::default(), Records::new(3));
        for n in 0..3_000 {
            let slot = records.open(&id(n * 7 % 2_000));
            leases.attach(&records, &lease, slot);
        }
        assert_eq!([false, true].map(|includes_ttl| leases.owners(includes_ttl).count()), [0, 1]);
        let slot = |n| records.find(&id(n)).unwrap();
        (1..2_000).step_by(2).for_each(|n| leases.detach(&records, &lease, slot(n)));
        let listed = leases.keys_from(&records, &lease, &id(700)).unwrap();
        assert!(listed.cloned().eq((700..2_000).step_by(2).map(id)));
        (0..2_000).for_each(|n| leases.detach(&records, &lease, slot(n)));
        assert!(leases.ordered.is_empty());
    }
}
