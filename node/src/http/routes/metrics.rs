//! `/metrics`, for Prometheus.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::extract::State;
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use paxoskv_core::metrics::{self, About, signed};
use paxoskv_core::{Counters, Seat};
use paxoskv_links::outstanding::Outstanding;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::{Metric, Registry, Unit};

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
    status: [Gauge; metrics::STATUS.len()],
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
    gauges: [Gauge; metrics::GAUGES.len()],
    totals: [Counter; metrics::TOTALS.len()],
    proposals: Family<Labels, Counter>,
    batch_seconds: Counter<f64, AtomicU64>,
}

impl Core {
    fn new(registry: &mut Registry) -> Self {
        let gauges = metrics::GAUGES.map(|(about, _)| register(registry, about));
        let totals = metrics::TOTALS.map(|(about, _)| register(registry, about));
        let proposals = register(registry, metrics::PROPOSALS);
        let (batch_seconds, (name, help)) = (Counter::default(), metrics::DISK);
        registry.register_with_unit(name, help, Unit::Seconds, batch_seconds.clone());
        Self { gauges, totals, proposals, batch_seconds }
    }

    fn set(&self, now: &Counters) {
        for (gauge, (_, read)) in self.gauges.iter().zip(metrics::GAUGES) {
            gauge.set(signed(read(now)));
        }
        for (counter, (_, read)) in self.totals.iter().zip(metrics::TOTALS) {
            set(counter, read(now));
        }
        for (path, count) in metrics::proposals(now) {
            set(&self.proposals.get_or_create(&vec![("path", path.to_owned())]), count);
        }
        // The counter stores an `f64` as its bits.
        self.batch_seconds.inner().store(now.batch_time.as_secs_f64().to_bits(), Relaxed);
    }
}

impl Links {
    fn new(registry: &mut Registry, counted: Vec<Arc<Outstanding>>) -> Self {
        let queued = register(registry, ("queued_bytes", "Bytes queued for sending to other nodes"));
        let dropped = register(registry, ("dropped_frames", "Frames dropped because a link was too slow"));
        let relayed = register(registry, metrics::LINK_RELAYED);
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

fn register<M: Metric + Clone + Default>(registry: &mut Registry, (name, help): About) -> M {
    let metric = M::default();
    registry.register(name, help, metric.clone());
    metric
}

/// Sets a counter to a total that is maintained elsewhere.
fn set(counter: &Counter, to: u64) {
    counter.inner().store(to, Relaxed);
}

impl Metrics {
    /// Registers all metrics. `links` has the counters of each transport.
    pub(in crate::http) fn new(links: Vec<Arc<Outstanding>>, trouble: Trouble) -> Self {
        let mut registry = Registry::with_prefix(metrics::PREFIX);
        registry.register_collector(Box::new(trouble));
        // A gauge, because scrapers of the older text format do not know the type `info`.
        let build: Family<Labels, Gauge> = register(&mut registry, metrics::BUILD);
        build.get_or_create(&vec![("version", env!("CARGO_PKG_VERSION").to_owned())]).set(1);
        let status = metrics::STATUS.map(|(about, _)| register(&mut registry, about));
        let watchers = register(&mut registry, ("http_watchers", "Open HTTP watches"));
        let memory = register(&mut registry, metrics::MEMORY);
        let (core, links) = (Core::new(&mut registry), Links::new(&mut registry, links));
        let requests = Family::default();
        registry.register("http_requests", "HTTP requests served", requests.clone());
        let seconds = Family::new_with_constructor(histogram as fn() -> Histogram);
        let help = "HTTP request latency";
        registry.register_with_unit("http_request_duration", help, Unit::Seconds, seconds.clone());
        Self { registry, requests, seconds, series: Mutex::default(), status, watchers, core, links, memory }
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
        for (gauge, (_, read)) in metrics.status.iter().zip(metrics::STATUS) {
            gauge.set(signed(read(&status)));
        }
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
