//! Longer session times for a node whose quorum is slow.
//!
//! A heartbeat can ask to count as if it had been sent and received later. A seat keeps that time only in memory, so it
//! first has a key decided, from which restarted and new seats know how long to wait.
//!
//! 1. After two separate quorum replies within a minute that took over 250 ms, the owner asks for three times the
//!    shorter one, rounded up. It keeps that level for up to ten minutes after it was last needed. Each heartbeat names
//!    the owner's current [`Episode`] of its level.
//! 2. A seat proposes an entry in `$grace` that is attached to the episode's latch, and grants the level only once it
//!    has durably learned that entry.
//! 3. The seat postdates the contact by the added time, and acknowledges with the longer `suspend_after`. The owner
//!    postdates that heartbeat by the longest time that a quorum has granted, so a lock still has one holder.
//! 4. Contacts are not stored. So a seat that starts, or begins to vote with other stores, assumes that it has just
//!    granted every level for which it holds an entry. State transfer brings those entries to all later voters.
//! 5. The owner ends the latch once the episode's last heartbeat has run out, and never names that episode again.
//!    Nobody else ends it, so an entry lasts for as long as the owner can rely on a grant that it has allowed.
//!
//! Episode 0 never ends. Its entries are permanent, have keys of their own, and allow a grant in any episode. Stores
//! also hold such entries from releases without episodes.
// See `docs/internals/protocol.md#extended-heartbeats`.

use std::time::Duration;

use crate::codec::{decode, encode};
use crate::replica::peers::Electorate;
use crate::replica::registers::{Goal, Records, Registers};
use crate::replica::runtime::{Context, Origin};
use crate::rules::Rules;
use crate::settings::Settings;
use crate::types::{Bucket, EXTENSIONS, Entry, Incarnation, Key, KeyId, LONGEST_EXTENSION, Lease, SessionId};
use crate::wire::Terms;

/// The positions of the level and the episode in a heartbeat's number. The bits below them count the heartbeats.
const LEVEL_SHIFT: u32 = 56;
const EPISODE_SHIFT: u32 = 32;

/// The first number that no episode can have.
const EPISODES: u64 = 1 << (LEVEL_SHIFT - EPISODE_SHIFT);

/// What the key of an episode adds to its level.
const EPISODE_KEYS: u64 = 8;

/// The timeout at level 0, in milliseconds. It is part of the protocol.
const BASE_MS: u64 = 500;
const _: () = assert!((BASE_MS << Level::MAX.0) as u128 == LONGEST_EXTENSION.as_millis());

/// How many times a heartbeat's timeout is doubled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Level(u64);

impl Level {
    pub(super) const NONE: Self = Self(0);
    pub(super) const MAX: Self = Self(7);

    pub(super) fn covering(timeout: Duration) -> Self {
        (0..Self::MAX.0).map(Self).find(|level| level.timeout() >= timeout).unwrap_or(Self::MAX)
    }

    pub(super) fn and_lower(self) -> impl DoubleEndedIterator<Item = Self> {
        (1..=self.0).map(Self)
    }

    pub(super) fn of_heartbeat(number: u64) -> Self {
        Self((number >> LEVEL_SHIFT) & Self::MAX.0)
    }

    pub(super) fn timeout(self) -> Duration {
        Duration::from_millis(BASE_MS << self.0)
    }

    pub(super) fn extension(self) -> Duration {
        Duration::from_millis((BASE_MS << self.0) - BASE_MS)
    }
}

/// A period in which one incarnation asks for one level.
#[derive(Clone, Copy, Default)]
pub(super) struct Episode {
    pub(super) level: Level,
    /// Unique within the incarnation, or 0 for an episode that never ends.
    number: u64,
}

impl Episode {
    /// An incarnation's `n`th episode, counted from 1. A number is never used twice.
    pub(super) fn nth(n: u64, level: Level) -> Self {
        Self { level, number: if n < EPISODES { n } else { 0 } }
    }

    fn of_heartbeat(number: u64) -> Self {
        Self { level: Level::of_heartbeat(number), number: (number >> EPISODE_SHIFT) % EPISODES }
    }

    /// The number of a node's `count`th heartbeat, if that belongs to this episode.
    pub(super) fn heartbeat(self, count: u64) -> u64 {
        (self.level.0 << LEVEL_SHIFT) | (self.number << EPISODE_SHIFT) | (count % (1 << EPISODE_SHIFT))
    }

    /// The episodes of one level use successive generations of one key.
    fn key(self, incarnation: Incarnation) -> KeyId {
        let n = self.level.0 + if self.number == 0 { 0 } else { EPISODE_KEYS };
        key(encode(&SessionId { incarnation, n }))
    }

    /// The latch that ends with the episode. Its name is not perishable, so no compaction ends it.
    pub(super) fn lease(self, incarnation: Incarnation) -> Option<Lease> {
        let issuer = Self::default().key(incarnation).fnv();
        let nonce = (u128::from(issuer) << u32::BITS | u128::from(self.number)).to_be_bytes();
        (self.number > 0).then_some(Lease::Latch { nonce })
    }

    /// Whether this store has learned the episode's entry. That of an earlier episode may end at any time.
    fn is_decided(self, rules: Rules, records: &Records, incarnation: Incarnation, by_change: u64) -> bool {
        let record = records.by_id(&self.key(incarnation)).filter(|record| record.last_change() <= by_change);
        let held = record.map(|record| record.held());
        held.and_then(|held| held.learned(held.generation())).is_some_and(|entry| {
            entry.leases == self.lease(incarnation).as_slice() || !rules.grants_match_the_episode()
        })
    }
}

fn key(encoded: Vec<u8>) -> KeyId {
    KeyId::new(Bucket::system(EXTENSIONS), Key::from_canonical(encoded))
}

pub(super) fn is_enabled(settings: &Settings) -> bool {
    settings.has_default_times()
}

/// The count in a heartbeat's number, which holds only its low bits. `last` is the count of the latest one sent.
pub(super) fn count_of(number: u64, last: u64) -> u64 {
    last.saturating_sub(last.wrapping_sub(number) % (1 << EPISODE_SHIFT))
}

/// A heartbeat, and how much later it counts at this seat.
#[derive(Clone, Copy)]
pub(crate) struct Granted {
    pub(super) incarnation: Incarnation,
    pub(super) number: u64,
    pub(super) extension: Duration,
}

impl Granted {
    /// The terms of each acknowledgement to send.
    pub(crate) fn terms(self, cx: &Context, electorate: &Electorate) -> impl Iterator<Item = Terms> + use<> {
        electorate.session_terms(cx, self.extension)
    }
}

/// Grants as much of a heartbeat's level as is decided, and proposes the rest.
pub(crate) fn grant(
    cx: &mut Context,
    electorate: &Electorate,
    registers: &mut Registers,
    incarnation: Incarnation,
    number: u64,
) -> Granted {
    let (asked, mut level) = (Episode::of_heartbeat(number), Level::NONE);
    if asked.level > Level::NONE && is_enabled(&cx.settings) && electorate.hears_sessions(cx) {
        let decided_by = |change| {
            let permanent = Level::MAX.and_lower().rev().map(|level| Episode { level, number: 0 });
            let mut episodes = std::iter::once(asked).chain(permanent);
            episodes.find(|episode| episode.is_decided(cx.rules, registers.records(), incarnation, change))
        };
        let by_change = electorate.overlap(cx).map_or(u64::MAX, |overlap| overlap.last_change);
        let learned = decided_by(by_change);
        let granted = match cx.outbox.acknowledges_at_once() && cx.rules.grants_are_durable() {
            true => decided_by(by_change.min(registers.table.journal.last_durable())),
            // The acknowledgement waits for the write below.
            false => learned,
        };
        level = granted.map_or(Level::NONE, |granted| asked.level.min(granted.level));
        if let Some(learned) = learned {
            registers.table.write_now(&learned.key(incarnation));
        }
        let id = asked.key(incarnation);
        if learned.is_none_or(|learned| learned.level < asked.level) && !registers.has_attempt(&id) {
            let leases = asked.lease(incarnation).as_slice().to_vec();
            let entry = Entry { leases, ..cx.entry(Entry::of_end().value) };
            registers.submit(cx, &id, Origin::Cluster, Goal::Put { entry, within: None, turn: None });
        }
    }
    Granted { incarnation, number, extension: level.extension() }
}

/// Every extension that this seat, or a seat of an earlier epoch, may have granted, and on which an owner may still
/// rely.
pub(super) fn recorded(records: &Records) -> impl Iterator<Item = (Incarnation, Duration)> {
    let keys = records.keys_from(key(encode(&0u64))).take_while(|(id, _)| id.is_in(EXTENSIONS));
    keys.filter_map(|(id, slot)| {
        records.get(slot)?.held().entry().filter(|entry| !records.is_expired(entry))?;
        let SessionId { incarnation, n } = decode(id.key()).ok()?;
        Some((incarnation, Level(n % EPISODE_KEYS).extension()))
    })
}
