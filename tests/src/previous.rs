//! Lets today's code stand in for a previous release, in the simulation and the model check.
//!
//! Both ends of a link to such a node take the other for older. The process tests run the real binary.

use paxoskv_core::Entry;
use paxoskv_core::wire::{Message, Op, Outcome};

/// The last protocol version with another write path.
const VERSION: u32 = 8;

/// Adapts a message to a link of that version. Fails if it needs turns, combined swaps or shared votes.
pub(crate) fn translate(message: &mut Message) -> Result<(), String> {
    if let Message::Hello { hello } = message {
        hello.newest = VERSION;
    }
    if is_newer(message) { Err(format!("the previous release receives {message:?}")) } else { Ok(()) }
}

pub(crate) fn is_combined(entry: &Entry) -> bool {
    entry.first_revision() < entry.revision()
}

fn is_newer(message: &Message) -> bool {
    match message {
        Message::ShareVote { .. }
        | Message::Voted { .. }
        | Message::Queued { .. }
        | Message::Runs { .. }
        | Message::Waiting { .. } => true,
        Message::Request { op, .. } => matches!(op, Op::Update { .. } | Op::Set { .. } | Op::Combine {}),
        Message::Accept { entry, .. }
        | Message::Chosen { entry, .. }
        | Message::Forward { entry, .. }
        | Message::PrepareRevision { base: entry, .. }
        | Message::Response { outcome: Outcome::Value { entry, .. }, .. } => is_combined(entry),
        Message::Promise { state, .. } | Message::ReadReply { state, .. } => {
            state.learned().is_some_and(is_combined)
                || state.vote().is_some_and(|(_, entry)| is_combined(entry))
        }
        Message::State { undecided, .. } => undecided.iter().any(|vote| is_combined(&vote.entry)),
        _ => false,
    }
}
