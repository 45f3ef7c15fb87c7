//! The versions of the measured systems.

use std::process::Command;

use xtask::run::output;
use xtask::tools::{ETCD, NODE, REDIS, Tool, ZOOKEEPER};

use crate::args::Part;

/// The software that a part runs besides PaxosKV.
pub(super) fn versions(part: Part) -> Vec<String> {
    let etcd = || format!("etcd {}", version(ETCD, "--version"));
    let zookeeper = || format!("ZooKeeper {}", version(ZOOKEEPER, "version"));
    match part {
        Part::Servers => vec![etcd(), zookeeper(), format!("Redis {}", version(REDIS, "--version"))],
        Part::Regions => vec![etcd(), zookeeper(), format!("Node.js {}", version(NODE, "--version"))],
        Part::Stall | Part::Failover | Part::Contention => vec![etcd(), zookeeper()],
        Part::Listings | Part::Connected => vec![etcd()],
        Part::Libraries => {
            vec![format!("openraft {}", locked("openraft")), format!("OmniPaxos {}", locked("omnipaxos"))]
        }
        Part::Connections | Part::Large | Part::Faults | Part::Sessions => Vec::new(),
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
