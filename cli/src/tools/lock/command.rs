//! The command that runs under the lock, and its descendants, on Unix.

use std::ffi::OsString;
use std::io::{self, PipeWriter, Write};
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::Duration;

use nix::fcntl::{FcntlArg, FdFlag, OFlag, fcntl};
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe::Receiver;
use tokio::process::Child;
use tokio::time::{Instant, timeout_at};

use super::descendants::Descendants;
use super::keeper;
use super::signals::Received;
use crate::failure::{Exit, Failure};

/// How long the descendants of an interrupted command get to exit, while the lock is still held.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(5);

/// The signals that ask a command to stop.
const INTERRUPTS: [Signal; 4] = [Signal::SIGHUP, Signal::SIGINT, Signal::SIGQUIT, Signal::SIGTERM];

/// A running command. Dropping it makes the keeper kill the command and its descendants.
pub(super) struct Running {
    keeper: Child,
    /// The keeper reads heartbeats from this pipe, until it closes.
    lifeline: PipeWriter,
    /// The keeper writes the command's wait status to this pipe.
    report: Receiver,
    descendants: Descendants,
    status: Option<ExitStatus>,
    is_interrupted: bool,
    /// When the descendants were sent SIGTERM.
    terminated_at: Option<Instant>,
}

impl Running {
    /// Starts the command with this environment variable.
    pub(super) fn start(command: &[OsString], variable: (&str, String)) -> Result<Self, Failure> {
        Self::start_keeper(command, variable).map_err(keeper::cannot_supervise)
    }

    fn start_keeper(command: &[OsString], variable: (&str, String)) -> io::Result<Self> {
        let mut descendants = Descendants::from_now()?;
        let ((watched, lifeline), (report, reporter)) = (io::pipe()?, io::pipe()?);
        fcntl(&lifeline, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        let mut keeper = keeper::helper("as-keeper")?;
        for inherited in [watched.as_fd(), reporter.as_fd()] {
            fcntl(inherited, FcntlArg::F_SETFD(FdFlag::empty()))?;
            keeper.arg(inherited.as_raw_fd().to_string());
        }
        let keeper = keeper.arg("--").args(command).env(variable.0, variable.1).spawn()?;
        descendants.root = keeper::id_of(&keeper).unwrap_or_else(Pid::this);
        Ok(Self {
            keeper,
            lifeline,
            report: Receiver::from_owned_fd(report.into())?,
            descendants,
            status: None,
            is_interrupted: false,
            terminated_at: None,
        })
    }

    /// Waits for the command to exit, and returns its status as a shell would. This is cancel-safe.
    ///
    /// If a signal has interrupted the command, this also stops its descendants. Otherwise they are left running.
    pub(super) async fn wait(&mut self) -> io::Result<i32> {
        let status = match self.status {
            Some(status) => status,
            None => self.read_status().await?,
        };
        self.status = Some(status);
        if self.is_interrupted || status.signal().is_some() {
            self.terminate(CLEANUP_TIMEOUT).await?;
        }
        self.dismiss_keeper().await;
        Ok(status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(Exit::Error as i32))
    }

    async fn read_status(&mut self) -> io::Result<ExitStatus> {
        let mut status = [0; size_of::<i32>()];
        // So short a write to a pipe is atomic.
        if self.report.read(&mut status).await? == status.len() {
            return Ok(ExitStatus::from_raw(i32::from_ne_bytes(status)));
        }
        // The keeper has failed or was killed, so this process adopts its descendants.
        (self.descendants.root, self.is_interrupted) = (Pid::this(), true);
        self.keeper.wait().await
    }

    /// Asks the command and its descendants to exit, and kills them after `time`, which can be zero.
    pub(super) async fn terminate(&mut self, time: Duration) -> io::Result<()> {
        if !time.is_zero() {
            let is_first = self.terminated_at.is_none();
            let deadline = *self.terminated_at.get_or_insert_with(Instant::now) + time;
            if is_first {
                self.descendants.signal(Some(Signal::SIGTERM))?;
            }
            timeout_at(deadline, self.descendants.exited()).await.ok();
        }
        let killed = self.descendants.kill().await;
        self.dismiss_keeper().await;
        killed
    }

    async fn dismiss_keeper(&mut self) {
        self.descendants.root = Pid::this();
        // This fails if the keeper has already exited.
        self.keeper.kill().await.ok();
    }

    /// Notifies the keeper that this process is running, and holds the lock.
    pub(super) fn heartbeat(&mut self) {
        // This fails if the keeper is stopped or has exited.
        self.lifeline.write_all(&[0]).ok();
    }

    /// Forwards a signal to the command, unless that has already received it.
    pub(super) fn forward(&mut self, received: Received) {
        self.is_interrupted |= INTERRUPTS.iter().any(|signal| *signal as i32 == received.number);
        // Other systems lose track of the command's children once it has exited.
        if !cfg!(target_os = "linux") {
            self.descendants.scan().ok();
        }
        if !received.sent_to_group {
            keeper::send(&self.keeper, received.number);
        }
    }
}
