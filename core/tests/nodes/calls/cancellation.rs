//! A request may be dropped at any await point. Nobody else hangs for it, and nothing of it remains.

use std::cell::Cell;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::FutureExt;
use futures::future::LocalBoxFuture;
use paxoskv_core::memory::MemoryTransport;
use paxoskv_core::transport::{CloseReason, Event, LinkId};
use paxoskv_core::wire::{Message, Op, read_frame};
use paxoskv_core::{Cluster, Error, Transport};

use paxoskv_support::virtual_time::{World, test};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Request {
    Exclusive,
    TryExclusive,
    Shared,
    TryShared,
    Steal,
    Campaign,
    Register,
    /// A barrier for this many parties.
    Barrier(u32),
}

use Request::{Barrier, Campaign, Exclusive, Register, Shared, Steal, TryExclusive, TryShared};

impl Request {
    /// Resolves to whether it was granted. The grant is dropped at once.
    fn start(self, cluster: &Cluster, name: &str) -> LocalBoxFuture<'static, Result<bool, Error>> {
        let (cluster, name) = (cluster.clone(), name.to_owned());
        Box::pin(async move {
            match self {
                Exclusive => cluster.lock(name).await.map(|_| true),
                TryExclusive => cluster.lock(name).try_now().await.map(|held| held.is_some()),
                Shared => cluster.lock(name).shared().await.map(|_| true),
                TryShared => cluster.lock(name).shared().try_now().await.map(|held| held.is_some()),
                Steal => cluster.lock(name).steal().await.map(|_| true),
                Campaign => cluster.election(name).campaign(&1).await.map(|_| true),
                Register => cluster.register(name, &1).try_now().await.map(|held| held.is_some()),
                Barrier(parties) => cluster.barrier(name, parties).wait().await.map(|_| true),
            }
        })
    }
}

/// Polls a request this many times, and lets the nodes answer after each. `None` if it has finished by then.
fn advance<T>(
    world: &mut World,
    mut request: LocalBoxFuture<'static, T>,
    steps: usize,
) -> Option<LocalBoxFuture<'static, T>> {
    for _ in 0..steps {
        if (&mut request).now_or_never().is_some() {
            return None;
        }
        world.settle();
    }
    Some(request)
}

/// Drops `first` at each of its await points, while `second` competes with it from another node.
fn drop_at_every_step(first: Request, second: Request, was_shared: bool) {
    let mut world = World::new();
    let nodes = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    for steps in 1..30 {
        let (name, case) = (steps.to_string(), format!("{first:?} dropped after {steps} steps, {second:?}"));
        world.run(nodes[0].put(&name, "wait for a quorum")).unwrap();
        if was_shared {
            world.run(Shared.start(&nodes[0], &name)).unwrap();
            world.settle();
        }
        let (one, other) = if steps % 2 == 0 { (&nodes[0], &nodes[3]) } else { (&nodes[3], &nodes[1]) };
        let Some(dropped) = advance(&mut world, first.start(one, &name), steps) else {
            return assert!(steps > 2, "{case}");
        };
        let competitor = world.begin(second.start(other, &name));
        drop(dropped);
        world.pass(Duration::from_millis(300));
        assert!(competitor.is_done(), "{case}: it hangs");
        let granted = competitor.take().unwrap();
        assert!(granted || matches!(second, TryExclusive | TryShared | Register), "{case}");
        assert!(
            granted || (first, second) != (Shared, TryShared),
            "{case}: sharers do not exclude each other"
        );
        assert!(nodes.iter().all(|node| node.open_sessions().is_empty()), "{case}: a session remains");
        let last = if matches!(first, Campaign | Register | Barrier(_)) { first } else { TryExclusive };
        assert_eq!(world.begin(last.start(&nodes[2], &name)).take(), Ok(true), "{case}: not free afterwards");
    }
    panic!("{first:?} never finishes");
}

#[test]
fn abandoned_locks_are_lost_before_the_driver_runs_and_waiters_queue_again() {
    let mut world = World::new();
    let [_one, _two, _three, node] = [world.seat(1), world.seat(2), world.seat(3), world.observer()];
    let (own, guard) = (world.run(node.session()).unwrap(), world.run(node.lock("door")).unwrap());
    let waiter = world.begin(Exclusive.start(&node, "door"));
    assert!(guard.is_held() && !waiter.is_done());
    assert_eq!(node.abandon_sessions().len(), 2);
    assert!(!guard.is_held());
    world.pass(Duration::from_millis(300));
    assert_eq!(waiter.take(), Ok(true));
    assert!(!guard.is_held() && !own.state().ended);
}

#[test]
fn a_dropped_lock_request_blocks_nobody() {
    let requests = [Exclusive, TryExclusive, Shared, TryShared, Steal];
    for first in requests {
        for second in requests {
            drop_at_every_step(first, second, false);
            drop_at_every_step(first, second, true);
        }
    }
}

#[test]
fn a_dropped_campaign_registration_or_barrier_wait_blocks_nobody() {
    for request in [Campaign, Register, Barrier(1)] {
        drop_at_every_step(request, request, false);
    }
}

/// Once armed, stalls the first link on which the end of a lease is requested.
struct Stalling {
    inner: MemoryTransport,
    is_armed: Rc<Cell<bool>>,
    stalled: Vec<(LinkId, Vec<u8>)>,
}

impl Transport for Stalling {
    fn addresses(&self) -> Vec<String> {
        self.inner.addresses()
    }
    fn dial(&mut self, addresses: &[String]) {
        self.inner.dial(addresses);
    }
    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        let is_end = |message: &Message| matches!(message, Message::Request { op: Op::End { .. }, .. });
        let stalls = match self.stalled.first() {
            Some((stalled, _)) => *stalled == link,
            None => read_frame(&frame).unwrap().iter().any(is_end),
        };
        if !self.is_armed.get() {
            self.stalled.drain(..).for_each(|(link, frame)| self.inner.send(link, frame));
        } else if stalls {
            return self.stalled.push((link, frame));
        }
        self.inner.send(link, frame);
    }
    fn close(&mut self, link: LinkId, reason: CloseReason) {
        self.inner.close(link, reason);
    }
    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        self.inner.poll_event(cx)
    }
    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.inner.poll_flush(cx)
    }
}

#[test]
fn a_party_that_drops_its_wait_and_waits_again_counts_once() {
    let mut world = World::new();
    let seats = [1, 2, 3].map(|seat| world.seat(seat));
    let is_armed = Rc::new(Cell::new(false));
    let inner = world.network.endpoint("observer");
    let built = Cluster::builder("test")
        .transport(Stalling { inner, is_armed: is_armed.clone(), stalled: Vec::new() })
        .timer(world.timer.clone())
        .entropy([99; 32])
        .dial((1..=3).map(|seat| format!("seat {seat}")))
        .build();
    let observer = world.spawn(built);
    world.run(observer.put("wait for a quorum", &1)).unwrap();
    // The name decides which seats the observer asks.
    for name in (0..20).map(|name| name.to_string()) {
        let dropped = advance(&mut world, Barrier(3).start(&observer, &name), 10).unwrap();
        is_armed.set(true);
        drop(dropped);
        world.settle();
        let again = world.begin(Barrier(3).start(&observer, &name));
        let second = world.begin(Barrier(3).start(&seats[0], &name));
        is_armed.set(false);
        world.pass(Duration::from_secs(1));
        assert!(!again.is_done() && !second.is_done(), "{name}: two parties passed a barrier for three");
        let third = world.begin(Barrier(3).start(&seats[1], &name));
        world.pass(Duration::from_secs(1));
        assert!([again, second, third].iter().all(|party| party.take() == Ok(true)), "{name}");
    }
}
