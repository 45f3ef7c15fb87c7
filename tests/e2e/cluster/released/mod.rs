//! The data, tickets and passes of earlier releases, from `tests/compat/fixtures`, with today's binary.

mod backups;
mod content;
mod credentials;
mod fixtures;
mod format_7;
mod instances;
mod locks;
pub(crate) mod marked;
mod stores;

pub(crate) use fixtures::{GRACE, unpack};
