//! The names of systems on the command line and in tables.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// A system or a baseline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
pub(crate) enum Name {
    /// PaxosKV, three processes, linked over WebSocket with a secret, on disk
    Ws,
    /// Like `ws`, without a secret
    NoSecret,
    /// PaxosKV, three instances with `peers`, one of them in the clients' process
    Peers,
    /// Like `ws`, with the clients spread over 64 observers
    Separate,
    /// Like `ws`, with an HTTP connection per client; only for `contention`
    Http,
    /// PaxosKV, on disk, three seats in the clients' process; only for `contention`
    Home,
    /// PaxosKV, three seats on one thread, in memory
    Memory,
    /// etcd, three processes, on disk
    Etcd,
    /// The same with all clients at the leader
    EtcdLeader,
    /// The same with TLS for clients and peers
    EtcdTls,
    /// ZooKeeper, three processes, on disk
    Zookeeper,
    /// The same with all clients at the leader
    ZookeeperLeader,
    /// Redis, one process, which syncs its log before it answers
    Redis,
    /// openraft, three replicas on one thread, in memory
    Openraft,
    /// OmniPaxos, three replicas on one thread, in memory
    Omnipaxos,
    /// Append 100 bytes to a preallocated file and fdatasync
    Append,
}

impl Name {
    pub(crate) fn is_ours(self) -> bool {
        matches!(
            self,
            Self::Ws | Self::NoSecret | Self::Peers | Self::Separate | Self::Http | Self::Home | Self::Memory
        )
    }

    /// The name in tables.
    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Ws => "PaxosKV, WebSocket, disk",
            Self::NoSecret => "PaxosKV, without a secret",
            Self::Peers => "PaxosKV, `peers`",
            Self::Separate => "PaxosKV, separate observers",
            Self::Http => "PaxosKV, HTTP",
            Self::Home => "PaxosKV, embedded",
            Self::Memory => "PaxosKV, one thread, memory",
            Self::Etcd => "etcd",
            Self::Zookeeper => "ZooKeeper",
            Self::EtcdLeader => "etcd, at the leader",
            Self::EtcdTls => "etcd, at the leader, with TLS",
            Self::ZookeeperLeader => "ZooKeeper, at the leader",
            Self::Redis => "Redis, one node, fsync always",
            Self::Openraft => "openraft, one thread, memory",
            Self::Omnipaxos => "OmniPaxos, one thread, memory",
            Self::Append => "append of 100 bytes and fdatasync",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn no_two_systems_have_one_title() {
        let titles: BTreeSet<_> = Name::value_variants().iter().map(|name| name.title()).collect();
        assert_eq!(titles.len(), Name::value_variants().len());
    }
}
