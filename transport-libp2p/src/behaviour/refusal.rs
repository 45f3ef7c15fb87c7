//! Decides whether a refusal by a peer that the application has dialled is the node's fault.
//!
//! A swarm may have members of other clusters. So such a refusal counts only if the node has no other hope: no member
//! has ever accepted it, none is named, and the other peers have had time to answer.

use std::time::Duration;

#[derive(Default)]
pub(super) enum Refusal {
    #[default]
    None,
    Pending {
        due: Duration,
        address: String,
        reason: String,
    },
    /// A link has been up.
    Accepted,
}

impl Refusal {
    pub(super) fn record(&mut self, due: Duration, address: String, reason: String) {
        if matches!(self, Self::None) {
            *self = Self::Pending { due, address, reason };
        }
    }

    pub(super) fn due(&self) -> Option<Duration> {
        if let Self::Pending { due, .. } = self { Some(*due) } else { None }
    }

    /// Takes the address and the reason of a refusal that is due.
    pub(super) fn take(&mut self, now: Duration) -> Option<(String, String)> {
        self.due().filter(|due| *due <= now)?;
        let Self::Pending { address, reason, .. } = std::mem::take(self) else { return None };
        Some((address, reason))
    }
}
