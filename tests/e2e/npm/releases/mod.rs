//! Programs and tabs of other releases.

pub(crate) mod frozen;
mod versions;
