//! Runs the native test binaries, including those that start clusters and browsers.

use std::process::Command;

use super::slow_tabs::{SLOW, SLOW_DEVICES};
use crate::binaries::{self, Binary, Kind};
use crate::run::{
    all_errors, both, cargo_command, cargo_for_tests, command, root, run, run_all, run_tests, rust_files,
};
use crate::{before, package, tools};

/// The test binary whose tests start processes of `paxoskv`. It has one module per subject, in groups.
pub(super) const CLUSTER: &str = "cluster";
/// The one that starts them in network namespaces.
pub(super) const NETWORK: &str = "network";
/// The one that starts browsers.
pub(super) const BROWSER: &str = "browser";
/// The one that runs under valgrind.
pub(super) const INSTRUCTIONS: &str = "instructions";

/// The group of cluster subjects that need third-party programs.
const INTEGRATIONS: &str = "integrations::";
/// The group that needs the previous release.
const UPGRADE: &str = "upgrade::";
/// The group that needs the last release without swaps.
const SWAPS_UPGRADE: &str = "before_swaps::";
/// The subject that `tests/e2e/smoke` runs over WebSocket.
const QUICK: &str = "cli::three_nodes::";
/// Cluster subjects that also run over libp2p, and over a mix of transports.
const TRANSPORTS: &[&str] = &[QUICK, "faults::goodbye::", "membership::refusals::", "membership::tickets::"];
/// Those that do so in the long tier only.
const MORE_TRANSPORTS: &[&str] =
    &["cli::leases::", "cli::locks::", "faults::ephemeral::", "faults::kill::", "faults::quorum::"];

/// How many cluster subjects run at once. Their processes mostly wait for one another.
const CLUSTERS_AT_A_TIME: usize = 2;

/// Filter for the rolling restarts, which are more numerous in the long tier.
const ROLLING: &str = "faults::rolling::";
/// Filter for the network test that needs the previous release.
const NEMESIS: &str = "nemesis::";
/// Filter for the network test that needs nginx and the npm package.
const COUNTERS: &str = "counters::";
/// Filters for the network tests that mostly wait.
const PATHS: [&str; 2] = ["paths::", "foreign_relay::"];
/// Filter for the browser test that needs the chat of the tutorial.
const CHAT: &str = "manual::chat::";
/// Filter for the browser tests that mostly wait.
const HANGING: &str = "tabs::hanging::";
/// Filter for the browser tests of Rust applications.
const RUST_TABS: &str = "rust_tabs";
/// Filter for the browser tests in network namespaces.
const DEVICES: &str = "devices::";
/// Filter for the tests in Cloudflare's runtime.
const WORKERD: &str = "workerd";
/// Filter for the browser tests that need other releases.
const VERSIONS: &str = "versions::";
/// Filter for those of them that need the last package without the lock queue.
const BEFORE_QUEUE: &str = "without_the_queue";
/// Filter for the browser tests that need the last package without swaps.
const BEFORE_SWAPS: &str = "without_swaps";
/// Filter for the browser tests that need the rooms of the previous release.
const PREVIOUS_ROOMS: &str = "devices_of_two_releases";
/// Filter for the Firefox variants of tests.
const FIREFOX: &str = "::firefox::";
/// Filter for the tests in WebKit.
const WEBKIT: &str = "::webkit::";

/// The binaries of `tests/e2e` that search further in the long tier.
const SEARCHES: [&str; 2] = ["model", "simulation"];

/// Examples that serve until they are killed. All others are run, and must succeed.
const SERVERS: &[&str] = &["echo", "service"];

/// Plain `cargo test`, which includes the documentation tests.
pub(super) fn quick(_: &[Binary]) -> Result<(), String> {
    run_tests(cargo_for_tests().args(["test", "--locked", "--no-fail-fast"]))
}

/// The examples, and the tests that neither [`quick`] nor a part of their own runs.
pub(super) fn tests(binaries: &[Binary]) -> Result<(), String> {
    let quick = binaries::build_quick()?;
    if let Some(binary) = quick.iter().find(|binary| !binaries.contains(binary)) {
        return Err(format!(
            "{} was built twice; add the features that `cargo tree -e features` shows only with `--workspace` to \
             tests/e2e/smoke/Cargo.toml",
            binary.name
        ));
    }
    let is_native = |binary: &&Binary| match binary.kind {
        Kind::Unit => true,
        Kind::Test if quick.contains(binary) => false,
        Kind::Test => ![CLUSTER, NETWORK, BROWSER, INSTRUCTIONS].iter().any(|name| is_named(binary, name)),
        Kind::Example => !SERVERS.contains(&binary.name.as_str()),
        Kind::Program => false,
    };
    let commands = binaries.iter().filter(is_native).map(|binary| {
        let mut command = command_of(binaries, binary)?;
        if binary.kind == Kind::Unit {
            // Exhaustive unit tests are ignored for the sake of plain `cargo test`.
            command.arg(if quick.contains(binary) { "--ignored" } else { "--include-ignored" });
        }
        Ok(command)
    });
    run_all(commands.collect::<Result<_, String>>()?, 1)
}

/// In the workspace, other packages always select a TLS provider.
pub(super) fn tls_without_features(_: &[Binary]) -> Result<(), String> {
    let package = ["-p", "paxoskv-transport-ws", "--no-default-features"];
    run_tests(cargo_command().args(["test", "--locked", "--test", "native"]).args(package).arg("tls::"))
}

pub(super) fn long_searches(binaries: &[Binary]) -> Result<(), String> {
    let searches = |binary: &&Binary| {
        let has_storage_tests = binary.kind == Kind::Unit && binary.package() == "node";
        has_storage_tests || SEARCHES.iter().any(|name| is_named(binary, name))
    };
    let run_long = |binary| {
        run_tests(command_of(binaries, binary)?.env("PAXOSKV_TEST_LONG", "1").arg("--include-ignored"))
    };
    all_errors(binaries.iter().filter(searches).map(run_long))
}

pub(super) fn instructions(binaries: &[Binary]) -> Result<(), String> {
    run_tests(&mut test(binaries, INSTRUCTIONS)?)
}

pub(super) fn cluster(binaries: &[Binary]) -> Result<(), String> {
    let elsewhere = within(&[INTEGRATIONS, UPGRADE, SWAPS_UPGRADE, QUICK]);
    clusters(binaries, |subject| !elsewhere(subject), &["ws"])
}

pub(super) fn transports(binaries: &[Binary]) -> Result<(), String> {
    clusters(binaries, within(TRANSPORTS), &["libp2p", "mix"])
}

pub(super) fn more_transports(binaries: &[Binary]) -> Result<(), String> {
    clusters(binaries, within(MORE_TRANSPORTS), &["libp2p", "mix"])
}

pub(super) fn long_rolling(binaries: &[Binary]) -> Result<(), String> {
    run_tests(test(binaries, CLUSTER)?.env("PAXOSKV_TEST_LONG", "1").args([
        ROLLING,
        "--include-ignored",
        "--test-threads=1",
    ]))
}

pub(super) fn integrations(binaries: &[Binary]) -> Result<(), String> {
    clusters(binaries, within(&[INTEGRATIONS]), &["ws"])
}

pub(super) fn upgrade(binaries: &[Binary]) -> Result<(), String> {
    clusters(binaries, within(&[UPGRADE]), &["ws"])
}

pub(super) fn upgrade_before_swaps(binaries: &[Binary]) -> Result<(), String> {
    clusters(binaries, within(&[SWAPS_UPGRADE]), &["ws"])
}

pub(super) fn partitions(binaries: &[Binary]) -> Result<(), String> {
    run_tests(
        test(binaries, NETWORK)?
            .env("PAXOSKV_TEST_OVER", "libp2p")
            .args([NEMESIS, COUNTERS].iter().chain(&PATHS).flat_map(|test| ["--skip", test])),
    )
}

pub(super) fn paths(binaries: &[Binary]) -> Result<(), String> {
    let install =
        ["--prefix=tests/e2e/network/js-libp2p", "ci", "--ignore-scripts", "--no-audit", "--no-fund"];
    run(command(tools::NPM.need()?).args(install))?;
    run_tests(test(binaries, NETWORK)?.args(PATHS).arg("--test-threads=5"))
}

pub(super) fn nemesis(binaries: &[Binary]) -> Result<(), String> {
    run_tests(test(binaries, NETWORK)?.env("PAXOSKV_TEST_OVER", "libp2p").arg(NEMESIS))
}

pub(super) fn counters(binaries: &[Binary]) -> Result<(), String> {
    run_tests(test(binaries, NETWORK)?.arg(COUNTERS))
}

/// Chromium and Firefox. The tests that mostly wait run beside the others.
pub(super) fn tabs(binaries: &[Binary]) -> Result<(), String> {
    let examples = package::examples_of_package();
    let (mut waiting, mut others) = (test(binaries, BROWSER)?, test(binaries, BROWSER)?);
    let threads = std::thread::available_parallelism().map_or(1, |cores| cores.get().div_ceil(2));
    waiting.args([HANGING, "--skip", WEBKIT, "--format=terse"]);
    waiting.arg(format!("--test-threads={threads}"));
    others.args([
        "--skip", HANGING, "--skip", RUST_TABS, "--skip", WEBKIT, "--skip", DEVICES, "--skip", WORKERD,
        "--skip", VERSIONS, "--skip", CHAT,
    ]);
    for command in [&mut waiting, &mut others] {
        command.args(SLOW.iter().flat_map(|test| ["--skip", test]));
    }
    let (others, waiting) = both(|| run_tests(&mut others), || run_tests(&mut waiting));
    all_errors([examples, others, waiting])
}

pub(super) fn chat(binaries: &[Binary]) -> Result<(), String> {
    crate::consumer::build_chat()?;
    run_tests(test(binaries, BROWSER)?.env("PAXOSKV_TEST_CHAT", crate::consumer::chat()).arg(CHAT))
}

pub(super) fn devices(binaries: &[Binary]) -> Result<(), String> {
    run_tests(
        device_tests(binaries)?.arg(DEVICES).args(SLOW_DEVICES.iter().flat_map(|test| ["--skip", test])),
    )
}

pub(super) fn slow_devices(binaries: &[Binary]) -> Result<(), String> {
    run_tests(device_tests(binaries)?.args(SLOW_DEVICES))
}

/// Each test starts up to five browsers, so more at once would take too much memory.
fn device_tests(binaries: &[Binary]) -> Result<Command, String> {
    crate::npm::install_tools()?;
    let mut tests = test(binaries, BROWSER)?;
    tests.arg("--test-threads=2");
    Ok(tests)
}

pub(super) fn install_workerd() -> Result<(), String> {
    crate::npm::install_tools()?;
    let install = ["--prefix=web/examples/workers", "ci", "--ignore-scripts", "--no-audit", "--no-fund"];
    run(command(tools::NPM.need()?).args(install))
}

pub(super) fn workerd(binaries: &[Binary], arguments: &[&str]) -> Result<(), String> {
    install_workerd()?;
    run_tests(test(binaries, BROWSER)?.arg(WORKERD).args(arguments))
}

/// The browser tests that match `filter`, without those that need an older release or have a part of their own.
fn beside_releases(binaries: &[Binary], filter: &str) -> Result<Command, String> {
    let mut tests = test(binaries, BROWSER)?;
    let elsewhere = [WEBKIT, BEFORE_QUEUE, BEFORE_SWAPS, PREVIOUS_ROOMS];
    tests.arg(filter).args(elsewhere.iter().flat_map(|test| ["--skip", test]));
    Ok(tests)
}

pub(super) fn versions(binaries: &[Binary]) -> Result<(), String> {
    run_tests(beside_releases(binaries, VERSIONS)?.args(["--skip", FIREFOX]))
}

/// What [`versions`] and [`rust_tabs`] run in Chromium.
pub(super) fn more_firefox(binaries: &[Binary]) -> Result<(), String> {
    run_tests(beside_releases(binaries, VERSIONS)?.args([RUST_TABS, "--skip", "::chromium::"]))
}

pub(super) fn previous_rooms(binaries: &[Binary]) -> Result<(), String> {
    run_tests(test(binaries, BROWSER)?.arg(PREVIOUS_ROOMS))
}

pub(super) fn rust_tabs(binaries: &[Binary]) -> Result<(), String> {
    run_tests(test(binaries, BROWSER)?.args([RUST_TABS, "--skip", BEFORE_SWAPS, "--skip", FIREFOX]))
}

pub(super) fn tabs_before_swaps(binaries: &[Binary]) -> Result<(), String> {
    run_tests(test(binaries, BROWSER)?.args([BEFORE_SWAPS, "--skip", WEBKIT]))
}

pub(super) fn before_queue(binaries: &[Binary]) -> Result<(), String> {
    run_tests(test(binaries, BROWSER)?.args([BEFORE_QUEUE, "--skip", WEBKIT]))
}

pub(super) fn webkit(binaries: &[Binary]) -> Result<(), String> {
    package::examples_of_package()?;
    run_tests(test(binaries, BROWSER)?.arg(WEBKIT))
}

pub(super) fn slow_tabs(binaries: &[Binary]) -> Result<(), String> {
    run_tests(test(binaries, BROWSER)?.args(SLOW).args(["--skip", WEBKIT]))
}

/// A filter for each subject of a test binary: a file in a group's directory, or beside `main.rs`.
fn subjects(test: &str) -> Result<Vec<String>, String> {
    let directory = format!("tests/e2e/{test}");
    let mut modules = rust_files(&directory)?;
    let entries = root().join(&directory).read_dir().map_err(|error| format!("{directory}: {error}"))?;
    for group in entries.flatten().filter(|entry| entry.path().is_dir()) {
        let group = group.file_name().display().to_string();
        let files = rust_files(&format!("{directory}/{group}"))?;
        modules.extend(files.iter().filter(|file| *file != "mod").map(|file| format!("{group}::{file}")));
    }
    modules.sort();
    Ok(modules.into_iter().filter(|module| module != "main").map(|module| module + "::").collect())
}

/// Selects these subjects, or the subjects of these groups.
fn within(filters: &[&str]) -> impl Fn(&str) -> bool {
    move |subject| filters.iter().any(|filter| subject.starts_with(filter))
}

/// Runs each selected subject over each transport, in a process of its own.
fn clusters(binaries: &[Binary], selected: impl Fn(&str) -> bool, transports: &[&str]) -> Result<(), String> {
    let mut commands = Vec::new();
    for transport in transports {
        for subject in subjects(CLUSTER)?.iter().filter(|subject| selected(subject)) {
            let mut command = test(binaries, CLUSTER)?;
            command.env("PAXOSKV_TEST_OVER", transport).arg(subject);
            commands.push(command);
        }
    }
    run_all(commands, CLUSTERS_AT_A_TIME)
}

fn is_named(binary: &Binary, name: &str) -> bool {
    binary.kind == Kind::Test && binary.package() == "tests" && binary.name == name
}

/// The command for a test binary of `tests/e2e`.
pub(super) fn test(binaries: &[Binary], name: &str) -> Result<Command, String> {
    let binary = binaries.iter().find(|binary| is_named(binary, name));
    command_of(binaries, binary.ok_or_else(|| format!("Cargo did not build the test {name}"))?)
}

/// The command for a test binary, told where the tools and the releases of `paxoskv` are.
fn command_of(binaries: &[Binary], binary: &Binary) -> Result<Command, String> {
    let mut command = binary.command();
    command.env("PATH", tools::path()?);
    if binary.package() == "tests" {
        command
            .env("PAXOSKV_TEST_PROGRAM", binaries::program(binaries)?)
            .env("PAXOSKV_TEST_PROGRAM_BEFORE", before::program_path(before::PREVIOUS))
            .env("PAXOSKV_TEST_PROGRAM_BEFORE_SWAPS", before::program_path(before::BEFORE_SWAPS));
    }
    Ok(command)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(test: &str, module: &str) -> String {
        let file = format!("tests/e2e/{test}/{}.rs", module.trim_end_matches(':').replace("::", "/"));
        std::fs::read_to_string(root().join(&file)).expect(&file)
    }

    #[test]
    fn every_subject_is_compiled() {
        for test in [CLUSTER, BROWSER] {
            for subject in subjects(test).unwrap() {
                let mut parent = "main".to_owned();
                for module in subject.split_terminator("::") {
                    let declaration = format!("\nmod {module};");
                    assert!(
                        source(test, &parent).replace("pub(crate) ", "").contains(&declaration),
                        "{subject}"
                    );
                    parent = format!("{module}::mod");
                }
            }
        }
    }

    /// A filter matches anywhere in a test's name, and no filter selects the tests of a group's `mod.rs`.
    #[test]
    fn every_cluster_test_has_one_subject() {
        let all = subjects(CLUSTER).unwrap();
        for subject in &all {
            assert_eq!(all.iter().filter(|other| other.contains(subject)).count(), 1, "{subject}");
            if let Some((group, _)) = subject.trim_end_matches(':').split_once("::") {
                assert!(!source(CLUSTER, &format!("{group}::mod")).contains("test]"), "{group}");
            }
        }
    }

    /// A filter that matches nothing would pass silently.
    #[test]
    fn every_filter_names_something() {
        let cluster = [INTEGRATIONS, UPGRADE, SWAPS_UPGRADE, ROLLING];
        for filter in [&cluster, TRANSPORTS, MORE_TRANSPORTS].concat() {
            assert!(subjects(CLUSTER).unwrap().iter().any(|subject| subject.starts_with(filter)), "{filter}");
        }
        for filter in [NEMESIS, COUNTERS] {
            let module = format!("\nmod {};", filter.trim_end_matches(':'));
            assert!(source(NETWORK, "main").contains(&module), "{filter}");
        }
        for filter in [DEVICES, HANGING, RUST_TABS, VERSIONS, WORKERD] {
            assert!(subjects(BROWSER).unwrap().iter().any(|subject| subject.contains(filter)), "{filter}");
        }
        for filter in [BEFORE_QUEUE, BEFORE_SWAPS] {
            assert!(source(BROWSER, "releases::versions").contains(filter), "{filter}");
        }
        for test in [SLOW, SLOW_DEVICES].concat() {
            let function = test.replace("::chromium::", "::").replace("::firefox::", "::");
            let (module, name) = function.rsplit_once("::").unwrap();
            assert!(source(BROWSER, module).contains(&format!("fn {name}(")), "{test}");
        }
    }

    #[test]
    fn subjects_that_need_an_old_release_are_in_a_part_that_builds_it() {
        for subject in subjects(CLUSTER).unwrap() {
            let text = source(CLUSTER, &subject);
            assert_eq!(text.contains("program_before()"), subject.starts_with(UPGRADE), "{subject}");
            assert_eq!(
                text.contains("program_before_swaps()"),
                subject.starts_with(SWAPS_UPGRADE),
                "{subject}"
            );
        }
    }
}
