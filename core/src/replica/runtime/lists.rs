//! Lists that fill up again in every cycle.

/// The most items for which capacity is reserved in advance.
const MAX_RESERVED: usize = 256;

/// Empties a list, and leaves it with capacity for twice its items, so that it need not grow step by step.
pub(crate) fn take_list<T>(list: &mut Vec<T>) -> Vec<T> {
    if list.is_empty() {
        return Vec::new();
    }
    std::mem::replace(list, Vec::with_capacity((2 * list.len()).min(MAX_RESERVED)))
}
