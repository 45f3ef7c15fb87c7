//! The systems that are compared.

use serde::Serialize;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum System {
    Paxoskv,
    /// hiqlite, syncing its log before it acknowledges a write.
    HiqliteSync,
    /// hiqlite, syncing its log every 200 ms.
    HiqliteDefault,
}

impl System {
    /// The name of the application's package and binary.
    pub(crate) fn package(self) -> &'static str {
        match self {
            Self::Paxoskv => "embedded-paxoskv",
            Self::HiqliteSync | Self::HiqliteDefault => "embedded-hiqlite",
        }
    }
}
