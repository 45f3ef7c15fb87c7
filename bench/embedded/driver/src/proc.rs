//! What Linux reports about a process.

use std::fs::read_to_string;

use anyhow::{Context, Result};

/// The user and system time of all threads, in microseconds.
pub(crate) fn cpu(pid: u32) -> Result<u64> {
    const MICROS_PER_TICK: u64 = 10_000;
    let stat = read_to_string(format!("/proc/{pid}/stat"))?;
    let (_, after_name) = stat.rsplit_once(')').context("a process has no name")?;
    let ticks = after_name.split_whitespace().skip(11).take(2).map(str::parse::<u64>);
    Ok(ticks.sum::<Result<u64, _>>()? * MICROS_PER_TICK)
}

/// A memory field of the process's status, such as `VmRSS:`, in MiB.
pub(crate) fn memory(pid: u32, field: &str) -> Result<f64> {
    let status = read_to_string(format!("/proc/{pid}/status"))?;
    let kib = status.lines().find_map(|line| line.strip_prefix(field)?.strip_suffix("kB"));
    Ok(kib.context("an instance has exited")?.trim().parse::<f64>()? / 1024.0)
}
