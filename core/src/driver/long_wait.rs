//! The warning that a call has waited for a quorum for a long time.
//!
//! The driver samples its oldest call, so calls need no timers of their own.

use std::time::Duration;

use tracing::warn;

use super::published::Published;
use crate::types::{CallId, Error};

const LONG_WAIT: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct LongWait {
    /// The oldest call that needs a quorum, and when it was first seen as that.
    oldest: Option<(CallId, Duration)>,
    /// Stays set for the calls that wait through the same outage.
    has_warned: bool,
}

impl LongWait {
    pub(super) fn review(&mut self, oldest: Option<CallId>, now: Duration, published: &Published) {
        match self.oldest {
            Some((call, since)) if Some(call) == oldest => {
                if now.saturating_sub(since) >= LONG_WAIT && !std::mem::replace(&mut self.has_warned, true) {
                    log(&published.timed_out());
                }
            }
            _ => {
                self.has_warned &= oldest.is_some() && published.lacks_quorum();
                self.oldest = oldest.map(|call| (call, now));
            }
        }
    }
}

fn log(timed_out: &Error) {
    let state = match timed_out {
        Error::NoQuorum { connected, quorum, cluster_size, .. } => {
            format!("{connected} of {cluster_size} seats are up, {quorum} are needed")
        }
        _ => "check that the seats reach each other and can vote".to_owned(),
    };
    let seconds = LONG_WAIT.as_secs();
    warn!(
        "a call has waited over {seconds} s for a quorum, and waits until its timeout, if it has one: {state}"
    );
}
