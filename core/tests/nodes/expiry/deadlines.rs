//! No write wins after its deadline.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use paxoskv_core::{Error, Settings, Timer};
use paxoskv_support::fleet::Fleet;
use paxoskv_support::virtual_time::test;

const OBSERVER: u8 = 5;
const SECOND: Duration = Duration::from_secs(1);

fn fleet() -> Fleet {
    Fleet::new(Settings::default(), 0, &[1, 2, 3, OBSERVER])
}

fn date(fleet: &Fleet) -> SystemTime {
    UNIX_EPOCH + fleet.world.timer.unix()
}

#[test]
fn a_passed_deadline_is_refused_without_an_effect() {
    let mut fleet = fleet();
    for node in [1, OBSERVER].map(|node| fleet.node(node)) {
        let (past, world) = (date(&fleet) - SECOND, &mut fleet.world);
        let results = [
            world.run(node.put("key", &1).until(past)),
            world.run(node.put("key", &1).expires_in(Duration::ZERO)),
            world.run(node.set("key", &1).until(UNIX_EPOCH)),
            world.run(node.update("key", |_| 1).until(past)),
        ];
        assert_eq!(results.map(Result::unwrap_err), [const { Error::LeaseEnded }; 4]);
        assert_eq!(world.run(node.put("key", &1).until(past).check_leases()).err(), Some(Error::LeaseEnded));
    }
    let first = fleet.node(2).put("key", &2);
    assert_eq!(fleet.world.run(first).unwrap().generation().0, 0);
}

#[test]
pub(crate) fn a_put_that_waits_through_an_outage_does_not_win_an_expired_key() {
    for late in [1, OBSERVER] {
        let mut fleet = fleet();
        let (deadline, cut_off, rival) = (date(&fleet) + 20 * SECOND, fleet.node(late), fleet.node(2));
        // With a name for its lease and a reading of the clocks, the put needs nothing before it is proposed.
        fleet.world.run(cut_off.put("first", &1).until(deadline)).unwrap();
        for other in ["1", "2", "3"].into_iter().filter(|other| *other != late.to_string()) {
            fleet.world.network.cut(&late.to_string(), other);
            fleet.world.network.cut(other, &late.to_string());
        }
        let world = &mut fleet.world;
        let waiting = world.begin(cut_off.put("tick", &1).until(deadline));
        assert!(world.run(rival.put("tick", &2).until(deadline)).unwrap().won());
        world.pass(30 * SECOND);
        world.network.heal();
        world.pass(20 * SECOND);
        assert_eq!(waiting.take().unwrap_err(), Error::LeaseEnded);
    }
}

#[test]
fn a_deadline_adds_no_round_trip() {
    let mut fleet = fleet();
    let (observer, deadline) = (fleet.node(OBSERVER), date(&fleet) + 600 * SECOND);
    let world = &mut fleet.world;
    world.network.delay(Duration::from_millis(20));
    world.pass(5 * SECOND);
    world.run(observer.put("first", &1).erasable()).unwrap();
    let times =
        [observer.put("plain", &1).erasable(), observer.put("expiring", &1).until(deadline)].map(|put| {
            let began = world.timer.now();
            assert!(world.run(put).unwrap().won());
            world.timer.now() - began
        });
    assert!(times[1] <= times[0], "{times:?}");
}
