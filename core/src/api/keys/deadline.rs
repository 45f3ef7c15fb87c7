//! Keeps a write from winning after its deadline.
//!
//! Once a key has expired, a late put with the same deadline finds it vacant. If that counted as a win, two clients
//! could win one key, such as the tick of a job.
// See `docs/internals/protocol.md#deadlines`.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::time::Duration;

use futures::future::maybe_done;

use crate::api::call::Call;
use crate::api::found::Chosen;
use crate::rules::Rules;
use crate::timer::Moment;
use crate::types::{Error, Lease};

/// For how long a reading of the seats' clocks spares a second one, at most. Clocks can be set meanwhile.
const READING_LASTS: Duration = Duration::from_secs(2);

/// The earliest deadline of an entry, in milliseconds since the Unix epoch.
#[derive(Clone, Copy)]
pub(super) struct EntryDeadline(pub(super) u64);

impl EntryDeadline {
    pub(super) fn among(leases: &[Lease]) -> Option<Self> {
        let deadlines = leases.iter().filter_map(|lease| match lease {
            Lease::Deadline { unix_ms, .. } => Some(*unix_ms),
            _ => None,
        });
        deadlines.min().map(Self)
    }

    /// Fails before anything is proposed. The seats are asked only if the deadline has passed by the local clock, which
    /// saves the usual write a round trip.
    pub(super) async fn check(self, call: &Call) -> Result<(), Error> {
        let has_passed = call.cluster.unix_ms() >= self.0 && call.clock().await? >= self.0;
        if has_passed { Err(Error::LeaseEnded) } else { Ok(()) }
    }

    /// Runs a write, and fails if it may have won after the deadline. Unless the caller has a `reading` of the seats'
    /// clocks, they are read meanwhile.
    pub(super) async fn guard(
        self,
        call: &Call,
        reading: Option<Reading>,
        mut write: Pin<&mut (dyn Future<Output = Result<Chosen, Error>> + Send)>,
    ) -> Result<Chosen, Error> {
        match reading {
            Some(reading) if reading.unix_ms >= self.0 => return Err(Error::LeaseEnded),
            Some(_) => {}
            None => self.check(call).await?,
        }
        let mut reading = pin!(maybe_done(async {
            if reading.is_some() { reading } else { Reading::take(call).await.ok() }
        }));
        let chosen = poll_fn(|cx| {
            _ = reading.as_mut().poll(cx);
            write.as_mut().poll(cx)
        })
        .await?;
        if !chosen.won() || !Rules::of_thread().wins_precede_deadlines() {
            return Ok(chosen);
        }
        let decided = call.cluster.shared.published.moment();
        reading.as_mut().await;
        if reading.take_output().flatten().is_some_and(|reading| reading.shows_before(decided, self)) {
            return Ok(chosen);
        }
        match call.clock().await {
            Ok(now) if now < self.0 => Ok(chosen),
            Ok(_) => Err(Error::LeaseEnded),
            Err(error) => Err(error.after_write()),
        }
    }
}

/// The seats' time at some moment after `asked`.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    asked: Moment,
    pub(super) unix_ms: u64,
}

impl Reading {
    pub(super) async fn take(call: &Call) -> Result<Self, Error> {
        let asked = call.cluster.shared.published.moment();
        Ok(Self { asked, unix_ms: call.clock().await? })
    }

    /// Whether the deadline was certainly ahead at `moment`. Half of the time that was left allows for drift.
    fn shows_before(self, moment: Moment, deadline: EntryDeadline) -> bool {
        let left = Duration::from_millis(deadline.0.saturating_sub(self.unix_ms));
        moment.is_before(self.asked.after(READING_LASTS.min(left / 2)))
    }
}
