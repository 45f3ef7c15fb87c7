//! The parts of `docs/benchmarks.md`.

use std::fmt;
use std::time::Duration;

use clap::ValueEnum;

/// A part of the page, which is measured and saved as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Part {
    /// Puts, swaps and gets beside etcd, ZooKeeper and Redis
    Servers,
    /// Listings of a prefix, beside etcd
    Listings,
    /// CPU and memory for 1,000 clients with a key and a watch, beside etcd
    Connected,
    /// Memory per key, and HTTP against the native protocol
    Large,
    /// In one process, beside openraft and OmniPaxos
    Libraries,
    /// A frozen server, beside etcd and ZooKeeper
    Stall,
    /// Every fault with every kind of client; needs root
    Faults,
    /// Several regions with injected delay; needs root
    Regions,
    /// Lock failover
    Failover,
    /// Busy keys, locks and watches, beside etcd and ZooKeeper
    Contention,
    /// One lock with 2 to 256 clients, beside etcd
    HandOvers,
    /// 10,000 sessions with a TTL
    Sessions,
    /// Writes, locks, a frozen process and memory, beside hiqlite
    Hiqlite,
    /// The time and size of a clean build, beside hiqlite
    Builds,
    /// A backup, a restart, a replacement and a compaction of a large store
    Maintenance,
    /// Memory and disk use with many short-lived clients
    Clients,
    /// What locks and barriers with new names leave behind
    NewNames,
    /// Browsers in a room over WebRTC; needs root
    Devices,
    /// Messages and CPU time of ten idle tabs
    IdleTabs,
}

impl Part {
    /// The default length of a turn, or `None` if the part has no turns.
    pub(crate) fn turn(self) -> Option<Duration> {
        use Part::*;
        let seconds = match self {
            Servers | Listings | Large => 10,
            Hiqlite => 5,
            Libraries | Stall | Faults | Contention | HandOvers | Sessions => 3,
            // Its clients mostly wait for the delay, which does not vary.
            Regions => 1,
            Connected | Failover | Builds | Maintenance | Clients | NewNames | Devices | IdleTabs => {
                return None;
            }
        };
        Some(Duration::from_secs(seconds))
    }

    pub(crate) fn has_rounds(self) -> bool {
        self.turn().is_some() || matches!(self, Self::Connected | Self::Failover | Self::Devices)
    }

    /// Whether it runs a cluster of `paxoskv node` processes, which can have a secret.
    pub(crate) fn has_servers(self) -> bool {
        !matches!(self, Self::Libraries | Self::Hiqlite | Self::Builds | Self::Devices | Self::IdleTabs)
    }

    pub(crate) fn needs_browsers(self) -> bool {
        matches!(self, Self::Devices | Self::IdleTabs)
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}
