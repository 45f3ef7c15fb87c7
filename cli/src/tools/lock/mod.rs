//! `lock`: runs a command while holding a lock.

mod attempt;
#[cfg(unix)]
mod command;
#[cfg(unix)]
mod descendants;
#[cfg(windows)]
mod job;
#[cfg(unix)]
mod keeper;
#[cfg(unix)]
mod pause;
mod signals;
mod ttl;

use std::time::{Duration, SystemTime};

use paxoskv::codec::Quoted;
use paxoskv::recipes::LockGuard;
use paxoskv::types::Loss;
use paxoskv::{Cluster, Error, NativeNode, Session};
use paxoskv_core::recipes::delegated::Otherwise;
use tokio::time::Instant;

#[cfg(target_os = "linux")]
pub(crate) use keeper::become_command;
#[cfg(unix)]
pub(crate) use keeper::keep;

use crate::args::{ConnectionArgs, LockArgs};
use crate::client::deadline::{Deadline, timed};
use crate::client::oneshot;
use crate::failure::{Exit, Failure};
use crate::output::logs;
#[cfg(unix)]
use command::Running;
#[cfg(windows)]
use job::Running;
use signals::Signals;

/// The environment variable with the lock's fencing token.
const TOKEN_VARIABLE: &str = "PAXOSKV_FENCING_TOKEN";

/// The interval for detecting that this process was paused. It is shorter if the command has little time to exit.
const TICK: Duration = Duration::from_millis(100);
const MIN_TICK: Duration = Duration::from_millis(1);

/// The time limit for releasing the lock, and again for leaving the cluster, which waits up to 2 s for releases.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(3);

/// How long a quorum has to show that a wait has timed out because of the lock's holder.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(5);

/// Acquires the lock, runs the command and returns the exit status.
pub(crate) async fn run(args: LockArgs) -> Result<i32, Failure> {
    let mut signals = signals::listen()
        .map_err(|e| Failure::error(format!("cannot install signal handlers for the command: {e}")))?;
    let deadline = Deadline::after(if tries_once(&args) { Some(attempt::CEILING) } else { args.timeout });
    let connection = ConnectionArgs { session_grace: args.session_grace, ..args.connection.clone() };
    let (node, addresses) = oneshot::connect(&connection, deadline).await?;
    let mut session = None;
    let done = match hold(&node, &addresses, &args, deadline, &mut signals, &mut session).await {
        Err(failure) if failure.exit == Exit::Unavailable => {
            Err(oneshot::explain(&node, failure, &addresses).await)
        }
        Err(failure) => Err(failure.with_cause(node.cluster()).await),
        done => done,
    };
    // Leaving does not end a TTL session, and even a cancelled request may have been granted the lock.
    if let Some(session) = session {
        tokio::time::timeout(LEAVE_TIMEOUT, session.close()).await.ok();
    }
    // If leaving fails, the seats detect the disconnection.
    tokio::time::timeout(LEAVE_TIMEOUT, node.leave()).await.ok();
    if signals.is_interrupted(done.as_ref().ok().copied()) {
        let status = done.unwrap_or_else(|failure| logs::report(&failure));
        logs::report_warnings();
        logs::flush();
        signals::die_of_interrupt();
        return Ok(status);
    }
    done
}

/// With `--ttl`, stores the session in `session` for the caller to close.
async fn hold(
    node: &NativeNode,
    addresses: &[String],
    args: &LockArgs,
    deadline: Deadline,
    signals: &mut Signals,
    session: &mut Option<Session>,
) -> Result<i32, Failure> {
    if tries_once(args) && args.steal {
        return Err(Failure::new(
            Exit::Usage,
            "--timeout 0 takes only a free lock, so it cannot be combined with --steal",
        ));
    }
    let guard = tokio::select! {
        guard = acquire(node.cluster(), args, deadline, session) => match guard? {
            Some(guard) => guard,
            None => return args.conflict_exit_code.map(i32::from).ok_or_else(|| not_free(args)),
        },
        error = attempt::unavailable(node.cluster(), addresses), if tries_once(args) => {
            return Err(error.into());
        }
        refused = node.cluster().refused() => return Err(refused.into()),
        signal = signals.next() => return Ok(signal.status()),
    };
    logs::report_warnings();
    let mut command = Running::start(&args.command, (TOKEN_VARIABLE, guard.token().0.to_string()))?;
    let ended = match supervise(node.cluster(), &guard, &mut command, signals).await {
        Ok(ended) => ended,
        Err((loss, time)) => return Err(lost(loss, args, command.terminate(time).await)),
    };
    match session.take() {
        Some(session) => ttl::release(node.cluster(), session, &args.name).await,
        // If the release times out, leaving the cluster also releases the lock.
        None => drop(tokio::time::timeout(LEAVE_TIMEOUT, guard.release()).await),
    }
    ended.map_err(|e| Failure::error(format!("the command or its children may still be running: {e}")))
}

fn tries_once(args: &LockArgs) -> bool {
    args.timeout.is_some_and(|timeout| timeout.is_zero())
}

/// Returns `None` if the lock is known to be held by someone else.
async fn acquire(
    cluster: &Cluster,
    args: &LockArgs,
    deadline: Deadline,
    session: &mut Option<Session>,
) -> Result<Option<LockGuard>, Failure> {
    let otherwise = match (args.steal, tries_once(args)) {
        (true, _) => Otherwise::Steal,
        (_, true) => Otherwise::GiveUp,
        _ => Otherwise::Wait,
    };
    if otherwise != Otherwise::Wait || args.conflict_exit_code.is_none() {
        return Ok(take(cluster, args, otherwise, deadline, session).await?);
    }
    // A wait also times out if the seats are slow or frozen. A conflict needs a holder before it, and a quorum after.
    if let Some(guard) = take(cluster, args, Otherwise::GiveUp, deadline, session).await? {
        return Ok(Some(guard));
    }
    match take(cluster, args, otherwise, deadline, session).await {
        Err(Error::Timeout { .. }) => {
            // Unlike a key, which can be permanent, a leader is always read from a quorum.
            cluster.election(&args.name).leader().timeout(QUORUM_TIMEOUT).await?;
            Ok(None)
        }
        taken => Ok(taken?),
    }
}

async fn take(
    cluster: &Cluster,
    args: &LockArgs,
    otherwise: Otherwise,
    deadline: Deadline,
    session: &mut Option<Session>,
) -> Result<Option<LockGuard>, Error> {
    loop {
        if let Some(ttl) = args.ttl {
            *session = Some(timed!(cluster.open_session().ttl(ttl), deadline).await?);
        }
        match request(cluster, args, otherwise, deadline, session.as_ref()).await {
            // The session ended during the wait, or leaves no time to run the command.
            Err(Error::LeaseEnded) => {}
            Ok(Some(_)) if session.as_ref().is_some_and(ttl::is_expiring) => {}
            result => return result,
        }
    }
}

async fn request(
    cluster: &Cluster,
    args: &LockArgs,
    otherwise: Otherwise,
    deadline: Deadline,
    session: Option<&Session>,
) -> Result<Option<LockGuard>, Error> {
    let mut lock = timed!(cluster.lock(&args.name), deadline).held_by(&whoami());
    if args.shared {
        lock = lock.shared();
    }
    if let Some(holders) = args.limit {
        lock = lock.limit(holders);
    }
    lock = match session {
        Some(session) => lock.bound_to(session),
        None => lock.before_leaving(),
    };
    match otherwise {
        Otherwise::Steal => lock.steal().await.map(Some),
        Otherwise::GiveUp => lock.try_now().await,
        Otherwise::Wait => lock.await.map(Some),
    }
}

/// How long the command has to exit after the lock is lost. The next holder can start after `notice`, the rest of which
/// is a margin for a busy machine.
fn time_to_exit(notice: Duration) -> Duration {
    notice / 5 * 3
}

/// Waits for the command to exit, and forwards signals to it. If the lock is lost, returns the cause and the time that
/// the command has left to exit.
async fn supervise(
    cluster: &Cluster,
    guard: &LockGuard,
    command: &mut Running,
    signals: &mut Signals,
) -> Result<std::io::Result<i32>, (Loss, Duration)> {
    // Time spent paused or asleep counts against `exit_timeout`.
    let mut last_tick = Tick::now();
    // The seats' times can change while the command runs.
    let exit_timeout = || time_to_exit(cluster.suspension_notice());
    loop {
        let tick = (exit_timeout() / 3).clamp(MIN_TICK, TICK);
        tokio::select! {
            // Check for a loss first: the command must not continue without the lock.
            biased;
            loss = guard.lost() => {
                // A TTL session is suspended only when its whole TTL has passed.
                let is_over = loss == Loss::Ended || guard.session().ttl().is_some();
                let time = if is_over { Duration::ZERO } else { exit_timeout() };
                return Err((loss, time.saturating_sub(last_tick.elapsed())));
            }
            // A signal decides whether the command's descendants outlast it.
            signal = signals.next() => command.forward(signal),
            ended = command.wait() => return Ok(ended),
            time = ttl::expiring(guard.session()) => return Err((Loss::Suspended, time)),
            () = tokio::time::sleep_until(last_tick.monotonic + tick) => {
                // Right after a pause, the node may have yet to notice that the lock is lost.
                #[cfg(unix)]
                if last_tick.elapsed() < pause::SILENCE {
                    command.heartbeat();
                }
                last_tick = Tick::now();
            }
        }
    }
}

/// A timestamp on both clocks, because the monotonic one stops while the machine sleeps.
struct Tick {
    monotonic: Instant,
    wall: SystemTime,
}

impl Tick {
    fn now() -> Self {
        Self { monotonic: Instant::now(), wall: SystemTime::now() }
    }

    fn elapsed(&self) -> Duration {
        self.monotonic.elapsed().max(self.wall.elapsed().unwrap_or_default())
    }
}

/// Identifies this process in the output of `paxoskv locks`.
fn whoami() -> String {
    #[cfg(unix)]
    let host = nix::unistd::gethostname().ok().and_then(|name| name.into_string().ok());
    #[cfg(not(unix))]
    let host = std::env::var("COMPUTERNAME").ok();
    format!("process {} on {}", std::process::id(), host.as_deref().unwrap_or("this machine"))
}

fn not_free(args: &LockArgs) -> Failure {
    let message = format!(
        "the lock {} did not become free in time; increase --timeout to wait longer",
        Quoted(&args.name)
    );
    Failure::new(Exit::Unavailable, message)
}

fn lost(loss: Loss, args: &LockArgs, terminated: std::io::Result<()>) -> Failure {
    let why = match loss {
        Loss::Suspended if args.ttl.is_some() => "it could not be renewed in time",
        Loss::Suspended => "out of contact with a quorum for too long",
        Loss::Ended => "its session has ended",
    };
    let outcome = match terminated {
        Ok(()) => "the command was terminated".into(),
        Err(error) => format!("the command or its children may still be running: {error}"),
    };
    Failure::new(Exit::LeaseEnded, format!("lost the lock {}: {why}; {outcome}", Quoted(&args.name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sleep_counts_against_exit_timeout() {
        let hour = Duration::from_secs(3600);
        let before_sleep = Tick { wall: SystemTime::now() - 2 * hour, ..Tick::now() };
        assert!(before_sleep.elapsed() > hour);
    }

    #[test]
    fn command_exits_before_next_holder_starts() {
        for grace in [20, 300, 1_000, 60_000].map(Duration::from_millis) {
            let (suspended, exit_timeout) = (grace / 2, time_to_exit(grace / 2));
            assert!(
                !exit_timeout.is_zero() && suspended + exit_timeout < grace,
                "{grace:?}: {exit_timeout:?}"
            );
        }
    }
}
