//! What holds for every call: arguments, timeouts, cancellation and logs.

mod aftermath;
mod arguments;
mod cancellation;
mod cluster;
mod default_timeout;
mod fairness;
#[cfg(not(target_family = "wasm"))]
mod handles;
#[cfg(not(target_family = "wasm"))]
mod logs;
mod subjects;
mod timeouts;
