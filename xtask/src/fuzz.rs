//! Fuzzing: the targets in `tests/fuzz/targets`, with libFuzzer, which the crate libfuzzer-sys brings along.
//!
//! The pinned toolchain has all that it takes: LLVM counts which branches are taken (`-C passes=sancov-module`), and the
//! engine keeps the inputs that take new ones. What is compiled so goes into a folder of its own. A C++ compiler is needed.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;

use crate::run::{DEPENDENCY_PROFILE, all_errors, cargo_command, host, root, run, rust_files, target};

const MANIFEST: &str = "tests/fuzz/Cargo.toml";

/// What the compiler does for coverage, as cargo-fuzz has it.
const COVERAGE: &str = "--cfg fuzzing -C passes=sancov-module -C codegen-units=1 \
    -C llvm-args=-sanitizer-coverage-level=4 \
    -C llvm-args=-sanitizer-coverage-inline-8bit-counters \
    -C llvm-args=-sanitizer-coverage-pc-table \
    -C llvm-args=-sanitizer-coverage-trace-compares";

/// The default time for each target, in seconds.
pub const SECONDS: u64 = 10;

/// The default seed: what one run of a commit finds, the next one finds as well.
pub const SEED: u32 = 1;

/// Limits of one input: an input that takes longer, or more memory, is reported like one that panics.
const LIMITS: [&str; 2] = ["-timeout=20", "-rss_limit_mb=1024"];

/// What to run.
#[derive(Debug, Default)]
pub struct Plan {
    /// The target; all of them where there is none.
    pub target: Option<String>,
    /// For how long each runs, in seconds.
    pub seconds: u64,
    /// What is tried, and in which order, comes from this and the corpus.
    pub seed: u32,
    /// Run this input once, and nothing else.
    pub input: Option<PathBuf>,
}

/// Runs targets, each from its committed corpus and what earlier runs here have found.
///
/// # Errors
///
/// What failed, and how to run it again.
pub fn fuzz(plan: &Plan) -> Result<(), String> {
    let all = rust_files("tests/fuzz/targets")?;
    let chosen: Vec<&String> =
        all.iter().filter(|name| plan.target.as_ref().is_none_or(|target| target == *name)).collect();
    if chosen.is_empty() {
        return Err(format!("there is no such target; there are: {}", all.join(", ")));
    }
    if plan.input.is_some() && chosen.len() > 1 {
        return Err("an input is for one target: name it".into());
    }
    let folder = build(plan.target.as_deref())?;
    if let Some(input) = &plan.input {
        return chosen.into_iter().try_for_each(|name| again(&folder, name, input));
    }
    // Each takes one processor.
    let at_a_time = thread::available_parallelism().map_or(1, usize::from);
    all_errors(chosen.chunks(at_a_time).map(|names| {
        thread::scope(|scope| {
            let explore = |name: &&String| explore(&folder, name, plan);
            let running: Vec<_> = names.iter().map(|name| scope.spawn(move || explore(name))).collect();
            let panicked = |_| Err("the search has panicked".to_owned());
            all_errors(running.into_iter().map(|running| running.join().unwrap_or_else(panicked)))
        })
    }))
}

/// Runs each target for a minute.
pub(crate) fn test(seed: u32) -> Result<(), String> {
    fuzz(&Plan { seconds: 60, seed, ..Plan::default() })
}

/// Checks the formatting of the targets, which are a workspace of their own.
///
/// # Errors
///
/// That something is wrong.
pub fn check() -> Result<(), String> {
    let manifest = ["--manifest-path", MANIFEST];
    run(cargo_command().current_dir(root()).arg("fmt").args(manifest).args(["--", "--check"]))
}

/// Lints the targets without compiling the engine.
pub(crate) fn clippy() -> Result<(), String> {
    run(cargo_command()
        .args(["clippy", "--locked", "--manifest-path", MANIFEST, "--target-dir"])
        .arg(target())
        .args(DEPENDENCY_PROFILE)
        .args(["--", "-D", "warnings"])
        // With this, libfuzzer-sys only tells the linker about the library, and Clippy does not link.
        .env("CUSTOM_LIBFUZZER_PATH", target().join("libunused.a")))
}

/// Builds targets; where they are.
pub(crate) fn build(only: Option<&str>) -> Result<PathBuf, String> {
    let host = host()?;
    let folder = target().join("fuzz");
    // With a target named, what only runs while compiling is not instrumented.
    let mut command = cargo_command();
    command
        .current_dir(root())
        .args(["build", "--locked", "--manifest-path", MANIFEST, "--target", &host, "--target-dir"])
        .arg(&folder)
        .env("RUSTFLAGS", COVERAGE);
    match only {
        Some(name) => command.args(["--bin", name]),
        None => command.arg("--bins"),
    };
    run(&mut command)?;
    Ok(folder.join(host).join("debug"))
}

/// Looks for inputs that fail, for so long.
fn explore(folder: &Path, name: &str, plan: &Plan) -> Result<(), String> {
    let (grown, found) = (target().join("fuzz/corpus").join(name), target().join("fuzz/found"));
    for folder in [&grown, &found] {
        fs::create_dir_all(folder).map_err(|e| format!("{}: {e}", folder.display()))?;
    }
    let prefix = found.join(format!("{name}-"));
    let before = inputs(&found, name);
    let mut command = Command::new(folder.join(name));
    command
        .current_dir(root())
        .args(LIMITS)
        .arg(format!("-max_total_time={}", plan.seconds))
        .arg(format!("-seed={}", plan.seed))
        .arg(format!("-artifact_prefix={}", prefix.display()))
        // Short inputs first, but not for long.
        .arg("-len_control=20")
        .arg(&grown)
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    let committed = root().join("tests/fuzz/corpus").join(name);
    if committed.is_dir() {
        command.arg(committed);
    }
    let ended = command.output().map_err(|e| format!("{name} did not start: {e}"))?;
    let printed = String::from_utf8_lossy(&ended.stderr);
    if ended.status.success() {
        let is_sum = |line: &&str| line.contains("INITED") || line.contains("DONE");
        printed.lines().filter(is_sum).for_each(|line| println!("{name}: {}", line.trim_start()));
        return Ok(());
    }
    // The engine says of each input that it keeps that it does.
    let is_news = |line: &&str| !line.starts_with('#') && !line.contains("NEW_FUNC");
    printed.lines().filter(is_news).for_each(|line| eprintln!("{line}"));
    let new = inputs(&found, name).into_iter().find(|input| !before.contains(input));
    Err(match new {
        Some(input) => format!(
            "{name} has found an input that fails; to run it again: cargo xtask fuzz {name} --input {}",
            input.display()
        ),
        None => format!("{name} ended with {}", ended.status),
    })
}

/// Inputs of a target that have failed here.
fn inputs(folder: &Path, name: &str) -> Vec<PathBuf> {
    let files = fs::read_dir(folder).into_iter().flatten().filter_map(|file| Some(file.ok()?.path()));
    let is_its = |path: &PathBuf| {
        path.file_name().is_some_and(|file| file.to_string_lossy().starts_with(&format!("{name}-")))
    };
    files.filter(is_its).collect()
}

/// Runs one input.
fn again(folder: &Path, name: &str, input: &Path) -> Result<(), String> {
    let here = std::env::current_dir().map_err(|e| format!("the current folder: {e}"))?;
    run(Command::new(folder.join(name)).current_dir(root()).args(LIMITS).arg(here.join(input)))
}
