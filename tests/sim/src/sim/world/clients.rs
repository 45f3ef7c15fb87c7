//! What clients do: put, get, swap and erase, with timeouts and cancellations.

use std::time::Duration;

use paxoskv_core::replica::Input;
use paxoskv_core::wire::Op;
use paxoskv_core::{CallId, Lease};

use super::history::{id, request};
use super::{Event, World};
use paxoskv_support::dice::Stream;
use paxoskv_support::linear::Kind;

impl World {
    /// Makes a call at a host.
    pub(super) fn call(
        &mut self,
        host: usize,
        call: CallId,
        op: Op,
        timeout: Option<Duration>,
    ) -> Result<(), String> {
        self.input(host, Input::Call { call, op, timeout })
    }

    /// Makes a client's call. While faults last, the client may give it a short timeout or cancel it.
    pub(super) fn submit(
        &mut self,
        stream: Stream,
        host: usize,
        call: CallId,
        op: Op,
        mut timeout: Option<Duration>,
    ) -> Result<(), String> {
        let longest = self.dice.of(stream).one_of([1_000, 10_000, 100_000]);
        if self.faulty && self.dice.of(stream).chance(self.plan.swarm.short_timeout) {
            timeout = Some(Duration::from_micros(self.dice.of(stream).between(1, longest)));
        } else if self.faulty && self.dice.of(stream).chance(self.plan.swarm.cancel) {
            let (start, at) = (self.hosts[host].start, self.dice.of(stream).below(5 * longest));
            self.after(at, Event::Cancel { host, start, call });
        }
        self.call(host, call, op, timeout)
    }

    /// A client stops waiting for a call, which may or may not take effect.
    pub(super) fn cancel(&mut self, host: usize, call: CallId) -> Result<(), String> {
        let Some((client, _)) = self.clients.of_call(call) else { return Ok(()) };
        self.clients.abandon(call);
        client.into_iter().for_each(|client| self.pause(client));
        self.input(host, Input::Cancel { call })
    }

    /// A client takes its next step after a random pause.
    pub(super) fn pause(&mut self, client: usize) {
        let pause = self.dice.of(Stream::Client(client)).below(self.plan.pause);
        self.after(
            if self.clients.offers.contains_key(&client) { 1 } else { pause },
            Event::Client { client },
        );
    }

    /// A client does the next thing.
    pub(super) fn client(&mut self, client: usize) -> Result<(), String> {
        if self.take_offer(client)? {
            return Ok(());
        }
        if self.clients.left == 0 {
            return self.let_go(client);
        }
        let mut up: Vec<usize> = (0..self.hosts.len()).filter(|host| self.is_usable(*host)).collect();
        let reader = self.plan.swarm.reader.filter(|_| self.faulty);
        if let Some(reader) = reader {
            up.retain(|host| (*host == reader) == (client == 0));
        }
        let stay = self.clients.at[client]
            .filter(|host| up.contains(host) && !self.dice.of(Stream::Client(client)).chance(100));
        let Some(host) = stay.or_else(|| self.dice.of(Stream::Client(client)).pick(&up)) else {
            self.after(50_000, Event::Client { client });
            return Ok(());
        };
        self.clients.at[client] = Some(host);
        self.clients.left -= 1;
        if self.own(client, host)? {
            return Ok(());
        }
        let key = if self.plan.fresh_keys {
            let begun = self.plan.operations - self.clients.left;
            (begun / 4) as u64
        } else {
            self.dice.of(Stream::Client(client)).below(self.plan.keys)
        };
        let roll =
            if reader.is_some() && client == 0 { 0 } else { self.dice.of(Stream::Client(client)).below(100) };
        let latch = self.clients.seen[client].iter().rposition(|(of, ..)| *of == key);
        let (key, kind, op) = if roll < self.plan.gets {
            (key, Kind::Get, Op::Get { id: id(key) })
        } else if let Some(swap) = self.swap(client, key) {
            swap
        } else if let (true, Some(at)) = (roll < self.plan.gets + self.plan.erases, latch) {
            let (key, entry, mut lease) = self.clients.seen[client].swap_remove(at);
            if !self.rules.erase_what_was_seen() {
                // As if it had been tried before, and had read the key again.
                let seen = self.clients.seen.iter().flatten().filter(|(of, ..)| *of == key);
                lease = seen.max_by_key(|(_, entry, _)| *entry).map_or(lease, |(.., newest)| newest.clone());
            }
            (key, Kind::End(entry), Op::End { lease })
        } else {
            let is_mutable = self
                .plan
                .swaps
                .is_some_and(|swaps| self.dice.of(Stream::Client(client)).chance(swaps.mutable));
            self.put(client, key, is_mutable)
        };
        let call = self.clients.ask(self.now, host, key, kind, Some(client));
        let timeout =
            self.dice.of(Stream::Client(client)).chance(300).then(|| {
                Duration::from_micros(self.dice.of(Stream::Client(client)).between(1_000, 2_000_000))
            });
        self.submit(Stream::Client(client), host, call, op, timeout)
    }

    fn put(&mut self, client: usize, key: u64, is_mutable: bool) -> (u64, Kind, Op) {
        let entry = self.clients.next_entry();
        let usually = if self.plan.forget > 0 { 970 } else { 700 };
        let erasable = self.plan.erases > 0
            && (self.plan.swarm.always_erasable || self.dice.of(Stream::Client(client)).chance(usually));
        let mut leases =
            if erasable || is_mutable { vec![Lease::own_latch(request(entry))] } else { Vec::new() };
        leases.extend(self.more_leases(client));
        let numbers = leases.iter().map(|lease| self.owners.number(lease, entry)).collect();
        self.clients.leases.insert(entry, numbers);
        let plain = self.clients.entry(entry, leases);
        let proposed = if is_mutable { plain.into_mutable() } else { plain };
        let op = Op::Put { id: id(key), entry: proposed, within: None, turn: None };
        (key, Kind::Put(entry), op)
    }

    pub(super) fn is_usable(&self, host: usize) -> bool {
        let at = &self.hosts[host];
        at.node.is_some() && at.frozen.is_none() && !at.retired && !at.removed
    }

    /// Whether a host is usable and reports a quorum.
    pub(super) fn has_quorum(&self, host: usize) -> bool {
        self.is_usable(host) && self.hosts[host].status.as_ref().is_some_and(|status| status.quorum)
    }

    /// Whether a host must eventually answer its calls. Where a seat was given twice, one of the two is
    /// turned away for good.
    pub(super) fn is_member(&self, host: usize) -> bool {
        let voted = || self.hosts[host].disk.is_some_and(|disk| self.disks[disk].has_voted());
        !self.hosts[host].removed && (!self.plan.double_seat || self.has_quorum(host) && voted())
    }
}
