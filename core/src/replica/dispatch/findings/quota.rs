//! Which seats determine the cluster's quota, and why.

use super::{Store, group, list};
use crate::types::{Capacity, Finding, Limits, Severity};

const TOPIC: &str = "quota";

/// A store is nearly full with less than one part in this many free, as in the packaged alert rules.
const NEARLY_FULL: u64 = 5;

/// So is one with fewer free bytes than this, whatever its quota.
const MIN_FREE: u64 = 4 << 10;

/// The smallest quota is worth a warning once another seat's is this many times as large.
const UNEVEN: u64 = 2;

fn is_nearly_full(store: &Store<'_>, used: u64) -> bool {
    store.quota.saturating_sub(used) < (store.quota / NEARLY_FULL).max(MIN_FREE)
}

/// Whether the store has less capacity than its operator has asked for.
fn is_capped(store: &Store<'_>) -> bool {
    store.limits.and_then(|limits| limits.configured_quota).is_some_and(|wanted| wanted > store.quota)
}

/// The store's quota, its cause and the remedy.
fn describe(store: &Store<'_>) -> String {
    let (cause, remedy) = match store.limits {
        _ if !store.is_up => (
            "the quota that it had before it went down",
            "start it with more space or a higher quota, or replace it",
        ),
        None => ("disk space, memory or the quota setting", "an older release does not report which"),
        Some(Limits { capacity: Some(Capacity::Disk { .. }), .. }) => {
            ("disk space", "free space on that disk, or enlarge it")
        }
        Some(Limits { capacity: Some(Capacity::Memory { .. }), .. }) => {
            ("memory", "add memory there, or erase keys")
        }
        Some(Limits { configured_quota: Some(_), .. }) => {
            ("the quota setting", "raise the quota there, or erase keys")
        }
        Some(_) => ("the default quota", "add memory or set a higher quota there, or erase keys"),
    };
    let despite = if is_capped(store) { ", despite a higher quota setting" } else { "" };
    format!("to {} bytes by {cause}{despite}: {remedy}", store.quota)
}

pub(super) fn find(seats: &[Store<'_>], used: u64, findings: &mut Vec<Finding>) {
    let Some(smallest) = seats.iter().min_by_key(|store| store.quota) else { return };
    let is_uneven = seats.iter().any(|store| store.quota / UNEVEN >= smallest.quota);
    let severity = if is_nearly_full(smallest, used) {
        Severity::Problem
    } else if is_uneven || is_capped(smallest) {
        Severity::Warning
    } else {
        Severity::Background
    };
    let limiting = |store: &Store<'_>| {
        (store.quota == smallest.quota || is_nearly_full(store, used)).then(|| describe(store))
    };
    for (why, seats) in group(seats, &limiting) {
        let verb = if seats.len() == 1 { "limits" } else { "limit" };
        let text = format!("{} {verb} the store ({used} bytes used) {why}", list(&seats));
        findings.push(Finding::new(TOPIC, severity, Some("StoreFull"), text));
    }
}

/// A spare's quota applies only once it has a seat, when it is too late for a warning.
pub(super) fn of_spare(spare: &Store<'_>, used: u64) -> Option<Finding> {
    is_nearly_full(spare, used).then(|| {
        let text =
            format!("the node that waits for {} would limit the store {}", spare.seat, describe(spare));
        Finding::new(TOPIC, Severity::Problem, None, text)
    })
}
