//! Today's nodes beside those of the previous release.

mod clients;
mod copies;
pub(crate) mod instances;
mod marked;
mod reports;
mod seats;
mod ttl;
