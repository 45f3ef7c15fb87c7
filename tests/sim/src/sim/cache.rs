//! Results that many schedules share.

use std::collections::BTreeMap;
use std::panic::UnwindSafe;
use std::sync::{Mutex, PoisonError};

use paxoskv_core::Rules;

/// The results of runs that many schedules share. They are computed once per process, with all rules.
pub(super) struct Cache<K, V: 'static>(Mutex<BTreeMap<K, &'static V>>);

impl<K: Ord, V> Cache<K, V> {
    pub(super) const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    pub(super) fn get(
        &self,
        key: K,
        compute: impl FnOnce() -> Result<V, String> + UnwindSafe,
    ) -> Result<&'static V, String> {
        let mut values = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(value) = values.get(&key) {
            return Ok(value);
        }
        let value = Box::leak(Box::new(Rules::default().on_thread(compute)?));
        Ok(*values.entry(key).or_insert(value))
    }
}
