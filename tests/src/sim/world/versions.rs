//! Nodes that are upgraded and downgraded. A node of an earlier release names its protocol version in its Hello, and
//! neither sends nor receives newer messages.

use paxoskv_core::replica::Input;
use paxoskv_core::transport::LinkId;
use paxoskv_core::wire::{Message, OLDEST_PROTOCOL, Op, Outcome, PROTOCOL, read_frame, write_frame};
use paxoskv_core::{Entry, Settings};

use super::World;

/// The first protocol version in which a removed store can tell its dismissal from any other refusal.
pub(super) const SAYS_REMOVED: u32 = 7;

/// The first protocol version with compactions.
const COMPACTS: u32 = 7;

/// The first protocol version with mutable keys.
pub(super) const SWAPS: u32 = 8;

/// The first protocol version with `Op::Update`.
pub(super) const UPDATES: u32 = 9;

/// Whether a message of an earlier version has contents that only a release with swaps can decode.
fn has_revisions(message: &Message) -> bool {
    let is_stamped = |entry: &Entry| entry.stamp().is_some();
    match message {
        Message::Accept { entry, .. }
        | Message::Chosen { entry, .. }
        | Message::Forward { entry, .. }
        | Message::Request { op: Op::Put { entry, .. }, .. }
        | Message::Response { outcome: Outcome::Value { entry, .. }, .. } => is_stamped(entry),
        Message::Promise { state, .. } | Message::ReadReply { state, .. } => {
            state.learned().is_some_and(is_stamped)
                || state.vote().is_some_and(|(_, entry)| is_stamped(entry))
        }
        Message::State { undecided, .. } => undecided.iter().any(|vote| is_stamped(&vote.entry)),
        Message::Request { op, .. } => matches!(op, Op::Swap { .. } | Op::WatchRevision { .. }),
        Message::Response { outcome: Outcome::Changes { items, .. }, .. } => {
            items.iter().flat_map(|item| &item.entry).any(is_stamped)
        }
        Message::Response { outcome: Outcome::Backup { keys, .. }, .. } => {
            keys.iter().flat_map(|key| &key.entry).any(is_stamped)
        }
        _ => false,
    }
}

/// The protocol version that introduced a message.
fn first_version(message: &Message) -> u32 {
    match message {
        Message::PrepareRevision { .. } | Message::DecidedRevision { .. } => SWAPS,
        Message::RevisedPage { .. } | Message::SwapsEnabled {} | Message::Contended { .. } => SWAPS,
        Message::Voting { .. }
        | Message::AskStatePart { .. }
        | Message::Probe {}
        | Message::Isolated {}
        | Message::Receiving {} => 8,
        Message::ShareVote { .. } | Message::Voted { .. } => 9,
        Message::OlderSeats { .. } | Message::Queued { .. } => 9,
        Message::Sync { .. } | Message::Synced { .. } => 9,
        Message::AskReport { .. } | Message::Report { .. } => 10,
        Message::Waiting { .. } => 9,
        Message::Quotas { .. } => 9,
        Message::Limits { .. } => 10,
        Message::CopyAge { .. } => 10,
        Message::Runs { .. } => 10,
        Message::Removed { .. } | Message::Copying {} | Message::Bind { .. } => 7,
        Message::Compare { .. } | Message::Digests { .. } => 9,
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
    pub(super) fn choose_release(&mut self, host: usize) -> (Settings, u32) {
        let disk = self.hosts[host].disk.map(|disk| &self.disks[disk]);
        let can_open = disk.is_none_or(|disk| !disk.has_swaps());
        // Swaps need a moment in which no seat runs an earlier release.
        let chance = if self.plan.swaps.is_some() && disk.is_some() { 250 } else { 500 };
        let is_earlier = self.plan.upgrades && self.faulty && can_open && self.dice.chance(chance);
        let (settings, version) =
            (self.plan.settings(), if is_earlier { self.oldest_version() } else { PROTOCOL });
        let keep_names = if version < COMPACTS { 1 << 60 } else { settings.keep_names };
        (Settings { keep_names, ..settings }, version)
    }

    /// A node of an earlier release receives nothing that it would take for a malformed frame.
    pub(super) fn check_readable(&self, host: usize, input: &Input) -> Result<(), String> {
        if let Input::Frame { bytes, .. } = input
            && self.hosts[host].version < SWAPS
            && let Some(message) = read_frame(bytes).unwrap_or_default().into_iter().find(has_revisions)
        {
            return Err(format!("host {host} runs an earlier release, and receives {message:?}"));
        }
        let is_update = |message: &Message| {
            matches!(message, Message::Request { op: Op::Update { .. } | Op::Set { .. }, .. })
        };
        if let Input::Frame { bytes, .. } = input
            && self.hosts[host].version < UPDATES
            && read_frame(bytes).unwrap_or_default().iter().any(is_update)
        {
            return Err(format!("host {host} runs an earlier release, and receives an update"));
        }
        Ok(())
    }

    /// A client of an earlier release gets no revisions. Values are unique, so the checks can look them up.
    pub(super) fn restore_stamp(&self, host: usize, mut outcome: Outcome) -> Outcome {
        if let Outcome::Value { entry, .. } = &mut outcome
            && self.hosts[host].version < SWAPS
            && let Some(stamped) = self.oracle.ledgers().find_map(|(_, ledger)| ledger.with_stamp(entry))
        {
            *entry = stamped.clone();
        }
        outcome
    }

    /// What one host gets of another's frame.
    pub(super) fn translate(
        &self,
        frame: Vec<u8>,
        from: usize,
        link: LinkId,
        to: Option<usize>,
    ) -> Result<Vec<u8>, String> {
        let (sender, receiver) = (self.hosts[from].version, to.map_or(PROTOCOL, |to| self.hosts[to].version));
        if sender.min(receiver) == PROTOCOL {
            return Ok(frame);
        }
        let mut messages = read_frame(&frame).map_err(|e| format!("a node sent a malformed frame: {e}"))?;
        let is_shared = |message: &Message| {
            matches!(message, Message::ShareVote { .. } | Message::Voted { .. })
                && first_version(message) > sender.min(receiver)
        };
        if messages.iter().any(is_shared) && to.is_some_and(|to| self.is_at_end(link, to)) {
            return Err(format!("host {from} shares a vote with an earlier release"));
        }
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
