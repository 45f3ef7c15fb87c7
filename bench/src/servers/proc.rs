//! What Linux tells of a process.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};

/// The unit of `/proc`, on every Linux that people run.
const TICK: Duration = Duration::from_millis(10);

/// The processor time that this process has used.
pub(crate) fn own_cpu() -> Result<Duration> {
    process_cpu(std::process::id())
}

/// The processor time that a process has used, with all threads that it has or had.
pub(super) fn process_cpu(id: u32) -> Result<Duration> {
    let fields = fields(id)?;
    // User and system time are the 14th and 15th field.
    let ticks =
        fields.get(11..13).and_then(|ticks| ticks.iter().map(|ticks| ticks.parse::<u32>().ok()).sum());
    let ticks: u32 = ticks.with_context(|| format!("/proc/{id}/stat has no times"))?;
    Ok(ticks * TICK)
}

/// What the processors of this machine have done so far, in ticks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Usage {
    /// The time of all processors together.
    total: u64,
    busy: u64,
    /// What this process has used, and its children that have ended.
    own: u64,
}

impl Usage {
    /// Reads what Linux has counted.
    pub(crate) fn read() -> Result<Self> {
        let stat = fs::read_to_string("/proc/stat").context("cannot read /proc/stat")?;
        let number = |word: &str| word.parse().unwrap_or(0);
        // User, nice, system, idle, waiting for disks, interrupts (two), and what other virtual machines took.
        let spent: Vec<u64> = stat.split_whitespace().skip(1).take(8).map(number).collect();
        let total = spent.iter().sum();
        let idle: u64 = spent.iter().skip(3).take(2).sum();
        // Its own two times, and the two of its children.
        let own = fields(std::process::id())?.iter().skip(11).take(4).map(|word| number(word)).sum();
        Ok(Self { total, busy: total - idle, own })
    }

    /// The part of the processors' time since `before` that others used, from 0 to 1.
    pub(crate) fn others_since(&self, before: &Self) -> f64 {
        let others = (self.busy - before.busy).saturating_sub(self.own - before.own);
        others as f64 / (self.total - before.total).max(1) as f64
    }
}

/// The memory that a process uses, in bytes.
pub(super) fn memory(id: u32) -> Result<u64> {
    status_bytes(id, "VmRSS:")
}

/// The most memory that a process has used since the previous call, in bytes.
pub(super) fn take_peak_memory(id: u32) -> Result<u64> {
    let peak = status_bytes(id, "VmHWM:")?;
    fs::write(format!("/proc/{id}/clear_refs"), "5").context("cannot reset the peak memory")?;
    Ok(peak)
}

fn status_bytes(id: u32, field: &str) -> Result<u64> {
    let path = format!("/proc/{id}/status");
    let status = fs::read_to_string(&path).with_context(|| format!("cannot read {path}"))?;
    let kib = status.lines().find_map(|line| line.strip_prefix(field)?.trim().strip_suffix(" kB"));
    Ok(kib.with_context(|| format!("{path} has no {field}"))?.parse::<u64>()? << 10)
}

/// Whether a child of this process has ended.
pub(super) fn has_ended(id: u32) -> bool {
    fields(id).map_or(true, |fields| matches!(fields.first().map(String::as_str), None | Some("Z" | "X")))
}

/// The fields of `/proc/ID/stat` from the third on.
fn fields(id: u32) -> Result<Vec<String>> {
    let path = format!("/proc/{id}/stat");
    let stat = fs::read_to_string(&path).with_context(|| format!("cannot read {path}"))?;
    Ok(after_name(&stat))
}

/// The second field is the program's name, which may have spaces and brackets in it.
fn after_name(stat: &str) -> Vec<String> {
    let rest = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    rest.split_whitespace().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_others_use_is_what_this_process_does_not() {
        let before = Usage { total: 100, busy: 50, own: 10 };
        let after = Usage { total: 300, busy: 150, own: 60 };
        assert_eq!(after.others_since(&before), 0.25);
        assert!(Usage::read().unwrap().total > 0);
    }

    #[test]
    fn fields_are_found_whatever_the_program_is_called() {
        let fields = after_name("7 (a) b) S 1 7 7 0 -1 4194560 2 0 0 0 120 30 0 0");
        assert_eq!((&*fields[0], &*fields[11], &*fields[12]), ("S", "120", "30"));
    }

    #[test]
    fn this_process_works_and_has_not_ended() {
        let start = std::time::Instant::now();
        while own_cpu().unwrap().is_zero() {
            assert!(start.elapsed() < Duration::from_secs(60));
        }
        assert!(!has_ended(std::process::id()));
        assert!(memory(std::process::id()).unwrap() > 1 << 16);
    }
}
