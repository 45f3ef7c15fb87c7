//! Tests that are compiled for wasm32, and run under Node or in browsers.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use crate::binaries::{self, Binary, Kind};
use crate::run::{cargo_for_tests, root, run, run_all, rust_files};
use crate::setup::WASM;
use crate::tools::{CHROMEDRIVER, GECKODRIVER, WASM_TEST_RUNNER};
use crate::web;

/// Every command names the same packages, so that their dependencies are compiled once.
const PACKAGES: [&str; 6] = ["-p", "paxoskv-core", "-p", "paxoskv-transport-ws", "-p", "paxoskv-web"];

/// The core's tests that need nothing from their host.
const CORE: &str = "nodes";

/// The tests of the browser's WebSockets.
const SOCKETS: &str = "browser";

/// The timeout for one test binary, in seconds. The runner's default of 20 is too short on a busy machine.
const TIMEOUT: &str = "180";

fn cargo_test(tests: &[impl AsRef<str>]) -> Result<Command, String> {
    let mut command = cargo_for_tests();
    command
        .args(["test", "--locked", "--no-fail-fast", "--profile", "dev", "--target", WASM])
        .args(PACKAGES)
        .args(tests.iter().flat_map(|test| ["--test", test.as_ref()]))
        .env("WASM_BINDGEN_TEST_TIMEOUT", TIMEOUT)
        .env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUNNER", WASM_TEST_RUNNER.need()?);
    Ok(command)
}

/// The tests in `web/tests` that are written for browsers.
fn binding_tests() -> Result<Vec<String>, String> {
    let mut tests = Vec::new();
    for name in rust_files("web/tests")? {
        let file = root().join(format!("web/tests/{name}.rs"));
        if std::fs::read_to_string(&file).map_err(web::failed(&file))?.contains("wasm_bindgen_test") {
            tests.push(name);
        }
    }
    Ok(tests)
}

pub(super) fn build() -> Result<(), String> {
    let mut tests = binding_tests()?;
    tests.extend([CORE, SOCKETS].map(str::to_owned));
    run(cargo_test(&tests)?.arg("--no-run"))
}

pub(super) fn under_node(_: &[Binary]) -> Result<(), String> {
    run(&mut cargo_test(&[CORE])?)
}

pub(super) fn bindings(_: &[Binary]) -> Result<(), String> {
    in_browsers(&binding_tests()?, &[])
}

fn in_browsers(tests: &[impl AsRef<str>], arguments: &[&str]) -> Result<(), String> {
    let mut commands = Vec::new();
    for (variable, driver) in [("CHROMEDRIVER", CHROMEDRIVER), ("GECKODRIVER", GECKODRIVER)] {
        let mut command = cargo_test(tests)?;
        command.args(arguments).env(variable, driver.need()?);
        commands.push(command);
    }
    run_all(commands, 1)
}

/// The browser's WebSockets, with native listeners at the other end.
pub(super) fn sockets(binaries: &[Binary]) -> Result<(), String> {
    let is_echo = |binary: &Binary| binary.kind == Kind::Example && binary.name == "echo";
    let binaries =
        if binaries.iter().any(is_echo) { binaries.to_vec() } else { binaries::build_example("echo")? };
    let echo = binaries.into_iter().find(is_echo).ok_or("Cargo did not build the example echo")?;
    let mut listeners = echo
        .command()
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| format!("echo did not start: {error}"))?;
    // It prints two lines once it listens.
    let mut lines = listeners.stdout.take().map(BufReader::new).into_iter().flat_map(BufRead::lines);
    let tested = if lines.by_ref().take(2).flatten().count() == 2 {
        std::thread::spawn(move || lines.for_each(drop));
        in_browsers(&[SOCKETS], &["--", "--include-ignored"])
    } else {
        Err("the example echo exited before it listened".into())
    };
    listeners.kill().ok();
    listeners.wait().ok();
    tested
}
