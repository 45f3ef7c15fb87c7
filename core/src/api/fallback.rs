//! Warnings that a call has fallen back to a weaker guarantee.

use std::sync::{Mutex, PoisonError};

use super::Cluster;

/// The warnings that a node has logged. There are only a few different ones.
#[derive(Default)]
pub(super) struct Logged(Mutex<Vec<String>>);

impl Cluster {
    /// Not part of the API: returns a handle whose calls pass these warnings to `warn` instead of logging them, so that
    /// the CLI, HTTP and JavaScript can show them to their users. `warn` also gets warnings about slow sessions.
    #[doc(hidden)]
    pub fn warn_with(&self, warn: fn(&str)) -> Self {
        self.shared.published.warn_with(warn);
        Self { warn: Some(warn), ..self.clone() }
    }

    pub(super) fn warn(&self, text: &str) {
        if let Some(warn) = self.warn {
            return warn(text);
        }
        let mut logged = self.shared.logged.0.lock().unwrap_or_else(PoisonError::into_inner);
        if logged.iter().all(|earlier| earlier != text) {
            self.log(|| tracing::warn!("{text}"));
            logged.push(text.into());
        }
    }
}
