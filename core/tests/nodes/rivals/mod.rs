//! Clients that write one key at the same time.

mod busy_keys;
mod contention;
mod shares;
mod slow_writers;
