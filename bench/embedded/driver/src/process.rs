//! One running instance of the application.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use anyhow::{Context, Result};
use embedded_app::protocol::{Instance, Request, Status};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::de::DeserializeOwned;

/// Long enough for a cluster to form, which the first response waits for.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// Dropping it kills the process.
pub(crate) struct Process {
    child: Child,
    responses: Receiver<String>,
    log: PathBuf,
}

impl Process {
    pub(crate) fn start(program: &Path, instance: &Instance) -> Result<Self> {
        let log = instance.data.with_extension("log");
        // The kernel kills the child when this thread exits, even if the child is frozen.
        let mut child = Command::new("setpriv")
            .args(["--pdeathsig", "KILL"])
            .arg(program)
            .arg(serde_json::to_string(instance)?)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(&log)?)
            .spawn()
            .context("cannot run setpriv, which is part of util-linux")?;
        let output = BufReader::new(child.stdout.take().context("the instance has no output")?);
        let (sender, responses) = channel();
        std::thread::spawn(move || {
            output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Ok(Self { child, responses, log })
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    pub(crate) fn send(&self, request: &Request) -> Result<()> {
        let mut input = self.child.stdin.as_ref().context("the instance has no input")?;
        writeln!(input, "{}", serde_json::to_string(request)?).with_context(|| self.failure())
    }

    pub(crate) fn receive<T: DeserializeOwned>(&self) -> Result<T> {
        let line = self.responses.recv_timeout(RESPONSE_TIMEOUT).with_context(|| self.failure())?;
        Ok(serde_json::from_str(&line)?)
    }

    pub(crate) fn status(&self) -> Result<Status> {
        self.send(&Request::Status)?;
        self.receive()
    }

    pub(crate) fn freeze(&self) -> Result<()> {
        Ok(kill(Pid::from_raw(self.pid().try_into()?), Signal::SIGSTOP)?)
    }

    fn failure(&self) -> String {
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        let last: Vec<_> = log.lines().rev().take(3).collect();
        format!("an instance does not respond (its last lines, newest first: {last:?})")
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // These fail only if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
