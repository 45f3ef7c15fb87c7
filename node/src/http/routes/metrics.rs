//! `/metrics`, for Prometheus.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::extract::State;
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use paxoskv_core::{Counters, Seat};
use paxoskv_links::outstanding::Outstanding;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::{Registry, Unit};

use super::status::current;
use super::trouble::Trouble;
use crate::http::Served;
use crate::http::access::{Need, Rights};
use crate::http::problem::Problem;

type Labels = Vec<(&'static str, String)>;

/// The node's metrics. HTTP metrics are updated on each request, and the others on each scrape.
pub(in crate::http) struct Metrics {
    registry: Registry,
    requests: Family<Labels, Counter>,
    seconds: Family<Labels, Histogram, fn() -> Histogram>,
    series: Mutex<Vec<Series>>,
    quorum: Gauge,
    cluster_size: Gauge,
    seats_up: Gauge,
    epoch: Gauge,
    observers: Gauge,
    watchers: Gauge,
    core: Core,
    links: Links,
    memory: Gauge,
}

/// The metrics of one kind of request. A node sees few kinds, so a search is cheaper than building and hashing labels.
struct Series {
    status: StatusCode,
    method: &'static str,
    route: String,
    requests: Counter,
    seconds: Histogram,
}

/// Link metrics, summed over all transports.
struct Links {
    counted: Vec<Arc<Outstanding>>,
    relayed: Family<Labels, Gauge>,
    queued: Gauge,
    dropped: Counter,
}

/// Metrics copied from the core's `Counters`.
struct Core {
    waiting: Gauge,
    keys: Gauge,
    vacant: Gauge,
    store: Gauge,
    quota: Gauge,
    leases: Gauge,
    missed: Gauge,
    ended: Counter,
    requests: Counter,
    proposals: Family<Labels, Counter>,
    hedged: Counter,
    outbid: Counter,
    gets: Counter,
    local_gets: Counter,
    quorum_reads: Counter,
    batches: Counter,
    batch_seconds: Counter<f64, AtomicU64>,
}

impl Core {
    fn new(registry: &mut Registry) -> Self {
        let waiting = gauge(registry, "requests_waiting", "Requests in flight, including watches");
        let keys = gauge(registry, "keys", "Keys known to this node");
        let vacant = gauge(registry, "vacant_keys", "Vacant keys awaiting compaction");
        let store = gauge(registry, "store_bytes", "Size of this node's store, as the quota counts it");
        let quota = gauge(registry, "quota_bytes", "The cluster's quota");
        let leases = gauge(registry, "leases", "Leases with attached keys");
        let missed =
            gauge(registry, "missed_decisions", "Decisions that this node has missed and has yet to fetch");
        let mut counter = |name: &str, help: &str| {
            let counter = Counter::default();
            registry.register(name, help, counter.clone());
            counter
        };
        let requests = counter("requests", "Requests received by this node");
        let hedged = counter("hedged_requests", "Requests that stopped waiting for a slow seat");
        let outbid = counter("outbid_ballots", "Ballots pre-empted by higher ones, a sign of contention");
        let gets = counter("gets", "Gets received by this node");
        let local_gets = counter("local_gets", "Local gets, which read only this node's learned state");
        let quorum_reads = counter("quorum_reads", "Reads that queried a quorum");
        let batches = counter("disk_batches", "Write batches made durable");
        let ended = counter("ended_leases", "Leases that have ended");
        let proposals = Family::default();
        let help = "Proposals by path: at the key's home seat, forwarded to it, or in two phases";
        registry.register("proposals", help, proposals.clone());
        let batch_seconds = Counter::default();
        let help = "Total time spent making write batches durable";
        registry.register_with_unit("disk", help, Unit::Seconds, batch_seconds.clone());
        Self {
            waiting,
            keys,
            vacant,
            store,
            quota,
            leases,
            missed,
            ended,
            requests,
            proposals,
            hedged,
            outbid,
            gets,
            local_gets,
            quorum_reads,
            batches,
            batch_seconds,
        }
    }

    fn set(&self, now: &Counters) {
        self.waiting.set(now.waiting as i64);
        self.keys.set(now.keys as i64);
        self.vacant.set(now.vacant as i64);
        self.store.set(now.store_bytes as i64);
        self.quota.set(i64::try_from(now.quota_bytes).unwrap_or(i64::MAX));
        self.leases.set(now.leases as i64);
        self.missed.set(now.missed as i64);
        set(&self.ended, now.ended);
        set(&self.requests, now.requests);
        set(&self.hedged, now.hedged);
        set(&self.outbid, now.outbid);
        set(&self.gets, now.gets);
        set(&self.local_gets, now.local_gets);
        set(&self.quorum_reads, now.quorum_reads);
        set(&self.batches, now.batches);
        for (path, count) in
            [("home", now.proposed_at_home), ("forwarded", now.forwarded), ("two_phases", now.ballots)]
        {
            set(&self.proposals.get_or_create(&vec![("path", path.to_owned())]), count);
        }
        // The counter stores an `f64` as its bits.
        self.batch_seconds.inner().store(now.batch_time.as_secs_f64().to_bits(), Relaxed);
    }
}

impl Links {
    fn new(registry: &mut Registry, counted: Vec<Arc<Outstanding>>) -> Self {
        let queued = gauge(registry, "queued_bytes", "Bytes queued for sending to other nodes");
        let dropped = Counter::default();
        registry.register("dropped_frames", "Frames dropped because a link was too slow", dropped.clone());
        let relayed = Family::default();
        let help = "For each linked seat: 1 if the link passes through a relay, otherwise 0";
        registry.register("link_relayed", help, relayed.clone());
        Self { counted, relayed, queued, dropped }
    }

    fn update(&self, now: &Counters) {
        for seat in Seat::all(Seat::MAX) {
            let (labels, is_relayed) =
                (vec![("seat", seat.get().to_string())], now.relayed_links.contains(seat));
            if is_relayed || now.direct_links.contains(seat) {
                self.relayed.get_or_create(&labels).set(is_relayed.into());
            } else {
                self.relayed.remove(&labels);
            }
        }
        self.queued.set(self.counted.iter().map(|links| links.bytes() as i64).sum());
        set(&self.dropped, self.counted.iter().map(|links| links.dropped()).sum());
    }
}

fn gauge(registry: &mut Registry, name: &str, help: &str) -> Gauge {
    let gauge = Gauge::default();
    registry.register(name, help, gauge.clone());
    gauge
}

/// Sets a counter to a total that is maintained elsewhere.
fn set(counter: &Counter, to: u64) {
    counter.inner().store(to, Relaxed);
}

impl Metrics {
    /// Registers all metrics. `links` has the counters of each transport.
    pub(in crate::http) fn new(links: Vec<Arc<Outstanding>>, trouble: Trouble) -> Self {
        let mut registry = Registry::with_prefix("paxoskv");
        registry.register_collector(Box::new(trouble));
        // A gauge, because scrapers of the older text format do not know the type `info`.
        let build = Family::<Labels, Gauge>::default();
        build.get_or_create(&vec![("version", env!("CARGO_PKG_VERSION").to_owned())]).set(1);
        registry.register("build_info", "Always 1, with this node's release as a label", build);
        let mut gauge = |name, help| gauge(&mut registry, name, help);
        let quorum = gauge("quorum", "1 if this node sees a quorum that can vote, otherwise 0");
        let cluster_size = gauge("cluster_size", "Number of seats in the cluster");
        let seats_up = gauge("seats_up", "Seats reachable from this node, including its own");
        let epoch = gauge("epoch", "Roster version, which increases with reconfiguration and compaction");
        let observers = gauge("observers", "Observers connected to this node");
        let watchers = gauge("http_watchers", "Open HTTP watches");
        let memory = gauge("memory_bytes", "Resident memory of this process (Linux only)");
        let (core, links) = (Core::new(&mut registry), Links::new(&mut registry, links));
        let requests = Family::default();
        registry.register("http_requests", "HTTP requests served", requests.clone());
        let seconds = Family::new_with_constructor(histogram as fn() -> Histogram);
        let help = "HTTP request latency";
        registry.register_with_unit("http_request_duration", help, Unit::Seconds, seconds.clone());
        Self {
            registry,
            requests,
            seconds,
            series: Mutex::default(),
            quorum,
            cluster_size,
            seats_up,
            epoch,
            observers,
            watchers,
            core,
            links,
            memory,
        }
    }

    /// Records a request's status and latency, labelled by route pattern rather than by path.
    pub(in crate::http) fn count(
        &self,
        method: &'static str,
        route: &str,
        status: StatusCode,
        latency: Duration,
    ) {
        let mut all = self.series.lock().unwrap_or_else(PoisonError::into_inner);
        let known =
            all.iter().position(|one| one.status == status && one.method == method && one.route == route);
        let index = known.unwrap_or_else(|| {
            let mut labels = vec![("method", method.to_owned()), ("route", route.to_owned())];
            let seconds = self.seconds.get_or_create(&labels).clone();
            labels.push(("status", status.as_str().to_owned()));
            let requests = self.requests.get_or_create(&labels).clone();
            all.push(Series { status, method, route: route.to_owned(), requests, seconds });
            all.len() - 1
        });
        all[index].seconds.observe(latency.as_secs_f64());
        all[index].requests.inc();
    }
}

/// From half a millisecond to eight seconds.
fn histogram() -> Histogram {
    Histogram::new(exponential_buckets(0.0005, 2.0, 15))
}

/// Clients can invent methods, and each new label value would stay in memory for ever.
pub(in crate::http) fn label(method: &Method) -> &'static str {
    ["GET", "PUT", "POST", "DELETE", "HEAD"].into_iter().find(|known| method == known).unwrap_or("other")
}

/// Returns all metrics in the OpenMetrics text format.
pub(super) async fn show(State(served): State<Served>, rights: Rights) -> Result<Response, Problem> {
    rights.require(Need::Overview)?;
    let metrics = &served.metrics;
    if let Ok(status) = current(&served).await {
        metrics.quorum.set(status.quorum.into());
        metrics.cluster_size.set(status.cluster_size.into());
        metrics.seats_up.set(status.up() as i64);
        metrics.epoch.set(status.epoch.0 as i64);
        metrics.observers.set(status.observers.into());
    }
    let counters = served.cluster.counters();
    metrics.core.set(&counters);
    metrics.links.update(&counters);
    metrics.memory.set(memory().unwrap_or(0));
    metrics.watchers.set(served.permits.watchers() as i64);
    let mut text = String::new();
    encode(&mut text, &metrics.registry).map_err(|error| Problem::invalid(error.to_string()))?;
    let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    Ok(([(header::CONTENT_TYPE, kind)], text).into_response())
}

/// The resident set size in bytes, on systems with `/proc`.
fn memory() -> Option<i64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let kib = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.trim().strip_suffix(" kB"))?;
    Some(kib.parse::<i64>().ok()? << 10)
}
