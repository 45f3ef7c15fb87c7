//! Links between hosts, and what passes on them: frames are lost, repeated and late.

use paxoskv_core::replica::Input;
use paxoskv_core::transport::LinkId;
use paxoskv_core::wire::{Message, read_frame, write_frame};
use paxoskv_core::{Bootstrap, NextRoster};

use super::history::LOCK;
use super::{Event, Micros, World};
use crate::sim::oracle::Route;
use crate::sim::paths::Meanwhile;
use crate::sim::plan::{Class, Fate, Hazard};
use paxoskv_support::dice::Stream;

pub(super) struct Link {
    ends: [(usize, u64); 2],
    up: [bool; 2],
}

/// A message that waits to be overtaken by one of another class.
pub(super) struct Held {
    to: usize,
    by: Class,
    event: Event,
}

impl World {
    /// Links two hosts, if they can reach each other and are not linked, and tries again later.
    pub(super) fn connect(&mut self, a: usize, b: usize) {
        if self.hosts[a].retired || self.hosts[b].retired {
            return;
        }
        let again = self.dice.of(Stream::Connection(a, b)).between(50_000, 400_000);
        self.after(again, Event::Connect { a, b });
        let linked = self
            .links
            .values()
            .any(|link| link.up != [false; 2] && link.ends.iter().all(|end| end.0 == a || end.0 == b));
        let both_there =
            [a, b].iter().all(|host| self.hosts[*host].runs() && self.hosts[*host].frozen.is_none());
        let cut = self.cut.contains(&(a, b)) || self.cut.contains(&(b, a));
        let duplicate = self.faulty && self.dice.of(Stream::Connection(a, b)).chance(30);
        if !both_there || cut || linked && !duplicate {
            return;
        }
        self.next_link += 1;
        let link = self.next_link;
        let [dialer, listener] =
            if self.dice.of(Stream::Connection(a, b)).chance(500) { [a, b] } else { [b, a] };
        let ends = [(dialer, self.hosts[dialer].start), (listener, self.hosts[listener].start)];
        self.links.insert(link, Link { ends, up: [true; 2] });
        for (side, (host, start)) in ends.into_iter().enumerate() {
            let input = Input::LinkUp {
                link: LinkId(link),
                dialed: side == 0,
                attested: false,
                addresses: vec![format!("host-{host}")],
            };
            let delay = self.dice.of(Stream::Connection(a, b)).below(500);
            self.after(delay, Event::Input { host, start, input });
        }
    }

    /// The host at the other end of a link.
    pub(super) fn other_end(&self, of: usize, link: LinkId) -> Option<usize> {
        let [one, other] = self.links.get(&link.0)?.ends;
        Some(if one.0 == of { other.0 } else { one.0 })
    }

    /// A node sends a frame: the oracle reads it, and the network carries it.
    pub(super) fn send(&mut self, from: usize, link: LinkId, frame: Vec<u8>) -> Result<(), String> {
        let to = self.other_end(from, link);
        frame
            .chunks(8)
            .for_each(|word| self.hash(word.iter().fold(0, |all, byte| all << 8 | u64::from(*byte))));
        let mut messages = read_frame(&frame).map_err(|e| format!("a node sent a malformed frame: {e}"))?;
        if let Some(disk) = self.hosts[from].disk {
            let (opening, to) = (self.hosts[from].opening, to.and_then(|to| self.hosts[to].disk));
            let route = Route { from: disk, opening, to };
            for message in &messages {
                self.recording.iter_mut().for_each(|trace| trace.record_sent(self.now, route, message));
                self.record_path(disk, message);
                let checked =
                    self.check_floor(disk, message).and(self.oracle.record_sent(&self.disks, route, message));
                // The replay has to see what follows, in order to object by itself.
                if self.recording.is_none() {
                    checked?;
                }
                self.is_aimed_at |=
                    self.plan.swarm.aimed_crash.is_some_and(|aim| aim.0 == Class::of(message));
            }
        } else if let Some(trace) = &mut self.recording {
            trace.record_requests(self.now, from, &messages);
        }
        self.record_activity(from, &messages);
        if self.has_hedged {
            messages.iter().for_each(|message| self.paths.record_hedge(message));
        }
        let count = messages.len();
        if self.faulty && self.now >= self.plan.swarm.warm_up {
            messages.retain(|message| self.escapes_hazards(from, link, to, message));
        }
        if messages.len() == count {
            self.carry(from, link, frame, 0);
        } else if !messages.is_empty() {
            self.carry(from, link, write_frame(&messages), 0);
        }
        Ok(())
    }

    /// Whether a message stays in its frame. If not, it is lost or travels late in a frame of its own.
    fn escapes_hazards(&mut self, from: usize, link: LinkId, to: Option<usize>, message: &Message) -> bool {
        self.release(|held| Some(held.to) == to && held.by == Class::of(message));
        let applies = |hazard: &&Hazard| {
            let is_on_route =
                hazard.from.is_none_or(|only| only == from) && (hazard.to.is_none() || hazard.to == to);
            is_on_route && hazard.class == Class::of(message)
        };
        let stream = Stream::Link(from, to.unwrap_or(from));
        let hazard = self.plan.swarm.hazards.iter().find(applies).copied();
        let Some(hazard) = hazard.filter(|hazard| self.dice.of(stream).chance(hazard.chance)) else {
            return true;
        };
        let frame = write_frame(std::slice::from_ref(message));
        match (hazard.fate, to) {
            (Fate::Late(most), _) => {
                let late = self.dice.of(stream).below(most);
                self.carry(from, link, frame, late);
            }
            (Fate::Overtaken(by), Some(to)) => {
                let (start, input) = (self.hosts[to].start, Input::Frame { link, bytes: frame });
                self.held.push(Held { to, by, event: Event::Input { host: to, start, input } });
            }
            _ => {}
        }
        false
    }

    /// Delivers held messages in their order, after a frame that is sent now.
    pub(super) fn release(&mut self, is_due: impl Fn(&Held) -> bool) {
        for held in self.held.extract_if(.., |held| is_due(held)).collect::<Vec<_>>() {
            self.after(self.plan.delay + self.plan.distance(0, 1) + 1, held.event);
        }
    }

    fn carry(&mut self, from: usize, link: LinkId, mut frame: Vec<u8>, late: Micros) {
        let Some(at) = self.links.get(&link.0) else { return };
        let side = usize::from(at.ends[1].0 == from && at.ends[1].1 == self.hosts[from].start);
        let (to, start) = at.ends[1 - side];
        if !at.up[0] || !at.up[1] || self.cut.contains(&(from, to)) {
            return;
        }
        let copies = match self.faulty {
            true if self.dice.of(Stream::Link(from, to)).chance(self.plan.loss) => 0,
            true if self.dice.of(Stream::Link(from, to)).chance(self.plan.repeat) => 2,
            _ => 1,
        };
        let stalled = self.stalls.get(&(from, to)).map_or(0, |until| until.saturating_sub(self.now));
        for left in (0..copies).rev() {
            let delay = if self.faulty && self.dice.of(Stream::Link(from, to)).chance(self.plan.late) {
                self.dice.of(Stream::Link(from, to)).between(1_000, 1_500_000)
            } else {
                self.usual_time(Stream::Link(from, to), 50, self.plan.delay) + self.plan.distance(from, to)
            };
            let bytes = if left == 0 { std::mem::take(&mut frame) } else { frame.clone() };
            // The frames of a stalled direction arrive together and in order, as on a TCP connection.
            self.after(
                stalled.max(delay + late),
                Event::Input { host: to, start, input: Input::Frame { link, bytes } },
            );
        }
    }

    pub(super) fn close(&mut self, host: usize, link: LinkId) {
        let Some(at) = self.links.get(&link.0) else { return };
        let side = usize::from(at.ends[1].0 == host);
        self.take_down(link.0, side);
    }

    /// One side of a link goes down; the other side is notified, if it can be reached.
    fn take_down(&mut self, id: u64, side: usize) {
        let Some(link) = self.links.get_mut(&id) else { return };
        link.up[side] = false;
        let ((from, start_of), (to, start), up) = (link.ends[side], link.ends[1 - side], link.up[1 - side]);
        if up && !self.cut.contains(&(from, to)) {
            let delay = self.dice.of(Stream::Connection(from, to)).between(100, 20_000);
            let dead = self.hosts[from].node.is_none() || self.hosts[from].start != start_of;
            let gone = self.plan.attested && dead;
            let input = Input::LinkDown { link: LinkId(id), gone };
            self.after(delay, Event::Input { host: to, start, input });
            if let Some(link) = self.links.get_mut(&id) {
                link.up[1 - side] = false;
            }
        }
        if self.links.get(&id).is_some_and(|link| link.up == [false; 2]) {
            self.links.remove(&id);
        }
    }

    /// A host is down, and all its links with it.
    pub(super) fn take_down_all(&mut self, host: usize) {
        let links: Vec<u64> = self
            .links
            .iter()
            .filter(|(_, link)| link.ends.iter().any(|end| end.0 == host))
            .map(|(id, _)| *id)
            .collect();
        for id in links {
            let Some(link) = self.links.get(&id) else { continue };
            let side = usize::from(link.ends[1].0 == host);
            self.take_down(id, side);
        }
    }

    /// A higher floor may be proposed only once a quorum is durably frozen.
    fn check_floor(&self, disk: usize, message: &Message) -> Result<(), String> {
        let Message::Accept { register, entry, .. } = message else { return Ok(()) };
        let Some(epoch) = Bootstrap::ends_epoch(&register.id) else { return Ok(()) };
        let Some(next) = NextRoster::from_value(&entry.value).filter(|next| next.floor.0 > 0) else {
            return Ok(());
        };
        let stores = self.disks.iter().filter(|other| other.cluster_id == self.disks[disk].cluster_id);
        let is_higher = stores.clone().all(|other| other.floor_in(epoch) < next.floor);
        let frozen = stores.filter(|other| other.frozen.contains(&epoch)).count();
        if is_higher && 2 * frozen <= next.cluster_size as usize {
            return Err(format!("{next:?} is proposed with {frozen} frozen stores"));
        }
        Ok(())
    }

    /// Notes the rare path that a message shows, which the node with this disk sends.
    fn record_path(&mut self, disk: usize, message: &Message) {
        let is_new = |other: usize| other != disk && !self.disks[other].has_voted();
        let meanwhile = || Meanwhile {
            lock_passes_on: self.clients.want(LOCK) && !self.owners.is_lock_held(),
            store_joins: self.hosts.iter().any(|host| host.node.is_some() && host.disk.is_some_and(is_new)),
            floor: self.disks[disk].floor(),
        };
        self.paths.record(message, meanwhile);
    }

    /// Prints a host's input.
    pub(super) fn print(&self, host: usize, input: &Input) {
        let now = self.now;
        match input {
            Input::Tick => {}
            Input::Frame { link, bytes } => {
                for message in read_frame(bytes).unwrap_or_default() {
                    println!("{now:>9} host {host} <- {link:?} {message:?}");
                }
            }
            input => println!("{now:>9} host {host} {input:?}"),
        }
    }
}
