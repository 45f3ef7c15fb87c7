//! Networks that change or mislead. Each scenario runs over WebSocket, TCP and QUIC.

use std::thread::sleep;
use std::time::Duration;

use paxoskv_harness::processes::{Process, Signal, until};

use crate::{Lab, ONE_BRIDGE};

const PORT: u16 = 7401;
const LIBP2P_PORT: u16 = 7411;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Over {
    WebSocket,
    Tcp,
    Quic,
}

impl Over {
    fn address(self, host: &str) -> String {
        let is_ipv6 = host.contains(':');
        let ip = if is_ipv6 { "ip6" } else { "ip4" };
        match self {
            Self::WebSocket if is_ipv6 => format!("[{host}]:{PORT}"),
            Self::WebSocket => format!("{host}:{PORT}"),
            Self::Tcp => format!("/{ip}/{host}/tcp/{LIBP2P_PORT}"),
            Self::Quic => format!("/{ip}/{host}/udp/{LIBP2P_PORT}/quic-v1"),
        }
    }

    /// Starts the next seat. It listens on the hosts `on`, and knows only `join`.
    fn start(self, lab: &mut Lab, on: &[&str], join: &str) {
        let seat = u8::try_from(lab.nodes.len() + 1).unwrap();
        let (transport, listen) =
            if self == Self::WebSocket { ("ws", "--listen") } else { ("libp2p", "--libp2p-listen") };
        let on: Vec<String> = on.iter().map(|host| self.address(host)).collect();
        let words = format!("node {seat} --transport {transport} {listen} {}", on.join(","));
        let mut arguments: Vec<String> = words.split(' ').map(str::to_owned).collect();
        arguments.extend(["--join".into(), self.address(join)].into_iter().chain(lab.secret()));
        lab.nodes.push(Process::start_by(&lab.at_home(seat), &arguments, b""));
    }

    fn start_all(self, lab: &mut Lab, on: &str, join: &str) {
        (1..=3).for_each(|_| self.start(lab, &[on], join));
        lab.nodes.iter().for_each(|node| node.seats(true, 3));
    }
}

macro_rules! over_all {
    ($($scenario:ident),* $(,)?) => {$(
        mod $scenario {
            use super::Over;

            #[test]
            fn websocket() {
                super::$scenario(Over::WebSocket);
            }

            #[test]
            fn tcp() {
                super::$scenario(Over::Tcp);
            }

            #[test]
            fn quic() {
                super::$scenario(Over::Quic);
            }
        }
    )*};
}

over_all!(
    seats_meet_again_after_many_addresses_came_and_went,
    a_healed_cut_leaves_a_direct_link,
    containers_with_one_private_address_link,
    seats_link_directly_on_ipv6,
    a_seat_listens_on_ipv4_and_ipv6,
);

impl Lab {
    /// Waits until `status` at seat 1 has the words.
    pub(crate) fn until_status_has(&self, words: &str) {
        until(words, || self.run(1, &["status"]).text().contains(words).then_some(()));
    }

    /// The values of `paxoskv_link_relayed` at a seat.
    pub(crate) fn relayed_links(&self, seat: u8) -> Vec<bool> {
        let pass = self.run(seat, &["ticket", "--metrics", "--for", "1h"]).done();
        let get =
            |port| format!("curl -s -H 'Authorization: Bearer {}' localhost:{port}/metrics", pass.line());
        let script = format!("{} || {} || true", get(PORT + u16::from(seat) - 1), get(PORT));
        let metrics = self.network.shell(seat, &script);
        let lines = metrics.lines().filter(|line| line.starts_with("paxoskv_link_relayed{"));
        lines.map(|line| line.ends_with(" 1")).collect()
    }

    pub(crate) fn until_all_links_are_direct(&self) {
        for seat in 1..=3 {
            until("two direct links", || (self.relayed_links(seat) == [false; 2]).then_some(()));
        }
    }

    fn goes_on_without_seat_1(&self) {
        self.until_all_links_are_direct();
        self.seat(1).signal(Signal::SIGKILL);
        (2..=3).for_each(|seat| self.seat(seat).seats(true, 2));
        assert_eq!(self.json(2, &["put", "after", "yes"])["won"], true);
    }
}

fn seats_meet_again_after_many_addresses_came_and_went(over: Over) {
    let mut lab = Lab::new(ONE_BRIDGE);
    over.start_all(&mut lab, "0.0.0.0", "10.77.1.1");
    for n in 0..20 {
        let add = format!("ip link add br{n} up type bridge; ip address add 192.168.{n}.1/24 dev br{n}");
        (1..=3).for_each(|machine| drop(lab.network.shell(machine, &add)));
        sleep(Duration::from_millis(300));
        (1..=3).for_each(|machine| drop(lab.network.shell(machine, &format!("ip link delete br{n}"))));
    }
    (1..=3).for_each(|machine| lab.network.pull(machine, 1));
    lab.nodes.iter().for_each(|node| node.seats(false, 1));
    (1..=3).for_each(|machine| lab.network.plug(machine, 1));
    lab.nodes.iter().for_each(|node| node.seats(true, 3));
    lab.goes_on_without_seat_1();
}

fn a_healed_cut_leaves_a_direct_link(over: Over) {
    let mut lab = Lab::new(ONE_BRIDGE);
    over.start_all(&mut lab, "0.0.0.0", "10.77.1.1");
    lab.until_all_links_are_direct();
    lab.network.block(2, "ip saddr { 10.77.1.2, 10.77.1.3 } ip daddr { 10.77.1.2, 10.77.1.3 }");
    let is_relayed = over != Over::WebSocket;
    lab.until_status_has(if is_relayed {
        "seat 2 has a relayed link to seat 3"
    } else {
        "seat 2 has no link"
    });
    let check = lab.run(1, &["check"]).text();
    assert!(check.contains("warning: losing seat 1 would end the quorum"), "{check}");
    assert_eq!(lab.relayed_links(2).contains(&true), is_relayed);
    lab.network.unblock(2);
    lab.goes_on_without_seat_1();
}

/// Three containers, whose hosts forward the `published` ports. Those are at 10.77.1.4 to 10.77.1.6.
fn containers(published: &[(u16, u16)]) -> Lab {
    let mut lab = Lab::new([&[2], &[3], &[4]]);
    (1..=3).for_each(|machine| lab.network.contain(machine, machine + 1, published));
    lab
}

fn containers_with_one_private_address_link(over: Over) {
    let mut lab = containers(&[(PORT, PORT), (LIBP2P_PORT, LIBP2P_PORT)]);
    over.start_all(&mut lab, "0.0.0.0", "10.77.1.4");
    lab.goes_on_without_seat_1();
}

#[test]
fn containers_announce_another_port() {
    let mut lab = containers(&[(9000, LIBP2P_PORT)]);
    for seat in 1..=3 {
        let words = format!(
            "--libp2p-listen /ip4/0.0.0.0/tcp/{LIBP2P_PORT} --libp2p-announce /ip4/10.77.1.{}/tcp/9000 \
             --join /ip4/10.77.1.4/tcp/9000",
            seat + 3
        );
        let arguments = lab.node(seat, &words.split(' ').collect::<Vec<_>>());
        lab.nodes.push(Process::start_by(&lab.at_home(seat), &arguments, b""));
    }
    lab.seat(3).logs("/ip4/10.77.1.6/tcp/9000");
    lab.goes_on_without_seat_1();
}

/// Machines at fd00::1 to fd00::3.
fn with_ipv6(keeps_ipv4: bool) -> Lab {
    let lab = Lab::new(ONE_BRIDGE);
    let flush = if keeps_ipv4 { "" } else { "ip -4 address flush dev eth1;" };
    for n in 1..=3 {
        lab.network.shell(n, &format!("{flush} ip address add fd00::{n}/64 dev eth1 nodad"));
    }
    lab
}

fn seats_link_directly_on_ipv6(over: Over) {
    let mut lab = with_ipv6(false);
    over.start_all(&mut lab, "::", "fd00::1");
    lab.goes_on_without_seat_1();
}

#[test]
fn seats_discover_each_other_on_ipv6() {
    let mut lab = with_ipv6(false);
    for seat in 1..=3 {
        lab.nodes.push(Process::start_by(&lab.at_home(seat), &lab.node(seat, &[]), b""));
    }
    lab.goes_on_without_seat_1();
}

fn a_seat_listens_on_ipv4_and_ipv6(over: Over) {
    let mut lab = with_ipv6(true);
    let both: &[&str] = if over == Over::WebSocket { &["::"] } else { &["0.0.0.0", "::"] };
    for join in ["10.77.1.1", "10.77.1.1", "fd00::1"] {
        over.start(&mut lab, both, join);
    }
    lab.goes_on_without_seat_1();
}
