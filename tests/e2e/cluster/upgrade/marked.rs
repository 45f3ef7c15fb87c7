//! A rolling upgrade of a cluster whose locks have markers.

use paxoskv_harness::processes::program;
use xtask::history;

use crate::released::marked::{assert_held, assert_tokens_rise, release_holders};
use crate::released::unpack;
use crate::upgrade::seats::restart;

#[test]
fn marked_locks_stay_held_and_keep_their_tokens() {
    let (mut cluster, expected) = unpack("f597ab10", "marked.tar.gz");
    for seat in 1..=3 {
        cluster.start_program(seat, &history::program());
    }
    cluster.complete();
    assert_held(&cluster, 1, &expected);
    for upgraded in 1..=3 {
        restart(&mut cluster, upgraded, program());
        (1..=3).for_each(|seat| assert_held(&cluster, seat, &expected));
    }
    release_holders(&cluster, &expected);
    assert_tokens_rise(&cluster, &expected);
}
