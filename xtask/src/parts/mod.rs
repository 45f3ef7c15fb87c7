//! `cargo xtask test`: runs the parts of the tests, each to its end, and sums them up.
//!
//! Builds for later parts run in the CPU time that earlier parts leave idle.

mod builds;
mod list;
mod native;
mod previous;
mod slow_tabs;
mod wasm;

use std::sync::OnceLock;
use std::time::Instant;

pub use builds::Build;
use builds::Builds;
use list::{Binaries, PARTS, Part};

use crate::binaries::{self, Binary};
use crate::needs;
use crate::run::{both, took};
use crate::summary::Summary;

/// What to run.
#[derive(clap::Args)]
pub struct Options {
    /// Parts, or groups of them: native, cluster, network, wasm, browser, and with --long, previous [default: all]
    parts: Vec<String>,
    /// Leave out this part or group.
    #[arg(long, value_name = "PART")]
    except: Vec<String>,
    /// Include the long tier.
    #[arg(long)]
    long: bool,
    /// Also run `cargo xtask check`, in the CPU time that the tests leave idle.
    #[arg(long)]
    check: bool,
    /// Use the npm package and the other background builds of an earlier run, even if they are out of date.
    #[arg(long, conflicts_with = "check")]
    reuse_builds: bool,
}

/// Runs the parts that the options select.
///
/// # Errors
///
/// A name is unknown. Failed tests are in the summary.
pub fn test(options: &Options) -> Result<Summary, String> {
    let mut parts = select(&options.parts, options.long)?;
    if !options.except.is_empty() {
        let left_out = select(&options.except, true)?;
        parts.retain(|part| left_out.iter().all(|other| other.name != part.name));
    }
    if options.check {
        parts.insert(0, &list::SOURCES);
        parts.push(&list::LINTS);
    }
    let xtask = std::env::current_exe().map_err(|error| format!("cannot locate xtask: {error}"))?;
    let mut summary = Summary::from_env();
    let ready: OnceLock<Vec<Result<(), String>>> = OnceLock::new();
    let install = || {
        let started = Instant::now();
        let provided = needs::provide(&parts.iter().map(|part| part.needs).collect::<Vec<_>>());
        took("installing tools", started);
        provided
    };
    let builds = Builds::new(&parts.iter().flat_map(|part| part.builds).copied().collect::<Vec<_>>());
    let is_needed = |build| {
        parts.iter().zip(ready.wait()).any(|(part, ready)| ready.is_ok() && part.builds.contains(&build))
    };
    // The previous release needs no tools, so it uses the time that their downloads take.
    let in_background = |build: Build| {
        let is_due = !options.reuse_builds && (build == Build::Previous || is_needed(build));
        if is_due { build.run_in_background(&xtask) } else { Ok(()) }
    };
    std::thread::scope(|scope| {
        let build_and_start = || {
            let binaries = build(&parts);
            builds.start(scope, &in_background);
            binaries
        };
        let (binaries, ready) = both(build_and_start, || ready.get_or_init(install));
        for (part, ready) in parts.iter().zip(ready) {
            summary.run(part.name, ready.clone(), || {
                builds.wait(part.builds)?;
                match &binaries {
                    Ok(binaries) => (part.run)(binaries),
                    Err(_) if part.binaries == Binaries::None => (part.run)(&[]),
                    Err(error) => Err(error.clone()),
                }
            });
        }
    });
    Ok(summary)
}

/// The names of all parts, one per line.
pub fn names() -> String {
    let line = |part: &Part| format!("  {}{}", part.name, if part.long { " (--long)" } else { "" });
    let mut lines: Vec<String> = PARTS.iter().map(line).collect();
    lines.sort();
    lines.join("\n")
}

/// A part of the long tier also runs without `long` if it is named in full.
fn select(wanted: &[String], long: bool) -> Result<Vec<&'static Part>, String> {
    let in_tier = |part: &Part| long || !part.long;
    let matches = |part: &Part, name: &String| {
        part.name == name || (in_tier(part) && part.name.split('/').next() == Some(name.as_str()))
    };
    if let Some(name) = wanted.iter().find(|name| !PARTS.iter().any(|part| matches(part, name))) {
        return Err(format!("there is no part or group {name:?}; the parts are:\n{}", names()));
    }
    let is_wanted = |part: &&Part| {
        if wanted.is_empty() { in_tier(part) } else { wanted.iter().any(|name| matches(part, name)) }
    };
    Ok(PARTS.iter().filter(is_wanted).collect())
}

/// Builds the native test binaries of these parts with one call of Cargo.
fn build(parts: &[&Part]) -> Result<Vec<Binary>, String> {
    let mut tests = Vec::new();
    for part in parts {
        match part.binaries {
            Binaries::None => {}
            // Cargo builds `paxoskv` for the tests of its own package.
            Binaries::Program => tests.push("program"),
            Binaries::One(test) => tests.extend([test, "program"]),
            Binaries::All => return binaries::build_all(),
        }
    }
    tests.sort_unstable();
    tests.dedup();
    let flags: Vec<&str> = tests.into_iter().flat_map(|test| ["--test", test]).collect();
    if flags.is_empty() { Ok(Vec::new()) } else { binaries::build(&flags) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(names: &[&str], long: bool) -> Result<Vec<&'static str>, String> {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        Ok(select(&names, long)?.iter().map(|part| part.name).collect())
    }

    #[test]
    fn the_groups_are_all_parts() {
        let groups = ["native", "cluster", "network", "wasm", "browser"];
        assert_eq!(selected(&groups, false), selected(&[], false));
        assert_eq!(selected(&[&groups[..], &["previous"]].concat(), true), selected(&[], true));
        assert_eq!(selected(&[], true).unwrap().len(), PARTS.len());
    }

    #[test]
    fn a_long_part_runs_only_on_request() {
        let has_webkit = |names, long| selected(names, long).unwrap().contains(&"browser/webkit");
        assert!(!has_webkit(&[], false) && !has_webkit(&["browser"], false));
        assert!(has_webkit(&["browser"], true) && has_webkit(&["browser/webkit"], false));
    }

    #[test]
    fn an_unknown_name_lists_the_parts() {
        let error = selected(&["native", "clust"], false).unwrap_err();
        assert!(error.contains("\"clust\"") && error.contains("cluster/upgrade"), "{error}");
    }
}
