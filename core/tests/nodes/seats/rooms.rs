//! A room of three devices shrinks to one seat when a device leaves.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::RemoteHandle;
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::MemoryStorage;
use paxoskv_core::room::{Action, Host, Policy, Seating};
use paxoskv_core::transport::Event;
use paxoskv_core::wire::{Message, read_frame, write_frame};
use paxoskv_core::{Cluster, Error, Manager, Rule, Rules, Seat};

use paxoskv_support::stepped::key;
use paxoskv_support::virtual_time::World;

/// The address of a node that has restarted in another seat.
const MOVED: &str = "moved";

/// Dropping it closes the tab.
struct Device {
    store: MemoryStorage,
    seating: Seating,
    node: Cluster,
    driver: RemoteHandle<Result<(), Error>>,
}

/// The devices by their first seats, which are also their addresses.
struct Room {
    world: World,
    devices: BTreeMap<u8, Device>,
}

impl Room {
    fn new() -> Self {
        let mut world = World::with_delay(Duration::from_millis(2));
        let observer = world.spawn(world.node("observer").entropy([9; 32]).dial(addresses()).build());
        let policy = Policy { shrink: true, heartbeat: 500, ..Policy::default() };
        let start = |seat: u8| {
            let (store, seating) = (MemoryStorage::new(), Seating::new(policy, observer.clone()));
            let builder =
                world.node(&seat.to_string()).seat(seat).managed_by(Manager::Room).storage(store.clone());
            let (node, driver) = builder.entropy([seat; 32]).dial(addresses()).build().unwrap();
            let driver = world.spawner().spawn_local_with_handle(driver).unwrap();
            (seat, Device { store, seating, node, driver })
        };
        let devices = (1..=3).map(start).collect();
        let mut room = Self { world, devices };
        room.world.settle();
        room.world.pass(Duration::from_secs(4));
        (1..=3).for_each(|number| room.step(number, false));
        room
    }

    /// Executes the next action of a device, as its host would.
    fn step(&mut self, number: u8, is_leaving: bool) {
        let Some(device) = self.devices.get(&number) else { return };
        let (seating, node) = (device.seating.clone(), device.node.clone());
        let host = Host { now: self.world.timer.micros() / 1_000, is_leaving, ..Host::default() };
        match self.world.run(async move { seating.step(host, Some(&node)).await }) {
            Ok(Action::Wait(_)) => {}
            Ok(Action::Start(seat)) => self.restart(number, seat),
            Ok(Action::Finish) | Err(Error::Removed { .. }) => self.close(number),
            other => panic!("device {number}: {other:?}"),
        }
    }

    fn restart(&mut self, number: u8, seat: Seat) {
        let Device { store, seating, node, driver } = self.devices.remove(&number).unwrap();
        self.world.run(async move { node.leave().await });
        self.world.run(driver).unwrap();
        let builder =
            self.world.node(MOVED).seat(seat.get()).managed_by(Manager::Room).spare().storage(store.clone());
        let (node, driver) = builder.entropy([10 + number; 32]).dial(addresses()).build().unwrap();
        let driver = self.world.spawner().spawn_local_with_handle(driver).unwrap();
        self.devices.insert(number, Device { store, seating, node, driver });
        self.world.settle();
    }

    fn close(&mut self, number: u8) {
        self.devices.remove(&number);
        self.world.settle();
    }

    /// Runs all devices until this one has handed over its seat, or has given up.
    fn leave(&mut self, leaver: u8) {
        for _ in 0..1_200 {
            (1..=3).for_each(|number| self.step(number, number == leaver));
            if !self.devices.contains_key(&leaver) {
                return;
            }
            self.world.pass(Duration::from_millis(50));
        }
        panic!("device {leaver} is still leaving after a minute");
    }

    /// Whether the room still takes writes at a device.
    fn works_at(&mut self, number: u8) -> bool {
        let put = self.devices[&number].node.put("after", &1).timeout(Duration::from_secs(10));
        self.world.run(put).is_ok()
    }
}

fn addresses() -> [String; 3] {
    ["1", "2", "3"].map(String::from)
}

fn assert_stops_without(rule: Rule, works: fn() -> bool) {
    assert!(works(), "with all rules");
    assert!(!Rules::without(rule).on_thread(works), "without the rule");
}

/// Both remaining devices hold other seats than seat 1.
#[test]
fn a_room_outlives_the_device_in_seat_1_and_one_more() {
    assert_stops_without(Rule::StoresMoveToTheOnlySeat, || {
        let mut room = Room::new();
        room.leave(1);
        room.close(3);
        room.works_at(2)
    });
}

/// Device 2 moves to seat 1, and cannot vote until it has a decision that only the previous holder of that seat has.
#[test]
fn a_moved_store_fetches_what_it_missed_from_its_predecessor() {
    assert_stops_without(Rule::LearnFromPredecessor, || {
        let mut room = Room::new();
        room.world.network.intercept(|_, to, event| {
            if let Event::Frame { bytes, .. } = event
                && to == "2"
            {
                let mut messages = read_frame(bytes).unwrap();
                messages.retain(|message| match message {
                    Message::Accept { register, .. }
                    | Message::Chosen { register, .. }
                    | Message::Forward { register, .. } => register.id != key("missed"),
                    _ => true,
                });
                *bytes = write_frame(&messages);
            }
            Duration::ZERO
        });
        room.world.run(room.devices[&1].node.put("missed", &1)).unwrap();
        room.close(3);
        room.leave(1);
        room.works_at(2) && room.world.run(room.devices[&2].node.get("missed")).unwrap().is_some()
    });
}

/// Device 1 would be the first choice, and its links have not timed out yet.
#[test]
fn a_room_does_not_shrink_to_a_device_that_has_just_died() {
    assert_stops_without(Rule::SuccessorsMustAnswer, || {
        let mut room = Room::new();
        room.world.network.power_off("1");
        room.close(1);
        room.world.pass(Duration::from_millis(100));
        room.leave(2);
        room.works_at(3)
    });
}
