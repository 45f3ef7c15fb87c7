//! The roles of Paxos. Each is a handler that borrows only the state that it needs.
//!
//! | Module | Role |
//! |---|---|
//! | [`acceptor`] | Answers Prepare, Accept, Read and Fence |
//! | [`learner`] | Records chosen entries and ended leases |
//! | [`proposer`] | Decides an attempt's next step, and sends its queries |
//! | [`replies`] | Counts the acceptors' replies |
//! | [`inquiry`] | Asks all seats about a write whose entry has ended |
//! | [`shared_votes`], [`standbys`] | Send votes and decisions early to those who wait for them |

pub(super) mod acceptor;
pub(super) mod inquiry;
pub(super) mod learner;
pub(super) mod proposer;
pub(super) mod replies;
pub(super) mod shared_votes;
pub(super) mod standbys;
