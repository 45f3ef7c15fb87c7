//! The keeper: a process between `paxoskv lock` and its command. It kills the command and its descendants if `paxoskv`
//! is killed, and [stops](super::pause) them while it is stopped.
//!
//! The command stays in the process group of `paxoskv`. A group of its own would have to take the terminal from the
//! rest of a pipeline and from a calling script, and would miss children that start their own, as `timeout` does.

use std::ffi::OsString;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::fd::RawFd;
use std::os::unix::process::ExitStatusExt;

use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::{Pid, close, setsid};
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe::Receiver;
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep_until};

use super::descendants::Descendants;
use super::pause::{Paused, SILENCE};
use super::signals;
use crate::args::KeepArgs;
use crate::failure::{Exit, Failure};

/// Runs the command until the lifeline closes. `paxoskv` dismisses the keeper by killing it first.
pub(crate) async fn keep(args: KeepArgs) -> Result<Exit, Failure> {
    let (program, arguments) =
        args.command.split_first().ok_or_else(|| Failure::error("no command given"))?;
    let mut lifeline = inherit(args.lifeline, File::options().read(true))
        .and_then(Receiver::from_file)
        .map_err(cannot_supervise)?;
    let mut report = inherit(args.report, File::options().write(true)).map_err(cannot_supervise)?;
    let mut signals = signals::listen().map_err(cannot_supervise)?;
    let mut exits = signal(SignalKind::child()).map_err(cannot_supervise)?;
    let mut descendants = Descendants::of_this_process().map_err(cannot_supervise)?;
    let command =
        build_command(program).and_then(|mut command| command.args(arguments).kill_on_drop(true).spawn());
    let mut command = command.map_err(|error| Failure::cannot_run(program, &error))?;
    // Signals to the job, such as Ctrl-Z or `kill -9 %1`, must not reach the keeper.
    setsid().map_err(|error| cannot_supervise(error.into()))?;
    let (mut paused, mut heartbeats) = (Paused::default(), [0; 64]);
    // The keeper must not be dismissed while processes are paused. So it reports the command's exit only when none
    // are, and pauses none after that unless heartbeats show that `paxoskv` is waiting for them.
    let mut check_at = Some(Instant::now() + SILENCE);
    loop {
        tokio::select! {
            biased;
            read = lifeline.read(&mut heartbeats) => {
                if !read.is_ok_and(|count| count > 0) {
                    return descendants.kill().await.map(|()| Exit::Done).map_err(cannot_supervise);
                }
                // If this fails, the next heartbeat tries again.
                paused.resume(&mut descendants).ok();
                check_at = Some(Instant::now() + SILENCE);
            }
            () = sleep_until(check_at.unwrap_or_else(Instant::now)), if check_at.is_some() => {
                let interval = paused.follow_parent(&mut descendants).unwrap_or(SILENCE);
                check_at = Some(Instant::now() + interval);
            }
            status = command.wait(), if command.id().is_some() && paused.is_empty() => {
                // If this fails, the lifeline has closed too.
                report.write_all(&status.map_err(cannot_supervise)?.into_raw().to_ne_bytes()).ok();
                check_at = None;
            }
            received = signals.next() => send(&command, received.number),
            _ = exits.recv() => reap_orphans(&mut descendants, &command),
        }
    }
}

pub(super) fn cannot_supervise(error: io::Error) -> Failure {
    Failure::error(format!("cannot supervise the command's processes: {error}"))
}

/// Takes over an inherited pipe, so that the command does not inherit it. Without `unsafe`, that takes a path.
fn inherit(descriptor: RawFd, options: &OpenOptions) -> io::Result<File> {
    let directory = if cfg!(target_os = "linux") { "/proc/self/fd" } else { "/dev/fd" };
    let pipe = options.open(format!("{directory}/{descriptor}"))?;
    close(descriptor)?;
    Ok(pipe)
}

fn reap_orphans(descendants: &mut Descendants, command: &Child) {
    for process in descendants.scan().unwrap_or_default() {
        if process.is_zombie() && process.parent == Pid::this() && Some(process.id) != id_of(command) {
            waitpid(process.id, Some(WaitPidFlag::WNOHANG)).ok();
        }
    }
}

/// A child has a process ID until it is reaped.
pub(super) fn id_of(child: &Child) -> Option<Pid> {
    child.id().map(|id| Pid::from_raw(id.cast_signed()))
}

pub(super) fn send(child: &Child, signal: i32) {
    if let (Some(id), Ok(signal)) = (id_of(child), Signal::try_from(signal)) {
        kill(id, signal).ok();
    }
}

/// Runs this binary under a name that `pkill paxoskv` does not match.
pub(super) fn helper(subcommand: &str) -> io::Result<Command> {
    // The link works even if an upgrade has replaced the file.
    let binary = if cfg!(target_os = "linux") { "/proc/self/exe".into() } else { std::env::current_exe()? };
    let mut command = Command::new(binary);
    command.arg0("lock-keeper").arg(subcommand);
    Ok(command)
}

/// On Linux, a process can request to be killed when its parent exits, but only for itself. So this binary is run again
/// with `become`, which makes the request and then executes the command.
fn build_command(program: &OsString) -> io::Result<Command> {
    if !cfg!(target_os = "linux") {
        return Ok(Command::new(program));
    }
    let mut command = helper("become")?;
    command.args([&std::process::id().to_string(), "--"]).arg(program);
    Ok(command)
}

/// Replaces this process with the command, which is killed when `parent` exits for any reason. Returns only on failure.
#[cfg(target_os = "linux")]
pub(crate) fn become_command(parent: i32, command: &[OsString]) -> Failure {
    use std::os::unix::process::CommandExt;

    use nix::sys::prctl::set_pdeathsig;
    use nix::sys::signal::Signal;
    use nix::unistd::getppid;

    let Some((program, arguments)) = command.split_first() else {
        return Failure::error("no command given");
    };
    if let Err(error) = set_pdeathsig(Signal::SIGKILL) {
        return Failure::error(format!(
            "cannot ensure that the command is killed when the lock's process exits: {error}"
        ));
    }
    // The parent may have exited before the request.
    if getppid().as_raw() != parent {
        return Failure::error("the lock's process has already exited");
    }
    if let Err(error) = super::signals::unblock() {
        return Failure::error(format!("cannot unblock signals for the command: {error}"));
    }
    Failure::cannot_run(program, &std::process::Command::new(program).args(arguments).exec())
}
