//! What a seat keeps on disk. Every reply of its acceptor rests on this state.
//!
//! | Module | Holds |
//! |---|---|
//! | [`table`] | Each key's acceptor state, the ended leases, the receipts, and what has yet to be written |
//! | [`fences`] | The round-0 ballots that restarted seats have fenced off |
//! | [`rosters`] | A view of the learned decisions about seats |
//! | [`sweep`] | The scan for vacant keys that compaction can delete |

pub(super) mod fences;
pub(crate) mod rosters;
pub(super) mod sweep;
pub(super) mod table;
