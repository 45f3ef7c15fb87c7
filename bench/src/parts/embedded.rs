//! One application that embeds PaxosKV or hiqlite. It is a workspace of its own, `bench/embedded`, so that no other
//! build compiles hiqlite.

use std::collections::BTreeMap;
use std::process::Stdio;

use anyhow::{Error, Result, ensure};
use serde::{Deserialize, Serialize};
use xtask::run::{cargo, root};

use super::rounds::Rounds;
use crate::servers::tied;

const TARGET: &str = "bench/embedded/target";

/// What the application's driver prints.
#[derive(Serialize, Deserialize)]
pub(crate) struct Embedded {
    /// By crate.
    pub(crate) versions: BTreeMap<String, String>,
    pub(crate) results: Vec<Sampled>,
}

/// One system's turn with one load.
#[derive(Serialize, Deserialize)]
pub(crate) struct Sampled {
    pub(crate) load: String,
    pub(crate) system: String,
    pub(crate) round: usize,
    pub(crate) figures: BTreeMap<String, f64>,
    pub(crate) error: Option<String>,
}

/// Writes, locks, a frozen process and memory.
pub(crate) fn embedded(rounds: Rounds) -> Result<Embedded> {
    compile("--workspace")?;
    drive(&[
        "run",
        "--best-cases",
        &format!("--rounds={}", rounds.count),
        &format!("--seconds={}", rounds.time.as_secs_f64()),
    ])
}

/// The time and the size of a clean build with each library.
pub(crate) fn builds() -> Result<Embedded> {
    compile("--package=embedded-driver")?;
    drive(&["build"])
}

fn compile(packages: &str) -> Result<()> {
    let manifest = "--manifest-path=bench/embedded/Cargo.toml";
    cargo(&["build", "--release", "--locked", manifest, "--target-dir", TARGET, packages]).map_err(Error::msg)
}

fn drive(arguments: &[&str]) -> Result<Embedded> {
    let mut driver = tied(root().join(TARGET).join("release/embedded-driver"));
    let output = driver.args(arguments).current_dir(root()).stderr(Stdio::inherit()).output()?;
    ensure!(output.status.success(), "the driver in bench/embedded failed: {}", output.status);
    Ok(serde_json::from_slice(&output.stdout)?)
}
