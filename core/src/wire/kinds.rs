//! What kinds of message have in common.

use super::{Message, Source, outside};
use crate::paxos::QueryId;
use crate::types::Register;

impl Message {
    /// Returns the register that a Paxos message names, if any.
    pub fn register(&self) -> Option<&Register> {
        match self {
            Self::Prepare { register, .. }
            | Self::PrepareRevision { register, .. }
            | Self::Accept { register, .. }
            | Self::ShareVote { register, .. }
            | Self::Voted { register, .. }
            | Self::Stale { register, .. }
            | Self::Read { register, .. }
            | Self::Decided { register, .. }
            | Self::DecidedRevision { register, .. }
            | Self::Chosen { register, .. }
            | Self::Forward { register, .. } => Some(register),
            _ => None,
        }
    }

    /// Returns whether this is a query, which only a seat of the sender's epoch may answer.
    pub fn is_query(&self) -> bool {
        self.source() == Source::SeatOfEpoch
    }

    /// Returns the query that this message answers, if it is an acceptor's reply.
    pub fn replies_to(&self) -> Option<QueryId> {
        match self {
            Self::Promise { query, .. }
            | Self::Accepted { query, .. }
            | Self::Rejected { query, .. }
            | Self::ReadReply { query, .. } => Some(*query),
            outside!(reply) => None,
        }
    }
}
