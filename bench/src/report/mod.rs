//! What was measured, as people read it: tables, plots, and the page that has them.
//!
//! | file | what |
//! |---|---|
//! | `page` | `docs/benchmarks.md` |
//! | `tables` | its tables |
//! | `setups` | how each system was set up |
//! | `machine` | the machine |
//! | `markdown` | tables in Markdown, and numbers |
//! | `chart` | plots |

mod chart;
mod machine;
mod markdown;
mod page;
mod setups;
mod tables;

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use xtask::run::{root, target};

use crate::args::{Command, Options};
use crate::plan::Measured;
use machine::Machine;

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
    let mut machine = Machine::read(&folder)?;
    machine.facts.push(format!("other processes used {:.0} % of the CPU time", 100.0 * others));
    let page = page::page(measured, &machine, whole);
    if *part == Command::All && whole {
        save(&root().join(DOCS).join("benchmarks.md"), &page)?;
        eprintln!("wrote docs/benchmarks.md");
    }
    println!("{page}");
    Ok(())
}

fn save(path: &Path, text: &str) -> Result<()> {
    fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}
