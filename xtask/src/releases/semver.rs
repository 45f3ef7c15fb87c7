//! Compares the API of the published crates with that of the previous release, using cargo-semver-checks.
//!
//! On its own, that tool would compile the dependencies twice for each crate, so it gets rustdoc's output from here.
//! That lacks the Cargo features, which `node/tests/frozen` checks.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value as Json, json};

use crate::files::{failed, read, write};
use crate::history::{self, PREVIOUS};
use crate::published::PUBLIC;
use crate::run::{cargo_command, command, root, run, run_all, target};
use crate::rust_tabs::EXCLUDED;
use crate::tools::SEMVER_CHECKS;
use crate::tools::setup::WASM;

/// The crates whose API is compared for one target.
struct Platform {
    /// The target triple, unless it is the host's.
    triple: Option<&'static str>,
    crates: &'static [&'static str],
    /// The arguments with which Cargo documents at least those crates.
    selection: &'static [&'static str],
}

const PLATFORMS: [Platform; 2] = [
    // With an example, dependencies have the same features as for clippy.
    Platform {
        triple: None,
        crates: &PUBLIC,
        selection: &["--workspace", "--example=echo", EXCLUDED[0], EXCLUDED[1]],
    },
    Platform {
        triple: Some(WASM),
        crates: &["paxoskv-web", "paxoskv-transport-webrtc", "paxoskv-transport-ws"],
        selection: &[
            "--package=paxoskv-web",
            "--package=paxoskv-transport-webrtc",
            "--package=paxoskv-transport-ws",
            "--features=paxoskv-web/library",
        ],
    },
];

/// The enums in these directories gain variants with the protocol: see `docs/operations/upgrades.md`.
const GROWING: [&str; 2] = ["core/src/wire/", "core/src/paxos/"];

/// The items in this directory are public only with the feature `broken-rules`, for tests.
const FOR_TESTS: &str = "core/src/rules/";

/// Fails if a change would need a new major version.
pub(crate) fn check() -> Result<(), String> {
    let (baseline, current) = (history::folder().join(PREVIOUS).join("api"), target().join("api"));
    let mut comparisons = Vec::new();
    for platform in &PLATFORMS {
        if !platform.crates.iter().all(|name| platform.file(&baseline, name).exists()) {
            let source = history::check_out(PREVIOUS)?;
            history::remove_cargo_configuration(&source);
            platform.document(&source, &baseline)?;
        }
        platform.document(root(), &current)?;
        for name in platform.crates {
            let mut compare = command(SEMVER_CHECKS.need()?);
            compare.args(["semver-checks", "--release-type=minor"]);
            compare.arg("--baseline-rustdoc").arg(platform.file(&baseline, name));
            compare.arg("--current-rustdoc").arg(platform.file(&current, name));
            comparisons.push(compare);
        }
    }
    run_all(comparisons, std::thread::available_parallelism().map_or(1, usize::from))
}

impl Platform {
    fn file(&self, directory: &Path, name: &str) -> PathBuf {
        directory.join(self.triple.unwrap_or("native")).join(file_name(name))
    }

    /// Writes the API of the crates in `source` to `directory`.
    fn document(&self, source: &Path, directory: &Path) -> Result<(), String> {
        // Cargo skips a crate whose HTML is current.
        let output = target().join(self.triple.unwrap_or_default()).join("doc");
        if output.exists() {
            fs::remove_dir_all(&output).map_err(failed(&output))?;
        }
        run(cargo_command()
            .args(["doc", "--no-deps", "--lib", "--document-private-items"])
            .args(self.selection)
            .args(self.triple.iter().flat_map(|triple| ["--target", triple]))
            .arg("--target-dir")
            .arg(target())
            .env("RUSTDOC", root().join(".ci/rustdoc-json"))
            .env("RUSTDOCFLAGS", "--cap-lints=allow")
            .current_dir(source))?;
        self.crates.iter().try_for_each(|name| {
            let text = read(&output.join(file_name(name)))?;
            let mut api: Json =
                serde_json::from_str(&text).map_err(|error| format!("the API of {name}: {error}"))?;
            let items = api["index"].as_object_mut().ok_or("rustdoc's output has no index")?;
            items.values_mut().for_each(mark_exemption);
            write(&self.file(directory, name), api.to_string())
        })
    }
}

fn file_name(name: &str) -> String {
    format!("{}.json", name.replace('-', "_"))
}

/// Adds the attribute that states what is not promised of an item. In the source, it would break released programs.
fn mark_exemption(item: &mut Json) {
    let file = item["span"]["filename"].as_str().unwrap_or_default();
    let attribute = if file.starts_with(FOR_TESTS) {
        json!({ "other": "#[doc(hidden)]" })
    } else if item["inner"].get("enum").is_some()
        && GROWING.iter().any(|directory| file.starts_with(directory))
    {
        json!("non_exhaustive")
    } else {
        return;
    };
    if let Some(attributes) = item["attrs"].as_array_mut() {
        attributes.push(attribute);
    }
}
