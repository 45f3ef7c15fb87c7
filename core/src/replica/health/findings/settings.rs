//! The settings with which one seat can limit the others or their clients, and the release that they come with.

use std::time::Duration;

use super::{Store, group, list};
use crate::settings::{DAY, Settings, millis};
use crate::types::{Finding, Limits, Release, Severity};

/// How a setting that is switched off is announced.
const OFF: u64 = u64::MAX;

struct Compared {
    name: &'static str,
    unit: &'static str,
    value: fn(&Settings) -> u64,
    severity: Severity,
    /// The code of the errors that a difference can cause.
    causes: Option<&'static str>,
    effect: &'static str,
}

/// The order is part of the protocol. The release follows them, so a further setting has to go after that.
const COMPARED: &[Compared] = &[
    Compared {
        name: "max_key",
        unit: " bytes",
        value: |settings| settings.max_key as u64,
        severity: Severity::Problem,
        causes: Some("TooLarge"),
        effect: "a seat refuses larger keys",
    },
    Compared {
        name: "max_value",
        unit: " bytes",
        value: |settings| settings.max_value as u64,
        severity: Severity::Problem,
        causes: Some("TooLarge"),
        effect: "a seat refuses larger values",
    },
    Compared {
        name: "max_frame",
        unit: " bytes",
        value: |settings| settings.max_frame as u64,
        severity: Severity::Problem,
        causes: Some("Timeout"),
        effect: "a seat refuses larger requests, and one that runs 0.1.1 drops links that carry larger values",
    },
    Compared {
        name: "max_requests",
        unit: "",
        value: |settings| settings.max_requests as u64,
        severity: Severity::Warning,
        causes: None,
        effect: "a seat refuses further requests",
    },
    Compared {
        name: "max_links",
        unit: "",
        value: |settings| settings.max_links as u64,
        severity: Severity::Warning,
        causes: None,
        effect: "a seat refuses further clients; a low open-file limit lowers it",
    },
    Compared {
        name: "peer_timeout",
        unit: " ms",
        value: |settings| millis(settings.peer_timeout),
        severity: Severity::Warning,
        causes: None,
        effect: "the shortest closes links after a pause",
    },
    Compared {
        name: "session_grace",
        unit: " ms",
        value: |settings| millis(settings.session_grace),
        severity: Severity::Problem,
        causes: Some("LeaseEnded"),
        effect: "the shortest makes locks without a TTL easier to lose",
    },
    Compared {
        name: "suspend_after",
        unit: " ms",
        value: |settings| millis(settings.suspend_after),
        severity: Severity::Problem,
        causes: Some("LeaseEnded"),
        effect: "every lock holder adopts the shortest",
    },
    Compared {
        name: "auto_replace",
        unit: " ms",
        value: |settings| settings.auto_replace.map_or(OFF, millis),
        severity: Severity::Warning,
        causes: None,
        effect: "an absent seat may be replaced early, or not at all",
    },
    Compared {
        name: "keep_names",
        unit: "",
        value: |settings| settings.keep_names as u64,
        severity: Severity::Warning,
        causes: None,
        effect: "the lowest can start compactions, which pause all writes",
    },
    Compared {
        name: "keep_names_for",
        unit: " ms",
        value: |settings| millis(settings.keep_names_for),
        severity: Severity::Warning,
        causes: None,
        effect: "a swap that is retried after the shortest can have an unknown outcome",
    },
];

pub(crate) fn values(settings: &Settings) -> Vec<u64> {
    COMPARED.iter().map(|setting| (setting.value)(settings)).chain([Release::OWN.0]).collect()
}

/// The settings of another store that this node acts on.
#[derive(Clone, Copy)]
pub(in crate::replica::health) struct Announced {
    pub(in crate::replica::health) max_key: usize,
    pub(in crate::replica::health) max_value: usize,
    pub(in crate::replica::health) max_frame: usize,
    pub(in crate::replica::health) session_grace: Duration,
    pub(in crate::replica::health) suspend_after: Duration,
}

impl Announced {
    pub(in crate::replica::health) fn read(limits: &Limits) -> Option<Self> {
        let value = |name| limits.settings.get(COMPARED.iter().position(|setting| setting.name == name)?);
        let size = |name| value(name).map(|bytes| usize::try_from(*bytes).unwrap_or(usize::MAX));
        let time = |name| value(name).map(|time| Duration::from_millis(*time).min(DAY));
        Some(Self {
            max_key: size("max_key")?,
            max_value: size("max_value")?,
            max_frame: size("max_frame")?,
            session_grace: time("session_grace")?,
            suspend_after: time("suspend_after")?,
        })
    }
}

pub(in crate::replica::health) fn release(limits: &Limits) -> Option<Release> {
    limits.settings.get(COMPARED.len()).copied().map(Release)
}

pub(super) fn find(seats: &[Store<'_>], findings: &mut Vec<Finding>) {
    for (index, &Compared { name, unit, severity, causes, effect, .. }) in COMPARED.iter().enumerate() {
        let difference = difference(seats, &|store| match *store.limits?.settings.get(index)? {
            OFF => Some("off".into()),
            value => Some(format!("{value}{unit}")),
        });
        if let Some(values) = difference {
            let text = format!("{name} is {values}and {effect}: use one value on all seats");
            findings.push(Finding::new("settings", severity, causes, text));
        }
    }
    if let Some(values) = difference(seats, &|store| Some(release(store.limits?)?.to_string())) {
        let text = format!("the release is {values}so the cluster is mixed: upgrade all seats");
        findings.push(Finding::new("releases", Severity::Warning, None, text));
    }
}

/// Lists the values with their seats, unless all are equal.
fn difference(seats: &[Store<'_>], describe: &dyn Fn(&Store<'_>) -> Option<String>) -> Option<String> {
    let (groups, mut text) = (group(seats, describe), String::new());
    for (value, seats) in &groups {
        text += &format!("{value} at {}, ", list(seats));
    }
    (groups.len() > 1).then_some(text)
}
