//! Nodes that share no protocol version refuse each other, and their stores can still be upgraded together.

use paxoskv_harness::processes::{Cluster, Process, Signal, instead};
use xtask::history::{self, BEFORE_SWAPS};

use crate::cli::swaps::cli;

#[test]
#[ignore = "long"]
fn a_seat_that_was_upgraded_alone_is_refused_and_can_go_back() {
    let (before, mut cluster) = (history::program(BEFORE_SWAPS), Cluster::new(&[]));
    let old =
        |line: String| Process::start_by(&instead(&before), &line.split(' ').collect::<Vec<_>>(), b"").end();
    for seat in 1..=3 {
        cluster.start_program(seat, &before);
    }
    cluster.node(1).seats(true, 3);
    old(format!("put kept 1 --at {}", cluster.address(1))).done();
    let refused = cli(&cluster, 1, "get kept");
    assert!(refused.ended_by_error().contains("each release up to 50c40b7e"), "{refused:?}");

    cluster.stop(3, Signal::SIGTERM);
    cluster.start(3).logs("each release up to 50c40b7e");
    cluster.stop(3, Signal::SIGTERM);
    cluster.start_program(3, &before).seats(true, 3);

    (1..=3).for_each(|seat| drop(cluster.stop(seat, Signal::SIGTERM)));
    cluster.start_all();
    assert_eq!(cli(&cluster, 3, "get kept").done().line(), "1");
    cli(&cluster, 3, "set k 1").done();
    let refused = old(format!("get kept --at {}", cluster.address(1)));
    assert!(refused.ended_by_error().contains("protocol versions differ"), "{refused:?}");

    cluster.stop(3, Signal::SIGTERM);
    let downgraded = Process::start_by(&instead(&before), &cluster.arguments(3).list(), b"").end();
    assert!(downgraded.ended_by_error().contains("format"), "{downgraded:?}");
}
