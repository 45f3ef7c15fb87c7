//! Holders keep their locks while the seats restart in turn, each as soon as the previous one is ready.

use paxoskv_harness::processes::Cluster;
use paxoskv_harness::processes::rolling::{Extent, LONG, SHORT, lock, roll};

fn websocket(extent: Extent) {
    let mut cluster = Cluster::default();
    let (seats, at) = ([1, 2, 3].map(|seat| cluster.arguments(seat)), cluster.address(1));
    roll(&mut cluster, seats, extent, |grace| lock("door", &at, grace));
}

fn libp2p(extent: Extent, address: fn(String) -> String) {
    let mut cluster = Cluster::default();
    let all = [1, 2, 3].map(|seat| address(cluster.multiaddr(seat))).join(",");
    let seats = [1, 2, 3].map(|seat| {
        let arguments = cluster.arguments(seat).with("--transport", "libp2p").with("--join", &all);
        arguments.with("--libp2p-listen", address(cluster.multiaddr(seat)))
    });
    roll(&mut cluster, seats, extent, |grace| lock("door", &all, grace));
}

#[test]
fn over_libp2p_tcp() {
    libp2p(SHORT, |tcp| tcp);
}

#[test]
fn over_websocket() {
    websocket(SHORT);
}

#[test]
fn with_the_default_grace() {
    websocket(LONG);
    libp2p(LONG, |tcp| tcp);
}

/// Nothing tells the peers of a killed process that its QUIC connections are dead.
#[test]
fn over_libp2p_quic() {
    libp2p(LONG, |tcp| tcp.replace("/tcp/", "/udp/") + "/quic-v1");
}
