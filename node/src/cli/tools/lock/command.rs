//! The child process that runs under the lock.

use std::ffi::OsString;
use std::io;
use std::process::ExitStatus;
use std::time::Duration;

use tokio::process::{Child, Command};

use super::signals::Received;
use crate::cli::failure::{Exit, Failure};

/// A running command. Dropping it kills the process.
pub(super) struct Running(Child);

impl Running {
    /// Starts the command with this environment variable.
    pub(super) fn start(command: &[OsString], variable: (&str, String)) -> Result<Self, Failure> {
        let (program, arguments) = command.split_first().ok_or_else(|| Failure::error("no command given"))?;
        let mut command = build_command(program);
        command.args(arguments).env(variable.0, variable.1).kill_on_drop(true);
        command.spawn().map(Self).map_err(|error| Failure::cannot_run(program, &error))
    }

    /// Waits for the command to exit, and returns its status as a shell would.
    pub(super) async fn wait(&mut self) -> io::Result<i32> {
        self.0.wait().await.map(exit_code)
    }

    /// Asks the command to exit, and kills it after `time`. If `time` is zero, kills it immediately.
    pub(super) async fn terminate(&mut self, time: Duration) {
        if !time.is_zero() {
            self.request_exit();
            if tokio::time::timeout(time, self.0.wait()).await.is_ok() {
                return;
            }
        }
        // This fails if the command has just exited.
        self.0.kill().await.ok();
    }

    /// Forwards a signal, unless the command has already received it.
    pub(super) fn forward(&mut self, received: Received) {
        if !received.sent_to_group {
            self.signal(received.number);
        }
    }

    #[cfg(unix)]
    fn request_exit(&mut self) {
        self.signal(nix::sys::signal::Signal::SIGTERM as i32);
    }

    #[cfg(unix)]
    fn signal(&mut self, number: i32) {
        use nix::sys::signal::{Signal, kill};
        use nix::unistd::Pid;

        // The child has a process ID until it is reaped.
        let pid = self.0.id().and_then(|id| i32::try_from(id).ok());
        if let (Some(pid), Ok(signal)) = (pid, Signal::try_from(number)) {
            kill(Pid::from_raw(pid), signal).ok();
        }
    }

    #[cfg(not(unix))]
    fn request_exit(&mut self) {
        self.0.start_kill().ok();
    }

    #[cfg(not(unix))]
    fn signal(&mut self, _: i32) {
        self.request_exit();
    }
}

#[cfg(unix)]
fn exit_code(status: ExitStatus) -> i32 {
    use std::os::unix::process::ExitStatusExt;
    status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(Exit::Error as i32)
}

#[cfg(not(unix))]
fn exit_code(status: ExitStatus) -> i32 {
    status.code().unwrap_or(Exit::Error as i32)
}

#[cfg(not(target_os = "linux"))]
fn build_command(program: &OsString) -> Command {
    Command::new(program)
}

/// On Linux, a process can request to be killed when its parent exits, but only for itself. So this binary is run again
/// with `become`, which makes the request and then executes the command.
#[cfg(target_os = "linux")]
fn build_command(program: &OsString) -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg0("paxoskv").args(["become", &std::process::id().to_string(), "--"]).arg(program);
    command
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
