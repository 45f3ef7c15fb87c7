//! What idle tabs cost. The browser harness measures it, so that the benchmarks need not link that.

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use xtask::run::{cargo_command, output};

/// Ten tabs with one entry of the package.
#[derive(Serialize, Deserialize)]
pub(crate) struct IdleTabs {
    pub(crate) import: String,
    pub(crate) messages_per_second: f64,
    /// Each sample, in percent of one core.
    pub(crate) cpu: Vec<f64>,
}

pub(crate) fn idle_tabs() -> Result<Vec<IdleTabs>> {
    let arguments = ["run", "--locked", "--quiet", "--package=paxoskv-browsers", "--", "idle"];
    let printed =
        output(cargo_command().args(arguments)).context("`cargo xtask bench browser idle` failed")?;
    printed.lines().map(|line| Ok(serde_json::from_str(line)?)).collect()
}
