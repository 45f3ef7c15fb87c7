//! The benchmarks in `bench`.

use crate::package;
use crate::run::{all_errors, cargo, cargo_command, command, run, target};
use crate::tools::needs::Need::{Root, Tools};
use crate::tools::{BROWSERS, IP, NFT, NODE, NPM, OPENSSL, PROTOC, REDIS, needs, setup};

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
        return instances();
    }
    if args.iter().any(|what| what == "devices") {
        return devices(args);
    }
    let mut build = vec!["run", "--locked", "--quiet", "--profile", "measure", "-p", "paxoskv-bench"];
    if !args.iter().any(|what| what == "maintenance" || what == "clients") {
        setup::tools(&[PROTOC])?;
        build.push("--features=others");
    }
    run(cargo_command().args(build).arg("--").args(args))
}

/// The nodes run in browsers, so only the package needs an optimised build.
fn devices(args: &[String]) -> Result<(), String> {
    all_errors(needs::provide(&[&[Root, Tools(BROWSERS), Tools(&[IP, NFT, NODE, OPENSSL])]]))?;
    package::build()?;
    cargo(&["build", "--locked", "--workspace", "--profile=test", "--bin=paxoskv", "--bin=paxoskv-bench"])?;
    run(command(target().join("debug/paxoskv-bench")).args(args))
}

/// `paxoskv/node` beside redlock.
fn instances() -> Result<(), String> {
    setup::tools(&[NODE, NPM, REDIS])?;
    package::build()?;
    run(command(NODE.need()?).arg("bench/js/instances.mjs"))
}

/// What tabs of real browsers do in a second.
fn browser(args: &[String]) -> Result<(), String> {
    setup::tools(BROWSERS)?;
    package::build()?;
    run(cargo_command().args(["run", "--locked", "-q", "-p", "paxoskv-browsers", "--"]).args(args))
}
