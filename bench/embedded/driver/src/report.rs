//! The JSON document that the driver prints.

use std::collections::BTreeMap;

use anyhow::Result;
use serde::Serialize;

use crate::figures::Figures;
use crate::system::System;

#[derive(Serialize)]
pub(crate) struct Report {
    versions: BTreeMap<&'static str, &'static str>,
    results: Vec<Entry>,
}

#[derive(Serialize)]
struct Entry {
    load: &'static str,
    system: System,
    round: usize,
    #[serde(flatten)]
    figures: Figures,
}

impl Report {
    pub(crate) fn new() -> Self {
        let versions =
            ["paxoskv", "hiqlite", "openraft"].into_iter().filter_map(|name| Some((name, version(name)?)));
        Self { versions: versions.collect(), results: Vec::new() }
    }

    /// Records a measurement, and shows it as progress. A failure is a result too.
    pub(crate) fn add(&mut self, load: &'static str, system: System, round: usize, result: Result<Figures>) {
        let figures = result
            .unwrap_or_else(|error| Figures { error: Some(format!("{error:#}")), ..Figures::default() });
        let error = figures.error.as_deref().unwrap_or_default();
        eprintln!("round {round}, {load}, {system:?}: {:.2?} {error}", figures.figures);
        self.results.push(Entry { load, system, round, figures });
    }
}

fn version(name: &str) -> Option<&'static str> {
    let (_, rest) =
        include_str!("../../Cargo.lock").split_once(&format!("name = \"{name}\"\nversion = \""))?;
    rest.split('"').next()
}
