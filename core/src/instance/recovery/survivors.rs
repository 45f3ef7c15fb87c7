//! What the reports of the running instances allow a recovery to do.

use crate::instance::report::{Details, Report, StoreSummary};
use crate::instance::requests::RecoveryPlan;
use crate::types::ClusterId;

/// How many replaced clusters a recovered one remembers.
const MAX_REPLACED: usize = 32;

/// An instance that takes part.
pub(super) struct Survivor {
    /// `None` for the coordinator's own.
    pub(super) address: Option<String>,
    pub(super) report: Report,
}

impl Survivor {
    pub(super) fn name(&self) -> String {
        self.address.as_ref().map_or("this instance".into(), |address| format!("the instance at {address}"))
    }

    pub(super) fn cluster(&self) -> Option<ClusterId> {
        self.report.details.cluster
    }

    /// Whether it is in a cluster that was made after `plan`.
    pub(super) fn has_moved_on(&self, plan: &RecoveryPlan) -> bool {
        let recovered = self.report.details.recovered.as_ref();
        recovered.is_some_and(|recovered| !plan.clusters.contains(&recovered.cluster))
    }
}

/// # Errors
/// Why these instances must not or cannot recover, and what to do.
pub(super) fn plan(survivors: &[Survivor]) -> Result<RecoveryPlan, String> {
    if let Some(serving) = survivors.iter().find(|survivor| survivor.report.details.has_quorum) {
        return Err(format!("cannot recover a cluster that has a quorum, as {} reports", serving.name()));
    }
    if survivors.is_empty() {
        return Err("cannot recover: no instance with a data directory answers, so start one".into());
    }
    let details = || survivors.iter().map(|survivor| &survivor.report.details);
    let stores = sources(&details().collect::<Vec<_>>())?;
    let latest = stores.iter().max_by_key(|store| store.epoch);
    let is_seated = |store: &&&StoreSummary| latest.is_some_and(|latest| latest.holders.contains(&store.id));
    let recovered = || details().filter_map(|its| its.recovered.as_ref());
    let known =
        details().flat_map(|its| [its.cluster, its.store.as_ref().and_then(|store| store.cluster)]).flatten();
    let earlier = recovered().flat_map(|recovered| recovered.replaces.iter().copied());
    let mut clusters = Vec::new();
    for id in known.chain(recovered().map(|recovered| recovered.cluster)).chain(earlier) {
        clusters.extend((!clusters.contains(&id) && clusters.len() < MAX_REPLACED).then_some(id));
    }
    Ok(RecoveryPlan {
        instances: survivors.len() as u32,
        seats: stores.iter().filter(is_seated).count() as u32,
        size: latest.map_or(0, |latest| latest.size),
        copies: stores.iter().filter(|store| store.has_copy).count() as u32,
        stores: stores.iter().map(|store| store.id).collect(),
        clusters,
    })
}

/// The stores of the latest cluster of which a complete copy survives, or else of the latest with any data.
fn sources<'a>(all: &[&'a Details]) -> Result<Vec<&'a StoreSummary>, String> {
    let stores = || all.iter().filter_map(|its| its.source());
    let has_copy = stores().any(|store| store.has_copy && store.cluster.is_some());
    let candidates = || stores().filter(|store| store.has_copy == has_copy).filter_map(|store| store.cluster);
    let is_replaced = |id: &ClusterId| {
        all.iter().any(|its| its.replaces(*id) && candidates().any(|newer| its.cluster == Some(newer)))
    };
    let mut latest = candidates().filter(|id| !is_replaced(id));
    let Some(cluster) = latest.next() else { return Ok(Vec::new()) };
    match latest.find(|other| *other != cluster) {
        Some(other) => Err(format!(
            "cannot recover: the instances have the stores of two clusters, {cluster} and {other}, so stop those of one"
        )),
        None => Ok(stores().filter(|store| store.cluster == Some(cluster)).collect()),
    }
}
