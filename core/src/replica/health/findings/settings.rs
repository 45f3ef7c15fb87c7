//! The settings with which one seat can limit the others, or their clients.

use super::{Store, group, list};
use crate::settings::{Settings, millis};
use crate::types::{Finding, Severity};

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

/// The order is part of the protocol, so only append.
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
        effect: "a seat drops links that carry larger values, and cannot catch up",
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
        effect: "every lock holder adopts the shortest until it restarts",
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
    COMPARED.iter().map(|setting| (setting.value)(settings)).collect()
}

pub(super) fn find(seats: &[Store<'_>], findings: &mut Vec<Finding>) {
    for (index, &Compared { name, unit, severity, causes, effect, .. }) in COMPARED.iter().enumerate() {
        let groups = group(seats, &|store| match *store.limits?.settings.get(index)? {
            OFF => Some("off".into()),
            value => Some(format!("{value}{unit}")),
        });
        if groups.len() > 1 {
            let mut text = format!("{name} is ");
            for (value, seats) in groups {
                text += &format!("{value} at {}, ", list(&seats));
            }
            text += &format!("and {effect}: use one value on all seats");
            findings.push(Finding::new("settings", severity, causes, text));
        }
    }
}
