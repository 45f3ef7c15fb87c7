//! As many simulated schedules as an unoptimised build runs quickly. `cargo xtask test` runs thousands.

use paxoskv_core::Rules;
use paxoskv_sim::sim::rates::{Metric, Sample};
use paxoskv_sim::sim::{self, plan};

/// Runs every second schedule, so that two tests share the work.
fn run_half(first: u64) {
    let (mut answered, mut sample) = (0, Sample::default());
    for n in (first..plan::QUICK).step_by(2) {
        let report =
            sim::run(plan::nth(n), Rules::default()).unwrap_or_else(|violation| panic!("{violation}"));
        answered += report.answered;
        sample.add(plan::nth(n), &report.measurements);
    }
    assert!(answered > 0, "no operation was answered");
    sample.assert_passes("quick schedules", &[Metric::Recovery]);
}

#[test]
fn even_schedules_keep_every_guarantee() {
    run_half(0);
}

#[test]
fn odd_schedules_keep_every_guarantee() {
    run_half(1);
}
