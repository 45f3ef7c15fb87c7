//! Tests that are compiled for wasm32, and run under Node or in browsers.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use super::nextest;
use crate::files::read;
use crate::run::{all_errors, cargo_command, command, root, run, run_all, run_tests, shown};
use crate::tools::setup::WASM;
use crate::tools::{self, CHROMEDRIVER, GECKODRIVER, Tool, WASM_BINDGEN, WASM_PACK, WASM_TEST_RUNNER};

/// wasm-pack's option for a browser, and its driver.
pub(super) type Browser = (&'static str, Tool);
pub(super) const CHROME: Browser = ("--chrome", CHROMEDRIVER);
pub(super) const FIREFOX: Browser = ("--firefox", GECKODRIVER);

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

/// Builds what the README's `wasm-pack test` is going to run.
pub(super) fn build_bindings() -> Result<(), String> {
    build_for_wasm_pack("paxoskv-web")
}

pub(super) fn build_others() -> Result<(), String> {
    run(cargo_test(&[CORE, SOCKETS])?.arg("--no-run"))?;
    build_for_wasm_pack("paxoskv-transport-webrtc")
}

fn build_for_wasm_pack(package: &str) -> Result<(), String> {
    run(cargo_command().args(["build", "--tests", "--target", WASM, "-p", package]).args(UNOPTIMISED))
}

pub(super) fn under_node() -> Result<(), String> {
    run(&mut cargo_test(&[CORE])?)
}

/// Runs the README's command.
pub(super) fn bindings(browser: Browser) -> Result<(), String> {
    let readme = read(&root().join("README.md"))?;
    let shown = readme.lines().find_map(|line| line.strip_prefix("wasm-pack test --headless --chrome "));
    let mut words = shown.unwrap_or_default().split_whitespace().take_while(|word| *word != "#");
    let directory = words.next().ok_or("README.md has no line `wasm-pack test --headless --chrome DIR`")?;
    wasm_pack_test(browser, directory, &words.collect::<Vec<_>>())
}

pub(super) fn transports() -> Result<(), String> {
    all_errors([sockets(), webrtc()])
}

/// The WebRTC transport, with the relay that its tests expect.
fn webrtc() -> Result<(), String> {
    let mut relay = command(nextest::program());
    relay.args(["relay", "--listen", "127.0.0.1:24713", "--max-peers", "4"]);
    with_server(relay, 1, || {
        let arguments = ["--test", "browser", "--", "--include-ignored"];
        all_errors([CHROME, FIREFOX].map(|browser| wasm_pack_test(browser, "transport-webrtc", &arguments)))
    })
}

fn wasm_pack_test((option, driver): Browser, directory: &str, arguments: &[&str]) -> Result<(), String> {
    run_tests(
        command(WASM_PACK.need()?)
            .args(["test", "--mode", "no-install", "--headless", option])
            .arg(format!("--{}", driver.program))
            .arg(driver.need()?)
            .arg(directory)
            .args(UNOPTIMISED)
            .args(arguments)
            // wasm-pack uses the tools that are on the path.
            .env("PATH", tools::path_with(&[WASM_BINDGEN, WASM_TEST_RUNNER])?),
    )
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
