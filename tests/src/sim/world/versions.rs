//! Nodes that are upgraded and downgraded. A node of an earlier release names its protocol version in its Hello, and
//! neither sends nor receives newer messages.

use paxoskv_core::Settings;
use paxoskv_core::wire::{Message, OLDEST_PROTOCOL, PROTOCOL, read_frame, write_frame};

use super::World;

/// The first protocol version in which a removed store can tell its dismissal from any other refusal.
pub(super) const SAYS_REMOVED: u32 = 7;

/// The first protocol version with compactions.
const COMPACTS: u32 = 7;

/// The protocol version that introduced a message.
fn first_version(message: &Message) -> u32 {
    match message {
        Message::Voting { .. } | Message::AskStatePart { .. } => 8,
        Message::Removed { .. } | Message::Copying {} | Message::Bind { .. } => 7,
        _ => OLDEST_PROTOCOL,
    }
}

impl World {
    /// The oldest protocol version that a node of this run may speak.
    pub(super) fn oldest_version(&self) -> u32 {
        let earlier = u64::from(PROTOCOL - OLDEST_PROTOCOL);
        let back = 1 + u32::try_from(self.plan.seed / 2 % earlier).unwrap_or(0);
        if self.plan.upgrades { PROTOCOL - back } else { PROTOCOL }
    }

    /// The settings and the protocol version of a process that starts now.
    pub(super) fn choose_release(&mut self) -> (Settings, u32) {
        let is_earlier = self.plan.upgrades && self.faulty && self.dice.chance(500);
        let (settings, version) =
            (self.plan.settings(), if is_earlier { self.oldest_version() } else { PROTOCOL });
        let keep_names = if version < COMPACTS { 1 << 60 } else { settings.keep_names };
        (Settings { keep_names, ..settings }, version)
    }

    /// What one host gets of another's frame.
    pub(super) fn translate(
        &self,
        frame: Vec<u8>,
        from: usize,
        to: Option<usize>,
    ) -> Result<Vec<u8>, String> {
        let (sender, receiver) = (self.hosts[from].version, to.map_or(PROTOCOL, |to| self.hosts[to].version));
        if sender.min(receiver) == PROTOCOL {
            return Ok(frame);
        }
        let mut messages = read_frame(&frame).map_err(|e| format!("a node sent a malformed frame: {e}"))?;
        messages.retain(|message| first_version(message) <= sender.min(receiver));
        for message in &mut messages {
            if let Message::Hello { hello } = message {
                // Every host runs today's code, so an earlier one has to take its peers for earlier, too. But not for
                // version 6: it would refuse them all once there is a floor.
                hello.newest = sender.min(receiver.max(COMPACTS));
            }
        }
        Ok(write_frame(&messages))
    }
}
