//! What the application needs from an embedded store.

use anyhow::Result;

use crate::protocol::Instance;

/// One member of a cluster of three. All clients of the process share it.
pub trait Store: Clone + Send + Sync + 'static {
    /// A held lock.
    type Guard: Send;

    /// Starts the member, and waits until all three vote.
    fn start(instance: Instance) -> impl Future<Output = Result<Self>>;

    /// The member that orders puts, from 1, if there is one.
    fn leader(&self) -> impl Future<Output = Result<Option<usize>>>;

    /// Writes a key unless it exists, and returns whether it did.
    fn put(&self, key: &str, value: &str) -> impl Future<Output = Result<bool>> + Send;

    /// Writes a key unconditionally.
    fn set(&self, key: &str, value: &str) -> impl Future<Output = Result<()>> + Send;

    /// Waits for a lock.
    fn lock(&self, name: &str) -> impl Future<Output = Result<Self::Guard>> + Send;

    /// Releases a lock, as the store's documentation does.
    fn unlock(guard: Self::Guard) -> impl Future<Output = Result<()>> + Send;
}
