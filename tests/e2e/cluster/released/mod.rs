//! The data, tickets and passes of earlier releases, from `tests/compat/fixtures`, with today's binary.

mod backups;
mod content;
mod credentials;
pub(crate) mod finishing;
mod fixtures;
mod instances;
mod locks;
pub(crate) mod marked;
mod stores;

pub(crate) use fixtures::unpack;
