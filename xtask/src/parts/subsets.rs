//! Divides the native tests by what they need. A test belongs to the first subset that matches it, so none is left out.

use super::nextest::{self, Tier};
use crate::run::{all_errors, both, run_tests};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Subset {
    /// Under valgrind.
    Instructions,
    /// Searches for a schedule that fails without a rule.
    Mutations,
    Sim,
    /// With third-party programs.
    Integrations,
    /// With the binary of an earlier release.
    Upgrade,
    Processes,
    /// With js-libp2p.
    Paths,
    /// With an earlier release, nginx and the npm package.
    Nemesis,
    /// Instances through deployments: the tutorial about jobs, elastic pods and pm2.
    Jobs,
    Partitions,
    WebKit,
    /// Browsers in network namespaces.
    Devices,
    /// The README's examples and the browser tutorial.
    Readme,
    Workerd,
    /// Beside other builds: earlier releases and Rust applications.
    Mixed,
    Tabs,
    /// Unit tests, and the integration tests of each crate.
    Others,
}

/// The filter of each subset, in nextest's language.
const FILTERS: [(Subset, &str); 17] = [
    (Subset::Instructions, "binary(instructions)"),
    (Subset::Mutations, "package(paxoskv-sim) & test(/^broken_rules::/) - test(every_rule_is_here)"),
    (Subset::Sim, "package(paxoskv-sim)"),
    (Subset::Integrations, "binary(cluster) & test(/^integrations::/)"),
    (Subset::Upgrade, "binary(cluster) & test(/^upgrade::/)"),
    (Subset::Processes, "binary(cluster)"),
    (Subset::Paths, "binary(network) & test(/^(paths|foreign_relay)::/)"),
    (Subset::Nemesis, "binary(network) & test(/^(nemesis|counters)::/)"),
    (Subset::Jobs, "binary(network) & test(/^deployment::(elastic|job|manual|pm2)::/)"),
    (Subset::Partitions, "binary(network)"),
    (Subset::WebKit, r"binary(npm) & test(/\bwebkit\b/)"),
    (Subset::Devices, r"binary(npm) & test(/\bdevices\b/)"),
    (Subset::Readme, r"binary(npm) & test(/\breadme\b|^manual::guide::/)"),
    (Subset::Workerd, r"binary(npm) & test(/\bworkerd\b/)"),
    (Subset::Mixed, r"binary(npm) & test(/\b(versions|rust_tabs|chat)\b/)"),
    (Subset::Tabs, "binary(npm)"),
    (Subset::Others, "all()"),
];

/// Tests of tabs that mostly wait.
const HANGING: &str = "test(/^tabs::hanging::/)";

impl Subset {
    pub(super) fn filter(self) -> String {
        let at = FILTERS.iter().take_while(|(subset, _)| *subset != self).count();
        let earlier = FILTERS[..at].iter().map(|(_, filter)| format!(" - ({filter})"));
        format!("({}){}", FILTERS[at].1, earlier.collect::<String>())
    }

    /// How many of its tests run at once, unless that is one for each core.
    fn threads(self) -> Option<usize> {
        match self {
            Self::Nemesis => Some(1),
            // Each test starts up to five browsers, so more would take too much memory.
            Self::Devices => Some(2),
            // These mostly wait.
            Self::Jobs | Self::Integrations | Self::Upgrade | Self::Processes => Some(4),
            Self::Paths => Some(5),
            _ => None,
        }
    }

    pub(super) fn run(self, tier: Tier) -> Result<(), String> {
        let filter = self.filter();
        match (self, tier) {
            (Self::Tabs, _) => {
                let mut waiting = nextest::together(&format!("({filter}) & {HANGING}"), tier)?;
                let mut others = nextest::together(&format!("({filter}) - {HANGING}"), tier)?;
                let threads = std::thread::available_parallelism().map_or(1, |cores| cores.get().div_ceil(2));
                waiting.args(["--format=terse", &format!("--test-threads={threads}")]);
                let (others, waiting) = both(|| run_tests(&mut others), || run_tests(&mut waiting));
                all_errors([others, waiting])
            }
            // The README's Rust example downloads crates, which a network namespace would prevent.
            (Self::WebKit | Self::Mixed, _) | (Self::Readme, Tier::Long) => {
                run_tests(&mut nextest::together(&filter, tier)?)
            }
            _ => {
                let threads = self.threads().map(|threads| format!("--test-threads={threads}"));
                run_tests(nextest::each_alone(&filter, tier)?.args(threads))
            }
        }
    }
}

/// The long tests of processes. They run one at a time, because the rolling restarts have tight timeouts.
pub(super) fn long_processes() -> Result<(), String> {
    let filter = format!("(binary(cluster) | binary(network)) - ({})", Subset::Jobs.filter());
    run_tests(nextest::each_alone(&filter, Tier::Long)?.arg("--test-threads=1"))
}
