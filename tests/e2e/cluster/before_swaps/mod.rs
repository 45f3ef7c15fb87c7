//! Upgrades that skip releases, from the last one without swaps.

mod skipping;
