//! The benchmarks in `bench`.

use crate::package;
use crate::run::{cargo_command, command, run};
use crate::tools::{BROWSERS, NODE, NPM, PROTOC, REDIS, setup};

/// Measures: `browser` tabs of real headless browsers, and whatever else `args` say, which `--help` explains.
///
/// # Errors
///
/// That it could not be measured.
pub fn bench(args: &[String]) -> Result<(), String> {
    if args.first().is_some_and(|what| what == "browser") {
        return browser(&args[1..]);
    }
    if args.first().is_some_and(|what| what == "instances") {
        return instances(&args[1..]);
    }
    let mut build = vec!["run", "--locked", "--quiet", "--profile", "measure", "-p", "paxoskv-bench"];
    if args.first().is_some_and(|what| what == "page") {
        // Formatting saved results needs neither optimisation nor the other systems.
        build.retain(|word| !["--profile", "measure"].contains(word));
    } else if !args.iter().any(|what| what == "maintenance" || what == "clients") {
        setup::tools(&[PROTOC])?;
        build.push("--features=others");
    }
    run(cargo_command().args(build).arg("--").args(args))
}

/// `paxoskv/node` beside redlock.
fn instances(args: &[String]) -> Result<(), String> {
    setup::tools(&[NODE, NPM, REDIS])?;
    package::build()?;
    run(command(NODE.need()?).arg("bench/js/instances.mjs").args(args))
}

/// What tabs of real browsers do in a second.
fn browser(args: &[String]) -> Result<(), String> {
    setup::tools(BROWSERS)?;
    package::build()?;
    run(cargo_command().args(["run", "--locked", "-q", "-p", "paxoskv-browsers", "--"]).args(args))
}
