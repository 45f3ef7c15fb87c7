//! Rooms whose devices join, leave, reload and sleep: the product's [seating](paxoskv_core::room) over whole nodes.
//!
//! Two devices without a vote increment a counter throughout, which must stay exact. A seed is of one of two kinds:
//!
//! * **Orderly.** Events come one at a time, and only such as the room promises to survive. After each, it must have
//!   all the seats that it can have. The delays of a departure are measured. A reload must not move a seat,
//!   except to a standby that has the default `replaceAfter`.
//! * **Chaotic.** Any event comes at any time. The room must work again once all devices have returned.

mod device;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{RemoteHandle, join, join_all, select_all};
use futures::task::LocalSpawnExt;
use paxoskv_core::room::{Millis, Policy};
use paxoskv_core::{Cluster, Status};

use super::rates::Measurements;
use device::{Device, SPECTATOR, Tab, World};
use paxoskv_support::dice::Stream::{Client, FaultPlan};
use paxoskv_support::dice::{Dice, Streams};
use paxoskv_support::virtual_time;

const EVENTS: usize = 10;
const MAX_PRESENT: usize = 6;

/// The longest write during a `leave()` or after a tab has closed or died.
const MAX_PAUSE: Millis = 2_000;

/// The time in which a seat should have moved, after which the next device may go.
const MAX_REPAIR: Millis = 10_000;

/// The longest `leave()` of the last device, when the others have left a few seconds apart.
const MAX_LAST_LEAVE: Millis = 1_000;

/// The same if another device may be reloading.
const MAX_UNSURE_LEAVE: Millis = 6_500;

/// The defaults of `paxoskv/webrtc`. Half of the seeds use the longer time for both, as `replaceAfter: 5000` does.
const REPLACE_AFTER: Millis = 500;
const SHRINK_AFTER: Millis = 5_000;

/// Anything that takes longer has hung.
const EVENTUALLY: Millis = 120_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    Join,
    Leave,
    /// Two devices call `leave()` at about the same time.
    LeaveTogether,
    /// A device calls `leave()` as soon as that of another has resolved.
    LeaveInTurn,
    /// Two devices join, and leave while the room may be growing.
    Visit,
    Close,
    /// Tabs close 2 s apart, for as long as a standby is left.
    CloseInTurn,
    /// A reload takes long enough to cost the seat. As soon as its `join` has resolved, another tab closes.
    CloseAfterSlowReload,
    Kill,
    /// A device dies, and another calls `leave()` before anybody has noticed.
    KillAndLeave,
    Reload,
    /// A device calls `leave()` before its links are up again.
    ReloadAndLeave,
    /// A device calls `leave()` while another reloads.
    LeaveDuringReload,
    Sleep,
    /// A device calls `leave()` as it wakes, as after a `confirm()`.
    SleepAndLeave,
}

const RACES: [Event; 9] = [
    Event::CloseInTurn,
    Event::CloseAfterSlowReload,
    Event::LeaveTogether,
    Event::LeaveInTurn,
    Event::Visit,
    Event::KillAndLeave,
    Event::ReloadAndLeave,
    Event::LeaveDuringReload,
    Event::SleepAndLeave,
];

/// Runs one sequence, and returns the number of rosters that it took, and its measurements.
///
/// # Errors
/// The violation, with the events that led to it.
pub fn run(seed: u64) -> Result<(u64, Measurements), String> {
    let (mut dice, (nodes, measurements, log)) = (Dice::new(seed), Default::default());
    let mut time = virtual_time::World::with_delay(Duration::from_millis(dice.between(1, 25)));
    let (clock, network, spawner) = (time.timer.clone(), time.network.clone(), time.spawner());
    let replace_after = Some(if seed & 4 == 0 { REPLACE_AFTER } else { SHRINK_AFTER });
    let policy =
        Policy { replace_after, shrink_after: Some(SHRINK_AFTER), shrink: seed & 1 == 1, heartbeat: 500 };
    let world = Rc::new(World {
        clock,
        network,
        spawner,
        dice: RefCell::new(Streams::new(seed)),
        policy,
        nodes,
        measurements,
        log,
    });
    let play = time.begin(Room::new(&world).play(seed & 2 == 2));
    time.pass_until(Duration::from_millis(10 * EVENTUALLY), || play.is_done());
    let outcome = if play.is_done() { play.take() } else { Err("the run hangs".into()) };
    outcome
        .map(|rosters| (rosters, world.measurements.take()))
        .map_err(|what| format!("room {seed}: {what}\n{}", world.log.borrow().join("\n")))
}

fn spawn<T>(world: &World, task: impl Future<Output = T> + 'static) -> RemoteHandle<T> {
    world.spawner.spawn_local_with_handle(task).unwrap_or_else(|error| panic!("{error}"))
}

#[derive(Default)]
struct Counter {
    started: Cell<u64>,
    results: RefCell<BTreeSet<u64>>,
    longest_write: Cell<Millis>,
}

impl Counter {
    /// Returns only if the counter is wrong.
    async fn count(self: Rc<Self>, world: Rc<World>, cluster: Cluster, mut dice: Dice) -> String {
        loop {
            let (start, number) = (world.now(), self.started.get() + 1);
            self.started.set(number);
            let update = cluster.update("count", |count: Option<u64>| count.unwrap_or(0) + 1);
            // New keys make every seat a home seat.
            let (written, put) = join(update.into_future(), cluster.put(&number, &0).into_future()).await;
            match put.and(written).and_then(|chosen| chosen.value::<u64>()) {
                Ok(value) if value <= self.started.get() && self.results.borrow_mut().insert(value) => {}
                other => return format!("increment {number} returned {other:?}"),
            }
            self.longest_write.set(self.longest_write.get().max(world.now() - start));
            world.sleep(dice.between(0, 1_500)).await;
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
    writers: [Tab; 2],
    counter: Rc<Counter>,
    counting: RemoteHandle<String>,
}

impl Room {
    fn new(world: &Rc<World>) -> Self {
        let present = vec![Device::new(world, 1, true).open(true)];
        let writers = [(); 2].map(|()| Device::new(world, SPECTATOR, false).open(false));
        let counter = Rc::<Counter>::default();
        let count = |tab: &Tab| {
            counter
                .clone()
                .count(world.clone(), tab.observer.cluster.clone(), world.dice(Client(SPECTATOR)).fork())
                .boxed_local()
        };
        let counting = spawn(world, select_all(writers.each_ref().map(count)).map(|(wrong, ..)| wrong));
        let (away, pending) = Default::default();
        Self { world: world.clone(), present, away, pending, devices: 1, writers, counter, counting }
    }

    async fn play(mut self, is_chaotic: bool) -> Result<u64, String> {
        use Event::{Close, Join, Kill, Leave, Reload, Sleep};
        self.settle().await?;
        (0..self.world.between(FaultPlan, 0, 4)).for_each(|_| self.join());
        let mut status = self.settle().await?;
        for _ in 0..EVENTS {
            let event = match self.world.between(FaultPlan, 0, 12) {
                0..3 => Join,
                3..7 => self.world.dice(FaultPlan).one_of(RACES),
                _ => self.world.dice(FaultPlan).one_of([Leave, Leave, Close, Kill, Reload, Sleep]),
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
        let rosters = self.settle().await?.epoch.0;
        if self.world.policy.shrink && !is_chaotic {
            self.disband().await?;
        }
        Ok(rosters)
    }

    /// All leave in turn. The last device must not wait for the others, and must have the room when it returns.
    async fn disband(self) -> Result<(), String> {
        let Self { world, mut present, writers, counting, .. } = self;
        drop(counting);
        let _spectators = (world.between(FaultPlan, 0, 1) == 0).then_some(writers);
        world.sleep(30_000).await; // Until closed tabs are no longer expected back.
        // A device that leaves while a shrink empties its store cannot announce it, and so may be reloading.
        let (pause, limit) = world.dice(FaultPlan).one_of([
            (0, MAX_UNSURE_LEAVE),
            (500, MAX_UNSURE_LEAVE),
            (3_000, MAX_LAST_LEAVE),
        ]);
        loop {
            let tab = present.remove(world.between(FaultPlan, 1, present.len() as u64) as usize - 1);
            let (device, start) = (tab.device.clone(), world.now());
            world.log(format_args!("Leave {} for good", device.number));
            tab.leave().await;
            if present.is_empty() {
                world.measure("the last leave()", world.now() - start, limit);
                let tab = device.open(false);
                let put = tab.observer.cluster.put("last", &0).timeout(Duration::from_secs(10)).await;
                return put.map(drop).map_err(|error| format!("the last device has lost the room: {error}"));
            }
            world.sleep(pause).await;
        }
    }

    /// Opens the room on a new device, or on one that was there before.
    fn join(&mut self) {
        let device = self.away.pop_if(|_| self.world.between(FaultPlan, 0, 1) == 0).unwrap_or_else(|| {
            self.devices += 1;
            Device::new(&self.world, self.devices, true)
        });
        self.world.log(format_args!("Join {}", device.number));
        self.present.push(device.open(false));
    }

    /// Starts an event on one device. The future resolves when it is over, to the device if that is away.
    fn start(&mut self, event: Event) -> impl Future<Output = Option<Rc<Device>>> + use<> {
        let last = self.present.len() - 1;
        let index =
            if event == Event::Visit { last } else { self.world.between(FaultPlan, 0, last as u64) as usize };
        let (world, device) = (self.world.clone(), self.present[index].device.clone());
        world.log(format_args!("{event:?} {}", device.number));
        device.set_asleep(matches!(event, Event::Sleep | Event::SleepAndLeave));
        let tab = (event != Event::Sleep).then(|| self.present.remove(index));
        let mut dice = world.dice(FaultPlan).fork();
        async move {
            match (event, tab) {
                (Event::Close | Event::Reload, tab) => drop(tab),
                (Event::ReloadAndLeave, tab) => {
                    drop(tab);
                    world.sleep(100).then(|()| device.open(false).leave()).await;
                }
                (Event::SleepAndLeave, Some(tab)) => {
                    world.sleep(dice.between(500, 14_000)).await;
                    device.set_asleep(false);
                    tab.leave().await;
                }
                (Event::Kill, Some(tab)) => tab.kill(),
                (_, Some(tab)) => world.sleep(dice.between(0, 100)).then(|()| tab.leave()).await,
                (_, None) => {
                    world.sleep(dice.between(500, 14_000)).await;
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
            self.world.sleep(self.world.between(FaultPlan, 0, 1_500)).await;
        }
        let gone = match event {
            Event::Join => return self.join(),
            Event::Visit | Event::LeaveTogether => join_all([self.start(event), self.start(event)]).await,
            Event::KillAndLeave => vec![self.start(Event::Kill).await, self.start(Event::Leave).await],
            Event::LeaveDuringReload => {
                let reloading = self.start(Event::Reload).await;
                vec![join(self.start(Event::Leave), self.reopen(reloading)).await.0]
            }
            Event::Reload => {
                let reloading = self.start(event).await;
                return self.reopen(reloading).await;
            }
            Event::CloseInTurn => return self.close_in_turn().await,
            Event::CloseAfterSlowReload => return self.close_after_slow_reload().await,
            Event::LeaveInTurn => vec![self.start(event).await, self.start(event).await],
            _ => vec![self.start(event).await],
        };
        self.away.extend(gone.into_iter().flatten());
    }

    async fn close_in_turn(&mut self) {
        while self.present.len() > 2 {
            let closed = self.start(Event::Close).await;
            self.away.extend(closed);
            self.world.sleep(2_000).await;
        }
    }

    async fn close_after_slow_reload(&mut self) {
        let Some(device) = self.start(Event::Reload).await else { return };
        self.world.sleep(self.world.between(FaultPlan, 4_000, 9_000)).await;
        let tab = device.open(false);
        tab.arrive().await;
        let closed = self.start(Event::Close).await;
        self.away.extend(closed);
        self.present.push(tab);
    }

    async fn reopen(&mut self, device: Option<Rc<Device>>) {
        self.world.sleep(self.world.between(FaultPlan, 100, 3_500)).await;
        self.present.extend(device.map(|device| device.open(false)));
    }

    async fn disturb(&mut self, event: Event) {
        match event {
            _ if self.present.is_empty() => self.join(),
            Event::KillAndLeave | Event::LeaveInTurn | Event::LeaveDuringReload if self.present.len() < 2 => {
                self.join()
            }
            // Without a quorum, the device would never arrive.
            Event::CloseAfterSlowReload => self.perform(Event::Close).await,
            Event::Leave | Event::LeaveTogether | Event::Visit | Event::Sleep => {
                let started = self.start(event);
                self.pending.push(spawn(&self.world, started));
            }
            _ => self.perform(event).await,
        }
        let longest = self.world.dice(FaultPlan).one_of([100, 1_000, 7_000]);
        self.world.sleep(self.world.between(FaultPlan, 0, longest)).await;
    }

    /// Performs an event if the room must survive it, and otherwise lets a device join.
    async fn check(&mut self, event: Event, before: &Status) -> Result<Status, String> {
        let (present, shrink) = (self.present.len(), self.world.policy.shrink);
        let fewest = if shrink { 1 } else { 2 };
        let replaces_soon = present > 3 && self.world.policy.replace_after == Some(REPLACE_AFTER);
        let event = match event {
            Event::CloseInTurn if !replaces_soon => Event::Join,
            Event::Join if present >= MAX_PRESENT => Event::Leave,
            Event::Leave | Event::ReloadAndLeave | Event::SleepAndLeave | Event::LeaveDuringReload
                if present <= fewest =>
            {
                Event::Join
            }
            Event::LeaveTogether | Event::KillAndLeave if present < if shrink { 3 } else { 5 } => Event::Join,
            Event::LeaveInTurn if present < fewest + 2 => Event::Join,
            Event::Visit if !shrink && present < 3 => Event::Join,
            Event::Close | Event::CloseAfterSlowReload | Event::Kill if present < 3 => Event::Join,
            event => event,
        };
        self.counter.longest_write.set(0);
        self.perform(event).await;
        let is_departure = matches!(event, Event::Leave | Event::Close);
        let start = self.world.now();
        let after = self.settle().await?;
        if is_departure {
            self.world.measure("moving a seat", self.world.now() - start, MAX_REPAIR);
        }
        if is_departure || event == Event::Kill {
            self.world.measure("the longest write", self.counter.longest_write.get(), MAX_PAUSE);
        }
        if event == Event::Reload && !replaces_soon && after.epoch != before.epoch {
            return Err("a reload moved a seat".into());
        }
        Ok(after)
    }

    /// Waits until the devices that are present have all the seats and copies that they can, and a write succeeds.
    async fn settle(&mut self) -> Result<Status, String> {
        let (end, mut settled_at) = (self.world.now() + EVENTUALLY, None);
        loop {
            if let Some(wrong) = (&mut self.counting).now_or_never() {
                return Err(wrong);
            }
            let count = self.counter.results.borrow().len();
            match self.writers[0].observer.cluster.status().timeout(Duration::from_secs(5)).await {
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
