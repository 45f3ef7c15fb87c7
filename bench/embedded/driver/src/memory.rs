//! Resident memory of a new cluster, and after a fixed number of keys.

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;
use embedded_app::protocol::Operation;

use crate::cluster::{Cluster, start_clients, stop_clients};
use crate::figures::Figures;
use crate::proc;

const CLIENTS: u32 = 100;
const FILL_TIMEOUT: Duration = Duration::from_secs(120);
const REST: Duration = Duration::from_secs(1);

pub(crate) fn measure(cluster: &Cluster, keys: u64) -> Result<Figures> {
    let instances = cluster.leader_first()?;
    sleep(REST);
    let idle = (mean(cluster, "VmRSS:")?, mean(cluster, "RssAnon:")?);
    let each = keys.div_ceil(CLIENTS.into());
    start_clients(&instances, Operation::Put, CLIENTS, Some(each))?;
    let clock = Instant::now();
    for instance in &instances {
        while instance.status()?.running > 0 {
            anyhow::ensure!(clock.elapsed() < FILL_TIMEOUT, "{keys} puts took more than {FILL_TIMEOUT:?}");
            sleep(Duration::from_millis(100));
        }
    }
    let mut figures = Figures::of(&stop_clients(&instances)?);
    cluster.settle()?;
    sleep(REST);
    figures.add("keys", (each * u64::from(CLIENTS)) as f64);
    figures.add("idle_mib", idle.0);
    figures.add("idle_anonymous_mib", idle.1);
    figures.add("filled_mib", mean(cluster, "VmRSS:")?);
    figures.add("filled_anonymous_mib", mean(cluster, "RssAnon:")?);
    Ok(figures)
}

fn mean(cluster: &Cluster, field: &str) -> Result<f64> {
    let each = cluster.instances.iter().map(|instance| proc::memory(instance.pid(), field));
    Ok(each.sum::<Result<f64>>()? / cluster.instances.len() as f64)
}
