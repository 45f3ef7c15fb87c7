//! Seeded schedules that clone the running seat 3 while clients write, messages are lost and links break.

use std::cell::{Cell, RefCell};

use paxoskv_core::wire::Message;
use paxoskv_support::dice::Dice;
use paxoskv_support::stepped::{World, key, put};

use super::copies::{COPY, refused, with_snapshot};

const SEEDS: u64 = 60;

const LINKS: [(u8, u8); 6] = [(1, 2), (3, 1), (3, 2), (COPY, 1), (COPY, 2), (COPY, 3)];

thread_local! {
    static LOSSES: RefCell<Dice> = RefCell::new(Dice::new(0));
    static HAS_COPY_VOTED: Cell<bool> = const { Cell::new(false) };
}

fn arrives(from: u8, _: u8, message: &Message) -> bool {
    if from == COPY && matches!(message, Message::Promise { .. } | Message::Accepted { .. }) {
        HAS_COPY_VOTED.set(true);
    }
    LOSSES.with_borrow_mut(|dice| !dice.chance(250))
}

/// Breaks and restores the `unstable` links, and then heals the network. Returns the nodes that have stopped.
fn run(seed: u64, unstable: &[(u8, u8)]) -> Vec<u8> {
    let mut dice = Dice::new(seed);
    LOSSES.set(dice.fork());
    HAS_COPY_VOTED.set(false);
    let mut world = with_snapshot(World::default());
    world.arrives = Some(arrives);
    world.distant = Some((dice.one_of([1, 2, 3, COPY]), dice.between(0, 60)));
    world.slow_disk = Some(dice.one_of([1, 2, 3, COPY]));
    for step in 0..12 {
        for &(one, other) in unstable {
            match dice.below(3) {
                0 => world.unlink(one, other),
                1 => world.link_all(&[one, other]),
                _ => {}
            }
        }
        world.call(dice.one_of([1, 2, 3, COPY]), put(&key(&step.to_string()), "value", Vec::new()), None);
        world.pass_milliseconds(dice.between(0, 600));
    }
    world.arrives = None;
    for _ in 0..3 {
        world.link_all(&[1, 2, 3, COPY]);
        world.pass(1);
    }
    let write = world.call(1, put(&key("after"), "value", Vec::new()), None);
    let stopped = refused(&mut world);
    assert!(world.has_value(write), "seed {seed}");
    stopped
}

#[test]
fn a_reachable_original_never_stops() {
    for seed in 0..SEEDS {
        assert_eq!(run(seed, &[(1, 2), (COPY, 1), (COPY, 2), (COPY, 3)]), [COPY], "seed {seed}");
        assert!(!HAS_COPY_VOTED.get(), "seed {seed}");
    }
}

#[test]
fn no_process_goes_on_without_the_votes_of_the_other() {
    let mut with_votes = 0;
    for seed in 0..SEEDS {
        let stopped = run(seed, &LINKS);
        assert!(stopped.contains(&COPY), "seed {seed}: the copy goes on");
        assert!(stopped.contains(&3) || !HAS_COPY_VOTED.get(), "seed {seed}: the original goes on");
        with_votes += u64::from(HAS_COPY_VOTED.get());
    }
    assert!(with_votes > 0);
}
