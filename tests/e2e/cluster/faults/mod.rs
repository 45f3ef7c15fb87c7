//! Crashes, restarts, damaged stores and slow links.

mod damage;
mod ephemeral;
mod goodbye;
pub(crate) mod kill;
mod listings;
mod quorum;
mod rolling;
mod slow_handshakes;
mod swaps_recovery;
