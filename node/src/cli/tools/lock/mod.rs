//! A command that runs while a lock is held.

mod command;
mod signals;

use std::time::{Duration, SystemTime};

use paxoskv::recipes::LockGuard;
use paxoskv::{Error, Loss, NativeNode, Settings};
use tokio::time::Instant;

#[cfg(target_os = "linux")]
pub(crate) use command::become_command;

use crate::cli::args::{LockArgs, Reach};
use crate::cli::client::deadline::Deadline;
use crate::cli::client::oneshot;
use crate::cli::failure::{Exit, Failure};
use command::Running;
use signals::Signals;

/// The environment variable with the lock's fencing token.
const TOKEN: &str = "PAXOSKV_FENCING_TOKEN";

/// How often this process makes sure that it was not stopped; more often where the command has little time to end.
const TICK: Duration = Duration::from_millis(100);

/// How long it may take to release the lock, and to say goodbye.
const GOODBYE: Duration = Duration::from_secs(2);

/// Runs the command; the result is the exit status.
pub(crate) async fn run(args: LockArgs) -> Result<i32, Failure> {
    let mut signals = signals::listen()
        .map_err(|e| Failure::error(format!("cannot listen for signals, and so not end the command: {e}")))?;
    let deadline = Deadline::after(args.timeout);
    let addresses = oneshot::addresses(&args.reach);
    let reach = Reach { session_grace: args.session_grace, ..args.reach.clone() };
    let node = deadline.limit(oneshot::observer(&reach, &addresses)).await?;
    let done = match hold(&node, &args, deadline, &mut signals).await {
        Err(failure) if failure.exit == Exit::Unavailable => {
            Err(oneshot::explain(&node, failure, &addresses).await)
        }
        done => done,
    };
    // If the goodbye fails, the others notice by themselves.
    tokio::time::timeout(GOODBYE, node.leave()).await.ok();
    done
}

async fn hold(
    node: &NativeNode,
    args: &LockArgs,
    deadline: Deadline,
    signals: &mut Signals,
) -> Result<i32, Failure> {
    let mut lock = node.cluster().lock(&args.name).held_by(&whoami());
    if args.shared {
        lock = lock.shared();
    }
    if let Some(left) = deadline.left() {
        lock = lock.timeout(left);
    }
    let tries_once = args.timeout.is_some_and(|timeout| timeout.is_zero());
    if tries_once && args.steal {
        return Err(Failure::new(
            Exit::Usage,
            "--timeout 0 takes a lock that is free, and --steal one that is not",
        ));
    }
    let taking = async {
        match (args.steal, tries_once) {
            (true, _) => lock.steal().await.map(Some),
            (_, true) => lock.try_now().await,
            _ => lock.await.map(Some),
        }
    };
    let guard = tokio::select! {
        guard = taking => guard.map_err(|error| explain(error, args))?.ok_or_else(|| not_free(args))?,
        refused = node.cluster().refused() => return Err(refused.into()),
        signal = signals.next() => return Ok(signal.status()),
    };
    let mut command = Running::start(&args.command, (TOKEN, guard.token().0.to_string()))?;
    let ended = match attend(&guard, &mut command, signals, time_to_end(args.session_grace)).await {
        Ok(ended) => ended,
        Err((loss, time)) => {
            command.end(time).await;
            return Err(lost(loss, args));
        }
    };
    // If that is not decided in time, the goodbye releases the lock, too.
    tokio::time::timeout(GOODBYE, guard.release()).await.ok();
    ended.map_err(|e| Failure::error(format!("cannot wait for the command: {e}")))
}

/// How long a command has to end after the lock was lost, by the grace of sessions. Half of that has gone by then, and the next
/// holder can start when all of it has: the rest is for a machine that is busy.
fn time_to_end(grace: Option<Duration>) -> Duration {
    grace.unwrap_or(Settings::default().session_grace) / 10 * 3
}

/// Waits for the command to end, and passes signals on to it. Fails where the lock is lost, with what is left of the time to end.
async fn attend(
    guard: &LockGuard,
    command: &mut Running,
    signals: &mut Signals,
    to_end: Duration,
) -> Result<std::io::Result<i32>, (Loss, Duration)> {
    // While this process is stopped, or the machine sleeps, that time goes by.
    let (mut last_tick, tick) = (Tick::now(), TICK.min(to_end / 3));
    loop {
        tokio::select! {
            // The loss comes first: the command must not go on without the lock.
            biased;
            loss = guard.lost() => {
                let time = if loss == Loss::Ended { Duration::ZERO } else { to_end };
                return Err((loss, time.saturating_sub(last_tick.elapsed())));
            }
            ended = command.ended() => return Ok(ended),
            signal = signals.next() => command.pass_on(signal),
            () = tokio::time::sleep_until(last_tick.steady + tick) => last_tick = Tick::now(),
        }
    }
}

/// A moment on both clocks, since the steady one stops while the machine sleeps.
struct Tick {
    steady: Instant,
    wall: SystemTime,
}

impl Tick {
    fn now() -> Self {
        Self { steady: Instant::now(), wall: SystemTime::now() }
    }

    fn elapsed(&self) -> Duration {
        self.steady.elapsed().max(self.wall.elapsed().unwrap_or_default())
    }
}

/// Names this process, for people who look who holds the lock.
fn whoami() -> String {
    #[cfg(unix)]
    let host = nix::unistd::gethostname().ok().and_then(|name| name.into_string().ok());
    #[cfg(not(unix))]
    let host = std::env::var("COMPUTERNAME").ok();
    format!("process {} on {}", std::process::id(), host.as_deref().unwrap_or("this machine"))
}

/// The failure to get the lock, in terms of the lock.
fn explain(error: Error, args: &LockArgs) -> Failure {
    match error {
        Error::Timeout { .. } => not_free(args),
        error => error.into(),
    }
}

fn not_free(args: &LockArgs) -> Failure {
    let message = format!("the lock {:?} did not become free in time; --timeout waits longer", args.name);
    Failure::new(Exit::Unavailable, message)
}

fn lost(loss: Loss, args: &LockArgs) -> Failure {
    let why = match loss {
        Loss::Suspended => "no quorum of seats has answered for too long",
        Loss::Ended => "its session is over",
    };
    Failure::new(Exit::LeaseEnded, format!("lost the lock {:?}: {why}; the command was ended", args.name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sleep_uses_up_the_time_that_a_command_has_to_end() {
        let hour = Duration::from_secs(3600);
        let before_sleep = Tick { wall: SystemTime::now() - 2 * hour, ..Tick::now() };
        assert!(before_sleep.elapsed() > hour);
    }

    #[test]
    fn a_command_has_less_time_than_the_next_holder_has_to_wait() {
        for grace in [20, 300, 1_000, 60_000].map(Duration::from_millis) {
            let (suspended, to_end) = (grace / 2, time_to_end(Some(grace)));
            assert!(!to_end.is_zero() && suspended + to_end < grace, "{grace:?}: {to_end:?}");
        }
    }
}
