//! Collecting an iterator into a `Vec` with little generated code.

/// Extends iterators with a replacement for `collect::<Vec<_>>()` that generates less code on WebAssembly.
///
/// ```
/// use paxoskv_sorted::Gather;
/// assert_eq!((1..6).filter(|n| n % 2 == 1).gather(), [1, 3, 5]);
/// ```
pub trait Gather: Iterator + Sized {
    /// Collects the items into a `Vec`.
    ///
    /// On native targets this calls `collect`. On WebAssembly it pushes the items one at a time, because most of the
    /// code of `collect` preallocates, and is instantiated for every iterator type.
    fn gather(self) -> Vec<Self::Item> {
        if cfg!(target_family = "wasm") { one_by_one(self) } else { self.collect() }
    }

    /// Collects keys of a [`Table`](crate::Table) in ascending order, in which they already are on WebAssembly.
    ///
    /// ```
    /// use paxoskv_sorted::{Gather, Table};
    /// let table: Table<u8, ()> = (0..100).map(|key| (key, ())).collect();
    /// assert_eq!(table.keys().copied().gather_keys(), (0..100).gather());
    /// ```
    fn gather_keys(self) -> Vec<Self::Item>
    where
        Self::Item: Ord,
    {
        let mut keys = self.gather();
        if cfg!(not(target_family = "wasm")) {
            keys.sort_unstable();
        }
        keys
    }
}

impl<I: Iterator> Gather for I {}

fn one_by_one<T>(from: impl Iterator<Item = T>) -> Vec<T> {
    let mut items = Vec::new();
    for item in from {
        items.push(item);
    }
    items
}

#[cfg(test)]
mod tests {
    #[test]
    fn one_by_one_equals_collect() {
        for length in 0..100 {
            let items = (0..length).filter(|n| n % 3 != 0);
            assert_eq!(super::one_by_one(items.clone()), items.collect::<Vec<_>>());
        }
    }
}
