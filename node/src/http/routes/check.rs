//! `/v1/check`: the status with each seat's link and lag, and what `paxoskv check` would find from this node.

use std::cmp::Reverse;
use std::time::Duration;

use axum::extract::State;
use axum::response::{IntoResponse, Json, Response};
use paxoskv_core::{Counters, Health, SeatState, SeatStatus, Severity, Status};
use serde::Serialize;
use tokio::time::timeout;

use crate::http::Served;
use crate::http::access::{Need, Rights};
use crate::http::problem::Problem;
use crate::json::ordered::{self, objects};

/// How long to wait for the status, and then for the reports. An observer has to ask a seat, which may be unreachable.
const TIMEOUT: Duration = Duration::from_secs(2);

/// A larger difference between clocks is a problem, because key expiry depends on them.
const MAX_SKEW: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
enum Level {
    Ok,
    Warning,
    /// `paxoskv check` fails for these.
    Problem,
}

#[derive(Debug, Serialize)]
struct Finding {
    check: String,
    level: Level,
    detail: String,
}

impl Finding {
    fn new(check: &str, level: Level, detail: impl Into<String>) -> Self {
        Self { check: check.to_owned(), level, detail: detail.into() }
    }
}

/// Writes nothing, starts no comparison of the stores, and needs no quorum.
pub(super) async fn check(State(served): State<Served>, rights: Rights) -> Result<Response, Problem> {
    rights.require(Need::Overview)?;
    let cluster = &served.cluster;
    let status = cluster.own_status(TIMEOUT).await?;
    let (usage, releases, health, limits) = futures::join!(
        timeout(TIMEOUT, cluster.usage()),
        cluster.releases().timeout(TIMEOUT).into_future(),
        timeout(TIMEOUT, cluster.health(false)),
        cluster.findings(TIMEOUT),
    );
    // An instance's links and lag are those of its node with the store.
    let counters = cluster.partner().as_ref().unwrap_or(cluster).counters();
    let releases = releases.unwrap_or_default();
    let health = health.ok().and_then(Result::ok);

    let mut findings = vec![of_seats(&status)];
    findings.extend(of_limits(limits.unwrap_or_default()));
    findings.extend(of_clocks(counters.clock_skew));
    let mut report = objects::status_with_usage(&status, usage.ok().and_then(Result::ok));
    if let Some(health) = &health {
        objects::add_health(&mut report, health);
        findings.extend(of_votes(health).chain(of_entries(health, &status)));
    }
    findings.sort_by_key(|finding| Reverse(finding.level));

    let describe = |seat| {
        let mut object = ordered::Json::of(seat);
        object["version"] = ordered::Json::of(&objects::version_of(seat, &releases));
        object["link"] = ordered::Json::of(&link(seat, &counters));
        if let Some(percent) = seat.copied {
            object["copied"] = u64::from(percent).into();
        }
        object
    };
    report["seats"] = ordered::Json::Array(status.seats.iter().map(describe).collect());
    let mut addresses = Vec::new();
    for seat in &status.seats {
        addresses.push(match seat.store {
            Some(store) => cluster.addresses(store).await,
            None => Vec::new(),
        });
    }
    report["addresses"] = ordered::Json::of(&addresses);
    report["missed_decisions"] = counters.missed.into();
    report["findings"] = ordered::Json::of(&findings);
    Ok(Json(report).into_response())
}

/// The kind of this node's link to a seat.
fn link(seat: &SeatStatus, counters: &Counters) -> Option<&'static str> {
    let kinds = [("direct", counters.direct_links), ("relayed", counters.relayed_links)];
    let (kind, _) = kinds.into_iter().find(|(_, seats)| seats.contains(seat.seat))?;
    // The counters can be a second old, and say nothing about spares.
    (seat.state == SeatState::Connected).then_some(kind)
}

fn of_seats(status: &Status) -> Finding {
    let missing = status.seats.iter().filter(|seat| matches!(seat.state, SeatState::Lost | SeatState::Empty));
    let missing: Vec<String> = missing.map(|seat| seat.seat.to_string()).collect();
    let (level, detail) = match (missing.is_empty(), status.quorum) {
        (true, true) => (Level::Ok, format!("all {} are reachable from this node", status.cluster_size)),
        (true, false) => (Level::Problem, "enough seats are up, but they cannot vote; see their logs".into()),
        (false, has_quorum) => {
            let (seats, effect) =
                (missing.join(" and "), if has_quorum { "" } else { ", so there is no quorum" });
            let remedy = "start the missing nodes, or check their logs and the firewall";
            (Level::Problem, format!("this node has no vote from {seats}{effect}; {remedy}"))
        }
    };
    Finding::new("seats", level, detail)
}

/// A seat that has a cluster always reports at least which seats determine the quota.
fn of_limits(reported: Vec<paxoskv_core::Finding>) -> Vec<Finding> {
    if reported.is_empty() {
        return vec![Finding::new("limits", Level::Warning, "not checked, because no seat reported them")];
    }
    let judge = |found: paxoskv_core::Finding| match found.severity {
        Severity::Background => None,
        Severity::Warning => Some(Finding::new(&found.topic, Level::Warning, found.text)),
        _ => Some(Finding::new(&found.topic, Level::Problem, found.text)),
    };
    let mut findings: Vec<Finding> = reported.into_iter().filter_map(judge).collect();
    if findings.is_empty() {
        let detail = "no seat that is up limits the cluster by its disk, memory, settings, links or release";
        findings.push(Finding::new("limits", Level::Ok, detail));
    }
    findings
}

fn of_clocks(skew: Duration) -> Option<Finding> {
    let seconds = skew.as_secs();
    let detail = format!("another seat's clock differs from this one's by {seconds} s; use a time server");
    (skew > MAX_SKEW).then(|| Finding::new("clocks", Level::Problem, detail))
}

fn of_votes(health: &Health) -> impl Iterator<Item = Finding> {
    health.not_voting.iter().map(|seat| {
        let why =
            if *seat == health.seat && health.is_stalled { "its disk is stalled" } else { "see its log" };
        Finding::new("votes", Level::Problem, format!("{seat} cannot vote: {why}"))
    })
}

/// The results of the comparisons that run in the background. A difference stays visible while its seat is down.
fn of_entries(health: &Health, status: &Status) -> Vec<Finding> {
    let differing = health.comparisons.iter().filter(|other| other.differing > 0).map(|other| {
        let detail = format!(
            "{} and {} differ in {} of their keys, because a disk has lost durable writes; `paxoskv check` names them",
            health.seat, other.seat, other.differing
        );
        Finding::new("entries", Level::Problem, detail)
    });
    let mut findings: Vec<Finding> = differing.collect();
    let is_up = |seat| status.seats.iter().any(|other| other.seat == seat && other.is_up());
    let agreeing = health.comparisons.iter().filter(|other| other.is_complete && is_up(other.seat));
    let agreeing: Vec<String> = agreeing.map(|other| other.seat.to_string()).collect();
    if findings.is_empty() && !agreeing.is_empty() {
        let detail = format!("{} has found no difference from {}", health.seat, agreeing.join(" and "));
        findings.push(Finding::new("entries", Level::Ok, detail));
    }
    findings
}
