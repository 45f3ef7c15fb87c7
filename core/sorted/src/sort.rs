//! Sorting.

use std::cmp::Ordering;

/// Sorts a slice with a comparison function. The sort is unstable.
///
/// On WebAssembly this is a heapsort, because the standard library's sort adds 3 kB of code for each element type.
pub fn sort_by<T>(row: &mut [T], order: impl FnMut(&T, &T) -> Ordering) {
    #[cfg(not(target_family = "wasm"))]
    row.sort_unstable_by(order);
    #[cfg(target_family = "wasm")]
    heap_sort(row, order);
}

/// Williams, "Algorithm 232: Heapsort" (1964).
#[cfg(any(test, target_family = "wasm"))]
fn heap_sort<T>(row: &mut [T], mut order: impl FnMut(&T, &T) -> Ordering) {
    // The first `len / 2` steps build the heap. Each later step moves the largest remaining item to the end.
    for step in (0..row.len() + row.len() / 2).rev() {
        let (mut at, end) = match step.checked_sub(row.len()) {
            Some(parent) => (parent, row.len()),
            None => {
                row.swap(0, step);
                (0, step)
            }
        };
        while 2 * at + 1 < end {
            let mut child = 2 * at + 1;
            if child + 1 < end && order(&row[child], &row[child + 1]).is_lt() {
                child += 1;
            }
            if order(&row[at], &row[child]).is_ge() {
                break;
            }
            row.swap(at, child);
            at = child;
        }
    }
}

#[cfg(all(test, not(target_family = "wasm")))]
mod tests {
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn a_row_is_sorted(mut row in prop::collection::vec(any::<u8>(), 0..200)) {
            let mut wanted = row.clone();
            wanted.sort_unstable();
            super::heap_sort(&mut row, Ord::cmp);
            prop_assert_eq!(row, wanted);
        }
    }
}
