//! The versions of the measured systems.

use std::process::Command;

use xtask::run::output;
use xtask::tools::{CHROMIUM, ETCD, FIREFOX, NODE, REDIS, Tool, ZOOKEEPER};

use crate::record::Measured;

/// The software that a part runs besides PaxosKV.
pub(super) fn versions(measured: &Measured) -> Vec<String> {
    use Measured::*;
    let named = |name: &str, tool| format!("{name} {}", version(tool, "--version"));
    let etcd = || named("etcd", ETCD);
    let zookeeper = || format!("ZooKeeper {}", version(ZOOKEEPER, "version"));
    match measured {
        Servers(_) => vec![etcd(), zookeeper(), named("Redis", REDIS)],
        Regions(_) => vec![etcd(), zookeeper(), named("Node.js", NODE)],
        Stall(_) | Failover(_) | Contention(_) => vec![etcd(), zookeeper()],
        Listings(_) | Connected(_) | HandOvers(_) => vec![etcd()],
        Libraries(_) => {
            vec![format!("openraft {}", locked("openraft")), format!("OmniPaxos {}", locked("omnipaxos"))]
        }
        Hiqlite(run) | Builds(run) => {
            let others = run.versions.iter().filter(|(name, _)| *name != "paxoskv");
            others.map(|(name, version)| format!("{name} {version}")).collect()
        }
        Devices(_) => vec![named("Chromium", CHROMIUM), named("Firefox", FIREFOX)],
        IdleTabs(_) => vec![named("Chromium", CHROMIUM)],
        Large(_) | Faults(_) | Sessions(_) | Maintenance(_) | Clients(_) | NewNames(_) | Failed(_) => {
            Vec::new()
        }
    }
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
fn locked(name: &str) -> String {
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
            ("Apache ZooKeeper, version 3.8.0 2022-02-25 08:49 UTC", "3.8.0"),
        ];
        for (text, expected) in printed {
            assert_eq!(first_version(text), Some(expected));
        }
        assert!(locked("openraft").starts_with("0."));
    }
}
