//! The objects that `json::objects` describes, with their members in the order in which they are printed.

#[cfg(feature = "_http")]
use std::collections::BTreeMap;
#[cfg(feature = "_http")]
use std::time::{Duration, UNIX_EPOCH};

use paxoskv_core::{
    Chosen, Found, Health, Key, Listed, SeatRelease, SeatState, SeatStatus, State, Status, Usage,
};
#[cfg(feature = "_http")]
use paxoskv_core::{EraseReport, Expiry, SessionId};
use serde::Serialize;

use super::{Json, object};

/// The result of a get, put or swap, which can be serialised without building a map.
#[derive(Serialize)]
pub(crate) struct Entry {
    value: Json,
    generation: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    revision: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    won: Option<bool>,
}

impl Entry {
    pub(crate) fn new(found: &Found, won: Option<bool>) -> Self {
        Self {
            value: Json::from_cbor(found.cbor()),
            generation: found.generation().0,
            revision: found.revision(),
            won,
        }
    }
}

pub fn chosen(chosen: &Chosen) -> Json {
    Json::of(&Entry::new(chosen.found(), Some(chosen.won())))
}

pub fn found(found: &Found) -> Json {
    Json::of(&Entry::new(found, None))
}

#[cfg(feature = "_http")]
pub fn erase_report(report: &EraseReport) -> Json {
    object!({ "erased": Json::of(&report.erased), "permanent": Json::of(&report.permanent) })
}

/// Adds the time limits that an entry has.
#[cfg(feature = "_http")]
pub fn add_expiry(entry: &mut Json, expiry: Expiry) {
    if let Some(deadline) = expiry.deadline {
        entry["expires_at"] = timestamp(deadline).into();
    }
    if let Some(ttl) = expiry.ttl {
        entry["ttl_ms"] = millis(ttl).into();
    }
}

/// Formats a time since the Unix epoch by RFC 3339, which ends with the year 9999.
#[cfg(feature = "_http")]
pub fn timestamp(since_epoch: Duration) -> String {
    const LATEST: Duration = Duration::from_secs(253_402_300_799);
    humantime::format_rfc3339_millis(UNIX_EPOCH + since_epoch.min(LATEST)).to_string()
}

#[cfg(feature = "_http")]
pub(crate) fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

fn add_revision(object: &mut Json, found: &Found) {
    if let Some(revision) = found.revision() {
        object["revision"] = revision.into();
    }
}

pub fn listed(listed: &Listed) -> Json {
    let (key, value) = (Json::from_cbor(listed.key.cbor()), Json::from_cbor(listed.found.cbor()));
    let mut object = object!({ "key": key, "value": value, "generation": listed.found.generation().0 });
    add_revision(&mut object, &listed.found);
    if let Some(owner) = listed.found.owner() {
        object["owner"] = owner.to_string().into();
    }
    object
}

pub fn state(key: Option<&Key>, state: &State) -> Json {
    let mut object = object!({});
    if let Some(key) = key {
        object["key"] = Json::from_cbor(key.cbor());
    }
    object["generation"] = state.generation.0.into();
    match &state.found {
        Some(found) => {
            add_revision(&mut object, found);
            object["value"] = Json::from_cbor(found.cbor());
        }
        None => object["vacant"] = true.into(),
    }
    object
}

#[cfg(feature = "_http")]
pub fn held(held: &Listed) -> Json {
    let mut object = holds("name", held);
    object["session"] = Json::from(held.found.owner().map(|owner| owner.to_string()));
    object
}

#[cfg(feature = "_http")]
pub fn sessions(held: impl IntoIterator<Item = (&'static str, Listed)>) -> Vec<Json> {
    let mut sessions: BTreeMap<SessionId, Vec<Json>> = BTreeMap::new();
    for (kind, held) in held {
        if let Some(session) = held.found.owner() {
            sessions.entry(session).or_default().push(holds(kind, &held));
        }
    }
    sessions.into_iter().map(|(id, holds)| object!({ "session": id.to_string(), "holds": holds })).collect()
}

/// Formats a held entry, with its name under the member `kind`.
#[cfg(feature = "_http")]
fn holds(kind: &str, held: &Listed) -> Json {
    let Listed { key, found, .. } = held;
    let (name, value) = (Json::from_cbor(key.cbor()), Json::from_cbor(found.cbor()));
    let mut object = object!({ kind: name, "value": value, "token": found.generation().0 });
    if let Some(since) = found.held_since().and_then(|since| UNIX_EPOCH.checked_add(since)) {
        object["since"] = humantime::format_rfc3339_seconds(since).to_string().into();
    }
    if let Some(lock) = held.lock_status() {
        object["mode"] = lock.mode.name().into();
        for (name, number) in [("limit", lock.mode.limit()), ("waiters", lock.waiters)] {
            if let Some(number) = number {
                object[name] = u64::from(number).into();
            }
        }
    }
    object
}

pub fn status(status: &Status) -> Json {
    Json::of(status)
}

/// The same with the store's size and quota, if they are known.
pub fn status_with_usage(status: &Status, usage: Option<Usage>) -> Json {
    let mut object = Json::of(status);
    if let Some(usage) = usage {
        object["store_bytes"] = usage.store_bytes.into();
        object["quota_bytes"] = usage.quota_bytes.into();
    }
    object
}

/// The release of a seat, or of a spare that waits for it, if that is known.
pub fn version_of<'a>(seat: &SeatStatus, releases: &'a [SeatRelease]) -> Option<&'a str> {
    let is_spare = |state| state == SeatState::Waiting;
    let is_same =
        |other: &&SeatRelease| other.seat == seat.seat && is_spare(other.state) == is_spare(seat.state);
    releases.iter().find(is_same)?.version.as_deref()
}

/// Adds `version` to each seat of a status. It is `null` if it is not known.
pub fn add_versions(object: &mut Json, status: &Status, releases: &[SeatRelease]) {
    let with_version = |seat| {
        let mut object = Json::of(seat);
        object["version"] = Json::of(&version_of(seat, releases));
        object
    };
    object["seats"] = Json::Array(status.seats.iter().map(with_version).collect());
}

/// Adds the cluster's warnings to a status, if there are any.
pub fn add_warnings(status: &mut Json, warnings: &[String]) {
    if !warnings.is_empty() {
        status["warnings"] = Json::of(&warnings);
    }
}

/// Adds the problems that a seat reports to a status.
pub fn add_health(status: &mut Json, health: &Health) {
    if !health.not_voting.is_empty() {
        status["not_voting"] = Json::of(&health.not_voting);
    }
    if health.is_stalled {
        status["disk_stalled"] = true.into();
    }
    if let Some(count @ 1..) = health.comparisons.iter().map(|other| other.differing).max() {
        status["differing_keys"] = count.into();
    }
}
