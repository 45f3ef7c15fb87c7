//! What is measured, part by part.
//!
//! | file | what |
//! |---|---|
//! | `rounds` | puts, gets and floors: all systems take turns, in several rounds |
//! | `batches` | what a durable batch of votes costs in the project's log, and in other stores |
//! | `failover` | how long a key is lost whose holder is killed |
//! | `stored` | what stored keys cost |
//! | `changes` | for how long nobody is answered while seats change |
//! | `soak` | what millions of keys leave behind that have come and gone |
//! | `names` | whether names that are used once are forgotten |
//! | `curves` | puts per second against seats, stored keys, the length of values, and watchers |
//! | `counter` | clients that increment one key |
//! | `revisions` | memory and disk use over millions of swaps |
//! | `sessions` | expiry and cost of many sessions with a TTL |

mod batches;
mod changes;
mod counter;
mod curves;
mod failover;
mod names;
mod revisions;
mod rounds;
mod sessions;
mod soak;
mod stored;

pub(crate) use batches::{Batches, SIZES, batches};
pub(crate) use changes::changes;
pub(crate) use counter::{Contention, counter};
pub(crate) use curves::{
    BESIDE, Curve, Plot, against_callers, against_seats, against_stored, against_values, against_watchers,
};
#[cfg(feature = "others")]
pub(crate) use failover::hold;
pub(crate) use failover::{Failovers, WITH_LEASES, failover};
pub(crate) use names::names;
pub(crate) use revisions::{Footprint, check_flat, revisions};
pub(crate) use rounds::{Rounds, take_turns};
pub(crate) use sessions::{Sessions, sessions};
pub(crate) use soak::soak;
pub(crate) use stored::{Stored, stored};
