//! Which seats determine the cluster's quota or fall short of it, and why.

use super::{Store, group, list};
use crate::types::{Capacity, Finding, Limits, Severity};

const TOPIC: &str = "quota";

/// A store is nearly full with less than one part in this many free, as in the packaged alert rules.
const NEARLY_FULL: u64 = 5;

/// So is one with fewer free bytes than this, whatever its quota.
const MIN_FREE: u64 = 4 << 10;

/// A quota is worth a warning once another seat's is this many times as large.
const UNEVEN: u64 = 2;

fn is_nearly_full(quota: u64, used: u64) -> bool {
    quota.saturating_sub(used) < (quota / NEARLY_FULL).max(MIN_FREE)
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
        None => ("disk space, memory or the quota setting", "it has not reported which"),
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

/// `quota` is the cluster's.
pub(super) fn find(seats: &[Store<'_>], used: u64, quota: u64, findings: &mut Vec<Finding>) {
    // A seat that is down counts with its highest quota, which says nothing about the space that it has now.
    let largest = seats.iter().filter(|store| store.is_up).map(|store| store.quota).max().unwrap_or(0);
    let severity_of = |bytes: u64, store: &Store<'_>| {
        if is_nearly_full(bytes, used) {
            Severity::Problem
        } else if is_capped(store) || largest / UNEVEN >= bytes {
            Severity::Warning
        } else {
            Severity::Background
        }
    };
    // The cluster's quota is some seat's current one, or else some seat's highest.
    let current = seats.iter().find(|store| store.quota == quota);
    let decisive = current.or_else(|| seats.iter().find(|store| store.highest == quota));
    let limits = |store: &Store<'_>| {
        let bytes = if current.is_some() { store.quota } else { store.highest };
        bytes == quota || is_nearly_full(store.quota.max(quota), used)
    };
    let severity = decisive.map_or(Severity::Background, |store| severity_of(quota, store));
    let is_short = |store: &Store<'_>| store.quota < quota && severity_of(store.quota, store) > severity;
    for (why, seats) in group(seats, &|store| (limits(store) && !is_short(store)).then(|| describe(store))) {
        let verb = if seats.len() == 1 { "limits" } else { "limit" };
        let text = format!("{} {verb} the store ({used} bytes used) {why}", list(&seats));
        findings.push(Finding::new(TOPIC, severity, Some("StoreFull"), text));
    }
    for store in seats.iter().filter(|store| is_short(store)) {
        let text =
            format!("{} is short of space ({used} bytes used), limited {}", store.seat, describe(store));
        findings.push(Finding::new(TOPIC, severity_of(store.quota, store), None, text));
    }
}

/// A spare's quota applies only once it has a seat, when it is too late for a warning.
pub(super) fn of_spare(spare: &Store<'_>, used: u64) -> Option<Finding> {
    is_nearly_full(spare.quota, used).then(|| {
        let text =
            format!("the node that waits for {} would limit the store {}", spare.seat, describe(spare));
        Finding::new(TOPIC, Severity::Problem, None, text)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Seat;

    #[test]
    fn only_a_seat_that_is_up_makes_quotas_uneven() {
        const GIB: u64 = 1 << 30;
        for (is_up, expected) in [(true, Severity::Warning), (false, Severity::Background)] {
            let stores = [(1, GIB, true), (2, GIB, true), (3, 4 * GIB, is_up)].map(|(seat, quota, is_up)| {
                Store { seat: Seat::new(seat).unwrap(), quota, highest: 4 * GIB, is_up, limits: None }
            });
            let mut findings = Vec::new();
            find(&stores, 0, GIB, &mut findings);
            assert_eq!(findings.iter().map(|finding| finding.severity).collect::<Vec<_>>(), [expected]);
        }
    }
}
