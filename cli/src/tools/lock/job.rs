//! The command that runs under the lock, and its descendants, on Windows.

use std::ffi::OsString;
use std::io;
use std::time::Duration;

use tokio::process::{Child, Command};
use win32job::{ExtendedLimitInfo, Job};

use super::signals::Received;
use crate::failure::{Exit, Failure};

/// A running command. Dropping it kills the command and its descendants.
pub(super) struct Running {
    child: Child,
    /// Windows kills the job's processes when this handle closes, also if this process is killed.
    job: Option<Job>,
    is_interrupted: bool,
}

impl Running {
    /// Starts the command with this environment variable.
    pub(super) fn start(command: &[OsString], variable: (&str, String)) -> Result<Self, Failure> {
        let (program, arguments) = command.split_first().ok_or_else(|| Failure::error("no command given"))?;
        let failed = |error| Failure::error(format!("cannot supervise the command's processes: {error}"));
        let job = Job::create_with_limit_info(ExtendedLimitInfo::new().limit_kill_on_job_close())
            .map_err(failed)?;
        let child =
            Command::new(program).args(arguments).env(variable.0, variable.1).kill_on_drop(true).spawn();
        let mut child = child.map_err(|error| Failure::cannot_run(program, &error))?;
        // A process that has already exited cannot join a job.
        if let Some(Err(error)) = child.raw_handle().map(|handle| job.assign_process(handle as isize))
            && !matches!(child.try_wait(), Ok(Some(_)))
        {
            return Err(failed(error));
        }
        Ok(Self { child, job: Some(job), is_interrupted: false })
    }

    /// Waits for the command to exit, and returns its status. After Ctrl-C, this also kills its descendants.
    pub(super) async fn wait(&mut self) -> io::Result<i32> {
        let status = self.child.wait().await?;
        if let Some(job) = self.job.take().filter(|_| !self.is_interrupted) {
            job.set_extended_limit_info(&ExtendedLimitInfo::new()).map_err(io::Error::other)?;
        }
        Ok(status.code().unwrap_or(Exit::Error as i32))
    }

    /// Kills the command and its descendants at once, because Windows cannot ask them to exit.
    pub(super) async fn terminate(&mut self, _: Duration) -> io::Result<()> {
        self.job = None;
        self.child.wait().await.map(drop)
    }

    /// Kills the command, unless it has received the signal itself.
    pub(super) fn forward(&mut self, received: Received) {
        self.is_interrupted = true;
        if !received.sent_to_group {
            self.job = None;
        }
    }
}
