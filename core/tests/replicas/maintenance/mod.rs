//! Backups and compaction.

mod backup;
mod forgetting;
mod pauses;
mod retiring;
