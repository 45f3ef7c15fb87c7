//! Delays and partitions inside a private network namespace.
//!
//! Packet filter rules apply them, so a node cannot avoid them by dialling an address that a peer advertises.

use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use xtask::tools::{IP, NFT, Tool};

use super::proxy;

/// The group ID by which rules recognise the sockets of marked processes.
const GROUP: &str = "47401";

/// A command prefix that marks a process. Changing the group clears the parent-death signal, so it is set again.
pub(crate) const MARKED: [&str; 6] = ["setpriv", "--regid", GROUP, "--clear-groups", "--pdeathsig", "KILL"];

/// The direction of a packet, seen from a marked process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Incoming,
    Outgoing,
}

/// Proof that this process has a network namespace of its own.
pub(crate) struct Network(());

impl Network {
    /// Brings up loopback. Refuses a namespace that is in use, so that no rule can affect other programs.
    pub(crate) fn claim() -> Result<Self> {
        let active = run(IP, &["-o", "link", "show", "up"])?;
        ensure!(active.trim().is_empty(), "this part needs a new network namespace; run it with --parts");
        run(IP, &["link", "set", "lo", "up"])?;
        Ok(Self(()))
    }

    /// Delays new connections to a port, in each direction.
    pub(crate) fn delay(&self, port: u16, delay: Duration) -> Result<()> {
        self.redirect("", port, delay)
    }

    /// Like [`Self::delay`], but only for connections from marked processes.
    pub(crate) fn delay_marked(&self, port: u16, delay: Duration) -> Result<()> {
        self.redirect(&format!("meta skgid {GROUP}"), port, delay)
    }

    fn redirect(&self, condition: &str, port: u16, delay: Duration) -> Result<()> {
        let (proxy, source) = (proxy::start(port, delay)?, proxy::SOURCE);
        self.apply(&format!(
            "add table ip delay
             add chain ip delay sent {{ type nat hook output priority -100; }}
             add rule ip delay sent {condition} ip saddr != {source} tcp dport {port} redirect to :{proxy}"
        ))
    }

    /// Removes any partition, and starts to record the connections that marked processes open.
    pub(crate) fn reset(&self) -> Result<()> {
        self.apply(&format!(
            "add table ip cut
             delete table ip cut
             add table ip cut
             add set ip cut dialled {{ type inet_service . inet_service; flags dynamic; }}
             add chain ip cut sent {{ type filter hook output priority 0; }}
             add chain ip cut received {{ type filter hook input priority 0; }}
             add rule ip cut sent tcp flags & (syn | ack) == syn meta skgid {GROUP} \
                 add @dialled {{ tcp sport . tcp dport }}"
        ))
    }

    /// Silently drops packets of the marked processes, which listen on `ports`.
    pub(crate) fn cut(&self, ports: &[u16], directions: &[Direction]) -> Result<()> {
        let ports = ports.iter().map(u16::to_string).collect::<Vec<_>>().join(",");
        let rules = directions.iter().map(|direction| {
            let (own, other) = match direction {
                Direction::Incoming => ("dport", "sport"),
                Direction::Outgoing => ("sport", "dport"),
            };
            format!(
                "add rule ip cut received tcp {own} {{ {ports} }} drop
                 add rule ip cut received tcp {own} . tcp {other} @dialled drop"
            )
        });
        self.apply(&rules.collect::<Vec<_>>().join("\n"))
    }

    fn apply(&self, rules: &str) -> Result<()> {
        run(NFT, &[rules]).map(drop)
    }
}

fn run(tool: Tool, args: &[&str]) -> Result<String> {
    let program = tool.need().map_err(anyhow::Error::msg)?;
    let name = program.display();
    let output = Command::new(&program).args(args).output().with_context(|| format!("cannot run {name}"))?;
    ensure!(output.status.success(), "{name} failed: {}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
