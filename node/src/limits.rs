//! Resource limits: the memory that this process may use, the default quota that follows from it, and HTTP requests.
//!
//! `sysinfo` would cover neither rlimits nor the limits of parent cgroups, such as a systemd slice.

use std::fs::read_to_string;
use std::path::Path;
use std::sync::LazyLock;

/// Assumed where the machine's memory is unknown, in bytes.
const USUAL_MEMORY: u64 = 8 << 30;

/// What a busy node needs besides its store, in bytes.
const BASE_MEMORY: u64 = 128 << 20;

/// The largest store that the memory allows, in bytes. Loading, backups and fragmentation need the rest.
pub(crate) fn memory_quota() -> u64 {
    static MEMORY: LazyLock<u64> = LazyLock::new(memory_limit);
    let memory = *MEMORY;
    (memory.saturating_sub(BASE_MEMORY) / 4).max(memory / 16)
}

/// The most that an operator can raise the quota to, in bytes. Only on Linux is the memory measured.
pub(crate) fn memory_capacity() -> Option<u64> {
    cfg!(target_os = "linux").then(|| memory_quota().saturating_mul(2))
}

/// The lowest of the machine's memory, the cgroups' limits and the rlimits, in bytes.
pub(crate) fn memory_limit() -> u64 {
    let groups = read_to_string("/proc/self/cgroup").unwrap_or_default();
    let limits = [cgroup_limit("/sys/fs/cgroup".as_ref(), &groups), rlimit(), u64::try_from(isize::MAX).ok()];
    limits.into_iter().flatten().fold(physical_memory().unwrap_or(USUAL_MEMORY), u64::min)
}

fn physical_memory() -> Option<u64> {
    let info = read_to_string("/proc/meminfo").ok()?;
    let kib = info.lines().find_map(|line| line.strip_prefix("MemTotal:")?.trim().strip_suffix(" kB"))?;
    kib.parse::<u64>().ok()?.checked_mul(1024)
}

/// `groups` has the format of `/proc/self/cgroup`. A container may see its own group as the root.
fn cgroup_limit(root: &Path, groups: &str) -> Option<u64> {
    let of_group = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
        let files: &[&str] =
            if controllers.is_empty() { &["memory.max", "memory.high"] } else { &["memory.limit_in_bytes"] };
        let groups = Path::new(group).ancestors().map(|group| root.join(controllers).join(group));
        let paths = groups.flat_map(|group| files.iter().map(move |file| group.join(file)));
        paths.filter_map(|path| read_to_string(path).ok()?.trim().parse::<u64>().ok()).min()
    };
    groups.lines().filter_map(of_group).min()
}

/// These limits also count address space that is only reserved, so a third is set aside.
#[cfg(target_os = "linux")]
#[allow(clippy::useless_conversion)] // `rlim_t` has 32 bits on some targets.
fn rlimit() -> Option<u64> {
    use nix::sys::resource::{Resource, getrlimit};
    [Resource::RLIMIT_AS, Resource::RLIMIT_DATA]
        .into_iter()
        .filter_map(|kind| Some(u64::from(getrlimit(kind).ok()?.0) / 3 * 2))
        .min()
}

#[cfg(not(target_os = "linux"))]
fn rlimit() -> Option<u64> {
    None
}

/// The limits on concurrent HTTP requests.
#[cfg(feature = "_native")]
#[derive(Clone, Copy, Debug)]
#[cfg_attr(not(feature = "_http"), allow(dead_code))]
pub(crate) struct HttpBudget {
    pub(crate) requests: usize,
    pub(crate) writes: usize,
    pub(crate) holders: usize,
    pub(crate) waiters: usize,
    /// Event streams and WebSockets that carry watches.
    pub(crate) streams: usize,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takes_the_lowest_limit_of_a_cgroup_and_its_parents() {
        let root = tempfile::tempdir().unwrap();
        for (file, limit) in [
            ("slice/unit/memory.max", "max\n"),
            ("slice/unit/memory.high", "700\n"),
            ("slice/memory.max", "500\n"),
            ("memory/memory.limit_in_bytes", "300\n"),
        ] {
            let path = root.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, limit).unwrap();
        }
        let limits = ["0::/slice/unit\n", "5:cpu:/docker/1\n4:memory:/docker/1\n", "0::/\n"];
        assert_eq!(limits.map(|groups| cgroup_limit(root.path(), groups)), [Some(500), Some(300), None]);
    }
}
