//! The specification of one key: an abstract model of `docs/internals/protocol.md` that shares no code with the core.
//!
//! | Module | Subject |
//! |---|---|
//! | `store` | The state of a store: acceptor, learner, receipts, floor and state transfer |
//! | `read` | What the replies to a read show |
//! | `request` | What a seat does for a client: proposing, reading, and the outcome of a swap |
//! | `inquiry` | The outcome of a write whose generation has ended |
//! | `world` | The steps that can happen |
//! | `properties` | What must always hold, and what the bounds must reach |
//! | [`Rule`] | The safety rules. Removing any one gives a counterexample |
//! | [`bounds`] | The rosters, calls and faults with which it is explored |
//!
//! # Assumptions
//!
//! * A query may be delayed, repeated or lost. Its reply arrives at once, and the first quorum of replies counts. Only
//!   a call that inquires can miss the vote that chooses an entry.
//! * A request has one query at a time, and uses one ballot in a generation. It may stop at any point, as when its seat
//!   crashes.
//! * A step is durable at once, except that a crash can undo learning. The home seat's vote in round 0 is a step of its
//!   own, so a crash can precede it.
//! * Choosing a roster, freezing a quorum and one store's state transfer are one step each.
//! * A seat may learn any chosen entry, and any chosen end, at any time.
//! * An entry has one lease, and a swap has a lane of its own.
//!
//! It leaves out fences (a restarted seat never uses round 0), retried puts, tombstones, combined swaps, retired pages,
//! the horizon of compacted keys, forwarding, and whatever only delays a request. Of inquiries it leaves out
//! the win of an erased put, and that the core keeps their replies when it repeats them.

pub mod bounds;
mod inquiry;
mod properties;
pub(crate) mod read;
mod request;
mod rules;
pub(crate) mod set;
pub(crate) mod store;
mod world;

use std::fmt;

use stateright::{Checker, Expectation, HasDiscoveries, Model, Property};

use properties::Goal;
pub use rules::Rule;
pub(crate) use rules::Rules;
use store::Version;
use world::{Step, World};

/// The number of a store, or of a call. A call's number is also its request ID, and the lease of its entry.
pub(crate) type Id = u8;

/// The request ID and the lease of the entry that a key may have at the start.
const FIRST: Id = 7;

/// The limits of one exhaustive search.
pub struct Bounds {
    /// Its subject.
    pub name: &'static str,
    /// Removing any of these rules gives a counterexample within these bounds.
    pub needs: &'static [Rule],
    /// Some schedule must reach each of these.
    reaches: &'static [Goal],
    /// One for each epoch.
    rosters: &'static [Roster],
    /// They can start in any order.
    calls: &'static [Call],
    /// Whether all stores have learned revision 0 of generation 0 at the start.
    has_entry: bool,
    /// The stores that may crash, once each.
    crashes: &'static [Id],
    /// Whether receipts may expire.
    has_expiry: bool,
}

struct Roster {
    /// The first is the key's home seat.
    stores: &'static [Id],
    /// 0 unless the roster ends a compaction.
    floor: u8,
}

impl Roster {
    fn quorum(&self) -> usize {
        self.stores.len() / 2 + 1
    }
}

#[derive(Clone, Copy)]
struct Call {
    op: Op,
    seat: Id,
    /// The only epoch in which it sends queries, if it is limited to one.
    epoch: Option<u8>,
    /// Whether its client has given up. It still proposes, but does not read.
    is_abandoned: bool,
    /// Whether its seat runs an inquiry once the generation of its write is over.
    inquires: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Op {
    Put,
    Get,
    /// Replaces this version.
    Swap(Version),
    /// Sends that swap to another seat, while the first try may still be running or on its way.
    Retry(Id),
    /// Ends the lease of that put.
    End(Id),
}

/// What the client of a write is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Outcome {
    Won,
    Lost,
    /// Reported as a loss. The swap may be chosen, but no store ever learns it, so no client reads it.
    Void,
    /// A timeout, Forgotten or `LeaseEnded`.
    Unknown,
}

/// The model within some bounds, with at most one rule removed.
#[derive(Clone, Copy)]
pub struct Spec {
    /// See [`bounds`].
    pub bounds: &'static Bounds,
    /// The removed rule.
    pub without: Option<Rule>,
}

impl Spec {
    fn rules(&self) -> Rules {
        Rules { without: self.without }
    }

    fn keeps(&self, rule: Rule) -> bool {
        self.rules().keeps(rule)
    }

    /// The floor of an epoch.
    fn floor(&self, epoch: u8) -> u8 {
        let first = if self.keeps(Rule::FloorNeverFalls) { 0 } else { epoch };
        (first..=epoch).map(|epoch| self.roster(epoch).floor).max().unwrap_or(0)
    }

    fn roster(&self, epoch: u8) -> &'static Roster {
        &self.bounds.rosters[usize::from(epoch)]
    }

    fn call(&self, call: Id) -> Call {
        self.bounds.calls[usize::from(call)]
    }

    fn has_inquiries(&self) -> bool {
        self.bounds.calls.iter().any(|call| call.inquires)
    }

    /// Visits every state, breadth first, unless a property fails.
    pub fn check(self) -> Report {
        let checker = self.checker().finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
        let (states, depth) = (checker.unique_state_count(), checker.max_depth());
        let mut report = Report { states, depth, violation: None, unreached: Vec::new() };
        let mut paths = checker.discoveries();
        for Property { expectation, name, .. } in self.properties() {
            match (expectation, paths.remove(name)) {
                (Expectation::Always, Some(path)) => {
                    let steps = path.into_actions().iter().map(|step| format!("{step:?}")).collect();
                    report.violation = Some((name, steps));
                }
                (Expectation::Sometimes, None) => report.unreached.push(name),
                _ => {}
            }
        }
        report
    }
}

impl Model for Spec {
    type State = World;
    type Action = Step;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self)]
    }

    fn actions(&self, world: &World, steps: &mut Vec<Step>) {
        world.steps(self, steps);
    }

    fn next_state(&self, world: &World, step: Step) -> Option<World> {
        world.after(self, step)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let goals =
            self.bounds.reaches.iter().map(|(name, is_reached)| Property::sometimes(name, *is_reached));
        properties::safety().into_iter().chain(goals).collect()
    }
}

/// The result of a search.
pub struct Report {
    /// The number of distinct states.
    pub states: usize,
    /// The number of states on the longest schedule that the search followed.
    pub depth: usize,
    /// The property that failed, and the steps of its counterexample.
    pub violation: Option<(&'static str, Vec<String>)>,
    /// The goals that no schedule reached.
    pub unreached: Vec<&'static str>,
}

impl Report {
    /// Whether every property holds, and every goal was reached.
    pub fn is_ok(&self) -> bool {
        self.violation.is_none() && self.unreached.is_empty()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} states, depth {}", self.states, self.depth)?;
        match &self.violation {
            Some((property, steps)) => write!(f, ", violates \"{property}\":\n  {}", steps.join("\n  ")),
            None if self.unreached.is_empty() => Ok(()),
            None => write!(f, ", never reaches {:?}", self.unreached),
        }
    }
}
