//! Copies of an upgraded seat, beside seats of the previous release.

use paxoskv_harness::processes::{Signal, program};
use xtask::history;

use crate::membership::refusals::copy_folder;
use crate::upgrade::seats::of_before;

#[test]
fn copies_that_both_voted_stop_beside_older_seats() {
    let before = &*history::program();
    for upgraded in [&[2][..], &[2, 3]] {
        let mut cluster = of_before(before);
        for &seat in upgraded {
            cluster.stop(seat, Signal::SIGTERM);
            cluster.start_program(seat, program());
        }
        cluster.unharmed();
        let directory = copy_folder(&cluster, 2);
        cluster.node(2).signal(Signal::SIGSTOP);
        let arguments = cluster.arguments(2).with("--data", directory.display()).elsewhere();
        let copy = arguments.with("--join", cluster.joins(2, [1, 3])).start();
        copy.seats(true, 3);
        cluster.run(1, &["put", "key", "1"]).done();
        cluster.node(2).signal(Signal::SIGCONT);
        for ended in [copy.end(), cluster.node(2).end()] {
            assert!(ended.ended_by_error().contains("its data directory was copied"), "{ended:?}");
        }
        assert_eq!(cluster.run(3, &["get", "key"]).done().line(), "1");
    }
}
