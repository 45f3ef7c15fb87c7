//! The saved results of one part of the page.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use xtask::run::target;

use crate::args::Part;
use crate::load::Timeline;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Record {
    /// Markdown, by the name of its placeholder in the page's template.
    pub(crate) blocks: BTreeMap<String, String>,
    /// Timelines to plot, each with a title of the form "system, frozen server".
    pub(crate) timelines: Vec<(String, Timeline)>,
    /// Failed requests and checks.
    pub(crate) faults: Vec<String>,
    /// Absent if the part failed as a whole.
    pub(crate) conditions: Option<Conditions>,
}

/// How a part was measured. Parts can be repeated singly, so each has its own.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Conditions {
    pub(super) day: String,
    /// The values of `--rounds`, `--seconds` and `--warm-up`.
    pub(super) options: [f64; 3],
    /// The other software that took part, with versions.
    pub(super) software: Vec<String>,
    pub(super) machine: Vec<String>,
    /// The share of CPU time that other processes used, from 0 to 1.
    pub(super) background_cpu: f64,
}

impl Record {
    pub(super) fn new<const N: usize>(blocks: [(&str, String); N], faults: &[String]) -> Self {
        let blocks = blocks.map(|(name, text)| (name.to_owned(), text.trim().to_owned())).into();
        Self { blocks, faults: faults.to_vec(), ..Self::default() }
    }

    pub(crate) fn save(&self, part: Part) -> Result<()> {
        super::save(&path(part), &serde_json::to_string(self)?)
    }

    pub(crate) fn load(part: Part) -> Result<Self> {
        let path = path(part);
        let read = || anyhow::Ok(serde_json::from_slice(&fs::read(&path)?)?);
        read().with_context(|| format!("cannot read {}; measure it with --parts {part}", path.display()))
    }
}

fn path(part: Part) -> PathBuf {
    target().join(format!("bench/{part}.json"))
}
