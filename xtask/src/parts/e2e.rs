//! The tests in `tests/e2e`, and the package's tests under Node.
//!
//! Each binary's tests are divided by what they need. One function assigns every test a subset, so none is left out.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::binaries::{self, Binary, Tier};
use crate::files::failed;
use crate::run::{all_errors, both, command, run_all, run_tests};
use crate::tools::{NODE, npm};

pub(super) fn binary(name: &str) -> Result<Binary, String> {
    binaries::find("tests/e2e", name)
}

/// The subsets of `tests/e2e/cluster`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cluster {
    /// With third-party programs.
    Integrations,
    /// With the binary of an earlier release.
    Upgrade,
    Processes,
}

impl Cluster {
    fn of(test: &str) -> Self {
        match test.split("::").next() {
            Some("integrations") => Self::Integrations,
            Some("upgrade") => Self::Upgrade,
            _ => Self::Processes,
        }
    }

    /// Runs two modules at a time, because their processes mostly wait for one another.
    pub(super) fn run(self) -> Result<(), String> {
        let binary = binary("cluster")?;
        let module_of = |test: &str| test.rsplit_once("::").map(|(module, _)| module.to_owned());
        let tests = binary.tests(Tier::Default)?;
        let modules: BTreeSet<_> =
            tests.iter().filter(|test| Self::of(test) == self).map(|test| module_of(test)).collect();
        let commands =
            modules.iter().map(|module| binary.select(Tier::Default, |test| module_of(test) == *module));
        run_all(commands.collect::<Result<_, _>>()?, 2)
    }
}

/// The long tests of processes. They run one at a time, because the rolling restarts have tight timeouts.
pub(super) fn long_processes() -> Result<(), String> {
    all_errors(
        ["cluster", "network"]
            .map(|name| run_tests(binary(name)?.command(Tier::Long)?.arg("--test-threads=1"))),
    )
}

/// The subsets of `tests/e2e/network`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Network {
    /// With js-libp2p. They mostly wait.
    Paths,
    /// With an earlier release, nginx and the npm package.
    Nemesis,
    /// The tutorial about jobs, with the npm package. They mostly wait.
    Jobs,
    Partitions,
}

impl Network {
    fn of(test: &str) -> Self {
        match test.split("::").next() {
            Some("paths" | "foreign_relay") => Self::Paths,
            Some("nemesis" | "counters") => Self::Nemesis,
            _ if test.starts_with("deployment::job::") => Self::Jobs,
            _ => Self::Partitions,
        }
    }

    pub(super) fn run(self) -> Result<(), String> {
        let mut tests = binary("network")?.select(Tier::Default, |test| Self::of(test) == self)?;
        match self {
            Self::Paths => {
                npm::install("tests/e2e/network/js-libp2p")?;
                run_tests(tests.arg("--test-threads=5"))
            }
            Self::Nemesis => run_tests(tests.arg("--test-threads=1")),
            Self::Jobs => run_tests(tests.arg("--test-threads=3")),
            Self::Partitions => run_tests(&mut tests),
        }
    }
}

/// The subsets of `tests/e2e/npm`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Npm {
    WebKit,
    /// Browsers in network namespaces.
    Devices,
    Workerd,
    /// Beside other builds: earlier releases and Rust applications.
    Mixed,
    /// The README's examples, from the packages.
    Readme,
    Tabs,
}

impl Npm {
    fn of(test: &str) -> Self {
        let subset = |module| match module {
            "webkit" => Some(Self::WebKit),
            "devices" => Some(Self::Devices),
            "readme" => Some(Self::Readme),
            "workerd" => Some(Self::Workerd),
            "versions" | "rust_tabs" | "chat" => Some(Self::Mixed),
            _ => None,
        };
        test.rsplit("::").find_map(subset).unwrap_or(Self::Tabs)
    }

    pub(super) fn run(self, tier: Tier) -> Result<(), String> {
        let binary = binary("npm")?;
        let select = |is_wanted: fn(&str) -> bool| {
            binary.select(tier, |test| Self::of(test) == self && is_wanted(test))
        };
        match self {
            // Each test starts up to five browsers, so more at once would take too much memory.
            Self::Devices => run_tests(select(|_| true)?.arg("--test-threads=2")),
            Self::Tabs => {
                let (mut waiting, mut others) = (select(mostly_waits)?, select(|test| !mostly_waits(test))?);
                let threads = std::thread::available_parallelism().map_or(1, |cores| cores.get().div_ceil(2));
                waiting.args(["--format=terse", &format!("--test-threads={threads}")]);
                let (others, waiting) = both(|| run_tests(&mut others), || run_tests(&mut waiting));
                all_errors([others, waiting])
            }
            Self::WebKit | Self::Workerd | Self::Mixed | Self::Readme => run_tests(&mut select(|_| true)?),
        }
    }
}

fn mostly_waits(test: &str) -> bool {
    test.starts_with("tabs::hanging::")
}

/// The command for the Node tests of a source tree. It prints TAP.
pub(super) fn node_tests(tree: &Path) -> Result<Command, String> {
    // Node names a file whose process does not exit in time, but still waits for the children of that process.
    let mut node = command("timeout");
    node.args(["--verbose", "--kill-after=10", "900"]).arg(NODE.need()?);
    node.args(["--test", "--test-reporter=tap", "--test-timeout=600000"]);
    node.args(test_files(tree.join("web/tests"))?);
    Ok(node)
}

/// Every `*.test.mjs` at or below `path`, except those for workerd.
fn test_files(path: PathBuf) -> Result<Vec<PathBuf>, String> {
    let mut files = Vec::new();
    if path.to_string_lossy().ends_with(".test.mjs") {
        files.push(path);
    } else if path.is_dir() && !path.ends_with("workerd") {
        for entry in path.read_dir().map_err(failed(&path))? {
            files.extend(test_files(entry.map_err(failed(&path))?.path())?);
        }
    }
    Ok(files)
}
