//! Checks the disk's sync latency.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::Finding;

/// The number of writes to time.
const WRITES: u32 = 20;

/// A higher median latency than this is reported as a problem.
const SLOW: Duration = Duration::from_millis(20);

/// With fewer free bytes, a new store cannot take one value of the default maximum size.
const MIN_FREE: u64 = 5 << 20;

/// Measures the latency of a small synced write, which every put waits for.
pub(super) fn check(dir: Option<PathBuf>) -> Finding {
    let dir = dir.ok_or("cannot determine a default data directory; use --data DIR")?;
    // The ancestors of a relative path do not include the working directory.
    let existing = dir.ancestors().find(|dir| dir.exists()).unwrap_or(Path::new("."));
    let shown = existing.display();
    if !existing.is_dir() {
        return Err(format!("{shown} is not a directory; choose another with --data"));
    }
    let free = free_bytes(existing);
    if let Some(free @ ..MIN_FREE) = free {
        return Err(format!(
            "{shown} has only {} KiB free: free space on that disk, or enlarge it",
            free >> 10
        ));
    }
    let took = time_write(existing).map_err(|error| format!("cannot write to {shown}: {error}"))?;
    let free = free.map_or(String::new(), |free| format!(", {} MiB free", free >> 20));
    check_latency(format!("{shown} syncs a write in {:.1} ms{free}", took.as_secs_f64() * 1e3), took)
}

fn check_latency(found: String, took: Duration) -> Finding {
    match took > SLOW {
        true => Err(format!("{found}: every put waits for a sync, so use a faster disk")),
        false => Ok(found),
    }
}

/// The file has no name, so an interrupted check leaves nothing behind.
fn time_write(dir: &Path) -> io::Result<Duration> {
    let mut file = tempfile::tempfile_in(dir)?;
    let mut times = Vec::new();
    for _ in 0..WRITES {
        let start = Instant::now();
        file.write_all(&[0; 512])?;
        file.sync_data()?;
        times.push(start.elapsed());
    }
    times.sort_unstable();
    Ok(times[times.len() / 2])
}

#[cfg(unix)]
fn free_bytes(dir: &Path) -> Option<u64> {
    let stats = nix::sys::statvfs::statvfs(dir).ok().filter(|stats| stats.blocks() > 0)?;
    Some(stats.blocks_available() as u64 * stats.fragment_size() as u64)
}

#[cfg(not(unix))]
fn free_bytes(_: &Path) -> Option<u64> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_the_directory_that_a_node_would_use() {
        let (Ok(found) | Err(found)) = check(Some("absent/data".into()));
        assert!(found.starts_with(". "), "{found}");
        let file = tempfile::NamedTempFile::new().unwrap();
        assert!(check(Some(file.path().join("data"))).unwrap_err().contains("is not a directory"));
    }

    #[test]
    fn reports_slow_disk() {
        assert_eq!(check_latency("fine".into(), SLOW), Ok("fine".into()));
        let problem = check_latency("fine".into(), SLOW * 2).unwrap_err();
        assert!(problem.contains("faster disk"), "{problem}");
        let dir = tempfile::tempdir().unwrap();
        assert!(time_write(dir.path()).unwrap() > Duration::ZERO);
    }
}
