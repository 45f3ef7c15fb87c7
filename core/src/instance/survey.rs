//! The latest reports of an instance's peers, and what follows from them.

use std::collections::BTreeMap;
use std::time::Duration;

use super::report::{Details, Report};
use super::timeouts::Timeouts;
use crate::types::{ClusterId, StoreId};

/// How many of a store's announced addresses are asked. The likeliest come first.
const MAX_ANNOUNCED: usize = 3;

#[derive(Clone, Default)]
pub(super) struct Survey {
    /// The cluster's name. Reports with another count as failures.
    pub(super) name: String,
    /// The cluster of the instance's store.
    pub(super) cluster: Option<ClusterId>,
    /// The addresses to which the peers resolve.
    listed: Vec<String>,
    /// The stores in the latest status, and their addresses.
    announced: Vec<(StoreId, Vec<String>)>,
    /// The time between two requests to one address. `None` until the cluster exists.
    interval: Option<Duration>,
    /// Answers to earlier requests than this are outdated.
    fresh_from: Duration,
    /// Changes with any of the above.
    pub(super) version: u64,
    seen: BTreeMap<String, Seen>,
    /// The announced stores whose instances have reported that they leave.
    leavers: Vec<StoreId>,
}

/// What one address has answered.
#[derive(Clone, Default)]
pub(super) struct Seen {
    pub(super) asked_at: Duration,
    /// The last report, unless a request has failed since. It outlasts a timeout.
    pub(super) report: Option<Report>,
    /// Whether the last request has timed out, or its answer was unreadable. The instance may be running.
    pub(super) is_silent: bool,
    pub(super) timeouts: Timeouts,
}

impl Survey {
    pub(super) fn set_listed(&mut self, listed: &[String]) {
        self.version += u64::from(self.listed != listed);
        self.listed = listed.to_vec();
    }

    /// A change outdates all answers, because any address may have a new store.
    pub(super) fn set_announced(&mut self, now: Duration, announced: &[(StoreId, Vec<String>)]) {
        if self.announced != announced {
            self.announced = announced.to_vec();
            self.leavers.retain(|leaver| announced.iter().any(|(store, _)| store == leaver));
            self.refresh(now);
        }
    }

    pub(super) fn set_interval(&mut self, interval: Duration) {
        self.version += u64::from(self.interval.replace(interval) != Some(interval));
    }

    /// Has all addresses asked again.
    pub(super) fn refresh(&mut self, now: Duration) {
        (self.fresh_from, self.version) = (now, self.version + 1);
    }

    /// The listed addresses, followed by those of the stores that are at none of them.
    ///
    /// An instance of the cluster remains for as long as it answers, because a status loses it while a store restarts.
    pub(super) fn targets(&self) -> Vec<String> {
        let mut targets = self.listed.clone();
        for (store, addresses) in &self.announced {
            let is_there = |address: &&String| {
                self.seen.get(*address).is_some_and(|seen| !seen.is_silent && seen.has_store(*store))
            };
            let found = self.listed.iter().chain(addresses).find(is_there).map(std::slice::from_ref);
            for address in found.unwrap_or(addresses).iter().take(MAX_ANNOUNCED) {
                targets.extend((!targets.contains(address)).then(|| address.clone()));
            }
        }
        let is_member = |its: &Report| its.details.cluster.is_some() && its.details.cluster == self.cluster;
        for (address, seen) in &self.seen {
            let remains = !seen.is_silent && seen.report.as_ref().is_some_and(is_member);
            targets.extend((remains && !targets.contains(address)).then(|| address.clone()));
        }
        targets
    }

    /// When to ask an address next, and the time limits for that. `None` while no survey runs.
    pub(super) fn due(&self, address: &str) -> Option<(Duration, Timeouts)> {
        let interval = self.interval?;
        Some(match self.seen.get(address) {
            Some(seen) if seen.asked_at >= self.fresh_from => {
                (seen.asked_at + interval, seen.timeouts.clone())
            }
            Some(seen) => (Duration::ZERO, seen.timeouts.clone()),
            None => Default::default(),
        })
    }

    pub(super) fn record(&mut self, address: String, mut seen: Seen) {
        seen.report.take_if(|report| report.cluster != self.name);
        if let Some((report, store)) =
            seen.report.as_ref().and_then(|report| Some((report, report.store()?.id)))
        {
            self.leavers.retain(|leaver| *leaver != store);
            self.leavers.extend(report.details.is_leaving.then_some(store));
        }
        if seen.is_silent {
            seen.report = self.seen.remove(&address).and_then(|earlier| earlier.report);
        }
        self.seen.insert(address, seen);
        let targets = self.targets();
        self.seen.retain(|address, _| targets.contains(address));
    }

    /// Whether every listed address has been asked at some time.
    pub(super) fn has_asked_listed(&self) -> bool {
        self.listed.iter().all(|address| self.seen.contains_key(address))
    }

    /// One report for each instance, with its address. A listed address comes before an announced one.
    fn reports(&self) -> Vec<(&str, &Report)> {
        let mut all: Vec<(&str, &Report)> = Vec::new();
        for address in self.listed.iter().chain(self.seen.keys()) {
            let report = self.seen.get(address).and_then(|seen| seen.report.as_ref());
            let is_new = |report: &&Report| all.iter().all(|(_, known)| known.nonce != report.nonce);
            all.extend(report.filter(is_new).map(|report| (address.as_str(), report)));
        }
        all
    }

    pub(super) fn details(&self) -> impl Iterator<Item = (&str, &Details)> {
        self.reports().into_iter().map(|(address, report)| (address, &report.details))
    }

    /// The instances that have reported a quorum in reply to their last request, if that was sent at or after `since`.
    pub(super) fn serving(&self, since: Duration) -> impl Iterator<Item = (&str, &Details)> {
        let is_fresh = move |seen: &Seen| !seen.is_silent && seen.asked_at >= since;
        self.details()
            .filter(move |(address, its)| its.has_quorum && self.seen.get(*address).is_some_and(is_fresh))
    }

    /// The address and the report of a store's instance.
    pub(super) fn instance_of(&self, store: StoreId) -> Option<(&str, &Report)> {
        let has_store = |address: &&String| self.seen.get(*address).is_some_and(|seen| seen.has_store(store));
        let address = self.listed.iter().chain(self.seen.keys()).find(has_store)?;
        Some((address, self.seen.get(address)?.report.as_ref()?))
    }

    fn addresses_of(&self, store: StoreId) -> &[String] {
        self.announced.iter().find(|(other, _)| *other == store).map_or(&[], |(_, addresses)| addresses)
    }

    pub(super) fn is_leaving(&self, store: StoreId) -> bool {
        self.leavers.contains(&store)
    }

    pub(super) fn is_listed(&self, store: StoreId) -> bool {
        self.instance_of(store).is_some_and(|(address, _)| self.listed.iter().any(|listed| listed == address))
    }

    pub(super) fn host_of(&self, store: StoreId) -> Option<&str> {
        let announced = || self.addresses_of(store).first().map(String::as_str);
        self.instance_of(store).map(|(address, _)| address).or_else(announced).map(host)
    }

    /// Whether a listed instance runs on another host.
    pub(super) fn lists_other_host(&self, own: &str) -> bool {
        let answers = |address: &&String| self.seen.get(*address).is_some_and(|seen| seen.report.is_some());
        let hosts = || self.listed.iter().filter(answers).map(|address| host(address));
        hosts().any(|host| host == own) && hosts().any(|host| host != own)
    }

    /// The number of instances that answer, stay, and are in no other cluster.
    pub(super) fn staying(&self, cluster: ClusterId) -> usize {
        let answers = |address: &str| self.seen.get(address).is_some_and(|seen| !seen.is_silent);
        self.reports().iter().filter(|(address, report)| answers(address) && stays(report, cluster)).count()
    }

    /// Whether any instance may stay, judging only by requests since `since`. A silent one may be cut off.
    pub(super) fn may_have_stayer(&self, cluster: ClusterId, since: Duration) -> bool {
        let is_of_leaver = |address: &String| {
            !self.listed.contains(address)
                && self.leavers.iter().any(|store| self.addresses_of(*store).contains(address))
        };
        self.targets().iter().filter(|address| !is_of_leaver(address)).any(|address| {
            match self.seen.get(address) {
                Some(Seen { report: Some(report), .. }) if report.details.is_leaving => false,
                Some(seen) if seen.asked_at >= since && !seen.is_silent => {
                    seen.report.as_ref().is_some_and(|report| stays(report, cluster))
                }
                _ => true,
            }
        })
    }
}

impl Seen {
    fn has_store(&self, store: StoreId) -> bool {
        self.report.as_ref().and_then(Report::store).is_some_and(|its| its.id == store)
    }
}

fn stays(report: &Report, cluster: ClusterId) -> bool {
    !report.details.is_leaving && report.details.cluster.is_none_or(|own| own == cluster)
}

/// The host in `host:port`, a URL or a multiaddress.
fn host(address: &str) -> &str {
    if address.starts_with('/') {
        return address.split('/').nth(2).unwrap_or(address);
    }
    let rest = address.split_once("://").map_or(address, |(_, rest)| rest);
    let authority = rest.split('/').next().unwrap_or(rest);
    authority.rsplit_once(':').map_or(authority, |(host, _)| host)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_host_in_any_address() {
        let addresses = ["app:1", "ws://app:1/ws", "/dns4/app/udp/1/quic-v1", "wss://[::1]:443"];
        assert_eq!(addresses.map(host), ["app", "app", "app", "[::1]"]);
    }
}
