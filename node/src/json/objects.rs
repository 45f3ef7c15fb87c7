//! The JSON objects that the CLI prints with `--json` and that the HTTP API returns.

#[cfg(feature = "http")]
use std::collections::BTreeMap;
#[cfg(feature = "http")]
use std::time::UNIX_EPOCH;

#[cfg(feature = "http")]
use paxoskv_core::SessionId;
use paxoskv_core::{Chosen, Found, Key, Listed, State, Status};
use serde::Serialize;
use serde_json::{Value as Json, json};

use super::from_cbor;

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
            value: from_cbor(found.cbor()),
            generation: found.generation().0,
            revision: found.revision(),
            won,
        }
    }
}

/// Formats the result of a put or a swap: the members of [`found`], and `won`.
#[must_use]
pub fn chosen(chosen: &Chosen) -> Json {
    json!(Entry::new(chosen.found(), Some(chosen.won())))
}

/// Formats the result of a get: `value`, `generation` and, for a mutable key, `revision`.
#[must_use]
pub fn found(found: &Found) -> Json {
    json!(Entry::new(found, None))
}

fn add_revision(object: &mut Json, found: &Found) {
    if let Some(revision) = found.revision() {
        object["revision"] = revision.into();
    }
}

/// Formats a listed key: `key`, the members of [`found`] and, if it is attached to a session, `owner`.
#[must_use]
pub fn listed(listed: &Listed) -> Json {
    let (key, value) = (from_cbor(listed.key.cbor()), from_cbor(listed.found.cbor()));
    let mut object = json!({ "key": key, "value": value, "generation": listed.found.generation() });
    add_revision(&mut object, &listed.found);
    if let Some(owner) = listed.found.owner() {
        object["owner"] = owner.to_string().into();
    }
    object
}

/// Formats a watch event: `generation`, `revision` for a mutable key, and either `value` or `vacant`.
///
/// Prefix watches also pass the `key`.
#[must_use]
pub fn state(key: Option<&Key>, state: &State) -> Json {
    let mut object = json!({});
    if let Some(key) = key {
        object["key"] = from_cbor(key.cbor());
    }
    object["generation"] = json!(state.generation);
    match &state.found {
        Some(found) => {
            add_revision(&mut object, found);
            object["value"] = from_cbor(found.cbor());
        }
        None => object["vacant"] = true.into(),
    }
    object
}

/// Formats a held lock or leadership: `name`, `value`, `token`, `session` and, if known, `since`.
#[cfg(feature = "http")]
#[must_use]
pub fn held(held: &Listed) -> Json {
    let mut object = holds("name", held);
    object["session"] = json!(held.found.owner().map(|owner| owner.to_string()));
    object
}

/// Groups entries by the session that holds them, omitting those without a session.
///
/// Each entry comes with its kind, such as `lock`, which becomes the member name for its key.
#[cfg(feature = "http")]
#[must_use]
pub fn sessions(held: impl IntoIterator<Item = (&'static str, Listed)>) -> Vec<Json> {
    let mut sessions: BTreeMap<SessionId, Vec<Json>> = BTreeMap::new();
    for (kind, held) in held {
        if let Some(session) = held.found.owner() {
            sessions.entry(session).or_default().push(holds(kind, &held));
        }
    }
    sessions.into_iter().map(|(id, holds)| json!({ "session": id.to_string(), "holds": holds })).collect()
}

/// Formats a held entry, with its name under the member `kind`.
#[cfg(feature = "http")]
fn holds(kind: &str, held: &Listed) -> Json {
    let Listed { key, found } = held;
    let (name, value) = (from_cbor(key.cbor()), from_cbor(found.cbor()));
    let mut object = json!({ kind: name, "value": value, "token": found.generation() });
    if let Some(since) = found.held_since().and_then(|since| UNIX_EPOCH.checked_add(since)) {
        object["since"] = humantime::format_rfc3339_seconds(since).to_string().into();
    }
    object
}

/// Formats the cluster's status.
#[must_use]
pub fn status(status: &Status) -> Json {
    json!(status)
}
