//! The metrics that show a stalled or short disk, stores that differ, clock skew, and a bad certificate.

use std::fmt;

use paxoskv_core::Cluster;
use paxoskv_core::metrics::{self, About, signed};
use paxoskv_transport_ws::Tls;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::gauge::ConstGauge;

/// Read at each scrape. A node without TLS has no certificate metrics, so that no alert fires for it.
#[derive(Debug)]
pub(in crate::http) struct Trouble {
    pub(in crate::http) cluster: Cluster,
    pub(in crate::http) tls: Tls,
}

impl Collector for Trouble {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut gauge = |(name, help): About, value: u64| {
            let (gauge, help) = (ConstGauge::new(signed(value)), format!("{help}."));
            gauge.encode(encoder.encode_descriptor(name, &help, None, gauge.metric_type())?)
        };
        let counters = self.cluster.counters();
        for (about, read) in metrics::TROUBLE {
            gauge(about, read(&counters))?;
        }
        if let Some(certificate) = self.tls.certificate_status() {
            gauge(metrics::CERTIFICATE_EXPIRY, certificate.expiry)?;
            gauge(metrics::CERTIFICATE_VALID, certificate.is_valid.into())?;
        }
        Ok(())
    }
}
