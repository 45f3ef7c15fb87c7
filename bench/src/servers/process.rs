//! Child processes that do not outlive the benchmark.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::proc::{has_ended, memory, process_cpu, take_peak_memory};

/// Makes the kernel kill a child when the thread that started it exits, even after SIGKILL.
const TIED: [&str; 3] = ["setpriv", "--pdeathsig", "KILL"];

static CAN_TIE: LazyLock<bool> = LazyLock::new(|| {
    let mut harmless = Command::new(TIED[0]);
    harmless.args(&TIED[1..]).arg("true").stdout(Stdio::null()).stderr(Stdio::null());
    harmless.status().is_ok_and(|status| status.success())
});

/// A command whose process is killed when this one exits.
pub(crate) fn tied(program: impl AsRef<OsStr>) -> Command {
    if !*CAN_TIE {
        return Command::new(program);
    }
    let mut command = Command::new(TIED[0]);
    command.args(&TIED[1..]).arg(program);
    command
}

/// Waits up to `limit` for servers to finish background work, which would otherwise slow the next measurement.
pub(crate) async fn settle(servers: &[Process], limit: Duration) -> Result<()> {
    const STEP: Duration = Duration::from_millis(100);
    let used = || servers.iter().map(Process::cpu).sum::<Result<Duration>>();
    for _ in 0..limit.as_millis() / STEP.as_millis() {
        let before = used()?;
        tokio::time::sleep(STEP).await;
        if used()? <= before + STEP / 5 {
            break;
        }
    }
    Ok(())
}

/// A process, which is killed when this is dropped.
#[derive(Debug)]
pub(crate) struct Process {
    name: String,
    child: Child,
    log: PathBuf,
    /// The bytes of the log that `take_printed` has returned.
    taken: usize,
}

impl Process {
    /// Starts a process with its output logged in `folder`, and its standard input open. Call this only on the
    /// runtime's own threads, which last until the benchmark exits.
    pub(crate) fn start<S: AsRef<OsStr>>(
        name: &str,
        program: impl AsRef<OsStr>,
        args: impl IntoIterator<Item = S>,
        folder: &Path,
    ) -> Result<Self> {
        let log = folder.join(format!("{}.log", name.replace(' ', "-")));
        let file = File::create(&log).with_context(|| format!("cannot write {}", log.display()))?;
        let mut command = tied(program);
        command.args(args).stdin(Stdio::piped()).stdout(file.try_clone()?).stderr(file);
        let child = command.spawn().with_context(|| format!("{name} did not start"))?;
        Ok(Self { name: name.to_owned(), child, log, taken: 0 })
    }

    /// Writes to its standard input.
    pub(crate) fn write(&mut self, text: &str) -> Result<()> {
        let input = self.child.stdin.as_mut().with_context(|| format!("{} reads nothing", self.name))?;
        input.write_all(text.as_bytes()).with_context(|| format!("{} does not read any more", self.name))
    }

    /// What it has printed so far.
    pub(crate) fn printed(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// The complete lines that it has printed since the previous call.
    pub(crate) fn take_printed(&mut self) -> String {
        let printed = self.printed();
        let lines = printed.rfind('\n').and_then(|end| printed.get(self.taken..=end)).unwrap_or_default();
        self.taken += lines.len();
        lines.to_owned()
    }

    pub(crate) fn signal(&self, signal: Signal) -> Result<()> {
        self.check()?;
        Ok(kill(Pid::from_raw(self.child.id().cast_signed()), signal)?)
    }

    /// Kills it, as `kill -9` does.
    pub(crate) fn kill(&mut self) {
        // Both fail only if it has already exited.
        self.child.kill().ok();
        self.child.wait().ok();
    }

    /// Its cumulative CPU time.
    pub(crate) fn cpu(&self) -> Result<Duration> {
        process_cpu(self.child.id())
    }

    /// Its resident memory, in bytes.
    pub(crate) fn memory(&self) -> Result<u64> {
        memory(self.child.id())
    }

    /// Its highest resident memory since the previous call, in bytes.
    pub(crate) fn take_peak_memory(&self) -> Result<u64> {
        take_peak_memory(self.child.id())
    }

    /// Fails with its last line of output if it has exited.
    pub(crate) fn check(&self) -> Result<()> {
        if !has_ended(self.child.id()) {
            return Ok(());
        }
        let printed = self.printed();
        let last = printed.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("it printed nothing");
        bail!("{} has ended: {last}", self.name)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> (Process, tempfile::TempDir) {
        let folder = tempfile::tempdir().unwrap();
        (Process::start("a shell", "sh", ["-c", script], folder.path()).unwrap(), folder)
    }

    fn until(condition: impl Fn() -> bool) {
        let start = std::time::Instant::now();
        while !condition() {
            assert!(start.elapsed() < Duration::from_secs(60));
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    #[test]
    fn reports_the_last_output_after_an_exit() {
        let (process, _folder) = shell("echo one; echo 'the port is taken' >&2; exit 3");
        until(|| process.check().is_err());
        assert_eq!(process.check().unwrap_err().to_string(), "a shell has ended: the port is taken");
    }

    #[test]
    fn a_process_ends_with_its_guard() {
        let (process, _folder) = shell("echo up; exec sleep 1000");
        until(|| process.printed() == "up\n");
        let id = process.child.id();
        assert!(process.check().is_ok() && process.cpu().is_ok());
        drop(process);
        assert!(has_ended(id));
    }
}
