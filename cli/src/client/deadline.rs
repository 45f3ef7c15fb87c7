//! A command's time limit.

use std::time::Duration;

use paxoskv::{Effect, Error};
use tokio::time::{Instant, timeout_at};

use crate::failure::Failure;

/// The default for `--timeout`.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);

/// The time limit for `--timeout 0`, which means a single attempt.
const SINGLE_ATTEMPT: Duration = Duration::from_secs(1);

/// The deadline shared by all steps of a command.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deadline(Option<Instant>);

impl Deadline {
    /// Returns the deadline for a command that starts now. `None` means no limit.
    pub(crate) fn after(timeout: Option<Duration>) -> Self {
        let timeout = timeout.map(|timeout| if timeout.is_zero() { SINGLE_ATTEMPT } else { timeout });
        Self(timeout.and_then(|timeout| Instant::now().checked_add(timeout)))
    }

    /// The remaining time, or `None` if there is no limit.
    pub(crate) fn left(self) -> Option<Duration> {
        self.0.map(|at| at.saturating_duration_since(Instant::now()))
    }

    /// Runs a step whose time does not count, such as waiting for the reader of the output.
    pub(crate) async fn excluding<T>(&mut self, step: impl Future<Output = T>) -> T {
        let started = Instant::now();
        let output = step.await;
        self.0 = self.0.and_then(|at| at.checked_add(started.elapsed()));
        output
    }

    /// Runs a step that precedes the first request, so that a timeout is known to have had no effect.
    pub(crate) async fn limit<T>(self, step: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        match self.0 {
            Some(at) => {
                let late = |_| Err(Error::timeout(Effect::None).into());
                timeout_at(at, step).await.unwrap_or_else(late)
            }
            None => step.await,
        }
    }
}

/// Sets a request's timeout to the remaining time, if there is a limit.
macro_rules! timed {
    ($call:expr, $deadline:expr) => {
        match $deadline.left() {
            Some(left) => $call.timeout(left),
            None => $call,
        }
    };
}

pub(crate) use timed;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::failure::Exit;

    #[tokio::test]
    async fn steps_share_one_deadline() {
        let deadline = Deadline::after(Some(Duration::from_millis(300)));
        let first = deadline.limit(async {
            tokio::time::sleep(Duration::from_millis(100)).await;
            Ok(())
        });
        first.await.expect("within the deadline");
        assert!(deadline.left() <= Some(Duration::from_millis(200)));
        let failure = deadline
            .limit(std::future::pending::<Result<(), Failure>>())
            .await
            .expect_err("past the deadline");
        assert_eq!(failure.exit, Exit::Unavailable);
        assert_eq!(deadline.left(), Some(Duration::ZERO));
    }

    #[test]
    fn zero_timeout_allows_one_attempt() {
        let left = Deadline::after(Some(Duration::ZERO)).left().expect("a limit");
        assert!(left > SINGLE_ATTEMPT / 2 && left <= SINGLE_ATTEMPT, "{left:?}");
    }

    #[test]
    fn overflowing_timeout_means_no_limit() {
        assert_eq!(Deadline::after(Some(Duration::MAX)).left(), None);
        assert_eq!(Deadline::after(None).left(), None);
    }
}
