//! Files and signals.
//!
//! | Module | Purpose |
//! |---|---|
//! | `atomic_file` | Private files that are replaced atomically |
//! | `secret` | Reading the cluster's secret from a file |
//! | `signals` | Ctrl-C and SIGTERM |

pub(super) mod atomic_file;
pub(super) mod secret;
pub(super) mod signals;
