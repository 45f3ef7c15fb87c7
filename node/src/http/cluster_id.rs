//! Lets a client with several addresses notice that they lead to different clusters, as can happen after a restore.

use axum::extract::{Request, State};
use axum::http::{HeaderName, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use paxoskv_core::Cluster;
use paxoskv_core::codec::Hex;

use super::problem::Problem;

/// The header that names the cluster that responds, or that a request is meant for.
pub(super) const CLUSTER_ID: HeaderName = HeaderName::from_static("paxoskv-cluster-id");

/// Refuses a request that is meant for another cluster, and names this one in the response.
pub(super) async fn check(State(cluster): State<Cluster>, request: Request, next: Next) -> Response {
    let own = || cluster.id().map(|id| Hex(&id.0).to_string());
    let refusal = request.headers().get_all(CLUSTER_ID).iter().find_map(|meant| match own() {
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
    let response = match refusal {
        Some(problem) => problem.into_response(),
        None => next.run(request).await,
    };
    (own().map(|id| [(CLUSTER_ID, id)]), response).into_response()
}
