//! Simulates machines and networks with network namespaces, veth pairs and bridges.
//!
//! This needs root and the commands `ip` and `nft` (Debian: iproute2, nftables). Without them, tests fail with a
//! message that names what is missing.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::processes::Process;

/// Bridges and the machines that are attached to them. Dropping it deletes their namespaces.
pub struct Network {
    name: String,
    bridges: u8,
    machines: Vec<String>,
}

/// How a router's NAT chooses outer ports.
#[derive(Clone, Copy)]
pub enum Mapping {
    /// One port for all destinations, as in most home routers.
    KeepsPorts,
    /// A new port for each destination. Hole punching fails between two such symmetric NATs.
    RandomPorts,
}

/// The nftables rules of a NAT router, which silently drops unsolicited inbound packets.
const HIDING: &str = "
    table ip hiding {
        chain out { type nat hook postrouting priority 100; oifname OUTER masquerade FLAGS; }
        chain through {
            type filter hook forward priority 0; policy drop;
            ct state established,related accept; iifname INNER accept;
        }
        chain in { type filter hook input priority 0; iifname OUTER ct state new,invalid drop; }
    }";

/// The nftables rules that drop all inbound IPv4 packets, except on loopback.
const DEAF: &str = "
    table ip deaf {
        chain in { type filter hook input priority 0; iifname != lo drop; }
    }";

/// Runs `ip` with space-separated arguments, and panics if it fails.
#[track_caller]
fn ip(words: &str) {
    run(&words.split(' ').collect::<Vec<_>>());
}

#[track_caller]
fn run(words: &[&str]) {
    let output = Command::new("ip").args(words).output();
    let output = output.unwrap_or_else(|error| {
        panic!("these tests need the command `ip` (Debian: apt-get install iproute2): {error}")
    });
    assert!(
        output.status.success(),
        "these tests need root, network namespaces and nftables: `ip {}` printed: {}",
        words.join(" "),
        String::from_utf8_lossy(&output.stderr).trim()
    );
}

impl Network {
    /// Creates a network with this many bridges, numbered from 1, and no machines.
    #[track_caller]
    pub fn new(bridges: u8) -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(1);
        let name = format!("pkv-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let mut network = Self { name, bridges: 0, machines: Vec::new() };
        ip(&format!("netns add {}", network.hub()));
        for _ in 0..bridges {
            network.bridge();
        }
        network
    }

    /// Adds a bridge, and returns its number.
    #[track_caller]
    pub fn bridge(&mut self) -> u8 {
        self.bridges += 1;
        let (hub, bridge) = (self.hub(), self.bridges);
        // Browsers resolve each other's WebRTC candidates by multicast DNS.
        ip(&format!("-n {hub} link add bridge{bridge} type bridge mcast_snooping 0"));
        ip(&format!("-n {hub} link set bridge{bridge} up"));
        bridge
    }

    fn hub(&self) -> String {
        format!("{}-hub", self.name)
    }

    /// Adds a machine in its own namespace, and returns its number, counting from 1. Its address on bridge B is
    /// `10.77.B.NUMBER`. It has no default route.
    #[track_caller]
    pub fn machine(&mut self, bridges: &[u8]) -> u8 {
        let number = u8::try_from(self.machines.len() + 1).unwrap();
        let (hub, machine) = (self.hub(), format!("{}-{number}", self.name));
        ip(&format!("netns add {machine}"));
        self.machines.push(machine.clone());
        ip(&format!("-n {machine} link set lo up"));
        for bridge in bridges {
            let plug = plug(*bridge, number);
            ip(&format!("-n {hub} link add {plug} type veth peer name eth{bridge} netns {machine}"));
            ip(&format!("-n {hub} link set {plug} master bridge{bridge}"));
            ip(&format!("-n {hub} link set {plug} up"));
            ip(&format!("-n {machine} address add 10.77.{bridge}.{number}/24 dev eth{bridge}"));
            ip(&format!("-n {machine} link set eth{bridge} up"));
        }
        number
    }

    /// Adds a NAT router between two bridges, and returns its machine number. It forwards outbound connections only.
    #[track_caller]
    pub fn router(&mut self, outer: u8, inner: u8) -> u8 {
        self.router_with(outer, inner, Mapping::KeepsPorts)
    }

    /// Like [`router`](Self::router), with a choice of NAT.
    #[track_caller]
    pub fn router_with(&mut self, outer: u8, inner: u8, mapping: Mapping) -> u8 {
        let number = self.machine(&[outer, inner]);
        let machine = &self.machines[usize::from(number) - 1];
        let rules = HIDING.replace("OUTER", &format!("eth{outer}")).replace("INNER", &format!("eth{inner}"));
        let rules =
            rules.replace("FLAGS", if matches!(mapping, Mapping::RandomPorts) { "fully-random" } else { "" });
        ip(&format!("netns exec {machine} sysctl -q net.ipv4.ip_forward=1"));
        run(&["netns", "exec", machine, "nft", &rules]);
        number
    }

    /// Makes a machine on the `inner` bridge a container at 172.17.0.2, as Docker does. Its host is a new machine on the
    /// first bridge, and forwards each outer port in `published` to the inner one.
    #[track_caller]
    pub fn contain(&mut self, machine: u8, inner: u8, published: &[(u16, u16)]) {
        let host = self.machine(&[1, inner]);
        let address =
            |n: u8| format!("ip address flush dev eth{inner}; ip address add 172.17.0.{n}/16 dev eth{inner}");
        let forward = |(outer, inner): &(u16, u16)| {
            format!("iifname eth1 meta l4proto {{ tcp, udp }} th dport {outer} dnat to 172.17.0.2:{inner};")
        };
        let rules = format!(
            "table ip docker {{
                chain in {{ type nat hook prerouting priority -100; {} }}
                chain out {{ type nat hook postrouting priority 100; oifname eth1 masquerade; }}
            }}",
            published.iter().map(forward).collect::<String>()
        );
        self.shell(host, &format!("{}; sysctl -q net.ipv4.ip_forward=1; nft '{rules}'", address(1)));
        self.shell(machine, &format!("{}; ip route add default via 172.17.0.1", address(2)));
    }

    /// Runs a script on a machine, and returns its output.
    pub fn shell(&self, machine: u8, script: &str) -> String {
        let mut command = Command::new("ip");
        let output = command.args(&self.on(machine)[1..]).args(["sh", "-ec", script]).output().unwrap();
        assert!(output.status.success(), "`{script}` printed: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Sets a machine's default route to `router` on `bridge`.
    #[track_caller]
    pub fn route(&self, machine: u8, bridge: u8, router: u8) {
        let machine = &self.machines[usize::from(machine) - 1];
        ip(&format!("-n {machine} route add default via 10.77.{bridge}.{router}"));
    }

    /// Leaves a machine with only its IPv4 addresses.
    #[track_caller]
    pub fn disable_ipv6(&self, machine: u8) {
        let machine = &self.machines[usize::from(machine) - 1];
        ip(&format!("netns exec {machine} sysctl -q -e net.ipv6.conf.all.disable_ipv6=1"));
    }

    /// Takes down a machine's link to a bridge, like an unplugged cable. Its sockets are not closed.
    #[track_caller]
    pub fn pull(&self, machine: u8, bridge: u8) {
        ip(&format!("-n {} link set {} down", self.hub(), plug(bridge, machine)));
    }

    /// Undoes [`pull`](Self::pull).
    #[track_caller]
    pub fn plug(&self, machine: u8, bridge: u8) {
        ip(&format!("-n {} link set {} up", self.hub(), plug(bridge, machine)));
    }

    /// Creates a one-way partition: the machine still sends, but receives no IPv4 packets from others.
    #[track_caller]
    pub fn cut_incoming(&self, machine: u8) {
        let machine = &self.machines[usize::from(machine) - 1];
        run(&["netns", "exec", machine, "nft", DEAF]);
    }

    /// Undoes [`cut_incoming`](Self::cut_incoming).
    #[track_caller]
    pub fn restore_incoming(&self, machine: u8) {
        let machine = &self.machines[usize::from(machine) - 1];
        run(&["netns", "exec", machine, "nft", "delete table ip deaf"]);
    }

    /// Silently drops all UDP to and from a machine, as a firewall on the way would.
    #[track_caller]
    pub fn block_udp(&self, machine: u8) {
        self.block(machine, "meta l4proto udp");
    }

    /// Silently drops the packets to and from a machine on the first bridge that match an nftables expression.
    #[track_caller]
    pub fn block(&self, machine: u8, packets: &str) {
        let plug = plug(1, machine);
        let rules = format!(
            "table bridge block{machine} {{
                chain through {{
                    type filter hook forward priority 0;
                    iifname {plug} {packets} drop; oifname {plug} {packets} drop;
                }}
            }}"
        );
        run(&["netns", "exec", &self.hub(), "nft", &rules]);
    }

    /// Undoes [`block`](Self::block) and [`block_udp`](Self::block_udp).
    #[track_caller]
    pub fn unblock(&self, machine: u8) {
        ip(&format!("netns exec {} nft delete table bridge block{machine}", self.hub()));
    }

    /// Limits a machine's link to a bridge to `kilobits` per second in each direction.
    #[track_caller]
    pub fn throttle(&self, machine: u8, bridge: u8, kilobits: u32) {
        let (hub, name) = (self.hub(), &self.machines[usize::from(machine) - 1]);
        for (place, end) in [(&hub, plug(bridge, machine)), (name, format!("eth{bridge}"))] {
            let filter = format!("tbf rate {kilobits}kbit burst 16kb latency 1s");
            ip(&format!("netns exec {place} tc qdisc add dev {end} root {filter}"));
        }
    }

    /// Redirects new TCP connections from the `sources` on the first bridge to another port of the same machine.
    #[track_caller]
    pub fn redirect(&self, machine: u8, sources: &[u8], port: u16, to: u16) {
        let sources = sources.iter().map(|source| format!("10.77.1.{source}")).collect::<Vec<_>>().join(",");
        let rules = format!(
            "table ip detour {{
                chain in {{
                    type nat hook prerouting priority -100;
                    ip saddr {{ {sources} }} tcp dport {port} redirect to :{to};
                }}
            }}"
        );
        run(&["netns", "exec", &self.machines[usize::from(machine) - 1], "nft", &rules]);
    }

    /// The wrapper command that runs its arguments in a machine's namespace.
    pub fn on(&self, machine: u8) -> Vec<String> {
        let name = &self.machines[usize::from(machine) - 1];
        ["ip", "netns", "exec", name].map(str::to_owned).to_vec()
    }

    /// Starts the binary on a machine.
    pub fn start(&self, machine: u8, arguments: &[impl AsRef<str>]) -> Process {
        Process::start_by(&self.on(machine), arguments, b"")
    }
}

fn plug(bridge: u8, machine: u8) -> String {
    format!("plug{bridge}-{machine}")
}

impl Drop for Network {
    fn drop(&mut self) {
        for machine in self.machines.iter().chain([&self.hub()]) {
            // Processes in the namespace are killed by their own handles.
            Command::new("ip").args(["netns", "delete", machine]).output().ok();
        }
    }
}
