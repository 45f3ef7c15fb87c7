//! Links, addresses and what peers may send.

mod addresses;
mod duplicate_links;
mod full;
mod hostile;
mod limits;
mod slow_links;
mod status;
