//! Listings and prefix watches.

mod caches;
mod listings;
mod watches;
