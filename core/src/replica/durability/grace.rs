//! The longest `session_grace` on which an owner may still rely.
//!
//! An owner that is cut off cannot learn that the seats now have shorter times. So a store records its grace before it
//! acknowledges a heartbeat, and keeps a longer one on record until that has passed.
// See `docs/internals/protocol.md#changing-the-session-times`.

use std::time::Duration;

use crate::codec::{Malformed, decode, encode};
use crate::settings::{Settings, millis};
use crate::storage::Record;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Grace {
    /// In milliseconds. A store that has only had the default has no record.
    recorded: Option<u64>,
    /// The steady time at which the record may be lowered.
    until: Duration,
}

impl Grace {
    pub(super) fn key() -> Vec<u8> {
        encode(&String::from("grace"))
    }

    pub(super) fn load(&mut self, value: &[u8]) -> Result<(), Malformed> {
        self.recorded = Some(decode(value)?);
        Ok(())
    }

    pub(super) fn to_record(&self) -> Option<Record> {
        self.recorded.map(|time| Record { key: Self::key(), value: encode(&time) })
    }

    pub(crate) fn recorded(&self) -> Duration {
        self.recorded.map_or(Settings::default().session_grace, Duration::from_millis)
    }

    /// Keeps at least `grace` on record until it has passed. Returns whether the record has changed.
    pub(super) fn keep(&mut self, now: Duration, grace: Duration) -> bool {
        self.until = self.until.max(now.saturating_add(grace));
        self.set(now, self.recorded().max(grace))
    }

    /// Records `grace`, unless a longer one has yet to pass. Returns whether the record has changed.
    pub(super) fn set(&mut self, now: Duration, grace: Duration) -> bool {
        let (old, new) = (millis(self.recorded()), millis(grace));
        let changes = new > old || new < old && now >= self.until;
        if changes {
            self.recorded = Some(new);
        }
        changes
    }
}
