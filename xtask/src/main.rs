//! The project's own commands: `cargo xtask --help`.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use xtask::parts::process::Job;
use xtask::parts::summary::Summary;
use xtask::releases::{self, dist, publish, windows};
use xtask::run::cargo;
use xtask::tools::setup;
use xtask::{bench, checks, demo, fuzz, parts, reference, site, structure};

/// PaxosKV's own commands.
#[derive(Parser)]
#[command(name = "cargo xtask")]
struct Args {
    #[command(subcommand)]
    task: Task,
}

#[derive(Subcommand)]
enum Task {
    /// Run the core's unit tests, its scripted tests and some simulated schedules.
    Quick {
        /// Run only the tests whose names contain this.
        filter: Option<String>,
    },
    /// Run the checks and tests of CI, and print a summary. With `CI=true`, a part that cannot run here is a failure.
    #[command(after_help = format!("Parts:\n{}", parts::names()))]
    Test(parts::Options),
    /// Check structure, formatting, dependencies, lints and documentation: the group `check` of `test`.
    Check {
        /// The checks to run, such as `clippy` [default: all]
        checks: Vec<String>,
    },
    /// Check the dependencies for security advisories; needs the network.
    Advisories,
    /// Run one part for `test`.
    #[command(hide = true)]
    Part(Job),
    /// Check that the crates compile as others will have them: from their packages, with all features, on other systems.
    Release,
    /// Build the files of a release, with checksums, into `target/dist`.
    Dist {
        /// What to build [default: all]
        artifacts: Vec<dist::Artifact>,
    },
    /// Check the crates and the npm package as their users get them, and rehearse their upload.
    Publish {
        /// Then publish them to crates.io and npm. This cannot be undone.
        #[arg(long)]
        upload: bool,
    },
    /// Run tests for Windows under Wine, which `release` does, too
    Windows,
    /// Check the structure: import circles and layers.
    Structure {
        /// The folders of the crates to check [default: those that CI checks]
        crates: Vec<String>,
    },
    /// Install what building for browsers and the tests need beyond Rust itself.
    Setup,
    /// Build the npm package, which the page takes, into `web/pkg`.
    Web(demo::Options),
    /// Rewrite the generated pages of `docs/reference` from their sources.
    Reference {
        /// Use this `paxoskv`, instead of building it.
        #[arg(long, value_name = "FILE")]
        program: Option<PathBuf>,
    },
    /// Build the manual as a site with search, into `target/site`.
    Site(site::Options),
    /// Measure this project beside others, or, with `browser`, tabs of real headless browsers.
    #[command(disable_help_flag = true)]
    Bench {
        /// What is measured, and how: `--help` explains it.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        args: Vec<String>,
    },
    /// Simulate whole clusters with faults.
    #[command(disable_help_flag = true)]
    Sim {
        /// Optimise across crates, which takes minutes and pays off in long runs. It must come first.
        #[arg(long)]
        optimised: bool,
        /// What to simulate: `--help` explains it.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        args: Vec<String>,
    },
    /// Fuzz the parsers: all targets in `tests/fuzz/targets`, or one.
    Fuzz {
        /// The target.
        target: Option<String>,
        /// Run each for this many seconds.
        #[arg(long, default_value_t = fuzz::SECONDS)]
        seconds: u64,
        /// Which inputs are tried; 0 for others each time.
        #[arg(long, default_value_t = fuzz::SEED)]
        seed: u32,
        /// Run the input in this file once, and nothing else.
        #[arg(long, value_name = "FILE", requires = "target")]
        input: Option<PathBuf>,
    },
    /// Check the protocol's specification, then explore small worlds of real nodes.
    Model {
        /// Explore the worlds for this many minutes.
        #[arg(long, default_value_t = 10.0)]
        minutes: f64,
    },
}

fn main() -> ExitCode {
    let done = match Args::parse().task {
        Task::Test(options) => return report(parts::test(&options)),
        Task::Check { checks } => {
            let named = checks.iter().map(|name| format!("check/{name}"));
            let parts = if checks.is_empty() { vec!["check".into()] } else { named.collect() };
            return report(parts::test(&parts::Options { parts, ..parts::Options::default() }));
        }
        Task::Advisories => checks::advisories(),
        Task::Part(job) => job.run(),
        Task::Quick { filter } => parts::quick(filter.as_deref()),
        Task::Release => releases::check(),
        Task::Dist { artifacts } => dist::build(&artifacts),
        Task::Publish { upload } => publish::publish(upload),
        Task::Windows => windows::check(),
        Task::Structure { crates } if crates.is_empty() => structure::check_all(),
        Task::Structure { crates } => {
            structure::check(&crates.iter().map(String::as_str).collect::<Vec<_>>())
        }
        Task::Setup => setup::all(),
        Task::Web(options) => demo::build_and_serve(options),
        Task::Reference { program } => reference::rewrite(program),
        Task::Site(options) => site::build(&options),
        Task::Bench { args } => bench::bench(&args),
        Task::Sim { optimised, args } => {
            let profile = if optimised { "sim" } else { "dev" };
            let run =
                ["run", "--locked", "-q", "--profile", profile, "-p", "paxoskv-sim", "--bin", "sim", "--"];
            cargo(&run.into_iter().chain(args.iter().map(String::as_str)).collect::<Vec<_>>())
        }
        Task::Fuzz { target, seconds, seed, input } => {
            fuzz::fuzz(&fuzz::Plan { target, seconds, seed, input })
        }
        Task::Model { minutes } => cargo(&[
            "run",
            "--release",
            "--locked",
            "-q",
            "-p",
            "paxoskv-sim",
            "--bin",
            "model",
            "--",
            &format!("--minutes={minutes}"),
        ]),
    };
    done.map_or_else(fail, |()| ExitCode::SUCCESS)
}

/// Prints a summary as the last output.
fn report(summary: Result<Summary, String>) -> ExitCode {
    summary.map_or_else(fail, |summary| {
        println!("\n{summary}");
        if summary.failed() == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
    })
}

fn fail(error: String) -> ExitCode {
    eprintln!("error: {error}");
    ExitCode::FAILURE
}
