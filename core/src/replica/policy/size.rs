//! The store's size, as quotas count it.
// See `docs/reference/limits.md#quota`.

use crate::types::{Entry, Error, KeyId, MIN_QUOTA, Usage};

/// The bytes of memory that a row takes besides its key and value. Each of its leases takes about as much again.
const OVERHEAD: usize = 160;

/// The size of a row with this entry, in bytes.
pub(crate) fn row_size(id: &KeyId, entry: Option<&Entry>) -> u32 {
    let entry = entry.map_or(0, |entry| entry.value.cbor().len() + OVERHEAD * entry.leases.len());
    u32::try_from(OVERHEAD + id.bytes().len() + entry).unwrap_or(u32::MAX)
}

/// Whether a key belongs to a lock or another recipe. Locks among tabs count their tokens in an ordinary bucket.
pub(super) fn is_recipe(id: &KeyId) -> bool {
    if id.is_system() { id.is_library() } else { id.is_in("paxoskv") }
}

/// All figures are in bytes.
#[derive(Clone, Copy)]
pub(crate) struct Size {
    /// The sum of all rows.
    total: u64,
    /// The share of locks, sessions and the other recipes.
    recipes: u64,
    /// The part of that which no compaction frees: the rows of gates and their markers, open barriers and buckets.
    lasting: u64,
    /// The share of the cluster's own rows, such as rosters and ended leases.
    internal: u64,
    /// The size of another store, while this one is far behind it. Otherwise 0.
    pub(crate) expected: u64,
    /// The cluster's quota.
    pub(crate) quota: u64,
}

impl Size {
    pub(crate) const EMPTY: Self =
        Self { total: 0, recipes: 0, lasting: 0, internal: 0, expected: 0, quota: u64::MAX };

    pub(crate) fn replace(&mut self, id: &KeyId, before: u32, after: u32) {
        if before == after {
            return;
        }
        self.total = self.total + u64::from(after) - u64::from(before);
        if is_recipe(id) {
            self.recipes = self.recipes + u64::from(after) - u64::from(before);
            if !id.is_forgettable() {
                self.lasting = self.lasting + u64::from(after) - u64::from(before);
            }
        } else if id.is_system() {
            self.internal = self.internal + u64::from(after) - u64::from(before);
        }
    }

    /// The session of a key with a sliding expiry counts as part of that key, and takes nothing from the recipes.
    pub(crate) fn replace_key_session(&mut self, before: u32, after: u32) {
        self.total = self.total + u64::from(after) - u64::from(before);
    }

    /// Call this once for each entry that is learned or loaded. The marker of a shareable lock never goes away.
    pub(crate) fn record_learned(&mut self, id: &KeyId, entry: &Entry) {
        if entry.is_permanent() && id.is_claim() && id.is_forgettable() {
            self.lasting += u64::from(row_size(id, Some(entry)));
        }
    }

    /// The bytes of the recipes' rows that are like this one in whether they last. Each kind has its own allowance in
    /// a full store, so that lasting rows cannot crowd out locks and sessions.
    pub(super) fn recipes_like(&self, id: &KeyId, entry: &Entry) -> u64 {
        let lasts = !id.is_forgettable() || id.is_claim() && entry.is_permanent();
        if lasts { self.lasting } else { self.recipes.saturating_sub(self.lasting) }
    }

    /// What each kind of recipe may take in a full store. It does not shrink with a quota that falls below the keys.
    pub(super) fn allowance(&self) -> u64 {
        (self.quota.max(self.total - self.recipes - self.internal) / 8).max(MIN_QUOTA)
    }

    /// Whether this many bytes of vacant keys are worth freeing before their retention time is over.
    pub(crate) fn needs(&self, vacant: u64) -> bool {
        vacant > (self.free() / 4).max(self.quota / 64)
    }

    pub(crate) fn full(&self) -> Error {
        Error::StoreFull { size: self.used().max(self.expected), quota: self.quota }
    }

    /// What counts towards the quota. Rows that no client can erase take at most half of it.
    pub(crate) fn used(&self) -> u64 {
        self.total - self.internal.saturating_sub(self.quota / 2)
    }

    pub(crate) fn usage(&self) -> Usage {
        Usage { store_bytes: self.used(), quota_bytes: self.quota }
    }

    /// How much the store may still grow.
    pub(crate) fn free(&self) -> u64 {
        self.quota.saturating_sub(self.used().max(self.expected))
    }
}
