//! Responses for which the protocol has no outcome of their own, and the outcomes that it borrows for them.

use super::Outcome;
use crate::types::{Effect, Error, Generation, Subject};

#[derive(Clone, Copy)]
pub(crate) enum Signal {
    /// This seat has not executed the request, so the sender is to repeat it under a new number.
    SendAgain,
    /// The quota refuses a swap, but an earlier copy of it may still win.
    RefusedButMayWin,
}

impl From<Signal> for Outcome {
    fn from(signal: Signal) -> Self {
        match signal {
            Signal::SendAgain => Self::Moved { generation: Generation(0) },
            // The handle reports this as a timeout.
            Signal::RefusedButMayWin => Self::Failed {
                error: Error::NoQuorum {
                    connected: 0,
                    quorum: 0,
                    cluster_size: 0,
                    effect: Effect::Unknown,
                    subject: Subject::default(),
                },
            },
        }
    }
}
