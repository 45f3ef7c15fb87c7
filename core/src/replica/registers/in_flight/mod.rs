//! The work in progress, which a restart loses.
//!
//! | Module | Holds |
//! |---|---|
//! | [`decision`] | The function from what is known to what a request is told |
//! | [`answers`] | The points at which that is applied |
//! | [`pending`] | A request that waits for a key |
//! | [`attempt`], [`attempts`] | For each key with pending requests: the current query, and its timer |
//! | [`retries`] | How that attempt's earlier queries have failed |
//! | [`swap`], [`sent`] | What is known of a write's fate |
//! | [`undecided`] | Votes that this seat finishes itself unless it learns their outcome |
//! | [`end_waiters`], [`tally`] | The attempts that wait for a lease's end, or count shared votes |
//! | [`queueing`], [`passengers`] | Places in a key's queue, and sets that share a swap |

pub(super) mod answers;
pub(super) mod attempt;
pub(super) mod attempts;
pub(super) mod decision;
pub(super) mod end_waiters;
pub(super) mod passengers;
pub(super) mod pending;
pub(super) mod queueing;
pub(super) mod retries;
pub(super) mod sent;
pub(super) mod swap;
pub(super) mod tally;
pub(super) mod undecided;
