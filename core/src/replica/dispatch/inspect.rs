//! Introspection for the model checker, the simulation and tools.
//!
//! Two replicas with the same digest behave identically from then on, provided that the cluster is bootstrapped and
//! linked, nothing is watched, and only attempts depend on time. The digest must cover all state that matters under
//! those conditions. [`digest`](Replica::digest) destructures the replica and its context exhaustively, so a new field
//! must be either hashed or explicitly ignored.

use std::hash::{Hash, Hasher};

use crate::paxos::Acceptor;
use crate::random::Random;
use crate::replica::Replica;
use crate::replica::runtime::{Context, Liveness};
use crate::transport::LinkId;
use crate::types::{ClusterId, Counters, Generation, Incarnation, KeyId, StoreId};
use crate::wire::Hello;

/// Introspection for the model checker, the simulation and tools.
impl Replica {
    /// Treats all linked seats as distant, for models in which pings take no time.
    #[cfg(feature = "broken-rules")]
    pub fn assume_distant(&mut self) {
        self.cx.probes.assume_distant();
    }

    /// Hashes the state that determines this replica's future behaviour in a model check.
    pub fn digest(&self, hasher: &mut impl Hasher) {
        let Self {
            // State that varies.
            cx,
            peers,
            registers,
            round_zero,
            detector,
            stopped,
            // Constant within one model.
            membership: _,
            bootstrapper: _,
            spare: _,
            store: _,
            quotas: _,
            adoption: _,
            // Heartbeats, local sessions and their messages: time does not advance for them.
            sessions: _,
            expiry: _,
            mailboxes: _,
            catch_up: _,
            digests: _,
            stall: _,
            rest: _,
            transfer: _,
            snapshots: _,
            // Models make no backups, and have too few vacant keys for compaction.
            pause: _,
            backups: _,
            compaction: _,
            // Derived from the other fields.
            status: _,
            // Derived from the attempts, which identify their requests.
            requests: _,
            // Models have no watches, and observers are modelled separately.
            watches: _,
            remote: _,
            notices: _,
            freshness: _,
        } = self;
        let Context {
            outbox,
            round,
            query,
            now,
            // Constant within one model.
            me: _,
            settings: _,
            rules: _,
            started: _,
            unix: _,
            // No seat is catching up in a model.
            copying: _,
            // Empty between inputs.
            events: _,
            // Only attempts have timers that fire in a model, and they store their own.
            timers: _,
            probes: _,
            pace: _,
            rests_until: _,
            // Reseeded for each input.
            random: _,
            // They do not affect behaviour.
            counters: _,
        } = cx;
        registers.digest(*now, hasher);
        outbox.digest(hasher);
        peers.links().hash(hasher);
        detector.digest(hasher);
        round_zero.digest(hasher);
        (round, query, stopped.is_some(), detector.has_quorum()).hash(hasher);
    }

    /// Returns this node's counters, except those for storage batches.
    pub fn counters(&self) -> Counters {
        Counters {
            is_stalled: self.stall.is_stalled(),
            differing: self.digests.differing(),
            waiting: self.requests.waiting() as u64,
            keys: self.registers.records().len() as u64,
            vacant: self.registers.sweep.vacant() as u64,
            leases: self.registers.table.leases.len() as u64,
            store_bytes: self.registers.records().size.used(),
            quota_bytes: self.cx.me.seat.map_or(0, |_| self.registers.records().size.quota),
            seat_quota_bytes: self.quotas.of(self.cx.me.claim()).unwrap_or_default(),
            missed: self.catch_up.missed() as u64,
            ..self.cx.counters
        }
    }

    pub(crate) fn liveness(&self) -> Liveness {
        self.sessions.liveness()
    }

    /// Reseeds the replica's random number generator.
    pub fn reseed(&mut self, entropy: [u8; 32]) {
        self.cx.random = Random::new(entropy, 0);
    }

    /// Returns the incarnation that identifies this run of the node.
    pub fn incarnation(&self) -> Incarnation {
        self.cx.me.incarnation()
    }

    /// The ID of this node's store. An observer has a random one.
    pub(crate) fn store_id(&self) -> StoreId {
        self.cx.me.store
    }

    /// Returns whether this store holds its seat and may vote.
    pub fn votes(&self) -> bool {
        self.peers.electorate().may_vote()
    }

    /// Returns the cluster's ID, if this node knows it.
    pub fn cluster_id(&self) -> Option<ClusterId> {
        self.membership.cluster_id()
    }

    /// Returns the `Hello` that this node accepted on `link`, if any.
    pub fn accepted_hello(&self, link: LinkId) -> Option<&Hello> {
        self.peers.hello(link)
    }

    /// Returns this seat's acceptor state for a key, if it has any.
    pub fn acceptor(&self, id: &KeyId) -> Option<Acceptor> {
        self.registers.records().acceptor(id)
    }

    /// Returns the generation of the key's current attempt, if there is one.
    pub fn attempts(&self, id: &KeyId) -> Option<Generation> {
        Some(self.registers.attempts.get(self.registers.records().find(id)?)?.generation)
    }

    /// Returns the replies from this seat's acceptor to its own proposer that are waiting for the current batch. They
    /// never appear on a link.
    #[cfg(feature = "broken-rules")]
    pub fn own_replies(&self) -> Vec<crate::wire::Message> {
        self.cx
            .outbox
            .held_for_self()
            .iter()
            .filter_map(|event| {
                if let crate::replica::runtime::Event::ToSelf(held) = event { Some(held) } else { None }
            })
            .filter(|held| held.replies_to().is_some() || matches!(held, crate::wire::Message::Voted { .. }))
            .cloned()
            .collect()
    }

    /// Returns whether an attempt is waiting for replies to this query.
    pub fn awaits_reply(&self, query: u64) -> bool {
        self.registers.attempts.queried(query).is_some()
    }
}
