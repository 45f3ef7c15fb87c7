//! `paxoskv/workerd` in Cloudflare's runtime: the scripts in `web/tests/workerd`, and the tutorial.

use std::process::Command;

use paxoskv_harness::guide::Reader;
use paxoskv_harness::processes::program;
use xtask::run::root;

use crate::support::bounded::bounded;

fn run(subject: &str) {
    let script = root().join(format!("web/tests/workerd/{subject}.test.mjs"));
    let output =
        bounded(Command::new("node").arg(script)).env("PAXOSKV_TEST_PROGRAM", program()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}

#[test]
fn join() {
    run("join");
}

#[test]
fn seat() {
    run("seat");
}

#[test]
fn storage() {
    run("storage");
}

#[test]
fn platform() {
    run("platform");
}

#[test]
fn backup() {
    run("backup");
}

#[test]
fn timers() {
    run("timers");
}

#[test]
fn examples() {
    run("examples");
}

#[test]
fn released() {
    run("released");
}

#[test]
fn eviction() {
    run("eviction");
}

/// Runs in a copy of the examples' directory, with wrangler's calls to the internet turned off.
#[test]
fn tutorial() {
    let mut reader = Reader::open("start/workers");
    reader.prepare(&format!(
        "(to=$PWD; cd '{}' && cp --parents package.json serve.js */worker.js */wrangler.toml \"$to\" &&
          ln -s \"$PWD/node_modules\" \"$to\")
         export WRANGLER_HIDE_BANNER=true WRANGLER_SEND_METRICS=false CLOUDFLARE_CF_FETCH_ENABLED=false
         export npm_config_offline=true npm_config_update_notifier=false
         export PAXOSKV_SESSION_GRACE=8s # the default, which the example shares, instead of that of the tests",
        root().join("web/examples/workers").display()
    ));
    reader.finish().unwrap_or_else(|error| panic!("{error}"));
}
