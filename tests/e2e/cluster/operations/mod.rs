//! An operator's tasks: backups, quotas and diagnosis.

mod backup;
mod mistakes;
mod quota;
mod tools;
mod trouble;
