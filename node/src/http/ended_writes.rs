//! The status of a write whose entry ends meanwhile, in virtual time.

use std::time::Duration;

use axum::body::Body;
use axum::http::{Request, StatusCode, header};
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;
use paxoskv_core::{Cluster, Settings};
use paxoskv_transport_ws::Tls;
use tokio::time::sleep;

use crate::native::budget::{Budget, Uses};
use crate::testing::TestCluster;

const DELAY: Duration = Duration::from_millis(20);

async fn put(node: Cluster, target: &str) -> StatusCode {
    let budget = Budget::new(1_024, &Settings::default(), Uses { http: true, libp2p: false }).http;
    let routes =
        TowerToHyperService::new(super::routes(node, None, 1_024, Vec::new(), budget, Tls::default()));
    let request = Request::put(format!("/v1/kv/{target}")).header(header::HOST, "localhost");
    routes.call(request.body(Body::from("1")).unwrap()).await.unwrap().status()
}

#[tokio::test(start_paused = true)]
async fn a_set_that_races_an_erase_is_no_conflict() {
    let cluster = TestCluster::with_settings(3, 1, Settings::default()).await;
    cluster.delay(DELAY);
    let sets = async |seat| {
        for step in 0..30 {
            sleep(DELAY * (step % 5) / 2).await;
            let status = put(cluster.node(seat), "k?set").await;
            assert!(matches!(status, StatusCode::OK | StatusCode::GATEWAY_TIMEOUT), "{status}");
        }
    };
    let erases = async {
        for seat in (1..=3).cycle() {
            cluster.node(seat).erase("k").await.unwrap();
        }
    };
    tokio::select! {
        _ = futures::future::join_all([1, 2, 3].map(sets)) => {}
        () = erases => {}
    }
}

#[tokio::test(start_paused = true)]
async fn an_ended_session_is_a_conflict_only_before_the_write_is_sent() {
    let cluster = TestCluster::with_settings(3, 1, Settings::default()).await;
    cluster.delay(DELAY);
    for mode in ["erasable", "set"] {
        let session = cluster.node(2).open_session().ttl(Duration::from_secs(60)).await.unwrap();
        sleep(DELAY * 10).await;
        let target = format!("{mode}?{mode}&session={}", session.id());
        // The session ends after the node has checked it.
        let close = async {
            sleep(DELAY * 3 / 2).await;
            session.close().await
        };
        assert_eq!(tokio::join!(put(cluster.node(1), &target), close), (StatusCode::GATEWAY_TIMEOUT, Ok(())));
        for seat in 1..=3 {
            assert_eq!(put(cluster.node(seat), &target).await, StatusCode::CONFLICT);
        }
    }
}
