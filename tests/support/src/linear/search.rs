//! The depth-first search for an order of the operations.

use std::collections::HashSet;

use super::semantics::{Semantics, State, is_read};
use super::{Kind, Leases, Operation};

/// Judges the history of keys that have to be checked together.
pub(super) fn judge(history: &[Operation], leases: &Leases) -> Result<(), String> {
    let semantics = Semantics::new(history, leases)?;
    let mut operations: Vec<&Operation> = history.iter().filter(|one| semantics.is_needed(one)).collect();
    operations.sort_by_key(|operation| operation.call);
    let mut search =
        Search { operations, semantics, seen: HashSet::new(), order: Vec::new(), furthest: Vec::new() };
    if search.place(Left::default(), &State::default()) {
        return Ok(());
    }
    let show = |at: &usize| format!("{:?}", search.operations[*at]);
    let placed: Vec<String> = search.furthest.iter().map(show).collect();
    let rest = (0..search.operations.len()).filter(|at| !search.furthest.contains(at));
    let rest: Vec<String> = rest.map(|at| show(&at)).collect();
    Err(format!(
        "not linearizable; the longest order found:\n  {}\nleft:\n  {}\nleases: {leases:?}",
        placed.join("\n  "),
        rest.join("\n  ")
    ))
}

/// The indices of the operations that are not placed yet.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Left {
    /// Those that real time allows to come next.
    ready: Vec<usize>,
    /// And all from this one on.
    later: usize,
}

struct Search<'a> {
    /// In the order of their calls.
    operations: Vec<&'a Operation>,
    semantics: Semantics<'a>,
    seen: HashSet<(Left, State)>,
    order: Vec<usize>,
    furthest: Vec<usize>,
}

impl Search<'_> {
    /// Whether the operations that are left can be placed.
    fn place(&mut self, mut left: Left, state: &State) -> bool {
        // A read that fits now can be moved here from any later position, so no alternative need be tried.
        loop {
            if !self.advance(&mut left) {
                return true;
            }
            let fits = |one: &Operation| is_read(one) && self.semantics.apply(state, one).is_some();
            let Some(read) = left.ready.iter().position(|at| fits(self.operations[*at])) else { break };
            self.order.push(left.ready.remove(read));
        }
        if !self.seen.insert((left.clone(), state.clone())) {
            return false;
        }
        let placed = self.order.len();
        let candidates =
            if self.is_dead_end(&left, state) { Vec::new() } else { self.candidates(&left, state) };
        for at in candidates {
            let Some(next) = self.semantics.apply(state, self.operations[at]) else { continue };
            // An unanswered put need not be placed as a loser, and may have to win many generations later.
            if self.operations[at].returned.is_none() && next == *state {
                continue;
            }
            self.order.push(at);
            let ready = left.ready.iter().copied().filter(|other| *other != at).collect();
            if self.place(Left { ready, later: left.later }, &next) {
                return true;
            }
            self.order.truncate(placed);
        }
        if placed > self.furthest.len() {
            self.furthest.clone_from(&self.order);
        }
        false
    }

    /// An operation that returns late would otherwise show a wrong turn only after all orders of the others.
    fn is_dead_end(&self, left: &Left, state: &State) -> bool {
        left.ready.iter().any(|at| self.semantics.is_too_late(state, self.operations[*at]))
    }

    /// Makes ready whatever was called before the first return. False if no answered operation is left.
    fn advance(&self, left: &mut Left) -> bool {
        let returned = |at: &usize| self.operations[*at].returned.map(|(time, _)| time);
        let mut first = left.ready.iter().filter_map(returned).min();
        while self.operations.get(left.later).is_some_and(|next| first.is_none_or(|first| next.call <= first))
        {
            first = first.into_iter().chain(returned(&left.later)).min();
            left.ready.push(left.later);
            left.later += 1;
        }
        first.is_some()
    }

    /// An operation that may have happened at any time, or never, is tried last, and only just before one to which it
    /// makes a difference.
    fn candidates(&self, left: &Left, state: &State) -> Vec<usize> {
        let all = &self.operations;
        let (returned, mut others): (Vec<usize>, Vec<usize>) =
            left.ready.iter().partition(|at| all[**at].returned.is_some());
        others.retain(|at| returned.iter().any(|next| self.semantics.matters(state, all[*at], all[*next])));
        // A put whose lease was reported as ended is the likeliest to have been erased unseen.
        let is_reported = |entry| returned.iter().any(|at| all[*at].kind == Kind::Over(entry));
        others.sort_by_key(|at| !matches!(all[*at].kind, Kind::Put(entry) if is_reported(entry)));
        [returned, others].concat()
    }
}
