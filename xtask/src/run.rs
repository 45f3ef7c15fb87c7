//! Other programs: run and shown.

use std::collections::VecDeque;
use std::ffi::OsStr;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::{Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

/// Steps that take this many seconds have their duration printed.
const LONG: u64 = 5;

/// How long to wait for more output of a test that has exited. A process that it has leaked may keep the pipe open.
const LAST_OUTPUT: Duration = Duration::from_secs(2);

/// Commands are shown up to this many characters. Some list hundreds of tests.
const LONGEST_SHOWN: usize = 300;

/// Variables that tell otherwise equal commands apart.
const SHOWN_VARIABLES: [&str; 2] = ["CHROMEDRIVER", "GECKODRIVER"];

/// The workspace's profile for dependencies. With it, another workspace reuses those that were compiled here.
pub(crate) const DEPENDENCY_PROFILE: [&str; 4] = [
    "--config=profile.dev.opt-level=0",
    "--config=profile.dev.package.'*'.debug=false",
    "--config=profile.dev.package.'*'.debug-assertions=false",
    "--config=profile.dev.package.'*'.overflow-checks=false",
];

/// The project's root.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap_or(Path::new("."))
}

/// Where Cargo puts what it builds.
pub fn target() -> PathBuf {
    match std::env::var_os("CARGO_TARGET_DIR") {
        Some(folder) => root().join(folder),
        None => root().join("target"),
    }
}

/// The Cargo that runs this, in the project's root.
pub fn cargo_command() -> Command {
    outside_package(command(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into())))
}

/// Hides the variables about the package `xtask`. Some build scripts watch them, and would run again.
pub(crate) fn outside_package(mut command: Command) -> Command {
    let of_package = |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(of_package) {
            command.env_remove(name);
        }
    }
    command
}

/// Makes Cargo optimise the code that the slow tests spend their time in.
pub(crate) fn optimising(cargo: &mut Command) -> &mut Command {
    cargo.envs(cfg!(unix).then(|| ("RUSTC_WORKSPACE_WRAPPER", root().join(".ci/rustc"))))
}

/// This machine's target triple.
pub(crate) fn host() -> Result<String, String> {
    let host = output(command("rustc").args(["--print", "host-tuple"])).ok_or("rustc did not run")?;
    Ok(host.trim().to_owned())
}

/// Git, also for a clone that belongs to another user.
pub(crate) fn git() -> Command {
    let mut git = command("git");
    git.args(["-c", "safe.directory=*"]);
    git
}

/// The paths of the files that Git tracks.
pub(crate) fn tracked_files() -> Result<Vec<String>, String> {
    let listed = output(git().args(["ls-files", "-z"])).ok_or("`git ls-files` failed")?;
    Ok(listed.split('\0').filter(|path| root().join(path).is_file()).map(str::to_owned).collect())
}

/// The sorted names, without extension, of the Rust files in a directory of the project.
pub(crate) fn rust_files(directory: &str) -> Result<Vec<String>, String> {
    let files = std::fs::read_dir(root().join(directory)).map_err(|error| format!("{directory}: {error}"))?;
    let names =
        files.filter_map(|file| Some(file.ok()?.file_name().to_str()?.strip_suffix(".rs")?.to_owned()));
    let mut names: Vec<String> = names.collect();
    names.sort();
    Ok(names)
}

/// A command in the project's root.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.current_dir(root());
    command
}

/// Runs Cargo.
///
/// # Errors
///
/// It did not start, or did not succeed.
pub fn cargo<S: AsRef<OsStr>>(args: &[S]) -> Result<(), String> {
    run(cargo_command().args(args))
}

/// Runs a command where it was told to run. Prints it first, and then how long it took, if that was long.
///
/// # Errors
///
/// It did not start, or did not succeed.
pub fn run(command: &mut Command) -> Result<(), String> {
    let shown = shown(command);
    println!("$ {shown}");
    let begun = Instant::now();
    let ended = command.status();
    took(&shown, begun);
    check_status(&shown, ended)
}

/// Like [`run`], but the error repeats a failed test's panic.
pub(crate) fn run_tests(command: &mut Command) -> Result<(), String> {
    let (shown, begun) = (shown(command), Instant::now());
    println!("$ {shown}");
    let (sender, chunks) = mpsc::channel();
    let ended = std::io::pipe().and_then(|(reader, writer)| {
        // nextest reports on standard error.
        let child = command.stdout(writer.try_clone()?).stderr(writer).spawn();
        // The pipe stays open for as long as the command holds it.
        command.stdout(Stdio::inherit()).stderr(Stdio::inherit());
        thread::spawn(move || tee(reader, &sender));
        child?.wait()
    });
    let deadline = Instant::now() + LAST_OUTPUT;
    let next = || chunks.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok();
    let output: Vec<u8> = std::iter::from_fn(next).flatten().collect();
    took(&shown, begun);
    check_status(&shown, ended).map_err(|error| error + panics(&output).as_str())
}

/// Prints without waiting for the end of a line, which may name a test that hangs.
fn tee(mut pipe: impl Read, copy: &mpsc::Sender<Vec<u8>>) -> std::io::Result<()> {
    let (mut buffer, mut stdout) = ([0; 4096], std::io::stdout());
    while let length @ 1.. = pipe.read(&mut buffer)? {
        stdout.write_all(&buffer[..length])?;
        stdout.flush()?;
        copy.send(buffer[..length].to_vec()).ok();
    }
    Ok(())
}

/// Like [`run_tests`], but prints the output in one piece when the command has exited.
pub(crate) fn run_captured(command: &mut Command) -> Result<(), String> {
    let (shown, begun) = (shown(command), Instant::now());
    let output = command.stdin(Stdio::null()).output();
    if let Ok(output) = &output {
        let text = [format!("$ {shown}\n").as_bytes(), &output.stdout, &output.stderr].concat();
        std::io::stdout().write_all(&text).map_err(|error| format!("standard output is closed: {error}"))?;
    }
    took(&shown, begun);
    let panics = output.as_ref().map(|output| panics(&output.stdout)).unwrap_or_default();
    check_status(&shown, output.map(|output| output.status)).map_err(|error| error + panics.as_str())
}

/// The start of a test binary's report of failures. It goes into the summary, because CI may show only a log's end.
fn panics(output: &[u8]) -> String {
    let text = String::from_utf8_lossy(output);
    let report = text.lines().skip_while(|line| !line.contains(" panicked at "));
    report.take(20).flat_map(|line| ["\n", line]).collect()
}

fn check_status(shown: &str, status: std::io::Result<ExitStatus>) -> Result<(), String> {
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("`{shown}` ended with {status}")),
        Err(error) => Err(format!("`{shown}` did not start: {error}")),
    }
}

/// Runs all commands, `at_a_time` at once. The error names each one that failed.
pub(crate) fn run_all(commands: Vec<Command>, at_a_time: usize) -> Result<(), String> {
    if commands.is_empty() {
        return Err("nothing was selected to run".into());
    }
    let run = if at_a_time > 1 { run_captured } else { run_tests };
    let queue = Mutex::new(VecDeque::from(commands));
    let next = || queue.lock().ok()?.pop_front();
    let work = || std::iter::from_fn(next).map(|mut command| run(&mut command)).collect::<Vec<_>>();
    thread::scope(|scope| {
        let workers: Vec<_> = (0..at_a_time).map(|_| scope.spawn(work)).collect();
        all_errors(workers.into_iter().flat_map(join))
    })
}

/// Consumes all results, and joins their errors.
pub(crate) fn all_errors(results: impl IntoIterator<Item = Result<(), String>>) -> Result<(), String> {
    let errors: Vec<String> = results.into_iter().filter_map(Result::err).collect();
    if errors.is_empty() { Ok(()) } else { Err(errors.join("\n")) }
}

/// Does two things at once.
pub(crate) fn both<A, B: Send>(one: impl FnOnce() -> A, other: impl FnOnce() -> B + Send) -> (A, B) {
    thread::scope(|scope| {
        let other = scope.spawn(other);
        (one(), join(other))
    })
}

fn join<T>(thread: thread::ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Prints how long a command took, if that was long.
pub fn took(shown: &str, begun: Instant) {
    let seconds = begun.elapsed().as_secs();
    if seconds >= LONG {
        println!("that took {seconds} s: {shown}");
    }
}

/// What a command prints on standard output; `None` if it does not start or does not succeed.
pub fn output(command: &mut Command) -> Option<String> {
    let output = command.current_dir(root()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}

/// A command, as people type it.
pub fn shown(command: &Command) -> String {
    let variables = command.get_envs().filter(|(name, _)| SHOWN_VARIABLES.iter().any(|shown| name == shown));
    let variables =
        variables.filter_map(|(name, value)| Some(format!("{}={}", name.display(), value?.display())));
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let line = variables.chain(words.map(|word| word.display().to_string())).collect::<Vec<_>>().join(" ");
    if line.chars().count() > LONGEST_SHOWN { format!("{line:.LONGEST_SHOWN$}…") } else { line }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn the_error_of_a_test_repeats_its_panic() {
        let script = "printf 'running\\nthread %s at a.rs\\nno quorum\\n' panicked; exit 101";
        for run in [run_tests, run_captured] {
            let error = run(Command::new("sh").args(["-c", script])).unwrap_err();
            assert!(error.ends_with("101\nthread panicked at a.rs\nno quorum"), "{error}");
        }
    }

    #[test]
    fn all_commands_run_and_failures_are_named() {
        for at_a_time in [1, 3] {
            let commands = ["true", "false", "true", "no-such-program"].map(Command::new);
            let error = run_all(commands.into(), at_a_time).unwrap_err();
            assert_eq!(error.lines().count(), 2, "{error}");
            assert!(
                error.contains("`false` ended with") && error.contains("`no-such-program` did not start")
            );
            assert_eq!(run_all(vec![Command::new("true")], at_a_time), Ok(()));
        }
    }
}
