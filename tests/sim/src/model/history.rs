//! The answers of calls, for the checker of linearizability.

use paxoskv_core::wire::Outcome;
use paxoskv_core::{Effect, Error};

use super::messages::number_of;
use super::plan::{Goal, On};
use paxoskv_support::linear;

/// The lease, as the checker knows it.
const LEASE: u64 = 0;

/// The number of the entry that swaps replace.
const SWAPPED: u64 = 1;

/// An operation that was called.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Called {
    pub(super) seat: u8,
    pub(super) goal: Goal,
    /// Which operations had returned before, by their index.
    pub(super) before: u32,
    pub(super) over: bool,
    pub(super) answer: Option<linear::Answer>,
}

impl Called {
    /// Records the outcome. Returns false if this operation must never have it.
    pub(super) fn finish(&mut self, outcome: &Outcome) -> bool {
        self.over = true;
        self.answer = match (outcome, kind(self.goal)) {
            // The entry is only a hint.
            (Outcome::Value { won: false, .. }, linear::Kind::Swap { skipped, .. })
                if skipped > 0 || matches!(self.goal, Goal::Set(..)) =>
            {
                Some(linear::Answer::Lost)
            }
            (Outcome::Value { won: false, .. } | Outcome::Offer { .. }, linear::Kind::Set { .. }) => {
                Some(linear::Answer::Lost)
            }
            (Outcome::Value { entry, generation, won }, _) => {
                let is_own = self.goal.number() == Some(number_of(entry));
                if entry.is_tombstone() || *won != is_own {
                    return false;
                }
                Some(linear::Answer::found(number_of(entry).into(), generation.0, entry.revision()))
            }
            (Outcome::Erased { generation }, linear::Kind::Put(own)) => {
                Some(linear::Answer::found(own, generation.0, 0))
            }
            (Outcome::Absent { .. }, _) => Some(linear::Answer::Absent),
            (Outcome::Ended {}, linear::Kind::End(_) | linear::Kind::Swap { value: None, .. })
            | (
                Outcome::Failed { error: Error::LeaseEnded },
                linear::Kind::Put(_) | linear::Kind::Swap { value: Some(_), .. } | linear::Kind::Set { .. },
            ) => Some(linear::Answer::Ended),
            // A retry cannot rule out that its first try wins once the key reaches the expected revision.
            (
                Outcome::Failed { error: Error::Timeout { effect: Effect::Unknown, .. } },
                linear::Kind::Swap { revision: 1.., .. },
            ) if matches!(self.goal, Goal::Retry(_)) => None,
            _ => return false,
        };
        true
    }
}

fn kind(goal: Goal) -> linear::Kind {
    match goal {
        Goal::Put(_, n)
        | Goal::Wait(_, n)
        | Goal::PutLeased(_, n)
        | Goal::PutMutable(_, n)
        | Goal::PutErasable(_, n) => linear::Kind::Put(n.into()),
        Goal::Get(_) => linear::Kind::Get,
        Goal::End => linear::Kind::End(LEASE),
        Goal::Swap(revision, n) | Goal::Set(revision, n) => {
            linear::Kind::Swap { generation: 0, revision, value: Some(n.into()), skipped: 0 }
        }
        Goal::Update(revision, n) => {
            linear::Kind::Swap { generation: 0, revision, value: Some(n.into()), skipped: 1 }
        }
        Goal::SharedSet(revision, n, skipped) => {
            linear::Kind::Set { generation: 0, revision, value: n.into(), skipped }
        }
        Goal::Erase(revision, _) => linear::Kind::Swap { generation: 0, revision, value: None, skipped: 0 },
        Goal::Retry(first) => kind(*first),
    }
}

pub(super) fn check(history: &[Called]) -> Result<(), String> {
    linear::check_leased(&operations(history), &leases(history))
}

/// The operations, at times that agree with which of them returned before which was called.
fn operations(history: &[Called]) -> Vec<linear::Operation> {
    let returned_at = |at: usize| {
        let later = history.iter().filter(|other| other.before & 1 << at != 0);
        later.map(|other| 2 * u64::from(other.before.count_ones()) - 1).min().unwrap_or(u64::MAX)
    };
    let mut operations = Vec::new();
    for (at, called) in history.iter().enumerate() {
        if history.iter().any(|other| repeats(other, called)) {
            continue;
        }
        let kind = kind(called.goal);
        let key = match called.goal.on() {
            On::Key(key) => u64::from(key),
            On::End => 0,
        };
        let first = history[..at].iter().find(|other| repeats(called, other)).unwrap_or(called);
        let call = 2 * u64::from(first.before.count_ones());
        let mut returned = called.answer.map(|answer| (returned_at(at), answer));
        let entry = match kind {
            linear::Kind::Put(n) => Some(n),
            linear::Kind::Swap { value: Some(_), .. } | linear::Kind::Set { .. } => Some(SWAPPED),
            _ => None,
        };
        if let Some(n) = entry
            && let Some((_, linear::Answer::Ended)) = returned
        {
            // It may have been in force, and its lease has ended by now.
            operations.push(linear::Operation { key, kind: linear::Kind::Over(n), call, returned });
            returned = None;
        }
        operations.push(linear::Operation { key, kind, call, returned });
    }
    operations
}

fn repeats(retry: &Called, first: &Called) -> bool {
    matches!(retry.goal, Goal::Retry(goal) if *goal == first.goal)
}

/// Which lease each entry is bound to.
fn leases(history: &[Called]) -> linear::Leases {
    let leased = |called: &Called| match called.goal {
        Goal::PutLeased(_, n) => Some((u64::from(n), vec![LEASE])),
        Goal::PutMutable(_, n) => Some((n.into(), vec![n.into(), LEASE])),
        Goal::PutErasable(_, n) => Some((n.into(), vec![n.into()])),
        _ => None,
    };
    history.iter().filter_map(leased).collect()
}
