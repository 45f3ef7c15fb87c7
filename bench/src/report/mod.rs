//! Tables, plots and the generated page.
//!
//! | module | content |
//! |---|---|
//! | `page`, `published`, `record` | `docs/benchmarks.md`, its tables, and the saved results behind them |
//! | `ageing`, `devices` | the sections of that page that are published on their own |
//! | `contention`, `mutable`, `section` | reports about mutable keys, locks and sessions |
//! | `versions`, `machine` | versions and hardware |
//! | `markdown` | formatting of tables and numbers |
//! | `stall_chart` | the plot |

pub(crate) mod ageing;
mod contention;
mod devices;
mod machine;
mod markdown;
pub(crate) mod mutable;
mod page;
pub(crate) mod published;
mod record;
mod section;
mod stall_chart;
mod versions;

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use xtask::run::{command, output, root, target};
use xtask::tools::{CHROMIUM, FIREFOX};

use crate::args::Part;
use crate::parts::{Rounds, Timing};
pub(crate) use contention::contention;
use machine::Machine;
use record::Conditions;
pub(crate) use record::Record;
pub(crate) use section::Section;

const PAGE: &str = "docs/benchmarks.md";

/// Generates the page and its plot from the saved results. Sections that are published on their own stay.
pub(crate) fn write_page() -> Result<()> {
    let records = Part::value_variants().iter().map(|part| Ok((*part, Record::load(*part)?)));
    let records = records.collect::<Result<Vec<_>>>()?;
    let old = read_page()?;
    let separate = page::place(&old, ageing::MAINTENANCE)?.start..page::place(&old, devices::TITLE)?.end;
    save(&root().join(PAGE), &page::page(&records, &old[separate]))?;
    let timelines: Vec<_> = records.into_iter().flat_map(|(_, record)| record.timelines).collect();
    save(&root().join("docs/benchmarks/stall.svg"), &stall_chart::svg(&timelines)?)
}

/// Prints the section about devices, and replaces it in the page. `relay` describes the relay's build.
pub(crate) fn write_devices(timings: &[Timing], relay: &str, rounds: usize) -> Result<()> {
    let versions = [CHROMIUM, FIREFOX].map(|browser| {
        let printed = output(command(browser.program).arg("--version")).unwrap_or_default();
        printed.split(" built on ").next().unwrap_or_default().trim().to_owned()
    });
    let (arguments, software) =
        (format!("devices --rounds={rounds}"), format!("{}, {relay}", versions.join(", ")));
    let provenance = Machine::read(&std::env::temp_dir())?.provenance(&arguments, &software);
    let section = devices::section(timings, &provenance);
    println!("{section}");
    save(&root().join(PAGE), &page::replace(&read_page()?, devices::TITLE, &section)?)
}

/// Replaces a section in the page, including what it has missed.
pub(crate) fn write_section(section: &Section, others: f64) -> Result<()> {
    let mut text = format!("## {}\n\n{}", section.title, section.body());
    section.faults.iter().for_each(|fault| text += &format!("\n**Missed:** {fault}.\n"));
    text += conditions(others)?.trim_end();
    save(&root().join(PAGE), &page::replace(&read_page()?, section.title, &text)?)
}

fn read_page() -> Result<String> {
    fs::read_to_string(root().join(PAGE)).with_context(|| format!("cannot read {PAGE}"))
}

/// Prints a section, and fails if its benchmark did.
pub(crate) fn print_section(section: &Section, others: f64) -> Result<()> {
    println!("{}\n## {}\n\n{}", conditions(others)?, section.title, section.body());
    ensure!(section.faults.is_empty(), "{}", section.faults.join("\n"));
    Ok(())
}

/// The conditions of a part that has just been measured.
pub(crate) fn part_conditions(part: Part, rounds: Rounds, background_cpu: f64) -> Result<Conditions> {
    let Machine { facts: machine, day } = Machine::read(&target())?;
    let options = [rounds.count as f64, rounds.time.as_secs_f64(), rounds.warm_up.as_secs_f64()];
    Ok(Conditions { day, options, software: versions::versions(part), machine, background_cpu })
}

fn conditions(others: f64) -> Result<String> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let load = format!("other processes used {:.0} % of the CPU time", 100.0 * others);
    Ok(Machine::read(&target())?.provenance(&arguments.join(" "), &load))
}

fn save(path: &Path, text: &str) -> Result<()> {
    let written = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(path, text));
    written.with_context(|| format!("cannot write {}", path.display()))?;
    eprintln!("wrote {}", path.display());
    Ok(())
}
