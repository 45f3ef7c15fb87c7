//! Whether the disk is fast enough.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::Found;

/// How often the disk is tried.
const WRITES: u32 = 20;

/// A disk that takes longer than this for a small write is slow.
const SLOW: Duration = Duration::from_millis(20);

/// Measures how long a small write takes until it is durable, which is what a put waits for.
pub(super) fn check(folder: Option<PathBuf>) -> Found {
    let folder = folder.ok_or("there is no home directory: say where the data is to be with --data")?;
    let there = folder.ancestors().find(|folder| folder.is_dir()).unwrap_or(Path::new("/"));
    let shown = there.display();
    let took = time_write(there).map_err(|error| format!("cannot write to {shown}: {error}"))?;
    let free = free_bytes(there).map_or(String::new(), |free| format!(", {} MiB free", free >> 20));
    judge(format!("{shown} takes {:.1} ms for a write{free}", took.as_secs_f64() * 1e3), took)
}

fn judge(found: String, took: Duration) -> Found {
    match took > SLOW {
        true => Err(format!("{found}: each put waits for that, so take a faster disk")),
        false => Ok(found),
    }
}

fn time_write(folder: &Path) -> io::Result<Duration> {
    let path = folder.join(format!(".paxoskv-check-{}", std::process::id()));
    let measure = || {
        let mut file = File::create(&path)?;
        let mut times = Vec::new();
        for _ in 0..WRITES {
            let began = Instant::now();
            file.write_all(&[0; 512])?;
            file.sync_data()?;
            times.push(began.elapsed());
        }
        times.sort_unstable();
        Ok(times[times.len() / 2])
    };
    let measured = measure();
    fs::remove_file(&path).ok();
    measured
}

#[cfg(unix)]
fn free_bytes(folder: &Path) -> Option<u64> {
    let there = nix::sys::statvfs::statvfs(folder).ok()?;
    Some(there.blocks_available() as u64 * there.fragment_size() as u64)
}

#[cfg(not(unix))]
fn free_bytes(_: &Path) -> Option<u64> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_disk_is_told_of() {
        assert_eq!(judge("fine".into(), SLOW), Ok("fine".into()));
        let wrong = judge("fine".into(), SLOW * 2).unwrap_err();
        assert!(wrong.contains("faster disk"), "{wrong}");
        let folder = tempfile::tempdir().unwrap();
        assert!(time_write(folder.path()).unwrap() > Duration::ZERO);
    }
}
