//! Hosts, disks, and the queue of what happens next.

mod backups;
mod clients;
mod faults;
mod history;
mod idle;
mod links;
mod lister;
mod owners;
mod phases;
mod roster;
mod sets;
mod swaps;
mod timing;
mod ttl;
mod watchers;
mod writes;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use paxoskv_core::replica::{Input, Output, Replica, Setup};
use paxoskv_core::storage::Loaded;
use paxoskv_core::wire::Outcome;
use paxoskv_core::{CallId, ClusterId, Error, Moment, Opening, Rules, Seat, Status};

use super::disk::Disk;
use super::oracle::Oracle;
use super::paths::Taken;
use super::plan::Plan;
use super::quiet::Activity;
use super::trace::{self, Trace};
use backups::Backups;
use history::{Clients, LOCK};
use links::{Held, Link};
use lister::Lister;
use owners::Owners;
use paxoskv_support::dice::{Stream, Streams};
use roster::Change;
use timing::Stopwatch;
use ttl::Tenants;
use watchers::Watcher;
use writes::Write;

/// A microsecond of virtual time.
pub(super) type Micros = u64;

/// More pending events than this mean that messages multiply without bound, and that the run would never end.
const MAX_IN_FLIGHT: usize = 20_000;

/// A process, in one of its starts.
pub(super) struct Host {
    pub(super) seat: Option<u8>,
    pub(super) disk: Option<usize>,
    /// Which start this is; what was meant for an earlier one is void.
    pub(super) start: u64,
    /// The opening of its disk by this start.
    opening: Opening,
    pub(super) node: Option<Replica>,
    pub(super) status: Option<Status>,
    /// While it is paused, the events that wait for it.
    pub(super) frozen: Option<Vec<Event>>,
    /// How far its clock is ahead.
    pub(super) ahead: Micros,
    /// The write that is under way, by its place in the queue.
    writing: Option<(Micros, u64)>,
    /// When its timer fires next. Earlier `Wake` events for other times are void.
    woken_at: Option<Micros>,
    /// Until when its writes are very slow.
    slow_until: Micros,
    /// Not to be started again: another process has its store.
    pub(super) retired: bool,
    /// Its store has lost its seat, or is to.
    pub(super) removed: bool,
    /// Since when its status has claimed a quorum that cannot vote.
    wrong_since: Option<Micros>,
    /// Its configured cluster size. Without one, it joins the existing cluster.
    pub(super) size: Option<u8>,
}

impl Host {
    /// Whether it has a node that has not stopped.
    fn runs(&self) -> bool {
        self.node.as_ref().is_some_and(|node| node.wake_at().is_some())
    }
}

/// What happens.
pub(super) enum Event {
    Input { host: usize, start: u64, input: Input },
    Written { host: usize, start: u64, write: Write },
    Wake { host: usize, start: u64, at: Micros },
    Crash { host: usize, start: u64 },
    SetAside { host: usize, start: u64 },
    Cancel { host: usize, start: u64, call: CallId },
    ReadBackup { host: usize, start: u64, call: CallId },
    Watch { watcher: usize },
    List,
    Renew { tenant: usize },
    Connect { a: usize, b: usize },
    Start { host: usize },
    Restart { host: usize, start: u64 },
    Fault,
    Repair { what: Repair },
    Client { client: usize },
    ChangeRoster,
}

/// The end of a fault.
pub(super) enum Repair {
    Cut(usize, usize),
    Thaw(usize),
    Disk(usize, usize),
}

pub(super) struct World {
    pub(super) plan: Plan,
    pub(super) rules: Rules,
    pub(super) dice: Streams,
    /// The time and kind of each fault so far.
    faults: Vec<(Micros, Option<usize>)>,
    pub(super) now: Micros,
    queue: BTreeMap<(Micros, u64), Box<Event>>,
    paths: Taken,
    next_event: u64,
    pub(super) hosts: Vec<Host>,
    pub(super) disks: Vec<Disk>,
    links: BTreeMap<u64, Link>,
    pub(super) next_link: u64,
    /// From whom to whom nothing passes.
    pub(super) cut: BTreeSet<(usize, usize)>,
    /// Until when frames from one host to another are held back.
    stalls: BTreeMap<(usize, usize), Micros>,
    /// Messages that wait to be overtaken.
    held: Vec<Held>,
    /// Whether faults are still injected.
    pub(super) faulty: bool,
    /// When the last frame, write or repair that a fault has delayed is due.
    quiet_at: Micros,
    /// Whether this turn has sent a message that crashes are aimed at.
    is_aimed_at: bool,
    pub(super) oracle: Oracle,
    clients: Clients,
    owners: Owners,
    tenants: Tenants,
    backups: Backups,
    watchers: Vec<Watcher>,
    lister: Lister,
    stopwatch: Stopwatch,
    /// Present while the cluster is expected to go quiet.
    activity: Option<Activity>,
    /// The change of the roster that is under way.
    change: Option<Change>,
    /// Whether to print what happens.
    pub(super) trace: bool,
    /// Present if the run is to be replayed.
    pub(super) recording: Option<Trace>,
    /// The host whose frame is being handled.
    sender: Option<usize>,
    /// Whether the current input has made its node hedge.
    has_hedged: bool,
    /// A hash of all steps and frames.
    digest: u64,
    steps: u64,
}

impl World {
    pub(super) fn new(plan: Plan, rules: Rules) -> Self {
        let mut world = Self {
            dice: Streams::new(plan.seed),
            faults: Vec::new(),
            oracle: Oracle::default(),
            clients: Clients::new(&plan),
            owners: Owners::default(),
            tenants: Tenants::default(),
            backups: Backups::default(),
            watchers: Vec::new(),
            lister: Lister::default(),
            stopwatch: Stopwatch::default(),
            activity: None,
            change: None,
            rules: plan.swarm.max_waiting.map_or(rules, |bytes| rules.with_max_waiting(bytes)),
            now: 0,
            queue: BTreeMap::new(),
            paths: Taken::default(),
            next_event: 0,
            hosts: Vec::new(),
            disks: Vec::new(),
            links: BTreeMap::new(),
            next_link: 0,
            cut: BTreeSet::new(),
            stalls: BTreeMap::new(),
            held: Vec::new(),
            faulty: true,
            quiet_at: 0,
            is_aimed_at: false,
            trace: false,
            recording: None,
            sender: None,
            has_hedged: false,
            digest: 0,
            steps: 0,
            plan,
        };
        for seat in 1..=world.plan.seats {
            world.add_seat(seat);
        }
        if world.plan.double_seat {
            world.add_seat(1);
        }
        for _ in 0..world.plan.observers {
            world.add_host(None, None);
        }
        world
    }

    fn add_seat(&mut self, seat: u8) -> usize {
        self.disks.push(Disk::default());
        self.add_host(Some(seat), Some(self.disks.len() - 1))
    }

    /// Adds a process that starts soon.
    pub(super) fn add_host(&mut self, seat: Option<u8>, disk: Option<usize>) -> usize {
        let host = self.hosts.len();
        self.hosts.push(Host {
            seat,
            disk,
            start: 0,
            opening: Opening(0),
            node: None,
            status: None,
            frozen: None,
            ahead: 0,
            writing: None,
            woken_at: None,
            slow_until: 0,
            retired: false,
            removed: false,
            wrong_since: None,
            size: Some(self.plan.seats),
        });
        for other in 0..host {
            let at = self.dice.of(Stream::Host(host)).below(100_000);
            self.after(at, Event::Connect { a: host, b: other });
        }
        let at = self.dice.of(Stream::Host(host)).below(300_000);
        self.after(at, Event::Start { host });
        host
    }

    pub(super) fn after(&mut self, delay: Micros, event: Event) -> (Micros, u64) {
        self.next_event += 1;
        let place = (self.now + delay, self.next_event);
        if self.faulty && matches!(event, Event::Input { .. } | Event::Written { .. } | Event::Repair { .. })
        {
            self.quiet_at = self.quiet_at.max(place.0);
        }
        self.queue.insert(place, Box::new(event));
        place
    }

    fn run_until(&mut self, until: Micros) -> Result<(), String> {
        while let Some(entry) = self.queue.first_entry() {
            if entry.key().0 > until {
                break;
            }
            let ((at, _), event) = entry.remove_entry();
            self.now = at;
            self.happen(*event)?;
            if self.queue.len() + self.held.len() > MAX_IN_FLIGHT {
                return Err(format!("a message storm at {at}"));
            }
        }
        self.now = self.now.max(until);
        Ok(())
    }

    fn happen(&mut self, event: Event) -> Result<(), String> {
        let of_host = match &event {
            Event::Input { host, start, .. }
            | Event::Written { host, start, .. }
            | Event::Wake { host, start, .. }
            | Event::Crash { host, start }
            | Event::SetAside { host, start }
            | Event::Cancel { host, start, .. }
            | Event::ReadBackup { host, start, .. }
            | Event::Restart { host, start } => Some((*host, *start)),
            _ => None,
        };
        if let Some((host, start)) = of_host {
            if self.hosts[host].start != start {
                return Ok(());
            }
            // A write under way goes on while the process is paused; the rest waits for it.
            if self.hosts[host].frozen.is_some() && !matches!(event, Event::Written { .. }) {
                if let Some(waiting) = &mut self.hosts[host].frozen {
                    waiting.push(event);
                }
                return Ok(());
            }
        }
        match event {
            Event::Input { host, input, .. } => self.input(host, input),
            Event::Written { host, start, write } => self.written(host, start, write),
            Event::Wake { host, at, .. } => match self.hosts[host].woken_at.take_if(|set| *set == at) {
                Some(_) => self.input(host, Input::Tick),
                None => Ok(()),
            },
            Event::Crash { host, .. } => self.restart_soon(host),
            Event::SetAside { host, .. } => {
                self.hosts[host].retired = true;
                self.crash(host)
            }
            Event::Cancel { host, call, .. } => self.cancel(host, call),
            Event::ReadBackup { host, call, .. } => self.read_backup(host, call),
            Event::Watch { watcher } => self.watch(watcher),
            Event::List => self.list(),
            Event::Renew { tenant } => self.renew(tenant),
            Event::Connect { a, b } => {
                self.connect(a, b);
                Ok(())
            }
            Event::Start { host } => self.start(host),
            Event::Restart { host, .. } => {
                self.crash(host)?;
                self.start(host)
            }
            Event::Fault => self.fault(),
            Event::Repair { what } => self.repair(what),
            Event::Client { client } => self.client(client),
            Event::ChangeRoster => self.change_roster(),
        }
    }

    /// Starts a process, with what its disk holds.
    pub(super) fn start(&mut self, host: usize) -> Result<(), String> {
        if self.hosts[host].node.is_some() || self.hosts[host].retired {
            return Ok(());
        }
        let loaded = match self.hosts[host].disk.and_then(|disk| self.disks.get_mut(disk)) {
            Some(disk) => disk.open(&self.rules),
            None => Loaded::default(),
        };
        self.hosts[host].opening = loaded.opening;
        self.move_clock(host, 0);
        let open = self.hosts[host].seat.is_none() && self.dice.of(Stream::Host(host)).chance(500);
        // An observer that is told of another size than the cluster has by now is not let in.
        let changes = self.hosts[host].seat.is_none() && self.plan.resize > 0;
        let settings = self.plan.settings();
        let setup = Setup {
            cluster: (!open).then(|| "simulated".to_owned()),
            cluster_size: self.hosts[host].size.filter(|_| !open && !changes),
            seat: self.hosts[host].seat.and_then(Seat::new),
            settings,
            entropy: self.dice.of(Stream::Host(host)).bytes(),
        };
        let mut node = Replica::with_rules(setup, loaded, self.rules)
            .map_err(|e| format!("host {host} does not start: {e}"))?;
        if self.plan.has_exclusive_stores() {
            node.mark_exclusive();
        }
        let at = &mut self.hosts[host];
        at.start += 1;
        at.node = Some(node);
        at.status = None;
        self.input(host, Input::Tick)
    }

    /// The time of a frame or a write without faults. Timed operations get the longest, to rule out luck.
    fn usual_time(&mut self, stream: Stream, least: Micros, most: Micros) -> Micros {
        if self.stopwatch.has_started() { most } else { self.dice.of(stream).between(least, most) }
    }

    fn hash(&mut self, word: u64) {
        self.digest = (self.digest.rotate_left(5) ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }

    /// Moves a host's clock ahead.
    fn move_clock(&mut self, host: usize, by: Micros) {
        let at = &mut self.hosts[host];
        at.ahead += by;
        if let Some(disk) = at.disk {
            self.disks[disk].ahead = self.disks[disk].ahead.max(at.ahead);
        }
    }

    fn clock(&self, host: usize) -> Moment {
        let steady = Duration::from_micros(self.now + self.hosts[host].ahead);
        Moment { steady, unix: steady }
    }

    /// Hands something to a node, and carries out what it wants.
    pub(super) fn input(&mut self, host: usize, input: Input) -> Result<(), String> {
        let now = self.clock(host);
        self.hash(self.now ^ (host as u64) << 56);
        if self.trace {
            self.print(host, &input);
        }
        if let (Some(recording), Input::Call { call, op, .. }) = (&mut self.recording, &input) {
            recording.push(self.now, trace::Event::Called { host, call: *call, op: op.clone() });
        }
        self.sender = match &input {
            Input::Frame { link, .. } => self.other_end(host, *link),
            _ => None,
        };
        let Some(node) = &mut self.hosts[host].node else { return Ok(()) };
        self.steps += 1;
        let hedged = node.counters().hedged;
        node.handle(now, input);
        node.end_turn();
        // No disk is ever copied, but a shared one without its opening checks behaves like two.
        if node.counters().is_copied && self.rules == Rules::default() {
            return Err(format!("host {host} is refused as a copy"));
        }
        self.has_hedged = node.counters().hedged > hedged;
        while let Some(output) = self.hosts[host].node.as_mut().and_then(Replica::next_output) {
            self.output(host, output)?;
        }
        if std::mem::take(&mut self.is_aimed_at) {
            self.aim_crash(host);
        }
        let Some(at) = self.hosts[host].node.as_ref().and_then(Replica::wake_at) else { return Ok(()) };
        let at = u64::try_from(at.as_micros()).unwrap_or(u64::MAX).saturating_sub(self.hosts[host].ahead);
        let at = at.max(self.now + 1);
        if self.hosts[host].woken_at.is_none_or(|set| at < set) {
            self.hosts[host].woken_at = Some(at);
            let start = self.hosts[host].start;
            self.after(at - self.now, Event::Wake { host, start, at });
        }
        Ok(())
    }

    fn output(&mut self, host: usize, output: Output) -> Result<(), String> {
        if let (Some(recording), Output::Reply { call, outcome }) = (&mut self.recording, &output) {
            recording.push(self.now, trace::Event::Answered { call: *call, outcome: outcome.clone() });
        }
        match output {
            Output::Persist(batch) => {
                self.persist(host, batch);
            }
            Output::Send { link, frame } => self.send(host, link, frame)?,
            Output::Close { link, .. } => self.close(host, link),
            Output::Reply { call, outcome } if self.stopwatch.awaits(call) => {
                self.stopwatch.outcome = Some(outcome)
            }
            Output::Opened { call, result } if self.stopwatch.awaits(call) => {
                self.stopwatch.opened = Some(result)
            }
            Output::Reply { call, outcome } => self.replied(host, call, outcome)?,
            Output::Status(status) => {
                self.check_given(host, &status);
                self.hosts[host].status = Some(status);
            }
            Output::Opened { call, result } => self.opened(host, call, result.ok())?,
            Output::Session { n, state } => self.session(host, n, state)?,
            Output::Lost { session } => self.lost(host, session)?,
            Output::Refused(Error::Removed { .. }) => self.removed(host)?,
            Output::Dial(_) | Output::Refused(_) => {}
        }
        Ok(())
    }

    fn replied(&mut self, host: usize, call: CallId, outcome: Outcome) -> Result<(), String> {
        if self.trace {
            println!("{:>9} host {host} replies {call:?} {outcome:?}", self.now);
        }
        if self.tenants.awaits(call) {
            return self.record_renewal(host, call, outcome);
        }
        if self.backups.awaits(call) {
            return self.record_backup(host, call, outcome);
        }
        if let Some(watcher) = self.watchers.iter().position(|watcher| watcher.awaits(call)) {
            return self.record_watched(watcher, host, outcome);
        }
        if self.lister.awaits(call) {
            return self.record_page(host, outcome);
        }
        self.record_changed(call, &outcome);
        if let (Outcome::Value { won: true, .. }, Some((Some(client), LOCK))) =
            (&outcome, self.clients.of_call(call))
        {
            self.granted(client)?;
        }
        let cluster_id = self.cluster_id(host);
        let outcome = self.record_set(host, call, outcome)?;
        if let Some(client) = self.clients.reply(self.now, call, outcome, cluster_id, &self.oracle)? {
            self.pause(client);
        }
        Ok(())
    }

    /// The cluster that a host belongs to, where that is known.
    pub(super) fn cluster_id(&self, host: usize) -> Option<ClusterId> {
        let disk = match self.hosts[host].disk {
            Some(disk) => disk,
            // An observer: there is one cluster, unless a seat was given twice.
            None if !self.plan.double_seat => 0,
            None => return self.hosts[host].node.as_ref().and_then(Replica::cluster_id),
        };
        let of_one = |disk: &Disk| disk.cluster_id;
        // A node that is in none has a seat of another do its calls.
        let by_sender = || self.sender.and_then(|sender| of_one(&self.disks[self.hosts[sender].disk?]));
        let by_any = || self.disks.iter().find_map(of_one);
        of_one(&self.disks[disk]).or_else(|| if self.plan.double_seat { by_sender() } else { by_any() })
    }

    /// Kills a process. A write that was under way may have reached the disk, or not.
    pub(super) fn crash(&mut self, host: usize) -> Result<(), String> {
        if let Some(place) = self.hosts[host].writing.take()
            && let Some(Event::Written { write, .. }) = self.queue.remove(&place).map(|event| *event)
            && self.dice.of(Stream::Disk(host)).chance(500)
        {
            self.write(host, write)?.ok();
        }
        let at = &mut self.hosts[host];
        if self.trace && at.node.is_some() {
            println!("{:>9} host {host} crashes", self.now);
        }
        at.node = None;
        at.status = None;
        at.frozen = None;
        at.woken_at = None;
        at.wrong_since = None;
        at.start += 1;
        self.host_lost(host);
        self.owners_lost(host);
        self.take_down_all(host);
        Ok(())
    }

    /// Clients that waited for a host go elsewhere.
    pub(super) fn host_lost(&mut self, host: usize) {
        for client in self.clients.lost(host) {
            self.pause(client);
        }
        self.move_watchers(host);
        self.move_lister(host);
    }
}
