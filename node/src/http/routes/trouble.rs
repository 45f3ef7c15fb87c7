//! The metrics that show a stalled or short disk, stores that differ, clock skew, and a bad certificate.

use std::fmt;

use paxoskv_core::Cluster;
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
        let mut gauge = |name: &str, help: &str, value: u64| {
            let gauge = ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX));
            gauge.encode(encoder.encode_descriptor(name, help, None, gauge.metric_type())?)
        };
        let counters = self.cluster.counters();
        gauge("disk_stalled", "1 while a write to this seat's disk hangs.", counters.is_stalled.into())?;
        gauge(
            "seat_quota_bytes",
            "The largest store that this seat has room for.",
            counters.seat_quota_bytes,
        )?;
        gauge(
            "differing_keys",
            "Keys whose decided entries differ from another seat's.",
            counters.differing,
        )?;
        let help = "The largest difference between this seat's clock and that of a linked seat.";
        gauge("clock_skew_seconds", help, counters.clock_skew.as_secs())?;
        if let Some(certificate) = self.tls.certificate_status() {
            let help = "When the certificate or one of its issuers expires.";
            gauge("certificate_expiry_timestamp_seconds", help, certificate.expiry)?;
            let help = "0 if clients will reject the certificate, or its files cannot be reloaded.";
            gauge("certificate_valid", help, certificate.is_valid.into())?;
        }
        Ok(())
    }
}
