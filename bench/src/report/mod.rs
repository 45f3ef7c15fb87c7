//! Tables, plots and the generated pages.
//!
//! | module | content |
//! |---|---|
//! | `page`, `blocks` | the pages, and the pieces that fill their templates |
//! | `published`, `ageing`, `browsers`, `embedded` | tables of these pages |
//! | `contention`, `mutable`, `section` | reports about mutable keys, locks and sessions |
//! | `versions`, `machine` | versions and hardware |
//! | `markdown` | formatting of tables and numbers |
//! | `stall_chart` | the plot |

pub(crate) mod ageing;
mod blocks;
mod browsers;
mod contention;
mod embedded;
mod machine;
mod markdown;
pub(crate) mod mutable;
mod page;
mod published;
mod section;
mod stall_chart;
mod versions;

use std::fs;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use xtask::run::{root, target};

use crate::part::Part;
use crate::parts::Rounds;
use crate::record::{Conditions, Measured, Record};
use blocks::Blocks;
pub(crate) use contention::contention;
use machine::Machine;
pub(crate) use section::Section;

/// Writes the pages and the plot from the saved results.
pub(crate) fn write_page() -> Result<()> {
    for (path, text) in generate()? {
        fs::write(root().join(path), text).with_context(|| format!("cannot write {path}"))?;
        eprintln!("wrote {path}");
    }
    Ok(())
}

/// Each generated file's path and text.
fn generate() -> Result<[(&'static str, String); 3]> {
    let mut parts = Vec::new();
    for part in Part::value_variants() {
        parts.extend(Record::load(*part)?.map(|record| (*part, record.conditions, blocks(&record.measured))));
    }
    let timelines: Vec<_> = parts.iter().flat_map(|(.., blocks)| blocks.timelines.clone()).collect();
    Ok([
        ("docs/benchmarks.md", page::fill(include_str!("page.template"), &parts)),
        ("docs/benchmarks/details.md", page::fill(include_str!("details.template"), &parts)),
        ("docs/benchmarks/stall.svg", stall_chart::svg(&timelines)?),
    ])
}

/// Formats a part's raw results.
pub(crate) fn blocks(measured: &Measured) -> Blocks {
    match measured {
        Measured::Servers(results) => published::servers(results),
        Measured::Listings(results) => published::listings(results),
        Measured::Connected(run) => published::connected(run),
        Measured::Large(run) => published::large(run),
        Measured::Libraries(results) => published::libraries(results),
        Measured::Stall(run) => published::stall(run),
        Measured::Faults(run) => published::faults(run),
        Measured::Regions(run) => published::regions(run),
        Measured::Failover(run) => published::failover(run),
        Measured::Contention(run) => contention::blocks(run),
        Measured::HandOvers(run) => contention::hand_overs(run),
        Measured::Sessions(run) => mutable::sessions(run).block("sessions"),
        Measured::Hiqlite(run) => embedded::loads(run),
        Measured::Builds(run) => embedded::builds(run),
        Measured::Maintenance(impacts) => ageing::maintenance(impacts).block("maintenance"),
        Measured::Clients(churn) => ageing::clients(churn).block("clients"),
        Measured::NewNames(runs) => ageing::new_names(runs),
        Measured::Devices(timings) => browsers::devices(timings),
        Measured::IdleTabs(runs) => browsers::idle_tabs(runs),
        Measured::Failed(error) => Blocks::new([], std::slice::from_ref(error)),
    }
}

/// Prints a section, and fails if its benchmark did. `others` is the share of CPU time that other processes used.
pub(crate) fn print_section(section: &Section, others: f64) -> Result<()> {
    let load = format!("other processes used {:.0} % of the CPU time", 100.0 * others);
    Machine::read(&target())?.facts.iter().chain([&load]).for_each(|fact| println!("* {fact}"));
    println!("\n## {}\n\n{}", section.title, section.body());
    ensure!(section.faults.is_empty(), "{}", section.faults.join("\n"));
    Ok(())
}

/// Adds the conditions to what a part has just measured.
pub(crate) fn record(part: Part, measured: Measured, rounds: Rounds, background_cpu: f64) -> Result<Record> {
    let Machine { facts: machine, day } = Machine::read(&target())?;
    let [seconds, warm_up] =
        [rounds.time, rounds.warm_up].map(|time| part.turn().map(|_| time.as_secs_f64()));
    let options = [part.has_rounds().then_some(rounds.count as f64), seconds, warm_up];
    let (release, software) = (env!("CARGO_PKG_VERSION").to_owned(), versions::versions(&measured));
    let secret = part.has_servers();
    Ok(Record {
        conditions: Conditions { day, release, secret, options, software, machine, background_cpu },
        measured,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn committed_pages_match_the_committed_results() {
        for (path, text) in generate().unwrap() {
            let committed = fs::read_to_string(root().join(path)).unwrap();
            assert!(
                committed == text,
                "{path} is generated: edit its template, and run `cargo xtask bench page`"
            );
        }
    }
}
