//! An operator's tasks: backups, quotas and diagnosis.

#[cfg(target_os = "linux")]
mod addresses;
mod backup;
mod mistakes;
mod quota;
mod tools;
mod trouble;
