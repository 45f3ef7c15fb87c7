//! Lets a client with several addresses notice that they lead to different clusters, as can happen after a restore.

use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use data_encoding::HEXLOWER;
use paxoskv_core::Cluster;

use crate::http::problem::Problem;

/// The header that names the cluster that responds, or that a request is meant for.
pub(in crate::http) const CLUSTER_ID: HeaderName = HeaderName::from_static("paxoskv-cluster-id");

pub(in crate::http) fn own(cluster: &Cluster) -> Option<String> {
    cluster.id().map(|id| HEXLOWER.encode(&id.0))
}

/// Refuses a request that is meant for another cluster.
pub(in crate::http) fn check(cluster: &Cluster, request: &HeaderMap) -> Result<(), Problem> {
    let refusal = request.get_all(CLUSTER_ID).iter().find_map(|meant| match own(cluster) {
        Some(own) if *meant == own => None,
        Some(own) => {
            let why = format!(
                "Paxoskv-Cluster-Id names a different cluster than this node's, {own}: check that all addresses \
                 belong to one cluster"
            );
            Some(Problem::new(StatusCode::CONFLICT, "Refused", why))
        }
        None => {
            let why = "this node has not joined a cluster yet, so it cannot check Paxoskv-Cluster-Id";
            Some(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "NoQuorum", why))
        }
    });
    refusal.map_or(Ok(()), Err)
}

/// Names this cluster in a response.
pub(in crate::http) fn add(cluster: &Cluster, response: &mut HeaderMap) {
    if let Some(Ok(id)) = own(cluster).map(HeaderValue::try_from) {
        response.insert(CLUSTER_ID, id);
    }
}
