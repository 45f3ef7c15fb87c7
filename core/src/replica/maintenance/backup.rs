//! Backups: a consistent copy of all keys (`docs/internals/protocol.md#backups`).
//!
//! The seat that is asked for a backup [pauses](super::pause) all seats. Once a quorum holds and this seat has caught
//! up with it, this store knows everything that was chosen. It copies its keys and ends the pause. The client then
//! reads the copy page by page.

use std::time::Duration;

use super::coordinator::{Ack, Coordinator};
use super::pause::{Step, max_pause};
use crate::replica::client::Requests;
use crate::replica::durability::CatchUp;
use crate::replica::peers::Electorate;
use crate::replica::registers::Records;
use crate::replica::runtime::{Context, Event, Origin, Page};
use crate::sorted::Gather;
use crate::types::{Error, KeyId, SavedKey, Seats};
use crate::wire::Outcome;

/// How long a copy is kept after its last read.
const RETENTION: Duration = Duration::from_secs(60);

const MAX_COPIES: usize = 4;

/// How long the coordinator waits for all linked seats to drain, before a quorum is enough.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(250);

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Backups {
    /// Requests for a new backup, oldest first.
    requests: Vec<Origin>,
    pause: Option<Coordinator>,
    /// Set during [`Step::Resume`].
    unconfirmed: Option<Unconfirmed>,
    copies: Vec<Backup>,
}

/// A copy that is valid only if a quorum of `holders` confirms that it held throughout.
#[derive(Clone)]
struct Unconfirmed {
    copy: Backup,
    holders: Seats,
    /// How many requests had arrived when it was made. A later client may know of writes that it lacks.
    requests: usize,
}

#[derive(Clone)]
struct Backup {
    number: u64,
    /// In listing order.
    keys: Vec<SavedKey>,
    last_read: Duration,
}

impl Backups {
    pub(crate) fn handler<'a>(
        &'a mut self,
        cx: &'a mut Context,
        electorate: &'a Electorate,
    ) -> BackupHandler<'a> {
        BackupHandler { cx, backups: self, electorate }
    }

    pub(crate) fn record(&mut self, ack: Ack) {
        if let Some(pause) = &mut self.pause {
            pause.record(ack);
        }
    }

    /// Seats end their pauses with the epoch. The next tick starts a new one.
    pub(crate) fn start_epoch(&mut self) {
        (self.pause, self.unconfirmed) = (None, None);
    }

    /// The page of a backup that starts after this key.
    pub(crate) fn page(&mut self, cx: &Context, number: u64, after: Option<&KeyId>) -> Outcome {
        let Some(copy) = self.copies.iter_mut().find(|copy| copy.number == number) else {
            let why = "this seat no longer has that backup: start a new one".into();
            return Outcome::Failed { error: Error::Refused { why } };
        };
        copy.last_read = cx.now;
        let start = after.map_or(0, |after| copy.keys.partition_point(|key| key.id <= *after));
        let (mut keys, mut page) = (Vec::new(), Page::new(&cx.settings));
        for key in &copy.keys[start..] {
            if !page.add(key.id.bytes(), key.entry.as_ref()) {
                return Outcome::Backup { number, keys, more: true };
            }
            keys.push(key.clone());
        }
        Outcome::Backup { number, keys, more: false }
    }
}

/// Coordinates the pause of a backup.
pub(crate) struct BackupHandler<'a> {
    cx: &'a mut Context,
    backups: &'a mut Backups,
    electorate: &'a Electorate,
}

impl BackupHandler<'_> {
    pub(crate) fn request(&mut self, origin: Origin) {
        self.backups.requests.push(origin);
        if self.backups.pause.is_none() {
            self.start();
        }
    }

    /// Starts a pause if any request waits for one.
    fn start(&mut self) {
        let is_wanted = !self.backups.requests.is_empty() && self.electorate.may_vote();
        self.backups.pause = is_wanted.then(|| Coordinator::start(self.cx, self.electorate, Step::Drain));
        self.backups.unconfirmed = None;
    }

    /// Drops old copies. Retries a pause that has timed out, once the seats allow another.
    pub(crate) fn tick(&mut self, pending: &Requests) {
        let (now, backups) = (self.cx.now, &mut *self.backups);
        backups.copies.retain(|copy| now < copy.last_read.saturating_add(RETENTION));
        if backups
            .pause
            .as_ref()
            .is_none_or(|pause| now >= pause.since.saturating_add(max_pause(self.cx) * 2))
        {
            backups.requests.retain(|origin| pending.has(*origin));
            self.start();
        }
    }

    /// Takes the next step if enough seats have acknowledged this one.
    pub(crate) fn advance(&mut self, records: &Records, catch_up: &CatchUp) {
        let Some(pause) = &mut self.backups.pause else { return };
        let (cx, electorate) = (&mut *self.cx, self.electorate);
        let elapsed = cx.now.saturating_sub(pause.since);
        if elapsed >= max_pause(cx) {
            return;
        }
        let (quorum, skips_waiting) = (electorate.quorum(), !cx.rules.pause_for_backup());
        match pause.step {
            Step::Drain => {
                // A linked seat that is still draining may need the votes of the others.
                let has_all = pause.acks.len() > electorate.voters().len();
                if has_all
                    || elapsed >= cx.paced(DRAIN_TIMEOUT, 3) && pause.acks.len() >= quorum
                    || skips_waiting
                {
                    pause.request(cx, electorate, Step::Hold);
                }
            }
            Step::Hold => {
                let known = pause.acks.iter().filter(|(_, progress)| catch_up.knows(cx, **progress));
                let holders: Seats = known.map(|(seat, _)| *seat).collect();
                if holders.count() >= quorum || skips_waiting {
                    let keys = records.saved_keys(cx.rules).collect();
                    let copy = Backup { number: cx.random.number(), keys, last_read: cx.now };
                    let requests = self.backups.requests.len();
                    self.backups.unconfirmed = Some(Unconfirmed { copy, holders, requests });
                    pause.request(cx, electorate, Step::Resume);
                }
            }
            Step::Resume => {
                let is_confirmed = |unconfirmed: &mut Unconfirmed| {
                    let confirmed = pause.acks.keys().filter(|seat| unconfirmed.holders.contains(**seat));
                    confirmed.count() >= quorum || skips_waiting
                };
                if let Some(confirmed) = self.backups.unconfirmed.take_if(is_confirmed) {
                    self.finish(confirmed);
                }
            }
            Step::DrainToFreeze | Step::Freeze => debug_assert!(false, "a backup freezes no seat"),
        }
    }

    /// Keeps the copy, and answers the requests that it covers with its first page.
    fn finish(&mut self, Unconfirmed { copy, requests, .. }: Unconfirmed) {
        let (backups, number) = (&mut *self.backups, copy.number);
        if backups.copies.len() >= MAX_COPIES
            && let Some(oldest) = (0..MAX_COPIES).min_by_key(|at| backups.copies[*at].last_read)
        {
            backups.copies.remove(oldest);
        }
        backups.copies.push(copy);
        for origin in backups.requests.drain(..requests).gather() {
            let page = backups.page(self.cx, number, None);
            self.cx.emit(Event::Answer(origin, page));
        }
        self.start();
    }
}
