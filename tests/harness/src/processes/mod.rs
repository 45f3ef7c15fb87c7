//! Runs clusters of the real binary on loopback, with a data directory for each seat.
//!
//! Helpers wait for an event, such as a log line or an exit, and time out after [`PATIENCE`]. Dropping a process kills
//! it, and prints its output if the test has failed.
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod cluster;
mod holder;
pub mod rolling;

use std::io::{BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use nix::sys::signal::kill;
use nix::unistd::Pid;
use serde_json::Value as Json;

pub use cluster::{Arguments, Cluster, Over, free_port};
pub use holder::Holder;
pub use nix::sys::signal::Signal;

/// The timeout of every wait, which only a hang should reach.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// The path of the binary, which is built if it is out of date. `PAXOSKV_TEST_PROGRAM` overrides it.
pub fn program() -> &'static Path {
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    PROGRAM.get_or_init(|| match std::env::var_os("PAXOSKV_TEST_PROGRAM") {
        Some(path) => path.into(),
        None => build(),
    })
}

/// Cargo builds a binary only for the tests of its own package, so other tests must build it themselves. This uses the
/// test's target directory and profile: a test in `target/debug/deps` gets `target/debug/paxoskv`.
fn build() -> PathBuf {
    let this = std::env::current_exe().unwrap();
    let folder = this.ancestors().find(|folder| folder.ends_with("deps")).and_then(Path::parent);
    let folder = folder.expect("test binaries are in `deps`");
    let profile = match folder.file_name().and_then(|name| name.to_str()).unwrap() {
        "debug" => "test",
        name => name,
    };
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    // Inheriting the variables that Cargo sets for a running test would rerun build scripts.
    for (name, _) in std::env::vars_os() {
        let about = ["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_BIN_", "CARGO_CRATE_", "CARGO_PRIMARY_"];
        if about.iter().any(|about| name.to_string_lossy().starts_with(about)) {
            cargo.env_remove(name);
        }
    }
    cargo.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."));
    // This selects the same features as plain `cargo test`, after which there is nothing left to compile.
    cargo.args(["test", "--quiet", "--no-run", "--test", "program", "--profile", profile]);
    cargo.arg("--target-dir").arg(folder.parent().unwrap());
    let output = cargo.output().expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    folder.join("paxoskv")
}

/// A wrapper for [`Process::start_by`] that runs `program` in place of the default binary.
pub fn instead(program: &Path) -> [String; 3] {
    ["sh".to_owned(), "-c".to_owned(), format!("exec '{}' \"$@\"", program.display())]
}

/// A child process that runs the binary, and its captured output.
pub struct Process {
    name: String,
    pid: Pid,
    child: Arc<Mutex<Child>>,
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    printed: Mutex<Printed>,
    changed: Condvar,
}

/// The output of a process so far, split into lines.
#[derive(Clone, Debug, Default)]
pub struct Printed {
    /// Standard output.
    pub out: Vec<String>,
    /// Standard error, which has the log and error messages.
    pub err: Vec<String>,
    /// The exit status, or the negated number of the fatal signal. It is set only after all output has been read.
    pub status: Option<i32>,
}

impl Printed {
    /// Standard output as one string.
    pub fn text(&self) -> String {
        self.out.iter().map(|line| format!("{line}\n")).collect()
    }

    /// Asserts that standard output is a single line, and returns it.
    pub fn line(&self) -> &str {
        assert_eq!(self.out.len(), 1, "one line of output: {self:?}");
        &self.out[0]
    }

    /// Asserts that standard output is a single line of JSON, and parses it.
    pub fn json(&self) -> Json {
        serde_json::from_str(self.line()).unwrap_or_else(|e| panic!("{e}: {self:?}"))
    }

    /// Asserts that the command succeeded, and wrote nothing to standard error.
    #[track_caller]
    pub fn done(self) -> Self {
        assert_eq!((self.status, self.err.len()), (Some(0), 0), "{self:?}");
        self
    }

    /// Asserts that the command exited with `status` and wrote one line to standard error. Returns that line.
    #[track_caller]
    pub fn failed(&self, status: i32) -> &str {
        assert_eq!((self.status, self.err.len()), (Some(status), 1), "{self:?}");
        &self.err[0]
    }

    /// Asserts that a node exited with status 1, and that its only error is the last line of its log. Returns that
    /// line.
    #[track_caller]
    pub fn ended_by_error(&self) -> &str {
        let errors: Vec<&String> = self.err.iter().filter(|line| line.starts_with("error: ")).collect();
        assert_eq!((self.status, errors.len()), (Some(1), 1), "{self:?}");
        assert_eq!(self.err.last(), Some(errors[0]), "{self:?}");
        errors[0]
    }
}

impl Process {
    /// Starts the binary, writes `input` to its standard input, and then closes that.
    pub fn start(arguments: &[impl AsRef<str>], input: &[u8]) -> Self {
        Self::start_by(&[], arguments, input)
    }

    /// Like [`start`](Self::start), through a wrapper command that `exec`s the binary, such as `ip netns exec NAME`.
    pub fn start_by(by: &[String], arguments: &[impl AsRef<str>], input: &[u8]) -> Self {
        let (mut stdin, process) = Self::interactive_by(by, arguments);
        let input = input.to_vec();
        // The write fails if the process exits without reading its input.
        std::thread::spawn(move || stdin.write_all(&input).ok());
        process
    }

    /// Starts the binary, and returns its standard input for the test to write to.
    pub fn interactive(arguments: &[impl AsRef<str>]) -> (ChildStdin, Self) {
        Self::interactive_by(&[], arguments)
    }

    /// Like [`interactive`](Self::interactive), through a wrapper command that `exec`s the binary.
    pub fn interactive_by(by: &[String], arguments: &[impl AsRef<str>]) -> (ChildStdin, Self) {
        // A child inherits ignored signals, and tests that run as a background job ignore some.
        let reset = if cfg!(target_os = "linux") { &["env", "--default-signal"][..] } else { &["env"] };
        let mut command = Command::new(reset[0]);
        command.args(&reset[1..]).args(by).arg(program());
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("PAXOSKV_") || name == "RUST_LOG" {
                command.env_remove(name);
            }
        }
        let arguments: Vec<&str> = arguments.iter().map(AsRef::as_ref).collect();
        command.args(&arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap_or_else(|e| panic!("{}: {e}", program().display()));
        let pid = Pid::from_raw(i32::try_from(child.id()).unwrap());
        let stdin = child.stdin.take().unwrap();
        let shared = Arc::new(Shared::default());
        let out = listen(child.stdout.take().unwrap(), &shared, |printed| &mut printed.out);
        let err = listen(child.stderr.take().unwrap(), &shared, |printed| &mut printed.err);
        let child = Arc::new(Mutex::new(child));
        let (name, ended, awaited) = (arguments.join(" "), shared.clone(), child.clone());
        std::thread::spawn(move || {
            out.join().and_then(|()| err.join()).unwrap();
            // Reap under the lock, so that `signal` cannot hit a reused process ID.
            let mut printed = ended.printed();
            let status = awaited.lock().unwrap().wait().unwrap();
            let signal = std::os::unix::process::ExitStatusExt::signal(&status);
            printed.status = status.code().or(signal.map(|signal| -signal));
            ended.changed.notify_all();
        });
        (stdin, Self { name, pid, child, shared })
    }

    /// A snapshot of the output so far.
    pub fn printed(&self) -> Printed {
        self.shared.printed().clone()
    }

    /// Whether the process is running, or its output is still open.
    pub fn is_running(&self) -> bool {
        self.shared.printed().status.is_none()
    }

    /// The process ID.
    pub fn id(&self) -> i32 {
        self.pid.as_raw()
    }

    /// A memory figure from `/proc/PID/status`, in KiB: `VmRSS` is the current resident size, and `VmHWM` its peak.
    pub fn memory(&self, what: &str) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix(what)?.strip_prefix(':')).expect(what);
        line.trim().trim_end_matches(" kB").parse().unwrap()
    }

    /// Sends a signal, unless the process has exited.
    pub fn signal(&self, signal: Signal) {
        if self.shared.printed().status.is_none() {
            kill(self.pid, signal).unwrap();
        }
    }

    /// Waits until `wanted` returns `Some` for the output. Panics, naming `what`, on a timeout or if the process exits
    /// first.
    #[track_caller]
    pub fn until<T>(&self, what: &str, mut wanted: impl FnMut(&Printed) -> Option<T>) -> T {
        let deadline = Instant::now() + PATIENCE;
        let mut printed = self.shared.printed();
        loop {
            if let Some(found) = wanted(&printed) {
                return found;
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() || printed.status.is_some() {
                let printed = printed.clone();
                panic!("`{}`: expected {what}, but it printed {printed:#?}", self.name);
            }
            printed =
                self.shared.changed.wait_timeout(printed, left).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// Waits for the line of standard output with the zero-based index `at`.
    #[track_caller]
    pub fn prints(&self, at: usize) -> String {
        self.until("another line", |printed| printed.out.get(at).cloned())
    }

    /// Waits for a log line that contains `words`. A line that was logged before the call also matches.
    #[track_caller]
    pub fn logs(&self, words: &str) -> String {
        self.until(words, |printed| printed.err.iter().find(|line| line.contains(words)).cloned())
    }

    /// Waits until `bootstrap` has written its ticket to a file, and returns the ticket.
    #[track_caller]
    pub fn ticket(&self) -> String {
        let line = self.logs("the ticket is in ");
        let path = line.split("the ticket is in ").nth(1).and_then(|rest| rest.split(": ").next()).unwrap();
        std::fs::read_to_string(path).unwrap().trim().to_owned()
    }

    /// Waits until the latest status line in the log reports `up` connected seats and this quorum state.
    #[track_caller]
    pub fn seats(&self, quorum: bool, up: usize) {
        let wanted = format!("[quorum:{}] {up} of ", if quorum { "yes" } else { "no" });
        self.until(&wanted, |printed| {
            let last = printed.err.iter().rev().find(|line| line.contains("[quorum:"))?;
            last.contains(&wanted).then_some(())
        });
    }

    /// Asserts that the process keeps running for `time`. This takes a fixed time, because there is no event to wait
    /// for.
    #[track_caller]
    pub fn stays(&self, time: Duration) {
        let running = |printed: &mut Printed| printed.status.is_none();
        let waited = self.shared.changed.wait_timeout_while(self.shared.printed(), time, running);
        let printed = waited.unwrap_or_else(PoisonError::into_inner).0.clone();
        assert_eq!(printed.status, None, "`{}` exited unexpectedly: {printed:#?}", self.name);
    }

    /// Waits for the process to exit, and returns all its output.
    #[track_caller]
    pub fn end(&self) -> Printed {
        self.until("an exit", |printed| printed.status.map(|_| printed.clone()))
    }
}

/// A process that reads commands line by line, and runs until its standard input is closed.
pub struct Shell {
    input: Option<ChildStdin>,
    process: Process,
}

impl std::ops::Deref for Shell {
    type Target = Process;
    fn deref(&self) -> &Process {
        &self.process
    }
}

impl Shell {
    /// Starts the binary, and keeps its standard input open.
    pub fn start(arguments: &[impl AsRef<str>]) -> Self {
        Self::start_by(&[], arguments)
    }

    /// Like [`start`](Self::start), through a wrapper command that `exec`s the binary.
    pub fn start_by(by: &[String], arguments: &[impl AsRef<str>]) -> Self {
        let (input, process) = Process::interactive_by(by, arguments);
        Self { input: Some(input), process }
    }

    /// Writes a line to standard input.
    #[track_caller]
    pub fn enter(&mut self, line: &str) {
        let input = self.input.as_mut().expect("standard input is open");
        input.write_all(format!("{line}\n").as_bytes()).unwrap();
    }

    /// Writes a line, and waits for the next line of standard output.
    #[track_caller]
    pub fn ask(&mut self, line: &str) -> String {
        let before = self.printed().out.len();
        self.enter(line);
        self.until(line, |printed| printed.out.get(before).cloned())
    }

    /// Like [`ask`](Self::ask), but appends `--json` and parses the reply.
    #[track_caller]
    pub fn json(&mut self, line: &str) -> Json {
        serde_json::from_str(&self.ask(&format!("{line} --json"))).unwrap()
    }

    /// Closes standard input, and waits for the process to exit.
    #[track_caller]
    pub fn close(&mut self) -> Printed {
        self.hang_up();
        self.end()
    }

    /// Closes standard input without waiting.
    pub fn hang_up(&mut self) {
        self.input = None;
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.signal(Signal::SIGKILL);
        // Wait for the exit, which frees the ports and the store, and not for the pipes, which children can keep open.
        let deadline = Instant::now() + PATIENCE;
        while matches!(self.child.lock().unwrap().try_wait(), Ok(None)) && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(1));
        }
        if std::thread::panicking() {
            let printed = self.printed();
            eprintln!("`{}` ended with {:?} and had printed", self.name, printed.status);
            for line in printed.out.iter().chain(&printed.err) {
                eprintln!("    {line}");
            }
        }
    }
}

impl Shared {
    fn printed(&self) -> MutexGuard<'_, Printed> {
        self.printed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn listen(
    pipe: impl Read + Send + 'static,
    shared: &Arc<Shared>,
    lines: fn(&mut Printed) -> &mut Vec<String>,
) -> JoinHandle<()> {
    let shared = shared.clone();
    std::thread::spawn(move || {
        for line in BufReader::new(pipe).split(b'\n').map_while(Result::ok) {
            lines(&mut shared.printed()).push(String::from_utf8_lossy(&line).into_owned());
            shared.changed.notify_all();
        }
    })
}

/// Runs the binary with empty input, and waits for it to exit.
#[track_caller]
pub fn run(arguments: &[impl AsRef<str>]) -> Printed {
    Process::start(arguments, b"").end()
}

/// Writes a secret to a file with mode 0600. The CLI warns about a secret that other users can read.
pub fn write_secret(file: impl AsRef<Path>, secret: &str) {
    std::fs::write(&file, secret).unwrap();
    std::fs::set_permissions(file, std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
}

/// Polls `wanted` until it returns `Some`, for conditions that have no event. Panics, naming `what`, on a timeout.
#[track_caller]
pub fn until<T>(what: &str, mut wanted: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        if let Some(found) = wanted() {
            return found;
        }
        assert!(Instant::now() < deadline, "timed out waiting for {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}
