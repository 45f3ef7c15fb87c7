//! The command that runs while a lock is held.

use std::ffi::OsString;
use std::io;
use std::process::ExitStatus;
use std::time::Duration;

use tokio::process::{Child, Command};

use super::signals::Received;
use crate::cli::failure::{Exit, Failure};

/// A command that runs.
pub(super) struct Running(Child);

impl Running {
    /// Starts the command with this environment variable.
    pub(super) fn start(command: &[OsString], variable: (&str, String)) -> Result<Self, Failure> {
        let (program, arguments) =
            command.split_first().ok_or_else(|| Failure::error("there is no command"))?;
        let mut command = prepared(program);
        command.args(arguments).env(variable.0, variable.1).kill_on_drop(true);
        command.spawn().map(Self).map_err(|error| cannot_run(program, &error))
    }

    /// Waits for its end; the result is the exit status, as a shell would have it.
    pub(super) async fn ended(&mut self) -> io::Result<i32> {
        self.0.wait().await.map(code)
    }

    /// Makes it end: at once, unless there is time to ask it first.
    pub(super) async fn end(&mut self, time: Duration) {
        if !time.is_zero() {
            self.ask_to_end();
            if tokio::time::timeout(time, self.0.wait()).await.is_ok() {
                return;
            }
        }
        // This fails where the command has just ended by itself.
        self.0.kill().await.ok();
    }

    /// Passes a signal on, unless the command has it already.
    pub(super) fn pass_on(&mut self, received: Received) {
        if !received.was_for_all {
            self.signal(received.number);
        }
    }

    #[cfg(unix)]
    fn ask_to_end(&mut self) {
        self.signal(nix::sys::signal::Signal::SIGTERM as i32);
    }

    #[cfg(unix)]
    fn signal(&mut self, number: i32) {
        use nix::sys::signal::{Signal, kill};
        use nix::unistd::Pid;

        // A child has a process id until its end was waited for.
        let pid = self.0.id().and_then(|id| i32::try_from(id).ok());
        if let (Some(pid), Ok(signal)) = (pid, Signal::try_from(number)) {
            kill(Pid::from_raw(pid), signal).ok();
        }
    }

    #[cfg(not(unix))]
    fn ask_to_end(&mut self) {
        self.0.start_kill().ok();
    }

    #[cfg(not(unix))]
    fn signal(&mut self, _: i32) {
        self.ask_to_end();
    }
}

/// The failure to run a command, with the status that a shell has for it.
fn cannot_run(program: &OsString, error: &io::Error) -> Failure {
    let exit = if error.kind() == io::ErrorKind::NotFound { Exit::NoCommand } else { Exit::CannotRun };
    Failure::new(exit, format!("cannot run {}: {error}", program.to_string_lossy()))
}

#[cfg(unix)]
fn code(status: ExitStatus) -> i32 {
    use std::os::unix::process::ExitStatusExt;
    status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(Exit::Error as i32)
}

#[cfg(not(unix))]
fn code(status: ExitStatus) -> i32 {
    status.code().unwrap_or(Exit::Error as i32)
}

#[cfg(not(target_os = "linux"))]
fn prepared(program: &OsString) -> Command {
    Command::new(program)
}

/// On Linux a process can ask to end with its parent. Only the process itself can ask for that, so this program is started
/// once more, asks, and becomes the command.
#[cfg(target_os = "linux")]
fn prepared(program: &OsString) -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg0("paxoskv").args(["become", &std::process::id().to_string(), "--"]).arg(program);
    command
}

/// Becomes the command, and ends with the process of that number, whatever ends it. Returns where that fails.
#[cfg(target_os = "linux")]
pub(crate) fn become_command(parent: i32, command: &[OsString]) -> Failure {
    use std::os::unix::process::CommandExt;

    use nix::sys::prctl::set_pdeathsig;
    use nix::sys::signal::Signal;
    use nix::unistd::getppid;

    let Some((program, arguments)) = command.split_first() else {
        return Failure::error("there is no command");
    };
    if let Err(error) = set_pdeathsig(Signal::SIGKILL) {
        return Failure::error(format!("the command would go on without the lock: {error}"));
    }
    // It may have ended before that.
    if getppid().as_raw() != parent {
        return Failure::error("the lock's process has ended already");
    }
    if let Err(error) = super::signals::unblock() {
        return Failure::error(format!("no signal would reach the command: {error}"));
    }
    cannot_run(program, &std::process::Command::new(program).args(arguments).exec())
}
