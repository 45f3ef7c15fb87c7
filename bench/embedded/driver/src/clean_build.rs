//! The cost of a clean release build of one application.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use tempfile::TempDir;

use crate::figures::Figures;

/// The application's own crates: its binary and `embedded-app`.
const OWN_CRATES: usize = 2;

/// A line of Cargo's output.
#[derive(Deserialize)]
struct Message {
    package_id: Option<String>,
}

/// Builds the package alone, so that it gets none of the other's features. Downloading is not timed.
pub(crate) fn measure(package: &str) -> Result<Figures> {
    let target = TempDir::with_prefix_in("build-", std::env::current_exe()?.with_file_name(""))?;
    cargo(&["fetch", "--locked"], target.path())?;
    let clock = Instant::now();
    let output =
        cargo(&["build", "--release", "--frozen", "--message-format=json", "-p", package], target.path())?;
    let seconds = clock.elapsed().as_secs_f64();

    let messages = output.lines().map(serde_json::from_str).collect::<Result<Vec<Message>, _>>()?;
    let crates: BTreeSet<_> = messages.into_iter().filter_map(|message| message.package_id).collect();
    let bytes = target.path().join("release").join(package).metadata()?.len();
    let mut figures = Figures::default();
    figures.add("seconds", seconds);
    figures.add("crates", crates.len().saturating_sub(OWN_CRATES) as f64);
    figures.add("stripped_bytes", bytes as f64);
    Ok(figures)
}

fn cargo(arguments: &[&str], target: &Path) -> Result<String> {
    let output = Command::new("cargo")
        .args(arguments)
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .env("CARGO_TARGET_DIR", target)
        // A compiler cache would make the build less than clean.
        .env("RUSTC_WRAPPER", "")
        .env_remove("CARGO_INCREMENTAL")
        .stderr(Stdio::inherit())
        .output()
        .context("cannot run cargo")?;
    ensure!(output.status.success(), "`cargo {}` failed", arguments.join(" "));
    Ok(String::from_utf8(output.stdout)?)
}
