//! How long a new observer waits for a silent address, and that it still notices a second cluster.

use std::cell::RefCell;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use paxoskv_core::memory::{MemoryStorage, MemoryTransport};
use paxoskv_core::transport::{CloseReason, Event, LinkId};
use paxoskv_core::{Cluster, Timer, Transport};

use super::membership::{assert_fails, seat, single, start_on, three};
use paxoskv_support::virtual_time::{World, test};

const STEP: Duration = Duration::from_millis(100);

/// A transport that connects only when the test says so. It starts by reporting `failure`.
struct Manual {
    inner: Rc<RefCell<MemoryTransport>>,
    failure: Option<String>,
}

impl Transport for Manual {
    fn addresses(&self) -> Vec<String> {
        Vec::new()
    }
    fn dial(&mut self, _: &[String]) {}
    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        self.inner.borrow_mut().send(link, frame);
    }
    fn close(&mut self, link: LinkId, reason: CloseReason) {
        self.inner.borrow_mut().close(link, reason);
    }
    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        match self.failure.take() {
            Some(address) => {
                Poll::Ready(Event::Unreachable { address, reason: "down".into(), refused: false })
            }
            None => self.inner.borrow_mut().poll_event(cx),
        }
    }
    fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}

/// Returns an observer, and a function that connects it to the node with a number.
fn observer(world: &mut World, addresses: &str, failure: Option<&str>) -> (Cluster, impl Fn(u8) + use<>) {
    let inner = Rc::new(RefCell::new(world.network.endpoint("observer")));
    let transport = Manual { inner: inner.clone(), failure: failure.map(str::to_owned) };
    let builder = Cluster::builder("test").dial(addresses.split(',').map(str::to_owned)).entropy([99; 32]);
    let client = world.spawn(builder.transport(transport).timer(world.timer.clone()).build());
    (client, move |number| inner.borrow_mut().dial(&[format!("seat {number}")]))
}

#[test]
fn waits_briefly_only_for_addresses_that_the_cluster_accounts_for() {
    for (addresses, answering, millis) in [
        ("seat 1,seat 2,seat 3", &[2, 3][..], 20),
        ("seat 1,seat 2", &[2], 20),
        ("seat 1,alias 2", &[2], 20),
        ("seat 4,seat 2,seat 3", &[2, 3], 500),
        ("alias 1,alias 2,alias 3", &[2, 3], 20),
        ("alias 1,alias 2", &[2], 500),
        ("alias 1,alias 2,alias 3,alias 4", &[1, 2, 3], 500),
    ] {
        let mut world = World::new();
        let _seats = three(&mut world);
        let (client, connect) = observer(&mut world, addresses, None);
        world.pass(STEP);
        answering.iter().copied().for_each(connect);
        let connected = world.timer.now();
        assert!(world.run(client.get("key")).unwrap().is_some());
        assert_eq!((world.timer.now() - connected).as_millis(), millis, "{addresses}");
    }
}

/// As after a restore on the machine of seat 1, while seats 2 and 3 still run.
#[test]
pub(crate) fn refuses_a_slow_cluster_at_the_address_of_a_former_seat() {
    for addresses in ["seat 1,seat 2,seat 3", "alias 1,alias 2,alias 3"] {
        let mut world = World::new();
        let [_, _second, _third] = three(&mut world);
        let store = MemoryStorage::new();
        let restored = start_on(&mut world, seat(1).cluster_size(1), 7, &[], store.clone());
        world.run(async move { restored.put("key", &2).await }).unwrap();
        let _restored = start_on(&mut world, seat(1), 1, &[], store);
        world.pass(10 * STEP);
        let (client, connect) = observer(&mut world, addresses, None);
        let get = world.begin(client.get("key"));
        for number in [2, 3, 1] {
            connect(number);
            world.pass(STEP);
        }
        assert_fails(get.take(), "Refused", "different clusters");
    }
}

#[test]
fn an_address_that_fails_and_then_answers_counts_once() {
    let mut world = World::new();
    let _clusters = [1, 2].map(|number| single(&mut world, "test", number));
    let (client, connect) = observer(&mut world, "seat 1,seat 2", Some("seat 1"));
    for number in [1, 2] {
        world.pass(STEP);
        connect(number);
    }
    assert_fails(world.run(client.get("key")), "Refused", "different clusters");
}

#[test]
fn a_spare_refuses_a_cluster_that_dials_it_only_if_an_address_stays_silent() {
    for (dial, is_refused) in [(&[8][..], true), (&[], false)] {
        let mut world = World::new();
        let store = MemoryStorage::new();
        let old = start_on(&mut world, seat(1).cluster_size(1), 7, &[], store.clone());
        world.run(async move { old.put("key", &1).await }).unwrap();
        let new = start_on(&mut world, seat(1).cluster_size(1), 1, &[2], MemoryStorage::new());
        world.run(new.put("key", &2)).unwrap();
        let spare = start_on(&mut world, seat(1).spare(), 2, dial, store);
        world.pass(10 * STEP);
        assert_eq!(
            world.run(spare.get("key")).err().map(|error| error.code()),
            is_refused.then_some("Refused")
        );
    }
}

#[test]
fn puts_made_before_connecting_go_to_their_home_seats() {
    let mut world = World::new();
    let seats = three(&mut world);
    let forwarded = || seats.each_ref().map(|seat| seat.counters().forwarded);
    let before = forwarded();
    let (client, connect) = observer(&mut world, "seat 1,seat 2,seat 3", None);
    let puts: Vec<_> = (0..10).map(|key| world.begin(client.put(&key, &1))).collect();
    (1..=3).for_each(connect);
    world.pass(STEP);
    assert!(puts.iter().all(|put| put.take().unwrap().won()));
    assert_eq!(forwarded(), before);
}
