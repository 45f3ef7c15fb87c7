//! Stores of older record formats. `node/tests` and `tests/tests/cluster/released.rs` open real ones.

use crate::stepped::World;

#[test]
fn an_older_store_gets_the_current_format_at_once_and_keeps_voting() {
    for format in 1..=3 {
        let mut world = World::new();
        assert_eq!(world.put_number(1, "before", 1), Some((1, true)));
        world.kill(3);
        for seat in [1, 2] {
            world.set_format(seat, format);
            world.start(seat);
            assert_eq!(world.format(seat), 4, "the previous binary must refuse the store from now on");
        }
        world.link(1, 2);
        assert_eq!(world.put_number(2, "before", 2), Some((1, false)));
        assert_eq!(world.put_number(2, "after", 3), Some((3, true)));
    }
}
