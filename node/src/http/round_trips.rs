//! The round trips between regions that HTTP requests take, in virtual time.

use std::time::Duration;

use axum::body::Body;
use axum::http::{Request, header};
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;
use paxoskv_core::{Cluster, Settings};
use paxoskv_transport_ws::Tls;
use tokio::time::{Instant, sleep};

use crate::native::budget::{Budget, Uses};
use crate::testing::TestCluster;

const ROUND_TRIP: Duration = Duration::from_millis(50);
const KEYS: u32 = 8;

/// The mean round trips of a put, a swap, a get, a set, a guess and a swap from that guess.
async fn measure(node: Cluster, prefix: &str) -> [f64; 6] {
    let budget = Budget::new(1_024, &Settings::default(), Uses { http: true, libp2p: false }).http;
    let routes =
        TowerToHyperService::new(super::routes(node, None, 1_024, Vec::new(), budget, Tls::default()));
    let mut totals = [Duration::ZERO; 6];
    for key in 0..KEYS {
        let mut tag = None;
        let steps = [
            ("PUT", "?mutable", "1"),
            ("PUT", "", "2"),
            ("GET", "", ""),
            ("PUT", "?set", "3"),
            ("GET", "?guess", ""),
            ("PUT", "", "4"),
        ];
        for (total, (method, query, body)) in totals.iter_mut().zip(steps) {
            // A node remembers the version of a key that it has only just written.
            sleep(Duration::from_secs(2)).await;
            let request = Request::builder().method(method).uri(format!("/v1/kv/{prefix}-{key}{query}"));
            let mut request = request.header(header::HOST, "localhost").body(Body::from(body)).unwrap();
            request.headers_mut().extend(tag.filter(|_| query.is_empty()).map(|tag| (header::IF_MATCH, tag)));
            let started = Instant::now();
            let response = routes.call(request).await.unwrap();
            *total += started.elapsed();
            assert!(response.status().is_success(), "{response:?}");
            tag = Some(response.headers()[header::ETAG].clone());
        }
    }
    totals.map(|total| total.div_duration_f64(ROUND_TRIP * KEYS))
}

#[tokio::test(start_paused = true)]
async fn every_region_is_fast_before_and_after_a_compaction() {
    for (seats, limit, is_compacted) in [(3, 1.2, false), (3, 1.2, true), (5, 1.7, true)] {
        let settings =
            Settings { keep_names: 10, keep_names_for: Duration::from_secs(1), ..Settings::default() };
        let cluster = TestCluster::with_settings(seats, 1, settings).await;
        for key in (0..20).filter(|_| is_compacted) {
            cluster.node(1).put(&key, &0).erasable().await.unwrap();
            cluster.node(1).erase(&key).await.unwrap();
        }
        cluster.delay(ROUND_TRIP / 2);
        sleep(Duration::from_secs(15)).await;
        assert_eq!(cluster.node(1).put("new", &0).await.unwrap().generation().0 > 0, is_compacted);
        for seat in 1..=seats {
            let means = measure(cluster.node(seat), &seat.to_string()).await;
            let [put, swap, get, set, guess, second_swap] = means;
            assert!(
                [put, swap, get, set, guess + second_swap].iter().all(|mean| (1.0..=limit).contains(mean)),
                "seat {seat} of {seats}: {means:.2?}"
            );
        }
    }
}
