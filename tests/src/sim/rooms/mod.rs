//! Rooms whose devices join, leave, reload and sleep: the product's [seating](paxoskv_core::room) over whole nodes.
//!
//! One device without a vote increments a counter throughout, which must stay exact. A seed is of one of two kinds:
//!
//! * **Orderly.** Events come one at a time, and only such as the room promises to survive. After each, it must have
//!   all the seats that it can have. A reload must not move a seat, and a `leave()` must not pause writes for long.
//! * **Chaotic.** Any event comes at any time. The room must work again once all devices have returned.

mod device;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use futures::FutureExt;
use futures::executor::LocalPool;
use futures::future::{RemoteHandle, join_all};
use futures::task::LocalSpawnExt;
use paxoskv_core::memory::Network;
use paxoskv_core::room::{Millis, Policy};
use paxoskv_core::{Cluster, Status};

use super::clock::Clock;
use super::dice::Dice;
use device::{Device, Tab, World};

const EVENTS: usize = 10;
const MAX_PRESENT: usize = 6;

/// The longest write during a `leave()` or after a tab has closed.
const MAX_PAUSE: Millis = 2_000;

/// The time in which a seat must have moved, after which the next device may go.
const MAX_REPAIR: Millis = 10_000;

/// The limit on everything else.
const EVENTUALLY: Millis = 120_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    Join,
    Leave,
    /// Two devices call `leave()` at about the same time.
    LeaveTogether,
    /// Two devices join, and leave while the room may be growing.
    Visit,
    Close,
    Kill,
    /// A device dies, and another calls `leave()` before anybody has noticed.
    KillAndLeave,
    Reload,
    /// A device calls `leave()` before its links are up again.
    ReloadAndLeave,
    Sleep,
}

/// Runs one sequence, and returns the number of rosters that it took.
///
/// # Errors
/// The broken promise, with the events that led to it.
pub fn run(seed: u64) -> Result<u64, String> {
    let (mut pool, clock) = (LocalPool::new(), Clock::default());
    let (network, delivery) = Network::with_timer(clock.clone());
    let policy = Policy { replace_after: Some(5_000), shrink: seed & 1 == 1, heartbeat: 500 };
    let (dice, (nodes, log)) = (RefCell::new(Dice::new(seed)), Default::default());
    let world = Rc::new(World { clock, network, spawner: pool.spawner(), dice, policy, nodes, log });
    world.network.delay(Duration::from_millis(world.between(1, 25)));
    let _delivery = spawn(&world, delivery);
    let mut outcome = spawn(&world, Room::new(&world).play(seed & 2 == 2));
    let outcome = loop {
        pool.run_until_stalled();
        match (&mut outcome).now_or_never() {
            Some(outcome) => break outcome,
            None if world.now() > 10 * EVENTUALLY => break Err("the run hangs".into()),
            None => _ = world.clock.advance(Duration::MAX),
        }
    };
    outcome.map_err(|what| format!("room {seed}: {what}\n{}", world.log.borrow().join("\n")))
}

fn spawn<T>(world: &World, task: impl Future<Output = T> + 'static) -> RemoteHandle<T> {
    world.spawner.spawn_local_with_handle(task).unwrap_or_else(|error| panic!("{error}"))
}

#[derive(Default)]
struct Counter {
    value: Cell<u64>,
    longest_write: Cell<Millis>,
}

impl Counter {
    /// Returns only if the counter is wrong.
    async fn count(self: Rc<Self>, world: Rc<World>, cluster: Cluster) -> String {
        loop {
            let (start, expected) = (world.now(), self.value.get() + 1);
            let written = cluster.update("count", |count: Option<u64>| count.unwrap_or(0) + 1).await;
            match written.and_then(|chosen| chosen.value::<u64>()) {
                Ok(value) if value == expected => self.value.set(value),
                other => return format!("increment {expected} returned {other:?}"),
            }
            self.longest_write.set(self.longest_write.get().max(world.now() - start));
            world.sleep(world.between(0, 500)).await;
        }
    }
}

struct Room {
    world: Rc<World>,
    present: Vec<Tab>,
    away: Vec<Rc<Device>>,
    /// Departures and sleeps of a chaotic run. Each resolves to a device that is away.
    pending: Vec<RemoteHandle<Option<Rc<Device>>>>,
    devices: usize,
    writer: Tab,
    counter: Rc<Counter>,
    counting: RemoteHandle<String>,
}

impl Room {
    fn new(world: &Rc<World>) -> Self {
        let present = vec![Device::new(world, 1, true).open(true)];
        let (writer, counter) = (Device::new(world, 0, false).open(false), Rc::<Counter>::default());
        let counting = spawn(world, counter.clone().count(world.clone(), writer.observer.cluster.clone()));
        let (away, pending) = Default::default();
        Self { world: world.clone(), present, away, pending, devices: 1, writer, counter, counting }
    }

    async fn play(mut self, is_chaotic: bool) -> Result<u64, String> {
        use Event::{
            Close, Join, Kill, KillAndLeave, Leave, LeaveTogether, Reload, ReloadAndLeave, Sleep, Visit,
        };
        self.settle(EVENTUALLY).await?;
        (0..self.world.between(0, 4)).for_each(|_| self.join());
        let mut status = self.settle(EVENTUALLY).await?;
        for _ in 0..EVENTS {
            let event = match self.world.between(0, 12) {
                0..3 => Join,
                3..7 => {
                    self.world.dice.borrow_mut().one_of([LeaveTogether, Visit, KillAndLeave, ReloadAndLeave])
                }
                _ => self.world.dice.borrow_mut().one_of([Leave, Leave, Close, Kill, Reload, Sleep]),
            };
            if is_chaotic {
                self.disturb(event).await;
            } else {
                status = self.check(event, &status).await?;
            }
        }
        self.away.extend(join_all(self.pending.drain(..)).await.into_iter().flatten());
        if is_chaotic {
            self.world.log(format_args!("all return"));
            self.present.extend(self.away.drain(..).map(|device| device.open(false)));
        }
        Ok(self.settle(EVENTUALLY).await?.epoch.0)
    }

    /// Opens the room on a new device, or on one that was there before.
    fn join(&mut self) {
        let device = self.away.pop_if(|_| self.world.between(0, 1) == 0).unwrap_or_else(|| {
            self.devices += 1;
            Device::new(&self.world, self.devices, true)
        });
        self.world.log(format_args!("Join {}", device.number));
        self.present.push(device.open(false));
    }

    /// Starts an event on one device. The future resolves when it is over, to the device if that is away.
    fn start(&mut self, event: Event) -> impl Future<Output = Option<Rc<Device>>> + use<> {
        let last = self.present.len() - 1;
        let index = if event == Event::Visit { last } else { self.world.between(0, last as u64) as usize };
        let (world, device) = (self.world.clone(), self.present[index].device.clone());
        world.log(format_args!("{event:?} {}", device.number));
        device.set_asleep(event == Event::Sleep);
        let tab = (event != Event::Sleep).then(|| self.present.remove(index));
        async move {
            match (event, tab) {
                (Event::Close | Event::Reload, tab) => drop(tab),
                (Event::ReloadAndLeave, tab) => {
                    drop(tab);
                    world.sleep(100).then(|()| device.open(false).leave()).await;
                }
                (Event::Kill, Some(tab)) => tab.kill(),
                (_, Some(tab)) => world.sleep(world.between(0, 100)).then(|()| tab.leave()).await,
                (_, None) => {
                    world.sleep(world.between(500, 14_000)).await;
                    device.set_asleep(false);
                    return None;
                }
            }
            Some(device)
        }
    }

    async fn perform(&mut self, event: Event) {
        if event == Event::Visit {
            (0..2).for_each(|_| self.join());
            self.world.sleep(self.world.between(0, 1_500)).await;
        }
        let gone = match event {
            Event::Join => return self.join(),
            Event::Visit | Event::LeaveTogether => join_all([self.start(event), self.start(event)]).await,
            Event::KillAndLeave => vec![self.start(Event::Kill).await, self.start(Event::Leave).await],
            _ => vec![self.start(event).await],
        };
        for device in gone.into_iter().flatten() {
            if event == Event::Reload {
                self.world.sleep(self.world.between(100, 3_500)).await;
                self.present.push(device.open(false));
            } else {
                self.away.push(device);
            }
        }
    }

    async fn disturb(&mut self, event: Event) {
        match event {
            _ if self.present.is_empty() => self.join(),
            Event::KillAndLeave if self.present.len() < 2 => self.join(),
            Event::Leave | Event::LeaveTogether | Event::Visit | Event::Sleep => {
                let started = self.start(event);
                self.pending.push(spawn(&self.world, started));
            }
            _ => self.perform(event).await,
        }
        let longest = self.world.dice.borrow_mut().one_of([100, 1_000, 7_000]);
        self.world.sleep(self.world.between(0, longest)).await;
    }

    /// Performs an event if the room must survive it, and otherwise lets a device join.
    async fn check(&mut self, event: Event, before: &Status) -> Result<Status, String> {
        let (present, shrink) = (self.present.len(), self.world.policy.shrink);
        let fewest = if shrink { 1 } else { 2 };
        let event = match event {
            Event::Join if present >= MAX_PRESENT => Event::Leave,
            Event::Leave | Event::ReloadAndLeave if present <= fewest => Event::Join,
            Event::LeaveTogether | Event::KillAndLeave if present < if shrink { 3 } else { 5 } => Event::Join,
            Event::Visit if !shrink && present < 3 => Event::Join,
            Event::Close | Event::Kill if present < 3 => Event::Join,
            event => event,
        };
        self.counter.longest_write.set(0);
        self.perform(event).await;
        let is_departure = matches!(event, Event::Leave | Event::Close);
        let after = self.settle(if is_departure { MAX_REPAIR } else { EVENTUALLY }).await?;
        match self.counter.longest_write.get() {
            pause if is_departure && pause > MAX_PAUSE => Err(format!("writes paused for {pause} ms")),
            _ if event == Event::Reload && after.epoch != before.epoch => Err("a reload moved a seat".into()),
            _ => Ok(after),
        }
    }

    /// Waits until the devices that are present have all the seats and copies that they can, and a write succeeds.
    async fn settle(&mut self, limit: Millis) -> Result<Status, String> {
        let (end, mut settled_at) = (self.world.now() + limit, None);
        loop {
            if let Some(wrong) = (&mut self.counting).now_or_never() {
                return Err(wrong);
            }
            let count = self.counter.value.get();
            match self.writer.observer.cluster.status().timeout(Duration::from_secs(5)).await {
                Ok(status) if self.is_complete(&status) => {
                    if count > *settled_at.get_or_insert(count) {
                        return Ok(status);
                    }
                }
                status if self.world.now() > end => return Err(format!("the room stays at {status:?}")),
                _ => settled_at = None,
            }
            self.world.sleep(250).await;
        }
    }

    fn is_complete(&self, status: &Status) -> bool {
        let present = self.present.len();
        let is_present = |store| self.present.iter().any(|tab| tab.seating.summary().store == store);
        let listed = || status.seats.iter().filter(|of| of.store.is_some() && is_present(of.store));
        let size = match present {
            3.. => 3,
            _ if self.world.policy.shrink => 1,
            _ => status.cluster_size as usize,
        };
        status.cluster_size as usize == size
            && listed().filter(|of| of.is_up()).count() == size.min(present)
            && listed().filter(|of| of.is_up() || of.has_copied()).count() >= present.min(4)
    }
}
