//! The raw results of each part of the page, which are committed in `bench/results`.

use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use xtask::run::root;

use crate::load::Timeline;
use crate::part::Part;
use crate::parts::{
    Churn, Contention, Embedded, Failovers, IdleTabs, Impact, Large, Regions, Rows, Sessions, Timing, Upkeep,
};
use crate::results::Results;

#[derive(Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) conditions: Conditions,
    pub(crate) measured: Measured,
}

/// The figures of every round of one part.
#[derive(Serialize, Deserialize)]
pub(crate) enum Measured {
    Servers(Results),
    Listings(Results),
    Connected(Rows<Upkeep>),
    Large(Large),
    Libraries(Results),
    Stall(Rows<Timeline>),
    Faults(Rows<Vec<Timeline>>),
    Regions(Regions),
    Failover(Failovers),
    Contention(Contention),
    HandOvers(Contention),
    Sessions(Sessions),
    Hiqlite(Embedded),
    Builds(Embedded),
    Maintenance(Vec<Impact>),
    Clients(Churn),
    NewNames(Vec<Churn>),
    Devices(Vec<Timing>),
    IdleTabs(Vec<IdleTabs>),
    /// The part failed as a whole, with this error.
    Failed(String),
}

/// How a part was measured. Parts can be repeated singly, so each has its own.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Conditions {
    pub(crate) day: String,
    /// The version of PaxosKV.
    pub(crate) release: String,
    /// Whether its servers had a secret, apart from a row that says otherwise.
    #[serde(default)]
    pub(crate) secret: bool,
    /// The values of `--rounds`, `--seconds` and `--warm-up`, where they apply.
    pub(crate) options: [Option<f64>; 3],
    /// The other software that took part, with versions.
    pub(crate) software: Vec<String>,
    pub(crate) machine: Vec<String>,
    /// The share of CPU time that other processes used, from 0 to 1.
    pub(crate) background_cpu: f64,
}

impl Record {
    pub(crate) fn save(&self, part: Part) -> Result<()> {
        let (path, mut json) = (path(part), serde_json::to_value(self)?);
        round_floats(&mut json);
        fs::write(&path, format!("{json}\n")).with_context(|| format!("cannot write {}", path.display()))
    }

    /// Returns `None` if the part has not been measured.
    pub(crate) fn load(part: Part) -> Result<Option<Self>> {
        let path = path(part);
        let read = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.map_err(anyhow::Error::from).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)),
        };
        read.map(Some)
            .with_context(|| format!("cannot read {}; measure it with --parts {part}", path.display()))
    }
}

/// Keeps four decimal places, which halves the files.
fn round_floats(json: &mut Value) {
    match json {
        Value::Array(items) => items.iter_mut().for_each(round_floats),
        Value::Object(fields) => fields.values_mut().for_each(round_floats),
        Value::Number(number) if number.is_f64() => {
            *json = number.as_f64().map(|x| (x * 1e4).round() / 1e4).into();
        }
        _ => {}
    }
}

fn path(part: Part) -> PathBuf {
    root().join(format!("bench/results/{part}.json"))
}
