//! The JSON objects that the CLI prints with `--json` and that the HTTP API returns.

use paxoskv_core::{Chosen, Found, Key, Listed, State, Status};
use serde_json::Value as Json;

use super::ordered::objects;

/// Formats the result of a put or a swap: the members of [`found`], and `won`.
#[must_use]
pub fn chosen(chosen: &Chosen) -> Json {
    objects::chosen(chosen).into_value()
}

/// Formats the result of a get: `value`, `generation` and, for a mutable key, `revision`.
#[must_use]
pub fn found(found: &Found) -> Json {
    objects::found(found).into_value()
}

/// Formats a listed key: `key`, the members of [`found`] and, if it is attached to a session, `owner`.
#[must_use]
pub fn listed(listed: &Listed) -> Json {
    objects::listed(listed).into_value()
}

/// Formats a watch event: `generation`, `revision` for a mutable key, and either `value` or `vacant`.
///
/// Prefix watches also pass the `key`.
#[must_use]
pub fn state(key: Option<&Key>, state: &State) -> Json {
    objects::state(key, state).into_value()
}

/// Formats a held lock or leadership: `name`, `value`, `token`, `session` and, if known, `since`.
#[cfg(feature = "_http")]
#[must_use]
pub fn held(held: &Listed) -> Json {
    objects::held(held).into_value()
}

/// Groups entries by the session that holds them, omitting those without a session.
///
/// Each entry comes with its kind, such as `lock`, which becomes the member name for its key.
#[cfg(feature = "_http")]
#[must_use]
pub fn sessions(held: impl IntoIterator<Item = (&'static str, Listed)>) -> Vec<Json> {
    objects::sessions(held).into_iter().map(super::ordered::Json::into_value).collect()
}

/// Formats the cluster's status.
#[must_use]
pub fn status(status: &Status) -> Json {
    objects::status(status).into_value()
}
