//! How each system was set up.

use std::process::Command;

use xtask::run::output;
use xtask::tools::{ETCD, NATS, REDIS, Tool, ZOOKEEPER};

use crate::systems::Name;

/// A system as it was set up.
pub(super) struct Setup {
    pub(super) title: &'static str,
    pub(super) version: String,
    pub(super) servers: &'static str,
    pub(super) durable: &'static str,
    pub(super) client: &'static str,
}

/// The setups of all systems that were measured, each once.
pub(super) fn setups(names: &[Name]) -> Vec<Setup> {
    let mut setups: Vec<Setup> = Vec::new();
    for setup in names.iter().filter_map(|name| setup(*name)) {
        if setups.iter().all(|known| known.title != setup.title) {
            setups.push(setup);
        }
    }
    setups
}

/// The versions of the systems on the page.
pub(super) fn versions() -> String {
    let setups =
        setups(&[Name::Ws, Name::Etcd, Name::Zookeeper, Name::Redis, Name::Openraft, Name::Omnipaxos]);
    setups.iter().map(|setup| format!("{} {}", setup.title, setup.version)).collect::<Vec<_>>().join(", ")
}

fn setup(name: Name) -> Option<Setup> {
    Some(match name {
        Name::Ws | Name::WsTmpfs | Name::Libp2p | Name::Libp2pTmpfs => Setup {
            title: "PaxosKV",
            version: env!("CARGO_PKG_VERSION").to_owned(),
            servers: "three processes of `paxoskv node`, default options",
            durable: "synced on two of three nodes",
            client: "one observer, connected to all three",
        },
        Name::Home | Name::HomeTmpfs | Name::Away | Name::AwayTmpfs => Setup {
            title: "PaxosKV, embedded",
            version: env!("CARGO_PKG_VERSION").to_owned(),
            servers: "two processes of `paxoskv node`; the third seat is in the clients' process",
            durable: "synced on two of three nodes",
            client: "tasks that call the embedded seat",
        },
        Name::Memory => Setup {
            title: "PaxosKV, one thread",
            version: env!("CARGO_PKG_VERSION").to_owned(),
            servers: "three seats and all clients on one thread, linked in memory",
            durable: "none",
            client: "spread over the three seats",
        },
        Name::Tabs => Setup {
            title: "PaxosKV, tabs",
            version: env!("CARGO_PKG_VERSION").to_owned(),
            servers: "three tabs of a headless Chromium, with a seat each",
            durable: "a strict IndexedDB transaction in two of three tabs",
            client: "spread over the three tabs",
        },
        other => return setup_of_other(other),
    })
}

fn setup_of_other(name: Name) -> Option<Setup> {
    Some(match name {
        Name::Etcd | Name::EtcdLeader => Setup {
            title: "etcd",
            version: version(ETCD, "--version"),
            servers: "three processes, default options",
            durable: "synced on two of three nodes",
            client: "etcd-client, one connection per server; a put is a transaction that requires \
                     create revision 0",
        },
        Name::Zookeeper | Name::ZookeeperLeader => Setup {
            title: "ZooKeeper",
            version: version(ZOOKEEPER, "version"),
            servers: "three processes, tuned for few cores",
            durable: "synced on two of three nodes",
            client: "zookeeper-client, one session per server; a put is `create`, a get is \
                     pipelined `sync` and `getData`",
        },
        Name::Redis => Setup {
            title: "Redis",
            version: version(REDIS, "--version"),
            servers: "one process, with `appendonly yes`, `appendfsync always` and no snapshots",
            durable: "synced on one node, not replicated",
            client: "redis, one multiplexed connection; a put is `SET` with `NX`",
        },
        Name::Nats => Setup {
            title: "NATS JetStream",
            version: version(NATS, "--version"),
            servers: "three processes, a key-value bucket with three replicas, default options",
            durable: "in the memory of two of three nodes, synced every two minutes",
            client: "async-nats, one connection per server; a put is `create`; a get may be stale",
        },
        Name::Openraft => Setup {
            title: "openraft",
            version: locked("openraft"),
            servers: "three replicas and all clients on one thread, logs and tables in memory",
            durable: "none",
            client: "`client_write` at the leader",
        },
        Name::Omnipaxos => Setup {
            title: "OmniPaxos",
            version: locked("omnipaxos"),
            servers: "three replicas and all clients on one thread, logs and tables in memory",
            durable: "none",
            client: "`append` at the leader; a task delivers messages and reports decisions",
        },
        _ => return None,
    })
}

/// The first version number that a tool prints.
fn version(tool: Tool, option: &str) -> String {
    let printed = tool.find().and_then(|path| output(Command::new(path).arg(option))).unwrap_or_default();
    first_version(&printed).unwrap_or("unknown").to_owned()
}

fn first_version(printed: &str) -> Option<&str> {
    let words = printed.split([' ', '\n', ',', '=', '-']).map(|word| word.trim_start_matches('v'));
    words.into_iter().find(|word| word.starts_with(|c: char| c.is_ascii_digit()) && word.contains('.'))
}

/// A crate's version in `Cargo.lock`; empty if it is not there.
pub(super) fn locked(name: &str) -> String {
    let lock = include_str!("../../../Cargo.lock");
    let entry = lock.split_once(&format!("\nname = \"{name}\"\nversion = \"")).map_or("", |(_, rest)| rest);
    entry.split('"').next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_found_in_what_programs_print() {
        let printed = [
            ("etcd Version: 3.4.23\nGit SHA: Not provided\nGo Version: go1.19.8", "3.4.23"),
            ("Redis server v=7.0.15 sha=00000000:0 malloc=jemalloc-5.3.0 bits=64", "7.0.15"),
            ("nats-server: v2.9.10", "2.9.10"),
            ("Apache ZooKeeper, version 3.8.0 2022-02-25 08:49 UTC", "3.8.0"),
        ];
        for (text, expected) in printed {
            assert_eq!(first_version(text), Some(expected));
        }
        assert!(locked("openraft").starts_with("0."));
    }

    #[test]
    fn a_system_is_described_once() {
        let titles: Vec<_> = setups(&[Name::Ws, Name::Libp2p, Name::Echo, Name::Memory]);
        assert_eq!(
            titles.iter().map(|setup| setup.title).collect::<Vec<_>>(),
            ["PaxosKV", "PaxosKV, one thread"]
        );
    }
}
