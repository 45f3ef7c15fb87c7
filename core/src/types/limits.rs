//! What limits a seat, and the findings that follow for the cluster.

use crate::codec::{wire_enum, wire_struct};

/// The largest key and value that any cluster allows, in bytes.
pub(crate) const MAX_KEY: usize = 7 << 10;
pub(crate) const MAX_VALUE: usize = 32 << 20;

/// The lowest quota that can be set, in bytes. The cluster's own rows may take half, and a lock with its session needs
/// much of the rest.
pub(crate) const MIN_QUOTA: u64 = 4_000;

/// The largest store that a machine can hold, in bytes, by the resource that runs out first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Capacity {
    /// A larger store would fill the disk.
    Disk {
        /// The size of that store.
        bytes: u64,
    },
    /// A larger store would exhaust the memory.
    Memory {
        /// The size of that store.
        bytes: u64,
    },
}

wire_enum!(Capacity, "a capacity" { 0 => Disk { bytes }, 1 => Memory { bytes } });

impl Capacity {
    /// Returns the size of the largest store.
    pub fn bytes(self) -> u64 {
        let (Self::Disk { bytes } | Self::Memory { bytes }) = self;
        bytes
    }
}

/// What a seat announces about itself, so that any seat can name the cause of a limit, and observers can adopt its
/// settings. Agreement does not depend on it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// The quota that its operator has set, in bytes.
    pub configured_quota: Option<u64>,
    /// Its capacity, if that is what determines its quota.
    pub capacity: Option<Capacity>,
    /// The settings that seats compare, in the order of `replica::dispatch::findings::settings`.
    pub settings: Vec<u64>,
    /// The problems that its host reports, such as a bad certificate.
    pub problems: Vec<String>,
}

wire_struct!(Limits { configured_quota, capacity, settings, problems });

/// How much attention a [`Finding`] needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Severity {
    /// It only serves to explain an error.
    Background,
    /// The status shows it, but it may be intended.
    Warning,
    /// It also fails `paxoskv check`.
    Problem,
}

wire_enum!(Severity, "a severity" { 0 => Background {}, 1 => Warning {}, 2 => Problem {} });

/// Something about particular seats that limits the cluster. This is not a stable API.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// Its label in `paxoskv check`.
    pub topic: String,
    /// How much attention it needs.
    pub severity: Severity,
    /// The [code](super::Error::code) of the errors that it can cause.
    pub causes: Option<String>,
    /// The seats, the cause and the remedy.
    pub text: String,
}

wire_struct!(Finding { topic, severity, causes, text });

impl Finding {
    pub(crate) fn new(topic: &str, severity: Severity, causes: Option<&str>, text: String) -> Self {
        Self { topic: topic.into(), severity, causes: causes.map(Into::into), text }
    }
}
