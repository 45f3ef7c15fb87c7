//! Keeps conversions of large values off the thread that votes.

use tokio::sync::Semaphore;

/// The most bytes that are converted in place. A hand-off would cost more than it saves.
pub(in crate::http) const IN_PLACE: usize = 4 << 10;

/// One conversion runs at a time, because a JSON tree can be 70 times as large as its CBOR.
static WORKER: Semaphore = Semaphore::const_new(1);

/// Runs `work`, whose input has this many bytes. The caller must keep polling or drop the result, or others would wait.
pub(in crate::http) async fn run<T: Send + 'static>(
    bytes: usize,
    work: impl FnOnce() -> T + Send + 'static,
) -> T {
    if bytes <= IN_PLACE {
        return work();
    }
    let permit = WORKER.acquire().await;
    let task = tokio::task::spawn_blocking(move || {
        let _held_until_done = permit;
        work()
    });
    match task.await {
        Ok(result) => result,
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime is shutting down, and drops this task too.
        Err(_) => std::future::pending().await,
    }
}
