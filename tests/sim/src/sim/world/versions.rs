//! Nodes that are upgraded and downgraded. A node of the previous release names its protocol version in its Hello, and
//! neither sends nor receives newer messages.

use paxoskv_core::wire::{Message, OLDEST_PROTOCOL, PROTOCOL, read_frame, write_frame};

use super::World;
use crate::previous;
use paxoskv_support::dice::Stream;

impl World {
    /// Whether nodes may have the previous release. One seat bootstraps alone, and so finishes the upgrade.
    fn can_go_back(&self) -> bool {
        self.plan.upgrades && self.plan.seats > 1
    }

    /// The protocol version of a process that starts now.
    pub(super) fn choose_version(&mut self, host: usize) -> u32 {
        if self.can_go_back() && self.faulty && self.dice.of(Stream::Host(host)).chance(500) {
            OLDEST_PROTOCOL
        } else {
            PROTOCOL
        }
    }

    /// What one host gets of another's frame.
    pub(super) fn translate(
        &self,
        frame: Vec<u8>,
        from: usize,
        to: Option<usize>,
    ) -> Result<Vec<u8>, String> {
        let are_current = [from].into_iter().chain(to).all(|host| self.hosts[host].version == PROTOCOL);
        if are_current && !self.can_go_back() {
            return Ok(frame);
        }
        let mut messages = read_frame(&frame).map_err(|e| format!("a node sent a malformed frame: {e}"))?;
        // Only a cluster that the previous release has created can go back to it.
        let may_found =
            |message: &Message| matches!(message, Message::Hello { hello } if hello.cluster_id.is_none());
        messages
            .retain_mut(|message| are_current && !may_found(message) || previous::translate(message).is_ok());
        Ok(write_frame(&messages))
    }
}
