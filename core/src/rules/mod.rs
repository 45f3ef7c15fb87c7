//! The safety rules, some with counterexamples that show why they are needed.
//!
//! Mutation tests disable one rule at a time, with the feature `broken-rules`, and check that a test then fails. In any
//! other build each rule is the constant `true`.

mod epochs;
mod group;
mod leases;
mod lines;
mod paxos;
mod progress;
mod requests;
mod rooms;
mod swaps;
mod switch;

use epochs::epochs;
use leases::leases;
use lines::lines;
use paxos::paxos;
use progress::progress;
use requests::requests;
use rooms::rooms;
use swaps::swaps;
#[cfg_attr(not(feature = "broken-rules"), allow(unreachable_pub))]
pub use switch::Rules;
use switch::rules;

paxos! { [epochs leases lines swaps requests rooms progress rules] }
