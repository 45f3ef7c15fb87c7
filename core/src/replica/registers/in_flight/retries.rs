//! How an attempt's earlier queries have failed. This selects its next step and its timeout, and never an answer.

use std::hash::{Hash, Hasher};

use crate::types::{Round, Seats};

/// See the [module](self).
#[derive(Clone, Default)]
pub(in super::super) struct Retries {
    /// The number of queries that timed out or were outbid. It lengthens timeouts and backoff.
    pub(in super::super) count: u32,
    /// The last query that has counted as a collision.
    collided: Option<u64>,
    /// The highest promised round reported in a rejection.
    pub(in super::super) seen: Round,
    pub(in super::super) reads: Reads,
    /// The seats that were sent the Accept again after a Fetch, in this stage.
    pub(in super::super) resent: Seats,
}

/// Whether reading can still settle the attempt's register.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(in super::super) enum Reads {
    #[default]
    Promising,
    /// One read was inconclusive. A write in progress has that effect, so the attempt waits instead of outbidding it.
    OnceInconclusive,
    /// Only a ballot can finish the vote that the reads have found.
    Futile,
}

impl Retries {
    /// Counts a query as failed, once, however many acceptors refuse it.
    pub(in super::super) fn record_collision(&mut self, query: u64) {
        self.count += u32::from(self.collided.replace(query) != Some(query));
    }

    pub(in super::super) fn record_inconclusive_read(&mut self) {
        self.reads = match self.reads {
            Reads::Promising => Reads::OnceInconclusive,
            Reads::OnceInconclusive | Reads::Futile => Reads::Futile,
        };
    }

    pub(in super::super) fn needs_ballot(&self) -> bool {
        self.reads == Reads::Futile
    }
}

impl Hash for Retries {
    /// For the model checker. `collided` only shortens a backoff.
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let Self { count, collided: _, seen, reads, resent } = self;
        (count, seen, reads, resent).hash(hasher);
    }
}
