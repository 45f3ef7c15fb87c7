//! What an instance waits for, and its warnings. Each text says what to do.

use std::time::Duration;

use super::report::Details;
use super::survey::Survey;
use crate::codec::Quoted;
use crate::types::{ClusterId, SeatState, Status};

const RECOVER: &str = "run `paxoskv recover`, or call `recover` in Rust or Node";

pub(super) const CREATION: &str = "the first seats to create the cluster; if this lasts, see their logs";
pub(super) const NO_ADDRESS: &str =
    "this instance can bind none of these addresses, so set `listen` if one leads to it";
pub(super) const STORE: &str =
    "its store to catch up; if this lasts, check that the seats can reach it, and that its disk has space";
pub(super) const OBSERVER: &str = "its own links to a quorum; if this lasts, check the seats' link limits";
pub(super) const REPORTS: &str = "the reports of its peers, which take a few seconds at most";
pub(super) const ROSTER: &str = "the seats to finish a change of the roster; if this lasts, see their logs";
pub(super) const GROWTH: &str = "the cluster to grow onto its spares; if this lasts, see their logs";

pub(super) const RESTORED: &str = "this instance has restored the cluster from its backup";
pub(super) const NOT_RESTORED: &str = "the cluster exists, so this instance joins it and does not restore its backup: \
    remove `restoreFrom`, or stop all instances and start them with empty directories";

pub(super) fn addresses(why: &str) -> String {
    format!(
        "the addresses of its peers ({why}); check the name in `peers`, and that DNS also lists instances that are \
         not ready"
    )
}

pub(super) fn peers(missing: &str) -> String {
    format!("{missing}; a new cluster needs every listed instance, with the same settings and secret")
}

pub(super) fn more_instances(size: u32, found: usize, peers: &[String]) -> String {
    format!(
        "{size} instances, but the peers lead to {found}: {}; start more, check that DNS also lists those that are not \
         ready, or lower the cluster size",
        peers.join(",")
    )
}

pub(super) fn earlier_attempt(what: &str) -> String {
    format!("{what}; to create an empty cluster, delete this instance's data directory, or {RECOVER}")
}

pub(super) fn existing_cluster(peers: &[String]) -> String {
    format!(
        "an existing cluster at {}, because it may not bootstrap one; check that the data directories are mounted, or \
         start once without that option to create an empty cluster",
        peers.join(",")
    )
}

pub(super) fn link(peers: &[String], lookup_failure: Option<&str>) -> String {
    match lookup_failure {
        Some(why) => addresses(why),
        None => format!(
            "a link to a seat, by way of {}; start the seats or check the network, and if their directories are gone \
             for good, {RECOVER}",
            peers.join(",")
        ),
    }
}

pub(super) fn seats(missing: &str, status: &Status, replace_after: Duration) -> String {
    if status.up() >= status.needed() {
        format!("{missing}; restart its instance, or start another, which takes over after {replace_after:?}")
    } else {
        format!(
            "{missing}; there is no quorum, so restart or reconnect their instances, and if their directories are \
             gone for good, {RECOVER}"
        )
    }
}

pub(super) fn votes() -> String {
    format!(
        "a quorum that can vote; see the seats' logs for a stalled disk or an unfinished transfer, and if a store that \
         they need is gone for good, {RECOVER}"
    )
}

pub(super) fn refused(why: &str) -> String {
    format!("the seats to accept its store ({why}); check that all instances have the same settings")
}

pub(super) fn recovery() -> String {
    format!("a recovery, which has stopped its store; if that was interrupted, {RECOVER}")
}

pub(super) fn precedence(address: &str, other: ClusterId) -> String {
    format!(
        "the end of its own cluster, because cluster {other} at {address} is older or has replaced it; stop the \
         instances of one of the two, and delete their directories"
    )
}

pub(super) fn outdated_directory(address: &str) -> String {
    format!(
        "this directory has the only seat of a cluster, but the instance at {address} is in another of this name: \
         delete the directory to join that one, or stop its instances"
    )
}

pub(super) fn lookup(why: &str) -> String {
    format!("cannot look up this instance's peers ({why}), so it may miss new ones: check DNS")
}

pub(super) fn needed_store() -> String {
    "the cluster has no quorum without this instance's store: keep its data directory, or set `elastic` if \
     directories go with their instances"
        .into()
}

/// The warning about a cluster of one or two seats. `grows` is whether it does so by itself.
pub(super) fn small_cluster(status: &Status, grows: bool) -> Option<String> {
    let size = status.cluster_size;
    let has_spare = status.seats.iter().any(|seat| seat.state == SeatState::Waiting);
    let remedy = if grows { "" } else { ", and set `elastic` or call `resize(3)` (`paxoskv resize 3`)" };
    (size == 2 || size == 1 && (has_spare || grows))
        .then(|| format!("a cluster of {size} cannot lose or replace a seat: start three instances{remedy}"))
}

/// The warning about a host whose failure would end the quorum, although other hosts have instances.
pub(super) fn crowded_host(status: &Status, survey: &Survey) -> Option<String> {
    let seats = status.seats.iter().filter(|seat| seat.state != SeatState::Waiting);
    let hosts: Vec<&str> = seats.filter_map(|seat| survey.host_of(seat.store?)).collect();
    let count = |host: &str| hosts.iter().filter(|other| **other == host).count();
    let host = hosts.iter().find(|host| status.cluster_size > 2 && count(host) >= status.needed())?;
    survey.lists_other_host(host).then(|| {
        format!(
            "one host, {host}, has {} of {} seats, so its failure ends the quorum: restart its instances one by one, \
             which moves their seats to other hosts",
            count(host),
            status.cluster_size
        )
    })
}

/// The warnings about peers that have another list or another cluster.
pub(super) fn strangers(own: &Details, survey: &Survey) -> Vec<String> {
    let mut warnings = Vec::new();
    for (address, its) in survey.details() {
        if its.configured != own.configured {
            warnings.push(format!(
                "the instance at {address} has other peers than this one: {}. If it belongs to another deployment, \
                 stop it before it gets a seat, and give each deployment its own cluster name and secret",
                Quoted(&its.configured.join(","))
            ));
        }
        if let Some((ours, theirs)) = own.cluster.zip(its.cluster).filter(|(ours, theirs)| ours != theirs)
            && its.has_quorum
            && own.has_quorum
        {
            warnings.push(format!(
                "the instance at {address} is in another cluster of this name ({theirs}, not {ours}), and both grant \
                 locks: stop the instances of one of the two, and delete their directories"
            ));
        }
    }
    warnings
}
