//! Starts real processes and network namespaces for the tests in `tests/e2e`.

#[cfg(unix)]
pub mod guide;
pub mod http;
#[cfg(target_os = "linux")]
pub mod network;
#[cfg(unix)]
pub mod processes;
pub mod tls;
