//! What a model check has to know of a replica: whether two replicas are the same, and what one waits for.
//!
//! Two replicas of one digest do the same from there on, in a cluster that is bootstrapped and linked, of which nobody
//! watches anything, and whose nodes tell the time by nothing but their attempts. So whatever makes a difference there
//! must be in the digest: [`digest`](Replica::digest) names every field of the replica and of its context, so that a new
//! one has to be put on one side or the other.

use std::hash::{Hash, Hasher};

use crate::paxos::Acceptor;
use crate::random::Random;
use crate::replica::Replica;
use crate::replica::runtime::{Context, Liveness};
use crate::transport::LinkId;
use crate::types::{ClusterId, Counters, Generation, Incarnation, KeyId};
use crate::wire::Hello;

/// For checks from outside: the model check, the simulation, tools.
impl Replica {
    /// Hashes all that can make a difference to what this replica will do.
    pub fn digest(&self, hasher: &mut impl Hasher) {
        let Self {
            // What differs, or comes to differ.
            cx,
            peers,
            registers,
            round_zero,
            detector,
            stopped,
            // The same for ever in one world.
            membership: _,
            bootstrapper: _,
            spare: _,
            store: _,
            // Heartbeats, sessions of its own and messages to them: no time passes for them.
            sessions: _,
            mailboxes: _,
            catch_up: _,
            transfer: _,
            snapshots: _,
            // Nobody makes backups, and few names are vacant.
            pause: _,
            backups: _,
            compaction: _,
            // It follows from the rest.
            status: _,
            // They follow the attempts, which name their requests.
            requests: _,
            // Nobody watches, and observers have worlds of their own.
            watches: _,
            remote: _,
        } = self;
        let Context {
            outbox,
            round,
            query,
            now,
            // The same for ever in one world.
            me: _,
            settings: _,
            rules: _,
            started: _,
            unix: _,
            // No seat copies in these worlds.
            copying: _,
            // Empty between inputs.
            events: _,
            // What is due of attempts is with them, and nothing else is.
            timers: _,
            // Randomness comes anew with each input.
            random: _,
            // Nothing depends on them.
            counters: _,
        } = cx;
        registers.digest(*now, hasher);
        outbox.digest(hasher);
        peers.links().hash(hasher);
        detector.digest(hasher);
        round_zero.digest(hasher);
        (round, query, stopped.is_some(), detector.has_quorum()).hash(hasher);
    }

    /// Counts of the work of this node, but for its batches.
    pub fn counters(&self) -> Counters {
        Counters {
            waiting: self.requests.waiting() as u64,
            keys: self.registers.records().len() as u64,
            vacant: self.registers.sweep.vacant() as u64,
            leases: self.registers.table.leases.len() as u64,
            missed: self.catch_up.missed() as u64,
            ..self.cx.counters
        }
    }

    pub(crate) fn liveness(&self) -> Liveness {
        self.sessions.liveness()
    }

    /// From here on randomness comes from this.
    pub fn reseed(&mut self, entropy: [u8; 32]) {
        self.cx.random = Random::new(entropy, 0);
    }

    /// This start of this node.
    pub fn incarnation(&self) -> Incarnation {
        self.cx.me.incarnation()
    }

    /// Whether this store holds its seat, so that its word counts.
    pub fn votes(&self) -> bool {
        self.peers.electorate().may_vote()
    }

    /// The identity of the cluster that it is in, as far as it knows.
    pub fn cluster_id(&self) -> Option<ClusterId> {
        self.membership.cluster_id()
    }

    /// The Hello that this node accepted on a link, if any.
    pub fn accepted_hello(&self, link: LinkId) -> Option<&Hello> {
        self.peers.hello(link)
    }

    /// What this seat's acceptor holds of a key, if anything.
    pub fn acceptor(&self, id: &KeyId) -> Option<Acceptor> {
        self.registers.records().acceptor(id)
    }

    /// In which generation of a key something is attempted.
    pub fn attempts(&self, id: &KeyId) -> Option<Generation> {
        Some(self.registers.attempts.get(self.registers.records().find(id)?)?.generation)
    }

    /// The replies of this seat's acceptor to its own proposer that wait for the batch under way. No link carries them.
    #[cfg(feature = "broken-rules")]
    pub fn own_replies(&self) -> Vec<crate::wire::Message> {
        self.cx.outbox.held_for_self().iter().filter(|held| held.replies_to().is_some()).cloned().collect()
    }

    /// Whether an attempt waits for replies to this query.
    pub fn awaits_reply(&self, query: u64) -> bool {
        self.registers.attempts.queried(query).is_some()
    }
}
