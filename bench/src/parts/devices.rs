//! Browsers in network namespaces that form a room over WebRTC.
//!
//! The scenario is a browser test, which records its times. Running it here shares the tests' lab without linking their
//! build of the core, whose safety rules can be switched off.

use std::path::Path;

use anyhow::{Error, Result, ensure};
use serde::{Deserialize, Serialize};
use xtask::run::{cargo_command, run};

const SCENARIO: &str = "devices::timings::";

/// One time from one round.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Timing {
    pub(crate) name: String,
    pub(crate) is_relayed: bool,
    pub(crate) ms: f64,
}

/// The timings in the order of their rounds, with `program` as the relay.
pub(crate) fn devices(program: &Path, rounds: usize) -> Result<Vec<Timing>> {
    let file = tempfile::NamedTempFile::new()?;
    run(cargo_command()
        .args(["test", "--locked", "--workspace", "--test", "npm", SCENARIO])
        .env("PAXOSKV_TEST_PROGRAM", program)
        .env("PAXOSKV_TEST_ROUNDS", rounds.to_string())
        .env("PAXOSKV_TEST_TIMINGS", file.path()))
    .map_err(Error::msg)?;
    let text = std::fs::read_to_string(file.path())?;
    ensure!(!text.is_empty(), "no test matches {SCENARIO}");
    Ok(serde_json::from_str(&text)?)
}
