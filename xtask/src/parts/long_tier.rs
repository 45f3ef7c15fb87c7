//! What a run with parts of the long tier tells its processes.

use crate::run::{git, output};

/// Is set for every part of such a run, and so also for the builds.
pub(super) const IN_RUN: &str = "PAXOSKV_TEST_LONG";

/// Passes the seed to the tests of the long tier. A user who sets it overrides the commit.
pub(super) const SEED: &str = "PAXOSKV_TEST_SEED";

pub(super) fn is_in_run() -> bool {
    std::env::var_os(IN_RUN).is_some()
}

/// It comes from the commit, so each commit gets new schedules, and a failure can be repeated.
pub(super) fn seed() -> Result<u32, String> {
    match std::env::var(SEED) {
        Ok(seed) => seed.parse().map_err(|_| format!("{SEED} must be a number below 2^32, not {seed:?}")),
        Err(_) => output(git().args(["rev-parse", "HEAD"]))
            .and_then(|commit| of_commit(&commit))
            .ok_or(format!("the long tier takes its seed from the commit: use a Git clone, or set {SEED}")),
    }
}

/// Never 0, which libFuzzer replaces with a random seed.
fn of_commit(hash: &str) -> Option<u32> {
    u32::from_str_radix(hash.get(..7)?, 16).ok().map(|start| start + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_commit_has_a_positive_seed() {
        assert_eq!(["0000000abc", "00000ffabc", "HEAD"].map(of_commit), [Some(1), Some(256), None]);
    }
}
