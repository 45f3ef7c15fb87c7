//! A checker for linearizability (Herlihy and Wing 1990), after Wing and Gong 1993 with Lowe's memo of 2017.
//!
//! It looks for one order of operations that agrees with real time (what had returned before another was called comes
//! before it) and with the sequential semantics. Keys are independent, and each is checked alone, unless entries of
//! several are bound to one lease: that ends for all of them in one instant.

mod search;
mod semantics;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use search::judge;

/// One operation.
#[derive(Clone, Debug)]
pub struct Operation {
    /// On this key; for the end of a lease, any.
    pub key: u64,
    /// What was asked.
    pub kind: Kind,
    /// When it was called.
    pub call: u64,
    /// When it returned, and what; `None` where it did not return, or returned that it may or may not have happened.
    pub returned: Option<(u64, Answer)>,
}

/// What was asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// To put this entry.
    Put(u64),
    /// To know what is there.
    Get,
    /// To end this lease.
    End(u64),
    /// Nothing: but it was seen that a lease of this entry has ended.
    Over(u64),
    /// To end the entry that is there, whichever that is.
    Erase,
    /// To replace or erase one version.
    Swap {
        /// The expected generation.
        generation: u64,
        /// The expected revision.
        revision: u64,
        /// A number that no other put or swap uses, or `None` for a conditional erase.
        value: Option<u64>,
        /// The number of revisions that it skips.
        skipped: u16,
    },
    /// One try of a set. It replaces the expected revision or a later one, because sets can share a swap.
    Set {
        /// The expected generation.
        generation: u64,
        /// The expected revision.
        revision: u64,
        /// A number that no other write uses.
        value: u64,
        /// The number of revisions that its own swap skips.
        skipped: u16,
    },
}

impl Kind {
    /// For a set, the swap that it is unless it shares one.
    #[must_use]
    pub fn as_swap(self) -> Self {
        match self {
            Self::Set { generation, revision, value, skipped } => {
                Self::Swap { generation, revision, value: Some(value), skipped }
            }
            other => other,
        }
    }
}

/// What was answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// The key has this entry, in this generation.
    Entry(u64, u64),
    /// The key has the value of a swap.
    Revised {
        /// The swap's value.
        value: u64,
        /// The generation.
        generation: u64,
        /// The revision, from 1.
        revision: u64,
    },
    /// A conditional erase has lost, without reporting the key's state.
    Lost,
    /// The key has none.
    Absent,
    /// The entry is over.
    Ended,
}

impl Answer {
    /// The answer that shows a value in a version.
    pub fn found(value: u64, generation: u64, revision: u64) -> Self {
        match revision {
            0 => Self::Entry(value, generation),
            _ => Self::Revised { value, generation, revision },
        }
    }
}

/// The leases that each entry is bound to. An entry's own latch has the number of the entry.
pub type Leases = BTreeMap<u64, Vec<u64>>;

/// Judges one key's history, whose entries are bound to nothing but what [`Kind::Erase`] ends.
///
/// # Errors
/// What is wrong with it, for people.
pub fn check(history: &[Operation]) -> Result<(), String> {
    judge(history, &Leases::new())
}

/// Judges the history of several keys.
///
/// # Errors
/// What is wrong with it, for people.
pub fn check_leased(history: &[Operation], leases: &Leases) -> Result<(), String> {
    // Keys that share a lease belong together; the lowest of them stands for all.
    let mut groups: BTreeMap<u64, u64> =
        history.iter().map(|operation| (operation.key, operation.key)).collect();
    let mut of_lease: BTreeMap<u64, u64> = BTreeMap::new();
    for operation in history {
        let Kind::Put(entry) = operation.kind else { continue };
        for lease in leases.get(&entry).into_iter().flatten() {
            let (own, other) = (groups[&operation.key], *of_lease.entry(*lease).or_insert(operation.key));
            let (low, high) = (own.min(groups[&other]), own.max(groups[&other]));
            groups.values_mut().filter(|group| **group == high).for_each(|group| *group = low);
        }
    }
    let together: BTreeSet<u64> = groups.values().copied().collect();
    for group in together {
        let of_group = |operation: &&Operation| match operation.kind {
            Kind::End(lease) => of_lease.get(&lease).is_some_and(|key| groups[key] == group),
            _ => groups[&operation.key] == group,
        };
        let operations: Vec<Operation> = history.iter().filter(of_group).cloned().collect();
        judge(&operations, leases).map_err(|why| format!("key {group}: {why}"))?;
    }
    Ok(())
}
