//! Measures heap usage with a counting global allocator.

use peak_alloc::PeakAlloc;

#[global_allocator]
static ALLOCATOR: PeakAlloc = PeakAlloc;

/// The number of bytes currently allocated.
#[must_use]
pub fn now() -> usize {
    ALLOCATOR.current_usage()
}

/// Returns the result of `run`, and its peak heap usage in bytes above the starting level.
pub fn most<T>(run: impl FnOnce() -> T) -> (T, usize) {
    ALLOCATOR.reset_peak_usage();
    let before = now();
    let result = run();
    (result, ALLOCATOR.peak_usage().saturating_sub(before))
}
