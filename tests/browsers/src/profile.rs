//! Profiles of Firefox. Its first start in a profile takes twice as long as the next ones, so tests get copies of one that has had
//! this start, and has seen no page.

use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;
use xtask::run::target;

/// How long Firefox takes after its start until it has written its caches.
pub(super) const CACHED: Duration = Duration::from_secs(10);

/// A profile for one test. `first_start` runs Firefox in a folder, unless an earlier test has done that.
pub(super) fn fresh(first_start: impl FnOnce(&TempDir)) -> TempDir {
    let original = target().join("firefox-profile");
    if !original.exists() {
        let folder = TempDir::new_in(target()).unwrap();
        first_start(&folder);
        // Another test may have been faster.
        std::fs::rename(&folder, &original).ok();
    }
    let copy = TempDir::new().unwrap();
    let copied = Command::new("cp").arg("-a").arg(original.join(".")).arg(copy.path()).status();
    assert!(copied.is_ok_and(|status| status.success()), "{} cannot be copied", original.display());
    copy
}
