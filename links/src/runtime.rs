//! Task spawning and timers, on Tokio or on a browser's event loop.

#[cfg(not(target_family = "wasm"))]
pub use native::{Instant, Runtime, Sleep, interval, sleep_until, spawn, timeout, timeout_at};
#[cfg(target_family = "wasm")]
pub use web::{Instant, Runtime, Sleep, interval, sleep_until, spawn, timeout, timeout_at};

#[cfg(not(target_family = "wasm"))]
mod native {
    use std::future::Future;
    use std::time::Duration;

    use tokio::runtime::Handle;
    pub use tokio::time::{Instant, Sleep, interval, sleep_until, timeout, timeout_at};
    use tracing::Instrument;

    /// A handle to the Tokio runtime, usable from code that is polled outside it.
    #[derive(Clone, Debug)]
    pub struct Runtime(Handle);

    impl Runtime {
        /// Returns the current runtime, or `None` if called outside one.
        #[must_use]
        pub fn current() -> Option<Self> {
            Handle::try_current().map(Self).ok()
        }

        /// Spawns a task in the current span, so that its log lines name their node.
        pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
            self.0.spawn(task.in_current_span());
        }

        /// Returns a future that completes after `pause`.
        pub fn sleep(&self, pause: Duration) -> Sleep {
            let _entered = self.0.enter();
            tokio::time::sleep(pause)
        }
    }

    /// Spawns a task on the current runtime, and in the current span.
    pub fn spawn(task: impl Future<Output = ()> + Send + 'static) {
        tokio::spawn(task.in_current_span());
    }
}

#[cfg(target_family = "wasm")]
mod web {
    use std::future::Future;
    use std::time::Duration;

    pub use n0_future::time::{Instant, Sleep, interval, sleep_until, timeout};
    use wasm_bindgen_futures::spawn_local;

    /// A handle to the browser's event loop.
    #[derive(Clone, Debug)]
    pub struct Runtime;

    impl Runtime {
        /// Returns the event loop, which is always available.
        #[must_use]
        pub fn current() -> Option<Self> {
            Some(Self)
        }

        /// Spawns a task.
        pub fn spawn(&self, task: impl Future<Output = ()> + 'static) {
            spawn_local(task);
        }

        /// Returns a future that completes after `pause`.
        pub fn sleep(&self, pause: Duration) -> Sleep {
            n0_future::time::sleep(pause)
        }
    }

    /// Spawns a task on the event loop.
    pub fn spawn(task: impl Future<Output = ()> + 'static) {
        spawn_local(task);
    }

    /// Runs `future` with the deadline `at`.
    ///
    /// # Errors
    ///
    /// Returns an error if the deadline passes first.
    pub async fn timeout_at<F: Future>(
        at: Instant,
        future: F,
    ) -> Result<F::Output, n0_future::time::Elapsed> {
        timeout(at.saturating_duration_since(Instant::now()), future).await
    }
}
