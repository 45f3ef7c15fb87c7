//! Concurrency limits for HTTP clients. They leave capacity for links between seats, health checks and lock renewals,
//! which must not wait.

use std::sync::Arc;

use paxoskv_core::Error;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};

use super::problem::Problem;

/// The limit on concurrent requests that may block. The server accepts 512 connections.
const REQUESTS: usize = 384;

/// Further permits for renewals and releases, so that waiters cannot lock holders out. These block without a quorum, so
/// they need a limit too.
const HOLDERS: usize = 96;

/// The limit on single-key watches. Each counts towards the core's request limit, which defaults to 16,384.
const WATCHERS: usize = 12_000;

/// The limit on prefix watches. Each tracks the generation of every matching key.
const WATCHERS_OF_MANY: usize = 256;

/// Permits for requests and watches.
pub(super) struct Room {
    requests: Semaphore,
    holders: Semaphore,
    watchers: Arc<Semaphore>,
    most_watchers: usize,
    watchers_of_many: Arc<Semaphore>,
}

impl Room {
    pub(super) fn new() -> Self {
        // Leave half of the file descriptors for the store and other uses.
        let most_watchers = most_files().map_or(WATCHERS, |files| WATCHERS.min(files / 2));
        let [requests, holders, watchers, watchers_of_many] =
            [REQUESTS, HOLDERS, most_watchers, WATCHERS_OF_MANY].map(Semaphore::new);
        let (watchers, watchers_of_many) = (Arc::new(watchers), Arc::new(watchers_of_many));
        Self { requests, holders, watchers, most_watchers, watchers_of_many }
    }

    /// Acquires a permit to hold while a request is served.
    pub(super) fn for_request(&self) -> Result<SemaphorePermit<'_>, Problem> {
        let full = |_| Error::Overloaded { limit: REQUESTS as u64 }.into();
        self.requests.try_acquire().map_err(full)
    }

    /// Acquires a permit for a renewal or a release.
    pub(super) fn for_holder(&self) -> Result<SemaphorePermit<'_>, Problem> {
        self.holders.try_acquire().or_else(|_| self.for_request())
    }

    /// Acquires a permit for a single-key watch or, with `of_many`, a prefix watch.
    pub(super) fn for_watcher(&self, of_many: bool) -> Result<OwnedSemaphorePermit, Problem> {
        let (room, limit) = match of_many {
            true => (&self.watchers_of_many, WATCHERS_OF_MANY),
            false => (&self.watchers, self.most_watchers),
        };
        let full = |_| Error::Overloaded { limit: limit as u64 }.into();
        Arc::clone(room).try_acquire_owned().map_err(full)
    }

    /// The number of open watches.
    pub(super) fn watchers(&self) -> usize {
        self.most_watchers + WATCHERS_OF_MANY
            - self.watchers.available_permits()
            - self.watchers_of_many.available_permits()
    }
}

/// The soft limit on open file descriptors, if known.
#[cfg(unix)]
fn most_files() -> Option<usize> {
    use nix::sys::resource::{Resource, getrlimit};
    getrlimit(Resource::RLIMIT_NOFILE).ok().and_then(|(now, _)| usize::try_from(now).ok())
}

#[cfg(not(unix))]
fn most_files() -> Option<usize> {
    None
}
