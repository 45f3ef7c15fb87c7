//! Files, signals and warnings.
//!
//! | Module | Purpose |
//! |---|---|
//! | `arenas` | glibc under a limit on address space |
//! | `atomic_file` | Private files that are replaced atomically |
//! | `secret` | Reading the cluster's secret from a file |
//! | `signals` | Ctrl-C and SIGTERM |
//! | `text_file` | Reading files in UTF-8 or UTF-16 |
//! | `warnings` | Warnings about the user's input |

pub(super) mod arenas;
pub(super) mod atomic_file;
pub(super) mod secret;
pub(super) mod signals;
pub(super) mod text_file;
pub(super) mod warnings;
