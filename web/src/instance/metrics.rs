//! An instance's metrics, in the Prometheus text format.

use std::fmt::{Display, Write};

use futures::{FutureExt, StreamExt};
use paxoskv_core::metrics::{self, About, PREFIX, signed};
use paxoskv_core::{Seat, Status};
use wasm_bindgen::prelude::*;

use crate::node::Node;

#[derive(Default)]
struct Text(String);

impl Text {
    /// Each sample has its labels in braces, or none.
    fn family(
        &mut self,
        kind: &str,
        (name, help): About,
        suffix: &str,
        samples: impl IntoIterator<Item = (String, impl Display)>,
    ) {
        let name = format!("{PREFIX}_{name}{suffix}");
        writeln!(self.0, "# HELP {name} {help}.\n# TYPE {name} {kind}").ok();
        for (labels, value) in samples {
            writeln!(self.0, "{name}{labels} {value}").ok();
        }
    }

    fn gauge(&mut self, about: About, value: u64) {
        self.family("gauge", about, "", [(String::new(), signed(value))]);
    }
}

fn label(name: &str, value: impl Display) -> String {
    format!("{{{name}=\"{value}\"}}")
}

impl Node {
    /// `None` before the node has loaded its store, and once it has stopped.
    fn status_now(&self) -> Option<Status> {
        let mut statuses = self.cluster.statuses();
        let status = statuses.next().now_or_never().flatten();
        status.filter(|_| statuses.next().now_or_never() != Some(None))
    }
}

#[wasm_bindgen]
impl Node {
    /// `memory` is in bytes. An instance with a certificate gives its `expiry`, in Unix seconds.
    pub fn metrics(&self, memory: f64, expiry: Option<f64>, is_valid: bool) -> String {
        let (mut text, status, now) = (Text::default(), self.status_now(), self.cluster.counters());
        text.family("gauge", metrics::BUILD, "", [(label("version", env!("CARGO_PKG_VERSION")), 1)]);
        for (about, read) in metrics::STATUS {
            text.gauge(about, status.as_ref().map_or(0, read));
        }
        text.gauge(metrics::MEMORY, memory as u64);
        for (about, read) in metrics::GAUGES.into_iter().chain(metrics::TROUBLE) {
            text.gauge(about, read(&now));
        }
        for (about, read) in metrics::TOTALS {
            text.family("counter", about, "_total", [(String::new(), read(&now))]);
        }
        let paths = metrics::proposals(&now).map(|(path, count)| (label("path", path), count));
        text.family("counter", metrics::PROPOSALS, "_total", paths);
        // Formatting a float would add much code.
        let seconds = format!("{}.{:06}", now.batch_time.as_secs(), now.batch_time.subsec_micros());
        text.family("counter", metrics::DISK, "_seconds_total", [(String::new(), seconds)]);
        let links = Seat::all(Seat::MAX).filter_map(|seat| {
            let is_relayed = now.relayed_links.contains(seat);
            let is_linked = is_relayed || now.direct_links.contains(seat);
            is_linked.then(|| (label("seat", seat.get()), u8::from(is_relayed)))
        });
        text.family("gauge", metrics::LINK_RELAYED, "", links);
        if let Some(expiry) = expiry {
            text.gauge(metrics::CERTIFICATE_EXPIRY, expiry as u64);
            text.gauge(metrics::CERTIFICATE_VALID, is_valid.into());
        }
        text.0
    }
}
