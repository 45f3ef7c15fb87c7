//! Tests that are compiled for wasm32, and run under Node or in browsers.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use super::nextest;
use crate::files::read;
use crate::run::{all_errors, cargo_command, command, root, run, run_all, shown};
use crate::tools::setup::WASM;
use crate::tools::{self, CHROMEDRIVER, GECKODRIVER, WASM_BINDGEN, WASM_PACK, WASM_TEST_RUNNER};

/// Every command names the same packages, so that their dependencies are compiled once.
const PACKAGES: [&str; 4] = ["-p", "paxoskv-core", "-p", "paxoskv-transport-ws"];

/// These tests take longer to optimise than to run.
const UNOPTIMISED: [&str; 3] = ["--locked", "--profile", "test"];

/// The core's tests that need nothing from their host.
const CORE: &str = "nodes";

/// The tests of the browser's WebSockets.
const SOCKETS: &str = "browser";

fn cargo_test(tests: &[&str]) -> Result<Command, String> {
    let mut command = cargo_command();
    command
        .args(["test", "--no-fail-fast", "--target", WASM])
        .args(UNOPTIMISED)
        .args(PACKAGES)
        .args(tests.iter().flat_map(|test| ["--test", test]))
        .env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUNNER", WASM_TEST_RUNNER.need()?);
    Ok(command)
}

pub(super) fn build() -> Result<(), String> {
    run(cargo_test(&[CORE, SOCKETS])?.arg("--no-run"))?;
    // What `wasm-pack test` is going to build.
    ["paxoskv-web", "paxoskv-transport-webrtc"].into_iter().try_for_each(|package| {
        run(cargo_command().args(["build", "--tests", "--target", WASM, "-p", package]).args(UNOPTIMISED))
    })
}

pub(super) fn under_node() -> Result<(), String> {
    run(&mut cargo_test(&[CORE])?)
}

/// Runs the README's command.
pub(super) fn bindings() -> Result<(), String> {
    let readme = read(&root().join("README.md"))?;
    let shown = readme.lines().find_map(|line| line.strip_prefix("wasm-pack test --headless --chrome "));
    let mut words = shown.unwrap_or_default().split_whitespace().take_while(|word| *word != "#");
    let directory = words.next().ok_or("README.md has no line `wasm-pack test --headless --chrome DIR`")?;
    wasm_pack_test(directory, &words.collect::<Vec<_>>())
}

/// The command for a test of the bindings in Chromium. The runner serves the scripts of `directory`.
pub(super) fn bindings_serving(directory: &Path, test: &str) -> Result<Command, String> {
    let runner = ["env".into(), "-C".into(), directory.to_owned(), WASM_TEST_RUNNER.need()?];
    let mut command = cargo_command();
    command
        .args(["test", "--target", WASM, "-p", "paxoskv-web", "--test", test])
        .args(UNOPTIMISED)
        .args([&format!("--config=target.{WASM}.runner={runner:?}"), "--"])
        .env("CHROMEDRIVER", CHROMEDRIVER.need()?);
    Ok(command)
}

pub(super) fn transports() -> Result<(), String> {
    all_errors([sockets(), webrtc()])
}

/// The WebRTC transport, with the relay that its tests expect.
fn webrtc() -> Result<(), String> {
    let mut relay = command(nextest::program());
    relay.args(["relay", "--listen", "127.0.0.1:24713", "--max-peers", "4"]);
    with_server(relay, 1, || {
        wasm_pack_test("transport-webrtc", &["--test", "browser", "--", "--include-ignored"])
    })
}

/// Runs both browsers at once, since each run uses about one core.
fn wasm_pack_test(directory: &str, arguments: &[&str]) -> Result<(), String> {
    let mut commands = Vec::new();
    for (browser, driver) in [("--chrome", CHROMEDRIVER), ("--firefox", GECKODRIVER)] {
        let mut wasm_pack = command(WASM_PACK.need()?);
        wasm_pack
            .args(["test", "--mode", "no-install", "--headless", browser])
            .arg(format!("--{}", driver.program))
            .arg(driver.need()?)
            .arg(directory)
            .args(UNOPTIMISED)
            .args(arguments)
            // wasm-pack uses the tools that are on the path.
            .env("PATH", tools::path_with(&[WASM_BINDGEN, WASM_TEST_RUNNER])?);
        commands.push(wasm_pack);
    }
    run_all(commands, 2)
}

fn in_browsers(tests: &[&str], arguments: &[&str]) -> Result<(), String> {
    let mut commands = Vec::new();
    for (variable, driver) in [("CHROMEDRIVER", CHROMEDRIVER), ("GECKODRIVER", GECKODRIVER)] {
        let mut command = cargo_test(tests)?;
        command.args(arguments).env(variable, driver.need()?);
        commands.push(command);
    }
    run_all(commands, 1)
}

/// The browser's WebSockets, with native listeners at the other end.
fn sockets() -> Result<(), String> {
    with_server(command(nextest::example("echo")), 2, || {
        in_browsers(&[SOCKETS], &["--", "--include-ignored"])
    })
}

/// Runs `test` while a server runs. The server prints `ready` lines once it listens.
fn with_server(
    mut server: Command,
    ready: usize,
    test: impl FnOnce() -> Result<(), String>,
) -> Result<(), String> {
    let name = shown(&server);
    let mut server =
        server.stdout(Stdio::piped()).spawn().map_err(|error| format!("{name} did not start: {error}"))?;
    let mut lines = server.stdout.take().map(BufReader::new).into_iter().flat_map(BufRead::lines);
    let tested = if lines.by_ref().take(ready).flatten().count() == ready {
        std::thread::spawn(move || lines.for_each(drop));
        test()
    } else {
        Err(format!("{name} exited before it listened"))
    };
    server.kill().ok();
    server.wait().ok();
    tested
}
