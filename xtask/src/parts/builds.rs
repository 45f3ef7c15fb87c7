//! Builds that only some parts need. They run at the lowest priority, in the CPU time that earlier parts leave idle.

use std::path::Path;
use std::sync::OnceLock;
use std::thread::Scope;
use std::time::Instant;

use clap::ValueEnum;

use super::wasm;
use crate::run::{command, output, run_captured, took};
use crate::{before, checks, fuzz, later, package, rust_tabs};

/// A build, in the order in which the parts need them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Build {
    /// The binary of the previous release.
    Previous,
    /// The npm package.
    Package,
    /// The tests for wasm32.
    WasmTests,
    /// The npm packages of the previous release and of a made-up later one.
    OtherPackages,
    /// The Rust applications for tabs.
    RustTabs,
    /// The binary of the last release without swaps.
    BeforeSwaps,
    /// Its npm package.
    PackageBeforeSwaps,
    /// The last npm package without the lock queue.
    BeforeQueue,
    /// `paxoskv/webrtc` of the previous release.
    PreviousRooms,
    /// The fuzz targets.
    Fuzz,
    /// The checks that compile.
    Lints,
}

impl Build {
    /// Builds it in this process.
    ///
    /// # Errors
    ///
    /// The build failed.
    pub fn run(self) -> Result<(), String> {
        match self {
            Self::Previous => before::program(before::PREVIOUS).map(drop),
            Self::BeforeSwaps => before::program(before::BEFORE_SWAPS).map(drop),
            Self::PackageBeforeSwaps => before::package(before::BEFORE_SWAPS),
            Self::Package => package::assemble(),
            Self::WasmTests => wasm::build(),
            Self::OtherPackages => before::package(before::PREVIOUS).and_then(|()| later::package()),
            Self::BeforeQueue => before::package(before::BEFORE_QUEUE),
            Self::PreviousRooms => before::rooms(before::PREVIOUS),
            Self::RustTabs => rust_tabs::build(),
            Self::Fuzz => fuzz::build(None).map(drop),
            Self::Lints => checks::lints(),
        }
    }

    /// Builds it in a process of `xtask` at the lowest priority.
    pub(super) fn run_in_background(self, xtask: &Path) -> Result<(), String> {
        let name = self.to_possible_value().ok_or("the build has no name")?;
        let mut process = command(if cfg!(unix) { Path::new("nice") } else { xtask });
        if cfg!(unix) {
            process.args(["-n", "19"]).args(self.scheduler()).arg(xtask);
        }
        run_captured(process.args(["build", name.get_name()]))
    }

    /// On Linux, the builds for the last parts yield even to the other builds, and never delay a browser's wake-up.
    fn scheduler(self) -> &'static [&'static str] {
        const IDLE: &[&str] = &["chrt", "--idle", "0"];
        let can_wait = !matches!(self, Self::Previous | Self::Package | Self::WasmTests);
        if can_wait && output(command("nice").args(IDLE).arg("true")).is_some() { IDLE } else { &[] }
    }
}

/// Two queues, because link-time optimisation of the package uses one core. Builds that share a target directory
/// are in the same queue.
const QUEUES: [&[Build]; 2] = [
    &[Build::Previous, Build::WasmTests, Build::RustTabs, Build::Lints, Build::BeforeSwaps, Build::Fuzz],
    &[
        Build::Package,
        Build::OtherPackages,
        Build::PackageBeforeSwaps,
        Build::BeforeQueue,
        Build::PreviousRooms,
    ],
];

/// The builds of one test run, each with its result once it has finished.
pub(super) struct Builds(Vec<(Build, OnceLock<Result<(), String>>)>);

impl Builds {
    pub(super) fn new(wanted: &[Build]) -> Self {
        let queued = QUEUES.into_iter().flatten().filter(|build| wanted.contains(build));
        Self(queued.map(|build| (*build, OnceLock::new())).collect())
    }

    /// Starts to work through the queues.
    pub(super) fn start<'scope>(
        &'scope self,
        scope: &'scope Scope<'scope, '_>,
        run: &'scope (impl Fn(Build) -> Result<(), String> + Sync),
    ) {
        for queue in QUEUES {
            scope.spawn(move || {
                for (build, result) in self.0.iter().filter(|(build, _)| queue.contains(build)) {
                    result.get_or_init(|| run(*build));
                }
            });
        }
    }

    /// Waits until these builds have succeeded, or one has failed.
    pub(super) fn wait(&self, builds: &[Build]) -> Result<(), String> {
        builds.iter().try_for_each(|wanted| {
            let found = self.0.iter().find(|(build, _)| build == wanted);
            let (_, result) = found.ok_or_else(|| format!("{wanted:?} is in no queue"))?;
            let started = Instant::now();
            let result = result.wait().clone();
            took(&format!("waiting for the build {wanted:?}"), started);
            result
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_build_stops_no_other() {
        let all = Build::value_variants();
        let builds = Builds::new(all);
        let run = |build| if build == Build::Previous { Err("it broke".to_owned()) } else { Ok(()) };
        std::thread::scope(|scope| {
            builds.start(scope, &run);
            assert_eq!(builds.wait(&all[1..]), Ok(()));
            assert_eq!(builds.wait(all), Err("it broke".to_owned()));
        });
    }
}
