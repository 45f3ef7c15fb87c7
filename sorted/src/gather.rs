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
}

impl<I: Iterator> Gather for I {}

fn one_by_one<T>(from: impl Iterator<Item = T>) -> Vec<T> {
    let mut items = Vec::new();
    for item in from {
        items.push(item);
    }
    items
}
