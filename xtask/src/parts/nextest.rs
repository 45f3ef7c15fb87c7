//! Builds the workspace's native tests together, and runs them with nextest.
//!
//! Cargo compiles a dependency again for each set of features, and the set depends on which packages a command names.
//! So one command builds all tests. nextest then runs them from its list of binaries, which needs no lock that a
//! background build may hold.

use std::env::consts::EXE_EXTENSION;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde_json::{Map, Value as Json};

use crate::files::{read, write};
use crate::run::{
    all_errors, cargo_command, command, host, optimising, output, root, run_tests, shown, target,
};
use crate::rust_tabs;
use crate::tools::{self, NEXTEST};

/// Which of a filter's tests to run. `.config/nextest.toml` has the profiles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tier {
    /// Those that the default filter selects.
    Ci,
    /// Those that it leaves out.
    Rest,
    /// Those with `#[ignore]`.
    Ignored,
}

const PROFILES: &str = ".config/nextest.toml";

/// nextest's list of all test binaries.
const ALL: &str = "nextest/all.json";
/// That of the binaries of plain `cargo test`.
const PLAIN: &str = "nextest/plain.json";
/// The output of `cargo metadata`.
const WORKSPACE: &str = "nextest/workspace.json";

/// Packages that are built elsewhere, besides the Rust applications for tabs.
const EXCLUDED: [&str; 2] = ["--exclude=paxoskv-bench", "--exclude=paxoskv-bindgen"];

/// Builds the tests, the examples and `paxoskv`.
pub(super) fn build() -> Result<(), String> {
    // Unlike `--tests`, the pattern includes the tests that plain `cargo test` leaves out.
    let targets = ["--workspace", "--lib", "--bin=paxoskv", "--test=*"];
    let workspace = [&targets[..], &EXCLUDED, &rust_tabs::EXCLUDED].concat();
    for (file, targets) in [(ALL, &workspace[..]), (PLAIN, &[])] {
        let mut list = nextest("list")?;
        list.args(["--locked", "--list-type=binaries-only", "--message-format=json"]).args(targets);
        println!("$ {}", shown(&list));
        let binaries = output(optimising(&mut list).stderr(Stdio::inherit()));
        write(&target().join(file), binaries.ok_or("the tests do not compile")?)?;
    }
    let metadata = output(cargo_command().args(["metadata", "--locked", "--format-version=1"]));
    write(&target().join(WORKSPACE), metadata.ok_or("`cargo metadata` failed")?)?;

    check_builds().and_then(|()| check_filters())
}

/// Checks that every integration test was built, and none twice.
fn check_builds() -> Result<(), String> {
    let all = binaries(ALL)?;
    for (package, name) in targets("test")? {
        let is_excluded =
            [EXCLUDED, rust_tabs::EXCLUDED].as_flattened().contains(&&*format!("--exclude={package}"));
        if !is_excluded && !all.contains_key(&format!("{package}::{name}")) {
            return Err(format!("the test {name} of {package} was not built, so no part would run it"));
        }
    }
    match binaries(PLAIN)?.iter().find(|(id, binary)| all.get(*id) != Some(binary)) {
        None => Ok(()),
        Some((id, _)) => Err(format!(
            "{id} was built twice; add the features that `cargo tree -e features` shows only with `--workspace` \
             to tests/e2e/smoke/Cargo.toml"
        )),
    }
}

/// Checks that each name in the profiles matches a test. Otherwise a renamed test would leave CI unnoticed.
fn check_filters() -> Result<(), String> {
    let listed = list(selecting("list", "all()", Tier::Ci)?.arg("--ignore-default-filter"))?;
    let tests: Vec<&String> = suites(&listed).flat_map(|suite| cases(suite).map(|(name, _)| name)).collect();
    let profiles = read(&root().join(PROFILES))?;
    let unmatched = names_in(&profiles).filter(|name| !tests.iter().any(|test| test.contains(name)));
    all_errors(
        unmatched.map(|name| Err(format!("{PROFILES} has `test({name})`, but no test's name contains that"))),
    )
}

fn names_in(filters: &str) -> impl Iterator<Item = &str> {
    filters.split("test(").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0))
}

fn nextest(subcommand: &str) -> Result<Command, String> {
    let mut nextest = crate::run::outside_package(command(NEXTEST.need()?));
    nextest.args(["nextest", subcommand]);
    Ok(nextest)
}

fn load(file: &str) -> Result<Json, String> {
    let text = read(&target().join(file)).map_err(|error| error + "; run `cargo xtask test build/native`")?;
    serde_json::from_str(&text).map_err(|error| format!("{file}: {error}"))
}

/// The binaries in one of nextest's lists, by their IDs.
fn binaries(file: &str) -> Result<Map<String, Json>, String> {
    load(file)?["rust-binaries"].as_object().cloned().ok_or_else(|| format!("{file} lists no binaries"))
}

/// The filter for the tests of plain `cargo test`.
pub(super) fn of_plain_cargo_test() -> Result<String, String> {
    Ok(binaries(PLAIN)?.keys().map(|id| format!("binary_id(={id})")).collect::<Vec<_>>().join(" | "))
}

/// A command of nextest for the tests that [`build`] has built, and that match a filter.
fn selecting(subcommand: &str, filter: &str, tier: Tier) -> Result<Command, String> {
    let mut nextest = nextest(subcommand)?;
    let long = ["--profile=long", "--ignore-default-filter"];
    match tier {
        Tier::Ci => nextest.args(["--filterset", filter]),
        Tier::Rest => nextest.args(["--filterset", &format!("({filter}) - default()")]).args(long),
        Tier::Ignored => nextest.args(["--filterset", filter, "--run-ignored=only"]).args(long),
    };
    nextest.arg("--binaries-metadata").arg(target().join(ALL));
    nextest.arg("--cargo-metadata").arg(target().join(WORKSPACE));
    Ok(nextest)
}

/// Runs each test in a process of its own, and in a network namespace if that is permitted.
pub(super) fn run(filter: &str, tier: Tier) -> Result<(), String> {
    run_tests(&mut each_alone(filter, tier)?)
}

/// The command that [`run`] runs.
pub(super) fn each_alone(filter: &str, tier: Tier) -> Result<Command, String> {
    let mut nextest = selecting("run", filter, tier)?;
    if let Some(runner) = isolation() {
        nextest.env(format!("CARGO_TARGET_{}_RUNNER", host()?.to_uppercase().replace('-', "_")), runner);
    }
    with_programs(nextest)
}

/// The script that runs its arguments in a network namespace, if this user can create one.
pub(super) fn isolation() -> Option<PathBuf> {
    let script = root().join(".ci/isolate");
    let works = output(command(&script).arg("true")).is_some();
    if !works {
        println!("network namespaces need root and `ip`, so these tests share the machine's ports");
    }
    works.then_some(script)
}

/// The command that runs the tests of one binary in one process, where they share their browsers.
pub(super) fn together(filter: &str, tier: Tier) -> Result<Command, String> {
    let listed = list(&mut selecting("list", filter, tier)?)?;
    let selected: Vec<_> = suites(&listed)
        .map(|suite| (suite, matching(suite)))
        .filter(|(_, tests)| !tests.is_empty())
        .collect();
    let [(suite, tests)] = &selected[..] else {
        return Err(format!("`{filter}` must select tests of exactly one binary"));
    };
    let field = |name| suite[name].as_str().ok_or(format!("nextest's list has no {name}"));
    let mut binary = Command::new(field("binary-path")?);
    binary.current_dir(field("cwd")?).arg("--exact").args(tests);
    with_programs(binary)
}

fn list(nextest: &mut Command) -> Result<Json, String> {
    let listed = output(nextest.arg("--message-format=json").stderr(Stdio::inherit()));
    serde_json::from_str(&listed.ok_or("nextest did not list the tests")?)
        .map_err(|error| format!("nextest's list: {error}"))
}

fn suites(list: &Json) -> impl Iterator<Item = &Json> {
    list["rust-suites"].as_object().into_iter().flat_map(Map::values)
}

fn cases(suite: &Json) -> impl Iterator<Item = (&String, &Json)> {
    suite["testcases"].as_object().into_iter().flatten()
}

fn matching(suite: &Json) -> Vec<&String> {
    cases(suite)
        .filter(|(_, test)| test["filter-match"]["status"] == "matches")
        .map(|(name, _)| name)
        .collect()
}

fn with_programs(mut tests: Command) -> Result<Command, String> {
    tests.env("PATH", tools::path()?).env("PAXOSKV_TEST_PROGRAM", program());
    Ok(tests)
}

/// The binary `paxoskv`.
pub(super) fn program() -> PathBuf {
    target().join("debug/paxoskv").with_extension(EXE_EXTENSION)
}

/// The executable of an example.
pub(super) fn example(name: &str) -> PathBuf {
    target().join("debug/examples").join(name).with_extension(EXE_EXTENSION)
}

/// The workspace's targets of one kind, such as `example`: the name of each one's package, and its own.
pub(super) fn targets(kind: &str) -> Result<Vec<(String, String)>, String> {
    let (metadata, mut found) = (load(WORKSPACE)?, Vec::new());
    let name = |of: &Json| of["name"].as_str().unwrap_or_default().to_owned();
    for package in metadata["packages"].as_array().into_iter().flatten().filter(|it| it["source"].is_null()) {
        let targets = package["targets"].as_array().into_iter().flatten();
        found.extend(targets.filter(|it| it["kind"][0] == kind).map(|it| (name(package), name(it))));
    }
    Ok(found)
}
