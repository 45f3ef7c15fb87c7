//! Loops of swaps whose IDs the client chooses, as HTTP clients do.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use paxoskv_core::SwapId;

use crate::virtual_time::{World, test};

#[test]
fn loops_of_swaps_with_ids_get_equal_shares() {
    let mut world = World::with_delay(Duration::from_millis(1));
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let first = world.run(seats[0].set("counter", &0)).unwrap().version();
    world.pass(Duration::from_secs(3));
    let shares: [Rc<Cell<u32>>; 9] = Default::default();
    for (lane, (seat, share)) in (1..).zip(seats.into_iter().cycle().zip(shares.clone())) {
        world.begin(async move {
            let (mut id, mut version) = (SwapId::first([lane; 16]), first);
            while let Ok(Some(chosen)) = seat.swap("counter", version, &1).id(id).await {
                share.set(share.get() + u32::from(chosen.won()));
                (id, version) = (id.next(), chosen.version());
            }
        });
    }
    world.pass(Duration::from_secs(2));
    let shares = shares.map(|share| share.get());
    assert!(shares.iter().all(|own| shares.iter().all(|other| 2 * own > *other)), "{shares:?}");
}
