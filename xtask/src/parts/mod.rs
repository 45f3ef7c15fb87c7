//! `cargo xtask test`: runs the parts of the suite, each to its end, and prints a summary.
//!
//! | module | subject |
//! |---|---|
//! | `part`, `list` | what a part is, and all of them |
//! | [`process`] | running a part, and measuring its CPU time |
//! | [`summary`] | the table of results |
//! | `nextest` | building the native tests, and running those of a tier |
//! | `e2e`, `native`, `node`, `wasm` | what the parts do |
//! | `previous_manual` | the previous release's manual against today's build |
//! | `long_tier` | the long tier's seed |

mod e2e;
mod list;
mod long_tier;
mod native;
mod nextest;
mod node;
mod part;
mod previous_manual;
pub mod process;
pub mod summary;
mod wasm;

use std::sync::OnceLock;
use std::time::Instant;

pub use native::quick;
use part::{Part, Queue};
use summary::{Outcome, Row, Summary};

use crate::run::took;
use crate::tools::needs;

/// What to run.
#[derive(clap::Args, Default)]
pub struct Options {
    /// Parts or groups to run, with the builds that they need [default: those of CI]
    pub parts: Vec<String>,
    /// Leave out this part or group. `--except build` uses the builds of an earlier run, even if they are out of date.
    #[arg(long, value_name = "PART")]
    pub except: Vec<String>,
    /// Add the group `long`.
    #[arg(long)]
    pub long: bool,
}

/// Runs the parts that the options select.
///
/// # Errors
///
/// The options are invalid. Failed tests are in the summary.
pub fn test(options: &Options) -> Result<Summary, String> {
    let is_ci = std::env::var("CI").is_ok_and(|ci| ci.eq_ignore_ascii_case("true") || ci == "1");
    let (all, started) = (list::all(), Instant::now());
    let mut parts = with_builds(&all, &select(&all, options)?);
    parts.retain(|part| !options.except.iter().any(|name| part.is_in(name)));

    let seed = parts.iter().any(|part| part.is_in("long")).then(long_tier::seed).transpose()?;
    let runner = process::Runner::new(seed)?;
    let ready = OnceLock::new();
    let rows = std::thread::scope(|scope| {
        scope.spawn(|| {
            ready.get_or_init(|| {
                needs::provide(&parts.iter().map(|part| &part.needs[..]).collect::<Vec<_>>())
            });
            took("installing tools", started);
        });
        run_queues(&parts, |at, part| {
            if !part.needs.is_empty()
                && let Err(missing) = &ready.wait()[at]
            {
                return Row::not_run(part.name, Outcome::lacking(missing, is_ci));
            }
            println!("\n=== {} starts at {} s", part.name, started.elapsed().as_secs());
            runner.run(part)
        })
    });
    Ok(Summary { rows, time: started.elapsed(), seed })
}

/// The names of all parts, one per line.
pub fn names() -> String {
    let mut lines: Vec<String> = list::all().iter().map(|part| format!("  {}", part.name)).collect();
    lines.sort();
    lines.join("\n")
}

fn select<'a>(all: &'a [Part], options: &Options) -> Result<Vec<&'a Part>, String> {
    let mut given = options.parts.iter().chain(&options.except);
    if let Some(name) = given.find(|name| !all.iter().any(|part| part.is_in(name))) {
        return Err(format!("there is no part or group {name:?}; the parts are:\n{}", names()));
    }
    let is_wanted = |part: &&Part| {
        let is_in = |names: &[String]| names.iter().any(|name| part.is_in(name));
        let is_in_ci = !["build", "compare", "long"].iter().any(|group| part.is_in(group));
        let is_implied = (is_in_ci && options.parts.is_empty()) || (options.long && part.is_in("long"));
        (is_implied || is_in(&options.parts)) && !is_in(&options.except)
    };
    Ok(all.iter().filter(is_wanted).collect())
}

/// These parts and all builds that they need, in the order of the list.
fn with_builds<'a>(all: &'a [Part], wanted: &[&Part]) -> Vec<&'a Part> {
    let mut names: Vec<&str> = wanted.iter().map(|part| part.name).collect();
    for part in all.iter().rev() {
        if names.contains(&part.name) {
            names.extend(&part.after);
        }
    }
    all.iter().filter(|part| names.contains(&part.name)).collect()
}

fn position(parts: &[&Part], name: &str) -> Option<usize> {
    parts.iter().position(|part| part.name == name)
}

/// Calls `run` with each part and its index, once its builds have passed. A failure stops only the parts that depend
/// on it.
fn run_queues(parts: &[&Part], run: impl Fn(usize, &Part) -> Row + Sync) -> Vec<Row> {
    let rows: Vec<OnceLock<Row>> = parts.iter().map(|_| OnceLock::new()).collect();
    let work = |queue| {
        for (at, part) in parts.iter().enumerate().filter(|(_, part)| part.queue == queue) {
            let mut builds = part.after.iter().filter_map(|name| Some(rows[position(parts, name)?].wait()));
            let row = match builds.find(|build| build.outcome != Outcome::Passed) {
                Some(build) => Row::not_run(part.name, Outcome::Skipped(format!("needs {}", build.name))),
                None => run(at, part),
            };
            println!("=== {}", rows[at].get_or_init(|| row));
        }
    };
    std::thread::scope(|scope| {
        for queue in [Queue::Tests, Queue::Waiting, Queue::Packages, Queue::Builds] {
            scope.spawn(move || work(queue));
        }
    });
    rows.into_iter().filter_map(OnceLock::into_inner).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(names: &[&str], long: bool) -> Result<Vec<&'static str>, String> {
        let (all, parts) = (list::all(), names.iter().map(|name| (*name).to_owned()).collect());
        let wanted = select(&all, &Options { parts, long, ..Options::default() })?;
        Ok(with_builds(&all, &wanted).iter().map(|part| part.name).collect())
    }

    #[test]
    fn the_long_tier_runs_only_on_request() {
        let has_webkit = |names, long| selected(names, long).unwrap().contains(&"long/webkit");
        assert!(!has_webkit(&[], false) && !has_webkit(&["npm"], false));
        assert!(has_webkit(&["long"], false) && has_webkit(&["long/webkit"], false));
        let mut left_out = list::all();
        left_out.retain(|part| !selected(&[], true).unwrap().contains(&part.name));
        assert!(left_out.iter().all(|part| part.is_in("compare")));
    }

    #[test]
    fn a_part_brings_its_builds() {
        assert_eq!(
            selected(&["npm/types"], false).unwrap(),
            ["build/package", "build/examples", "npm/types"]
        );
    }

    #[test]
    fn an_unknown_name_lists_the_parts() {
        let error = selected(&["native", "clust"], false).unwrap_err();
        assert!(error.contains("\"clust\"") && error.contains("e2e/cluster"), "{error}");
    }

    /// Otherwise a queue could wait for ever.
    #[test]
    fn builds_precede_their_users() {
        let mut earlier = Vec::new();
        for part in list::all() {
            assert!(!earlier.contains(&part.name), "{} is listed twice", part.name);
            assert!(part.after.iter().all(|build| earlier.contains(build)), "{}", part.name);
            earlier.push(part.name);
        }
    }

    #[test]
    fn a_failed_build_stops_only_its_users() {
        let parts = [
            Part::new("build/a", || Err("it broke".into())).queue(Queue::Builds),
            Part::new("test/a", || Ok(())).after(&["build/a"]),
            Part::new("test/b", || Ok(())),
        ];
        let rows = run_queues(&parts.each_ref(), |_, part| {
            Row::not_run(part.name, (part.run)().map_or_else(Outcome::Failed, |()| Outcome::Passed))
        });
        let outcomes: Vec<Outcome> = rows.into_iter().map(|row| row.outcome).collect();
        let skipped = Outcome::Skipped("needs build/a".into());
        assert_eq!(outcomes, [Outcome::Failed("it broke".into()), skipped, Outcome::Passed]);
    }
}
