//! What was measured, as people read it: tables, plots, and the page that has them.
//!
//! | file | what |
//! |---|---|
//! | `page` | `docs/benchmarks.md` |
//! | `tables` | its tables |
//! | `mutable` | its sections about mutable keys and sessions |
//! | `section` | replaces one section |
//! | `setups` | how each system was set up |
//! | `machine` | the machine |
//! | `markdown` | tables in Markdown, and numbers |
//! | `chart` | plots |

mod chart;
mod machine;
mod markdown;
pub(crate) mod mutable;
mod page;
mod section;
mod setups;
mod tables;

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use xtask::run::{root, target};

use crate::args::{Command, Options};
use crate::plan::Measured;
use machine::Machine;
pub(crate) use section::Section;

/// The directory of the page, relative to the project's root.
const DOCS: &str = "docs";

/// The directory of the plots, relative to the page.
const PLOTS: &str = "benchmarks";

/// Writes what was measured: a run of everything into the project, any other to standard output. Plots are written
/// unless some systems were left out, and the figures of all turns always. `others` is the part of the processors' time
/// that other programs took meanwhile.
pub(crate) fn write(part: &Command, options: &Options, measured: &Measured, others: f64) -> Result<()> {
    let folder = target().join("bench");
    let raw = folder.join("results.jsonl");
    save(&raw, &measured.results.json()?)?;
    eprintln!("the figures of all turns are in {}", raw.display());
    let whole = options.only.is_empty();
    if whole {
        let plots = root().join(DOCS).join(PLOTS);
        fs::create_dir_all(&plots).with_context(|| format!("cannot create {}", plots.display()))?;
        for plot in &measured.plots {
            chart::draw(plot, &plots.join(format!("{}.svg", plot.file)))?;
        }
    }
    let page = page::page(measured, &machine(others)?, whole);
    println!("{page}");
    if *part == Command::All && whole {
        edit_page(|old| {
            let kept: String = mutable::TITLES.iter().filter_map(|title| section::find(old, title)).collect();
            format!("{page}{kept}")
        })?;
    }
    Ok(())
}

/// Prints a section. It also goes on the page, unless the benchmark failed or systems were left out.
pub(crate) fn write_section(section: &Section, options: &Options, others: f64) -> Result<()> {
    let text = section.render(&machine(others)?);
    println!("{text}");
    ensure!(section.faults.is_empty(), "{}", section.faults.join("\n"));
    if options.only.is_empty() {
        edit_page(|old| section::replace(old, section.title, &text))?;
    }
    Ok(())
}

fn machine(others: f64) -> Result<Machine> {
    let mut machine = Machine::read(&target().join("bench"))?;
    machine.facts.push(format!("other processes used {:.0} % of the CPU time", 100.0 * others));
    Ok(machine)
}

fn edit_page(edit: impl FnOnce(&str) -> String) -> Result<()> {
    let path = root().join(DOCS).join("benchmarks.md");
    let old = fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
    save(&path, &edit(&old))?;
    eprintln!("wrote docs/benchmarks.md");
    Ok(())
}

fn save(path: &Path, text: &str) -> Result<()> {
    fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}
