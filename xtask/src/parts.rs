//! The parts of the tests.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::Stdio;

use clap::ValueEnum;

use crate::binaries::{self, Binary, Kind};
use crate::fuzz;
use crate::run::{cargo, cargo_command, command, root, run};
use crate::setup::{self, WASM};
use crate::tools::{self, BROWSERS};
use crate::web;
use crate::{before, later};

/// A part of the tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Part {
    /// Everything in one process: the crates' own tests, those of the benchmarks, the simulation, broken rules, examples,
    /// and a short run of each fuzz target.
    Native,
    /// Real processes on loopback, with real disks.
    Cluster,
    /// Real processes on machines of their own: network namespaces, which takes root.
    Network,
    /// The core under Node, the bindings in headless browsers.
    Wasm,
    /// Tabs of real headless browsers, which form clusters.
    Browser,
}

/// Tests in `tests/tests` that need nothing but themselves.
const IN_PROCESS: &[&str] = &["broken_rules", "codec", "instructions", "model", "simulation"];

/// Those that start processes of the program. They and those in browsers have a folder, with a file for each subject.
const CLUSTER: &str = "cluster";

/// The subjects of these whose result could depend on the transport: they run over each one, and over a mix.
const OVER_EACH: &[&str] =
    &["ephemeral", "goodbye", "kill", "leases_cli", "locks", "quorum", "refusals", "three_nodes", "tickets"];

/// Those that start processes in network namespaces.
const NETWORK: &str = "network";

/// Those that start browsers.
const BROWSER: &str = "browser";

/// The subject of these that waits for minutes. It runs beside the others.
const HANGING: &str = "hanging";

/// Examples that serve others until they are ended. All other examples are run, and have to succeed.
const SERVING: &[&str] = &["echo"];

/// The tests of the core that have no host of their own, and so run under Node, too.
const EVERYWHERE: &str = "nodes";

/// How many seconds the tests of one program may take in a browser. The runner's own 20 are too few for a busy machine.
const IN_BROWSER: &str = "180";

/// How many subjects of cluster tests run side by side. Their processes mostly wait for one another.
const CLUSTERS_AT_A_TIME: usize = 2;

/// Runs one part, or all.
///
/// # Errors
///
/// What failed.
pub fn test(part: Option<Part>) -> Result<(), String> {
    match part {
        None => all(),
        Some(Part::Native) => native(&binaries::build_all()?),
        Some(Part::Cluster) => cluster(&build_tests(&[CLUSTER])?),
        Some(Part::Network) => network(&build_tests(&[NETWORK])?),
        Some(Part::Wasm) => wasm(&binaries::build_example("echo")?),
        Some(Part::Browser) => web::build().and_then(|()| browser(&build_tests(&[BROWSER])?)),
    }
}

fn all() -> Result<(), String> {
    let this = std::env::current_exe().map_err(|e| format!("this program does not find itself: {e}"))?;
    // Everything is built before anything runs, so that a mistake is known early.
    let binaries = binaries::build_all()?;
    // Clusters mostly wait, and the package is built in the time that they leave.
    let mut package = command("nice");
    package.args(["-n", "19"]).arg(this).arg("web");
    side_by_side(
        || [native, cluster, network].iter().try_for_each(|part| part(&binaries)),
        || binaries::run_captured(&mut package),
    )?;
    wasm(&binaries)?;
    browser(&binaries)
}

/// Does two things at once, and both to their ends.
fn side_by_side(
    one: impl FnOnce() -> Result<(), String>,
    other: impl FnOnce() -> Result<(), String> + Send,
) -> Result<(), String> {
    std::thread::scope(|scope| {
        let other = scope.spawn(other);
        one().and(other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}

/// Builds the programs of earlier releases. Returns them with the variables by which tests find them.
fn programs_before() -> Result<[(&'static str, PathBuf); 2], String> {
    Ok([
        ("PAXOSKV_TEST_PROGRAM_BEFORE", before::program()?),
        ("PAXOSKV_TEST_PROGRAM_BEFORE_ROSTERS", before::program_before_rosters()?),
    ])
}

fn cluster(binaries: &[Binary]) -> Result<(), String> {
    setup::tools(&[tools::CURL, tools::PYTHON, tools::PROMETHEUS, tools::SCHEMATHESIS])?;
    let before = programs_before()?;
    processes(binaries, CLUSTER, &subjects(CLUSTER)?, "ws", &before)?;
    processes(binaries, CLUSTER, OVER_EACH, "libp2p", &before)?;
    processes(binaries, CLUSTER, OVER_EACH, "mix", &before)
}

fn network(binaries: &[Binary]) -> Result<(), String> {
    setup::tools(&[tools::IP, tools::NFT])?;
    processes(binaries, NETWORK, &[""], "libp2p", &programs_before()?)
}

/// Tests the package, which has been built.
fn browser(binaries: &[Binary]) -> Result<(), String> {
    setup::tools(&[BROWSERS, &[tools::CURL, tools::PYTHON]].concat())?;
    web::examples_of_package()?;
    before::package()?;
    later::package()?;
    let mut others = subjects(BROWSER)?;
    others.retain(|subject| subject != HANGING);
    side_by_side(
        || processes(binaries, BROWSER, &others, "ws", &[]),
        || processes(binaries, BROWSER, &[HANGING], "ws", &[]),
    )
}

/// Builds tests of `tests/tests`, and the program, which comes with the tests of its own package.
fn build_tests(tests: &[&str]) -> Result<Vec<Binary>, String> {
    let flags: Vec<&str> = tests.iter().chain(&["program"]).flat_map(|test| ["--test", *test]).collect();
    binaries::build(&flags)
}

fn native(binaries: &[Binary]) -> Result<(), String> {
    setup::tools(&[tools::VALGRIND])?;
    let is_native = |binary: &&Binary| match binary.kind {
        Kind::Unit => true,
        Kind::Test => binary.package() != "tests" || IN_PROCESS.contains(&binary.name.as_str()),
        Kind::Example => !SERVING.contains(&binary.name.as_str()),
        Kind::Program => false,
    };
    binaries::run_all(binaries.iter().filter(is_native).map(Binary::command).collect(), 1)?;
    cargo(&["test", "--locked", "--workspace", "--doc"])?;
    fuzz::fuzz(&fuzz::Plan { seconds: fuzz::SECONDS, seed: fuzz::SEED, ..Default::default() })
}

/// The subjects of tests that have a folder: its files but the first, `main.rs`.
fn subjects(test: &str) -> Result<Vec<String>, String> {
    let folder = root().join("tests/tests").join(test);
    let files = std::fs::read_dir(&folder).map_err(|e| format!("{}: {e}", folder.display()))?;
    let names =
        files.filter_map(|file| file.ok()?.file_name().to_str()?.strip_suffix(".rs").map(str::to_owned));
    let mut names: Vec<String> = names.filter(|name| name != "main").collect();
    names.sort();
    Ok(names)
}

/// Runs subjects of a test that starts processes of the program, each by itself; their clusters link over this. Some need the program
/// as it was before.
fn processes(
    binaries: &[Binary],
    test: &str,
    subjects: &[impl AsRef<str>],
    over: &str,
    before: &[(&str, PathBuf)],
) -> Result<(), String> {
    let program = binaries::program(binaries)?;
    let is_it =
        |binary: &&Binary| binary.kind == Kind::Test && binary.package() == "tests" && binary.name == test;
    let binary = binaries.iter().find(is_it).ok_or_else(|| format!("Cargo did not build the test {test}"))?;
    let path = tools::path()?;
    let commands = subjects.iter().map(|subject| {
        let mut command = binary.command();
        command.env("PAXOSKV_TEST_PROGRAM", program).env("PAXOSKV_TEST_OVER", over).env("PATH", &path);
        command.envs(before.iter().cloned());
        if !subject.as_ref().is_empty() {
            command.arg(format!("{}::", subject.as_ref()));
        }
        command
    });
    println!("clusters over {over}:");
    binaries::run_all(commands.collect(), if test == CLUSTER { CLUSTERS_AT_A_TIME } else { 1 })
}

fn wasm(binaries: &[Binary]) -> Result<(), String> {
    let runner = [tools::WASM_BINDGEN, tools::WASM_TEST_RUNNER];
    setup::target()?;
    setup::tools(&[&runner, &[tools::NODE, tools::WASM_PACK], BROWSERS].concat())?;
    run(cargo_command()
        .args(["test", "--locked", "-p", "paxoskv-core", "--target", WASM, "--test", EVERYWHERE])
        .env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUNNER", tools::WASM_TEST_RUNNER.need()?))?;
    sockets(binaries)?;
    // wasm-pack uses the tools that are on the path.
    run(command(tools::WASM_PACK.need()?)
        .args(["test", "--mode", "no-install", "--headless", "--chrome", "--chromedriver"])
        .arg(tools::CHROMEDRIVER.need()?)
        .args(["--firefox", "--geckodriver"])
        .arg(tools::GECKODRIVER.need()?)
        .args(["web", "--locked"])
        .env("WASM_BINDGEN_TEST_TIMEOUT", IN_BROWSER)
        .env("PATH", tools::path_with(&runner)?))
}

/// The browser's WebSockets, with native listeners at the other end.
fn sockets(binaries: &[Binary]) -> Result<(), String> {
    let echo = binaries.iter().find(|binary| binary.kind == Kind::Example && binary.name == "echo");
    let mut listeners = echo
        .ok_or("Cargo did not build the example echo")?
        .command()
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|e| format!("the listeners do not start: {e}"))?;
    // The listeners print two lines when they listen. What they print later is of no use.
    let output = listeners.stdout.take().map(BufReader::new);
    let mut lines = output.into_iter().flat_map(BufRead::lines);
    let listen =
        lines.next().is_some_and(|line| line.is_ok()) && lines.next().is_some_and(|line| line.is_ok());
    let tested = if listen {
        std::thread::spawn(move || lines.for_each(drop));
        [("CHROMEDRIVER", tools::CHROMEDRIVER), ("GECKODRIVER", tools::GECKODRIVER)].into_iter().try_for_each(
            |(name, driver)| {
                run(cargo_command()
                    .args(["test", "--locked", "-p", "paxoskv-transport-ws", "--target", WASM])
                    .args(["--test", "browser", "--", "--include-ignored"])
                    .env(name, driver.need()?)
                    .env("WASM_BINDGEN_TEST_TIMEOUT", IN_BROWSER)
                    .env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUNNER", tools::WASM_TEST_RUNNER.need()?))
            },
        )
    } else {
        Err("the listeners for the browser's WebSockets did not come up".into())
    };
    listeners.kill().ok();
    listeners.wait().ok();
    tested
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_test_belongs_to_a_part() {
        let known = [IN_PROCESS, &[CLUSTER, NETWORK, BROWSER]].concat();
        for entry in std::fs::read_dir(root().join("tests/tests")).unwrap() {
            let path = entry.unwrap().path();
            assert!(known.contains(&path.file_stem().unwrap().to_str().unwrap()), "{}", path.display());
        }
    }

    #[test]
    fn every_subject_is_compiled() {
        for test in [CLUSTER, BROWSER] {
            let main =
                std::fs::read_to_string(root().join("tests/tests").join(test).join("main.rs")).unwrap();
            for subject in subjects(test).unwrap() {
                assert!(main.contains(&format!("\nmod {subject};")), "{test} does not have {subject}");
            }
        }
        assert!(OVER_EACH.iter().all(|subject| subjects(CLUSTER).unwrap().iter().any(|one| one == subject)));
    }
}
