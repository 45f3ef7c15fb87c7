//! Starts real processes and network namespaces for the tests in `tests/e2e`, and checks their histories.

#[cfg(unix)]
pub mod guide;
#[cfg(unix)]
pub mod history;
pub mod http;
#[cfg(target_os = "linux")]
pub mod network;
#[cfg(unix)]
pub mod processes;
pub mod tls;
