//! Three instances on loopback.

use std::net::TcpListener;
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use embedded_app::protocol::{Instance, Load, Operation, Outcome, Request};
use tempfile::TempDir;

use crate::proc;
use crate::process::Process;
use crate::system::System;

const SIZE: usize = 3;

/// Dropping it kills the instances, and then deletes their data.
pub(crate) struct Cluster {
    pub(crate) instances: Vec<Process>,
    _data: TempDir,
}

impl Cluster {
    /// Starts the binary that is beside the driver's, with its data there too. Does not wait for it.
    pub(crate) fn start(system: System) -> Result<Self> {
        let program = std::env::current_exe()?.with_file_name(system.package());
        ensure!(program.exists(), "{} is missing: run `cargo build --release` first", program.display());
        let data = TempDir::with_prefix_in("data-", program.parent().unwrap_or(Path::new(".")))?;
        let addresses =
            (0..SIZE).map(|_| Ok([free_address()?, free_address()?])).collect::<Result<Vec<_>>>()?;
        let start = |number: usize| {
            let instance = Instance {
                number,
                addresses: addresses.clone(),
                data: data.path().join(number.to_string()),
                // Differs between clusters, so that they cannot join each other.
                secret: format!("a benchmark in {}", data.path().display()),
                sync: system == System::HiqliteSync,
            };
            Process::start(&program, &instance)
        };
        Ok(Self { instances: (1..=SIZE).map(start).collect::<Result<_>>()?, _data: data })
    }

    /// Waits until all instances have started.
    pub(crate) fn formed(self) -> Result<Self> {
        self.leader_first()?;
        Ok(self)
    }

    /// The instances, with the leader first if there is one.
    pub(crate) fn leader_first(&self) -> Result<Vec<&Process>> {
        let statuses = self.instances.iter().map(Process::status).collect::<Result<Vec<_>>>()?;
        let mut instances: Vec<_> = self.instances.iter().collect();
        instances
            .rotate_left(statuses.iter().find_map(|status| status.leader).map_or(0, |leader| leader - 1));
        Ok(instances)
    }

    /// The CPU time of all instances, in microseconds.
    pub(crate) fn cpu(&self) -> Result<u64> {
        self.instances.iter().map(|instance| proc::cpu(instance.pid())).sum()
    }

    /// Waits up to 3 s for background work, such as a snapshot, which would slow the next measurement.
    pub(crate) fn settle(&self) -> Result<()> {
        const STEP: Duration = Duration::from_millis(100);
        for _ in 0..30 {
            let before = self.cpu()?;
            sleep(STEP);
            if Duration::from_micros(self.cpu()? - before) <= STEP / 5 {
                break;
            }
        }
        Ok(())
    }
}

/// Spreads new clients evenly over the instances.
pub(crate) fn start_clients(
    at: &[&Process],
    operation: Operation,
    count: u32,
    limit: Option<u64>,
) -> Result<()> {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let first = NEXT.fetch_add(count, Relaxed);
    at.iter().enumerate().try_for_each(|(index, instance)| {
        let clients = (first..first + count).skip(index).step_by(at.len()).collect();
        instance.send(&Request::Start(Load { operation, clients, limit }))
    })
}

/// Stops the clients, and merges what they did.
pub(crate) fn stop_clients(at: &[&Process]) -> Result<Outcome> {
    at.iter().try_for_each(|instance| instance.send(&Request::Stop))?;
    let mut all = Outcome::default();
    for instance in at {
        let outcome: Outcome = instance.receive()?;
        all.calls.extend(outcome.calls);
        all.retries += outcome.retries;
        all.errors.extend(outcome.errors);
    }
    Ok(all)
}

/// Ports are below those that Linux gives to outgoing connections, and are not handed out twice.
fn free_address() -> Result<String> {
    static NEXT: AtomicU32 = AtomicU32::new(12_000);
    let ports = std::iter::repeat_with(|| NEXT.fetch_add(1, Relaxed)).take_while(|&port| port < 20_000);
    let mut addresses = ports.map(|port| format!("127.0.0.1:{port}"));
    addresses
        .find(|address| TcpListener::bind(address).is_ok())
        .context("no port from 12000 to 19999 is free")
}
