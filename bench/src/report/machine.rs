//! The hardware and operating system.

use std::fs;
use std::path::Path;
use std::thread::available_parallelism;

use anyhow::{Context, Result};
use xtask::run::output;

/// The conditions of a run.
#[derive(Clone, Debug)]
pub(super) struct Machine {
    /// Lines of a list.
    pub(super) facts: Vec<String>,
    /// The day, as in 2025-12-31.
    pub(super) day: String,
}

impl Machine {
    /// Reads `/proc`, and finds the file system of `disk`.
    pub(super) fn read(disk: &Path) -> Result<Self> {
        let read = |path: &str| fs::read_to_string(path).with_context(|| format!("cannot read {path}"));
        let field = |text: &str, name: &str| {
            let line = text.lines().find(|line| line.starts_with(name));
            line.and_then(|line| line.split_once([':', '=']))
                .map(|(_, value)| value.trim().trim_matches('"').to_owned())
        };
        let unknown = || "unknown".to_owned();
        let processor = field(&read("/proc/cpuinfo")?, "model name").unwrap_or_else(unknown);
        let memory = field(&read("/proc/meminfo")?, "MemTotal").unwrap_or_else(unknown);
        let kib: u64 = memory.trim_end_matches(" kB").parse().unwrap_or(0);
        let system =
            field(&read("/etc/os-release").unwrap_or_default(), "PRETTY_NAME").unwrap_or_else(unknown);
        let kernel = read("/proc/sys/kernel/osrelease")?;
        let cores = available_parallelism().map_or(1, usize::from);
        let rust = output(std::process::Command::new("rustc").arg("--version")).unwrap_or_default();
        let mounts = read("/proc/mounts")?;
        let facts = vec![
            format!("{cores} cores of {processor}, {} GiB of memory", (kib + (1 << 19)) >> 20),
            format!("{system}, Linux {}, {}", kernel.trim(), rust.trim()),
            format!("data on {}", file_system(&mounts, disk).unwrap_or("an unknown file system")),
        ];
        let now = humantime::format_rfc3339_seconds(std::time::SystemTime::now()).to_string();
        Ok(Self { facts, day: now.chars().take(10).collect() })
    }
}

/// The type of the file system that a folder is on: that of the longest mount point above it.
fn file_system<'a>(mounts: &'a str, folder: &Path) -> Option<&'a str> {
    let mounts = mounts.lines().filter_map(|line| {
        let mut words = line.split_whitespace().skip(1);
        Some((words.next()?, words.next()?))
    });
    mounts.filter(|(at, _)| folder.starts_with(at)).max_by_key(|(at, _)| at.len()).map(|(_, kind)| kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_system_is_that_of_the_nearest_mount_point() {
        let mounts = "/dev/a / ext4 rw 0 0\ntmpfs /dev/shm tmpfs rw 0 0\n/dev/b /data xfs rw 0 0\n";
        assert_eq!(file_system(mounts, Path::new("/data/x")), Some("xfs"));
        assert_eq!(file_system(mounts, Path::new("/database")), Some("ext4"));
    }

    #[test]
    fn this_machine_is_described() {
        let machine = Machine::read(Path::new("/")).unwrap();
        assert!(machine.facts[0].contains("cores of"), "{machine:?}");
        assert_eq!(machine.day.len(), 10);
    }
}
