//! Which of a node's addresses have yet to answer, and whether they belong to the cluster that has.
//!
//! A link does not reveal its address, so answers can only be counted.

use std::time::Duration;

use crate::transport::LinkId;
use crate::types::{Seat, Seats};

/// By default, the transports do not dial a failed address again within this time.
const MIN_REDIAL: Duration = Duration::from_millis(40);

/// What is known about the addresses that have neither answered nor failed.
pub(super) enum Silent {
    None,
    /// The cluster has announced them as those of its seats.
    Announced,
    /// The addresses are aliases, such as host names, but a majority has answered, and absent seats can account for
    /// the rest. No other cluster can meet that condition, so a client never alternates between two.
    Minority,
    Unknown,
}

#[derive(Default)]
pub(super) struct Tally {
    targets: Vec<String>,
    /// The targets that the cluster has not announced.
    unannounced: Vec<String>,
    /// The links that have answered and are still up.
    answered: Vec<LinkId>,
    /// The targets whose last attempt has failed, and when. The target of a closed link is unknown, and left empty.
    failed: Vec<(String, Duration)>,
    /// The links to seats of the cluster.
    members: Vec<LinkId>,
    answered_seats: Seats,
    announced_seats: Seats,
    /// The seats that have announced one of the targets.
    listed_seats: Seats,
    cluster_size: usize,
}

/// Multiaddrs with the same peer ID result in a single link, so they count as one.
fn target_of(address: &str) -> &str {
    let address = address.strip_prefix("ws://").unwrap_or(address);
    match address.rsplit_once('/') {
        Some((path, peer)) if path.ends_with("/p2p") => peer,
        _ => address,
    }
}

impl Tally {
    pub(super) fn new(addresses: &[String]) -> Self {
        let mut targets = Vec::new();
        for target in addresses.iter().map(|address| target_of(address).to_owned()) {
            if !targets.contains(&target) {
                targets.push(target);
            }
        }
        Self { unannounced: targets.clone(), targets, ..Self::default() }
    }

    pub(super) fn targets(&self) -> usize {
        self.targets.len()
    }

    /// The link may be the retry of any earlier failure. Those count again only when they recur.
    pub(super) fn record_up(&mut self, now: Duration) {
        self.failed.retain(|(_, at)| now < *at + MIN_REDIAL);
    }

    pub(super) fn record_answer(&mut self, link: LinkId) {
        self.answered.push(link);
    }

    pub(super) fn record_member(&mut self, link: LinkId, seat: Seat, cluster_size: u32) {
        self.members.push(link);
        self.answered_seats.insert(seat);
        self.cluster_size = cluster_size as usize;
    }

    pub(super) fn record_down(&mut self, now: Duration, link: LinkId, was_silent: bool) {
        if super::remove(&mut self.answered, link) || was_silent {
            self.failed.push((String::new(), now));
        }
    }

    pub(super) fn record_failure(&mut self, now: Duration, address: &str) {
        let target = target_of(address);
        self.failed.retain(|(other, at)| other != target && (!other.is_empty() || now < *at + MIN_REDIAL));
        self.failed.push((target.to_owned(), now));
    }

    pub(super) fn record_announcement(&mut self, from: LinkId, seat: Seat, addresses: &[String]) {
        if !self.members.contains(&from) {
            return;
        }
        self.announced_seats.insert(seat);
        for address in addresses {
            let adds_peer_id =
                |target: &str| address.strip_prefix(target).is_some_and(|rest| rest.starts_with("/p2p/"));
            let is_same = |target: &String| target == target_of(address) || adds_peer_id(target);
            if self.targets.iter().any(is_same) {
                self.listed_seats.insert(seat);
                self.unannounced.retain(|target| !is_same(target));
            }
        }
    }

    pub(super) fn silent(&self) -> Silent {
        let silent = self.targets().saturating_sub(self.answered.len() + self.failed.len());
        let is_live = |target: &&String| self.failed.iter().all(|(failed, _)| failed != *target);
        let unannounced = self.unannounced.iter().filter(is_live).count();
        let is_aliased = |seat: &Seat| {
            self.answered_seats.contains(*seat)
                && self.announced_seats.contains(*seat)
                && !self.listed_seats.contains(*seat)
        };
        let aliases = (1..=Seat::MAX).filter_map(Seat::new).filter(is_aliased).count();
        let is_minority = silent < self.answered_seats.count()
            && silent + self.answered_seats.count() <= self.cluster_size
            && self.announced_seats.count() >= self.cluster_size;
        match silent {
            0 => Silent::None,
            _ if unannounced <= aliases => Silent::Announced,
            _ if aliases > 0 && is_minority => Silent::Minority,
            _ => Silent::Unknown,
        }
    }
}
