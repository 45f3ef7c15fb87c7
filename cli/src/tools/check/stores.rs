//! Has the seats compare their decided entries, and reports those that cannot vote.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures::future::join_all;
use paxoskv::admin::Seat;
use paxoskv::codec::Quoted;
use paxoskv::{Cluster, Secret, json};
use paxoskv_core::{Comparison, Health, KeyId};
use tokio::time::{sleep, timeout};

use super::Finding;
use crate::args::ConnectionArgs;
use crate::client::observer;
use crate::tools::ticket;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A comparison may go without progress for this many time limits, because its pages wait for a disk.
const PATIENCE: u32 = 4;

/// How to reach the cluster.
pub(super) struct Client<'a> {
    pub(super) connection: &'a ConnectionArgs,
    pub(super) secret: &'a Option<Secret>,
    /// How long a node may take to answer.
    pub(super) limit: Duration,
}

/// A seat's answer.
struct Report {
    health: Health,
    /// The seats that it sees as up.
    up: Vec<Seat>,
}

impl Client<'_> {
    pub(super) async fn check(&self, given: &[String]) -> Vec<(String, Finding)> {
        let Some(addresses) = self.at(given, async |cluster| self.seats(cluster).await).await else {
            return vec![("entries".to_owned(), Err("not compared, because no seat answered".to_owned()))];
        };
        let mut seats: Vec<Seat> = addresses.keys().copied().collect();
        let ask = async |at: &[String]| self.at(at, async |cluster| self.compare(cluster).await).await;
        // An announced address may be unreachable from here, so a given one is asked too.
        let answers = join_all(addresses.values().map(Vec::as_slice).chain([given]).map(ask)).await;
        let reports: Vec<Report> = answers.into_iter().flatten().collect();
        let not_voting: BTreeSet<Seat> =
            reports.iter().flat_map(|report| report.health.not_voting.clone()).collect();
        seats.retain(|seat| !not_voting.contains(seat));
        let votes = not_voting.into_iter().map(|seat| {
            let is_stalled =
                reports.iter().any(|Report { health, .. }| health.seat == seat && health.is_stalled);
            let why = if is_stalled { "its disk is stalled" } else { "see its log" };
            ("votes".to_owned(), Err(format!("{seat} cannot vote: {why}")))
        });
        votes
            .chain(verdicts(&reports, &seats).into_iter().map(|found| ("entries".to_owned(), found)))
            .collect()
    }

    /// Runs `ask` in an observer whose local reads go to one of these addresses.
    pub(super) async fn at<T>(
        &self,
        addresses: &[String],
        ask: impl AsyncFnOnce(&Cluster) -> Option<T>,
    ) -> Option<T> {
        // An observer without addresses would try the default ones.
        addresses.first()?;
        let node = observer::start(self.connection, self.secret.clone(), addresses).await.ok()?;
        let answer = ask(node.cluster()).await;
        timeout(self.limit, node.leave()).await.ok();
        answer
    }

    /// The seats that are up, with their addresses.
    async fn seats(&self, cluster: &Cluster) -> Option<BTreeMap<Seat, Vec<String>>> {
        let mut all = BTreeMap::new();
        for seat in cluster.status().timeout(self.limit).await.ok()?.seats {
            let Some(store) = seat.store.filter(|_| seat.is_up()) else { continue };
            let announced = cluster.addresses(store).await.into_iter();
            let (libp2p, ws): (Vec<_>, Vec<_>) = announced.partition(|address| address.starts_with('/'));
            all.insert(seat.seat, ticket::shareable(if ws.is_empty() { libp2p } else { ws }));
        }
        Some(all)
    }

    /// Starts a seat's comparisons, and waits for as long as they advance.
    async fn compare(&self, cluster: &Cluster) -> Option<Report> {
        let status = cluster.status().timeout(self.limit).await.ok()?;
        let ask = async |compare| timeout(self.limit, cluster.health(compare)).await.ok()?.ok();
        let mut health = ask(true).await?;
        let up: Vec<Seat> = status.seats.iter().filter(|one| one.is_up()).map(|one| one.seat).collect();
        let outstanding = |health: &Health| -> Vec<u64> {
            let votes = |seat| !health.not_voting.contains(&seat) && up.contains(&seat);
            let open = health.comparisons.iter().filter(|other| !other.is_complete && votes(other.seat));
            open.map(|other| other.position).collect()
        };
        let mut advanced = Instant::now();
        while !outstanding(&health).is_empty() && advanced.elapsed() < self.limit * PATIENCE {
            sleep(POLL_INTERVAL).await;
            if let Some(next) = ask(false).await.filter(|next| next.seat == health.seat) {
                if outstanding(&next) != outstanding(&health) {
                    advanced = Instant::now();
                }
                health = next;
            }
        }
        Some(Report { health, up })
    }
}

/// Whether `one` should have reported a comparison with `other`. It starts none with a seat that does not answer.
fn is_expected(reports: &[Report], one: Seat, other: Seat) -> bool {
    let of = |seat| reports.iter().find(|report| report.health.seat == seat);
    of(one).is_some_and(|Report { health, up }| {
        of(other).is_some()
            || !up.contains(&other)
            || health.comparisons.iter().any(|pass| pass.seat == other)
    })
}

/// One finding for each pair of seats that differs, or is among `seats` and was not compared.
fn verdicts(reports: &[Report], seats: &[Seat]) -> Vec<Finding> {
    let mut pairs: BTreeMap<(Seat, Seat), Vec<&Comparison>> = BTreeMap::new();
    for (index, one) in seats.iter().enumerate() {
        pairs.extend(seats[index + 1..].iter().map(|other| ((*one, *other), Vec::new())));
    }
    for Health { seat, comparisons, .. } in reports.iter().map(|report| &report.health) {
        for other in comparisons.iter().filter(|other| other.is_complete || other.differing > 0) {
            pairs.entry((other.seat.min(*seat), other.seat.max(*seat))).or_default().push(other);
        }
    }
    let (skipped, pairs): (Vec<_>, Vec<_>) = pairs.into_iter().partition(|((one, other), found)| {
        found.is_empty() && !is_expected(reports, *one, *other) && !is_expected(reports, *other, *one)
    });
    let problems = pairs.iter().filter_map(|((one, other), found)| {
        let Some(count) = found.iter().map(|found| found.differing).max() else {
            return Some(Err(format!(
                "{one} and {other} could not be compared; check the connection between them"
            )));
        };
        let keys: BTreeSet<String> = found.iter().flat_map(|found| &found.keys).map(name).collect();
        let count = count.max(keys.len() as u64);
        let more = if count > keys.len() as u64 { ", …" } else { "" };
        let keys = Vec::from_iter(keys).join(", ");
        let remedy = "a disk has lost durable writes: save each seat's values with `paxoskv get --local`, keep a \
                      majority of seats that agree, and `paxoskv replace` the others one at a time";
        (count > 0).then(|| {
            Err(format!("{one} and {other} differ in {count} of their keys ({keys}{more}); {remedy}"))
        })
    });
    let mut findings: Vec<Finding> = problems.collect();
    if findings.is_empty() && skipped.is_empty() {
        findings.push(Ok(match seats.len() {
            0 | 1 => "there are no two seats to compare".to_owned(),
            count => format!("{count} seats agree on all decided entries"),
        }));
    } else if findings.is_empty() {
        findings.extend(
            pairs
                .iter()
                .map(|((one, other), _)| Ok(format!("{one} and {other} agree on all decided entries"))),
        );
    }
    let why = "both must run a current release, and one must be a native node that answers this machine";
    findings
        .extend(skipped.iter().map(|((one, other), _)| Ok(format!("{one} and {other} were skipped: {why}"))));
    findings
}

fn name(id: &KeyId) -> String {
    match (json::display_key(id.key()), id.bucket()) {
        (key, "") => key,
        (key, bucket) => format!("{key} in bucket {}", Quoted(bucket)),
    }
}
