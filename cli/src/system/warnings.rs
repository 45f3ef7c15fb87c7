//! Warnings about the user's input.
//!
//! They are normally log lines. With `--json` they are held back, because scripts parse the standard error of a failed
//! command as one JSON object.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::failure::redact_credentials;

/// The log target of these warnings.
pub(crate) const TARGET: &str = "paxoskv::input";

/// An `update` can warn on each of its attempts, whose number has no limit.
const MAX_HELD: usize = 256;

/// `None` while warnings are logged.
static HELD: Mutex<Option<Vec<String>>> = Mutex::new(None);

fn held() -> MutexGuard<'static, Option<Vec<String>>> {
    HELD.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn warn(message: String) {
    let message = redact_credentials(&message);
    match &mut *held() {
        Some(held) if held.len() == MAX_HELD || held.contains(&message) => {}
        Some(held) => held.push(message),
        None => tracing::warn!(target: TARGET, "{message}"),
    }
}

/// Sets whether warnings are held back for [`take`].
pub(crate) fn hold(is_held: bool) {
    *held() = is_held.then(Vec::new);
}

pub(crate) fn take() -> Vec<String> {
    held().as_mut().map(std::mem::take).unwrap_or_default()
}
