//! A model check of changes of the roster, and of floors (`docs/internals/protocol.md#reconfiguration`).
//!
//! A change takes whole nodes hundreds of messages, which is too many for [`model`](crate::model). So this model has one key, the
//! real acceptor, proposer and reader, and around them stores that follow the rules of the protocol's description.
//!
//! It checks that a generation has one entry, that one entry at a time is in force, that tokens grow, and that a read misses
//! nothing. It takes these things for granted, which the simulation does not:
//!
//! * A step is durable at once.
//! * A query may be late or lost. Its reply arrives at once.
//! * The next roster is chosen in one step, and the end of a lease is known to all in one step.
//!
//! | module | subject |
//! |---|---|
//! | [`plans`] | the rosters and the calls of each small world |
//! | `store` | what one store knows |
//! | `world` | the whole world at one moment, and its steps |

pub mod plans;
mod store;
mod world;

use paxoskv_core::Rules;
use stateright::{Checker, HasDiscoveries, Model, Property};

use crate::model::Explored;
use plans::Plan;
use world::{Step, World};

const SAFE: &str = "nothing goes wrong";
const COMPLETES: &str = "an entry is chosen under the last roster";

/// A small world, and the rules that are kept there.
struct Epochs {
    plan: &'static Plan,
    rules: Rules,
}

impl Model for Epochs {
    type State = World;
    type Action = Step;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self.plan)]
    }

    fn actions(&self, world: &World, steps: &mut Vec<Step>) {
        steps.extend(world.steps(self));
    }

    fn next_state(&self, world: &World, step: Step) -> Option<World> {
        let mut next = world.clone();
        next.take(self, step);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(SAFE, |_, world: &World| world.wrong.is_none()),
            Property::sometimes(COMPLETES, |_, world: &World| world.has_completed),
        ]
    }
}

/// Explores a world to its last state, or until something goes wrong: shortest schedules first.
pub fn explore(plan: &'static Plan, rules: Rules) -> Explored {
    let checker =
        Epochs { plan, rules }.checker().finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    let wrong = checker.discovery(SAFE).map(|path| {
        let what = path.last_state().wrong.unwrap_or_default().to_owned();
        (what, path.into_actions().iter().map(|step| format!("{step:?}")).collect())
    });
    Explored {
        unique: checker.unique_state_count(),
        whole: wrong.is_none(),
        completes: checker.discovery(COMPLETES).is_some(),
        wrong,
    }
}
