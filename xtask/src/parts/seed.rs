//! The seed of the long tier. It comes from the commit, so each commit gets new schedules, and a failure can be repeated.

use crate::run::{git, output};

/// Passes the seed to tests. A user who sets it overrides the commit.
pub(super) const VARIABLE: &str = "PAXOSKV_TEST_SEED";

pub(super) fn current() -> Result<u32, String> {
    match std::env::var(VARIABLE) {
        Ok(seed) => seed.parse().map_err(|_| format!("{VARIABLE} must be a number below 2^32, not {seed:?}")),
        Err(_) => output(git().args(["rev-parse", "HEAD"])).and_then(|commit| of_commit(&commit)).ok_or(
            format!("the long tier takes its seed from the commit: use a Git clone, or set {VARIABLE}"),
        ),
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
