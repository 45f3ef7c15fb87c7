//! Each part runs in a process of its own, which gives it a priority and a CPU time.
//!
//! That process and the one that measures it report through files in a temporary directory.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use super::part::{Part, Queue};
use super::summary::{Outcome, Row};
use super::{list, long_tier};
use crate::files::{read, write};
use crate::run::{command, output, run_captured};

/// The file with the error of a failed part.
const ERROR: &str = "error";
/// The file with a part's CPU time, in milliseconds.
const CPU: &str = "cpu";

/// The arguments of a part's process.
#[derive(clap::Args)]
pub struct Job {
    name: String,
    /// The directory for its reports.
    reports: PathBuf,
    /// Run it in a child process, and report the CPU time.
    #[arg(long)]
    measure: bool,
}

impl Job {
    /// Runs the part.
    ///
    /// # Errors
    ///
    /// It has failed.
    pub fn run(&self) -> Result<(), String> {
        #[cfg(target_os = "linux")]
        if self.measure {
            let mut part = command("/proc/self/exe");
            let (has_passed, cpu) = measure(part.args(["part", &self.name]).arg(&self.reports))
                .map_err(|error| format!("cannot measure {}: {error}", self.name))?;
            write(&self.reports.join(CPU), cpu.to_string())?;
            return if has_passed { Ok(()) } else { Err(format!("{} has failed", self.name)) };
        }
        let part =
            list::all().into_iter().find(|part| part.name == self.name).ok_or("there is no such part")?;
        (part.run)().or_else(|error| write(&self.reports.join(ERROR), &error).and(Err(error)))
    }
}

/// Whether a command succeeds, and the CPU milliseconds of all its descendants.
///
/// A process counts only once it has been waited for, and nobody waits for the processes of a killed browser. So this
/// process adopts orphans.
#[cfg(target_os = "linux")]
fn measure(command: &mut Command) -> std::io::Result<(bool, i64)> {
    use nix::sys::resource::{UsageWho, getrusage};
    use nix::sys::time::TimeValLike;
    use nix::sys::wait::{WaitStatus, wait};

    /// Idle browsers are killed just after their test binary has exited.
    const LAST_ORPHANS: Duration = Duration::from_secs(2);

    nix::sys::prctl::set_child_subreaper(true)?;
    let child = nix::unistd::Pid::from_raw(command.spawn()?.id().cast_signed());
    let status = loop {
        let status = wait()?;
        if status.pid() == Some(child) {
            break status;
        }
    };
    let (sender, reaped) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        while wait().is_ok() {}
        sender.send(())
    });
    reaped.recv_timeout(LAST_ORPHANS).ok();
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    Ok((status == WaitStatus::Exited(child, 0), (usage.user_time() + usage.system_time()).num_milliseconds()))
}

/// Starts the processes of parts.
pub(super) struct Runner {
    xtask: PathBuf,
    reports: tempfile::TempDir,
    /// For the parts of the long tier.
    seed: Option<u32>,
}

impl Runner {
    pub(super) fn new(seed: Option<u32>) -> Result<Self, String> {
        let xtask = std::env::current_exe().map_err(|error| format!("cannot locate xtask: {error}"))?;
        let reports = tempfile::tempdir().map_err(|error| format!("no temporary directory: {error}"))?;
        Ok(Self { xtask, reports, seed })
    }

    pub(super) fn run(&self, part: &Part) -> Row {
        let (reports, started) = (self.reports.path().join(part.name), Instant::now());
        let mut process = at_priority_of(part.queue, &self.xtask);
        process.args(["part", "--measure", part.name]).arg(&reports);
        process.envs(self.seed.map(|_| (long_tier::IN_RUN, "1")));
        if let Some(seed) = self.seed.filter(|_| part.is_in("long")) {
            process.env(long_tier::SEED, seed.to_string());
        }
        let result = if part.queue == Queue::Tests {
            crate::run::run(&mut process)
        } else {
            run_captured(&mut process)
        };
        let outcome = match result {
            Ok(()) => Outcome::Passed,
            Err(error) => Outcome::Failed(read(&reports.join(ERROR)).unwrap_or(error)),
        };
        let cpu = read(&reports.join(CPU)).ok().and_then(|cpu| cpu.parse().ok()).map(Duration::from_millis);
        Row { name: part.name, outcome, time: started.elapsed(), cpu }
    }
}

/// Builds must not delay the processes of tests, which have timeouts. Linux has a policy for that.
fn at_priority_of(queue: Queue, program: &Path) -> Command {
    const IDLE: [&str; 3] = ["chrt", "--idle", "0"];
    if matches!(queue, Queue::Tests | Queue::Waiting) || !cfg!(unix) {
        return command(program);
    }
    let mut nice = command("nice");
    nice.args(["-n", "19"]);
    if queue == Queue::Builds && output(command("nice").args(IDLE).arg("true")).is_some() {
        nice.args(IDLE);
    }
    nice.arg(program);
    nice
}
