//! Holders keep their locks while the seats restart in turn, each as soon as the previous one is ready.

use paxoskv_harness::processes::Cluster;
use paxoskv_harness::processes::rolling::{lock, roll};

#[test]
fn over_websocket() {
    let mut cluster = Cluster::default();
    let (seats, at) = ([1, 2, 3].map(|seat| cluster.arguments(seat)), cluster.address(1));
    roll(&mut cluster, seats, |_| lock("door", &at));
}

fn over_libp2p(address: fn(String) -> String) {
    let mut cluster = Cluster::default();
    let all = [1, 2, 3].map(|seat| address(cluster.multiaddr(seat))).join(",");
    let seats = [1, 2, 3].map(|seat| {
        let arguments = cluster.arguments(seat).with("--transport", "libp2p").with("--join", &all);
        arguments.with("--libp2p-listen", address(cluster.multiaddr(seat)))
    });
    roll(&mut cluster, seats, |_| lock("door", &all));
}

#[test]
fn over_libp2p_tcp() {
    over_libp2p(|tcp| tcp);
}

/// Nothing tells the peers of a killed process that its QUIC connections are dead.
#[test]
#[ignore = "long tier: unoptimised QUIC handshakes need the CPU to themselves"]
fn over_libp2p_quic() {
    over_libp2p(|tcp| tcp.replace("/tcp/", "/udp/") + "/quic-v1");
}
