//! The time of every kind of operation after a schedule, compared with that in a new cluster.

use std::time::Duration;

use paxoskv_core::replica::{Input, Replica};
use paxoskv_core::wire::{Op, Outcome, Turn, Version};
use paxoskv_core::{
    Bucket, CallId, Entry, Error, Incarnation, KeyId, KeyVersion, Lease, NodeId, RequestId, Rules, SessionId,
};

use super::history::{LOCK, id};
use super::{Micros, World};
use crate::sim::cache::Cache;
use crate::sim::plan::{LATE_ANSWERS, Plan};
use crate::sim::rates::Measurements;
use crate::sim::times::{SETTLING, Times};
use paxoskv_support::dice::Stream;

const STOPWATCH: Stream = Stream::Other("stopwatch", 0);

/// A call that takes this long has hung.
const TIMEOUT: Micros = 60_000_000;

/// The client that makes the timed calls, one at a time.
#[derive(Default)]
pub(super) struct Stopwatch {
    /// Its latest call.
    call: Option<CallId>,
    pub(super) outcome: Option<Outcome>,
    pub(super) opened: Option<Result<SessionId, Error>>,
    times: Times,
}

impl Stopwatch {
    pub(super) fn awaits(&self, call: CallId) -> bool {
        self.call == Some(call)
    }

    pub(super) fn has_started(&self) -> bool {
        self.call.is_some()
    }
}

/// The times of a new cluster with `seats`, and with the links and disks of `plan`.
fn new_times(plan: &Plan, seats: u8) -> Result<&'static Times, String> {
    static TIMES: Cache<(u8, Micros, Micros, usize), Times> = Cache::new();
    let (delay, write, regions) = (plan.delay, plan.write, plan.regions());
    TIMES.get((seats, delay, write, regions), || {
        // The result must not depend on which schedule asks first.
        let mut plan = Plan { seats, observers: 1, delay, write, ..Plan::basic(LATE_ANSWERS) };
        while plan.regions() != regions {
            plan.seed += 1;
        }
        let mut world = World::new(plan, Rules::default());
        world.faulty = false;
        world.run_until(SETTLING)?;
        for host in 0..world.hosts.len() {
            world.time_operations(host, &[host as u64])?;
        }
        Ok(world.stopwatch.times)
    })
}

impl World {
    /// Times the operations at any host: on the lock, on two of the schedule's keys, and on an unused one, since the
    /// others may be write-once.
    pub(super) fn measure_times(&mut self) -> Result<Measurements, String> {
        // Of two stores that were given one seat, one is turned away for good.
        let votes =
            |host: usize| self.has_quorum(host) && self.hosts[host].node.as_ref().is_some_and(Replica::votes);
        let serves = |host: &usize| self.is_usable(*host) && (!self.plan.double_seat || votes(*host));
        let hosts: Vec<usize> = (0..self.hosts.len()).filter(serves).collect();
        let host = self.dice.of(STOPWATCH).pick(&hosts).ok_or("no host serves after the faults")?;
        let used: Vec<u64> = self.clients.keys().into_iter().filter(|key| *key < self.plan.keys).collect();
        let keys: Vec<u64> =
            (0..2).filter_map(|_| self.dice.of(STOPWATCH).pick(&used)).chain([self.plan.keys + 1]).collect();
        self.time_operations(host, &keys)?;
        let seats =
            self.hosts[host].status.as_ref().and_then(|status| u8::try_from(status.cluster_size).ok());
        let new = new_times(&self.plan, seats.ok_or("a host serves without a status")?)?;
        let mut measurements = Measurements::default();
        self.stopwatch.times.compare(new, self.phase(), self.plan.forget > 0, &mut measurements);
        Ok(measurements)
    }

    fn phase(&self) -> Micros {
        2 * (self.plan.delay + self.plan.distance(0, 1) + self.plan.write)
    }

    fn time_operations(&mut self, host: usize, keys: &[u64]) -> Result<(), String> {
        keys.iter().try_for_each(|key| self.time_key(host, &id(*key)))?;
        let (bucket, prefix) = (Bucket::default(), String::new());
        self.time_call(
            "a listing",
            host,
            Op::List { bucket, prefix, after: None, synced: None, waits: true },
        )?;
        self.time_lock(host)?;
        self.time_ttl_session(host)
    }

    /// Times the operations that the key's entry allows.
    fn time_key(&mut self, host: usize, id: &KeyId) -> Result<(), String> {
        let (entry, version) = self.time_put(host, id)?;
        self.time_call("a get", host, Op::Get { id: id.clone() })?;
        let after = Version { generation: version.generation, valued: false };
        self.time_call("a watch", host, Op::Watch { id: id.clone(), after })?;
        if entry.is_mutable() {
            self.time_swaps(host, id, version)?;
        }
        let lease = Lease::own_latch(entry.request);
        if entry.leases.contains(&lease) {
            self.time_call("an erase", host, Op::End { lease })?;
            let (_, expected) = self.time_put(host, id)?;
            let (id, request) = (id.clone(), RequestId(self.dice.of(STOPWATCH).bytes()));
            let erase = Op::Swap { id, expected, value: None, request, is_retry: false };
            self.time_call("a conditional erase", host, erase)?;
        }
        Ok(())
    }

    fn time_put(&mut self, host: usize, id: &KeyId) -> Result<(Entry, KeyVersion), String> {
        let request = RequestId(self.dice.of(STOPWATCH).bytes());
        let entry =
            Entry { request, ..self.clients.entry(0, vec![Lease::own_latch(request)]) }.into_mutable();
        self.time_write("a put", host, Op::Put { id: id.clone(), entry, within: None, turn: None })
    }

    /// The first write meets what the past has left, so any kind can come first.
    fn time_swaps(&mut self, host: usize, id: &KeyId, mut expected: KeyVersion) -> Result<(), String> {
        let first = self.dice.of(STOPWATCH).below(3);
        for kind in first..first + 3 {
            let (id, value) = (id.clone(), self.clients.entry(0, Vec::new()).value);
            let (request, is_retry) = (RequestId(self.dice.of(STOPWATCH).bytes()), false);
            let (what, op) = match kind % 3 {
                0 => ("a swap", Op::Swap { id, expected, value: Some(value), request, is_retry }),
                1 => ("an update", Op::Update { id, expected, value, request, is_retry, skipped: 0 }),
                _ => ("a set", Op::Set { id, expected, value, request, is_retry, skipped: 0, spare: 0 }),
            };
            (_, expected) = self.time_write(what, host, op)?;
        }
        Ok(())
    }

    fn time_lock(&mut self, host: usize) -> Result<(), String> {
        let open = |call| Input::OpenSession { call, timeout: None };
        let session = self.time("opening a session", host, open, |stopwatch| stopwatch.opened.take())?;
        let lease = session.map_err(|error| format!("no session opens after the faults: {error}"))?.lease();
        let entry = Entry {
            request: RequestId(self.dice.of(STOPWATCH).bytes()),
            ..self.clients.entry(0, vec![lease.clone()])
        };
        self.time_write(
            "a lock",
            host,
            Op::Put { id: id(LOCK), entry, within: None, turn: Some(Turn::Last) },
        )?;
        self.time_call("a release", host, Op::End { lease }).map(drop)
    }

    fn time_ttl_session(&mut self, host: usize) -> Result<(), String> {
        let incarnation =
            Incarnation { node: NodeId(self.dice.of(STOPWATCH).bytes()), boot: SessionId::TTL_BOOT };
        let session = SessionId { incarnation, n: 0 };
        let entry = session.state_entry(
            Duration::from_micros(TIMEOUT),
            None,
            RequestId(self.dice.of(STOPWATCH).bytes()),
        );
        let open = Op::Put { id: session.state_key(), entry, within: None, turn: None };
        let (state, expected) = self.time_write("opening a TTL session", host, open)?;
        let (id, request) = (session.state_key(), RequestId(self.dice.of(STOPWATCH).bytes()));
        let renewal = Op::Swap { id, expected, value: Some(state.value), request, is_retry: false };
        self.time_write("a renewal", host, renewal)?;
        self.time_call("closing a session", host, Op::End { lease: session.lease() }).map(drop)
    }

    fn time_write(&mut self, what: &str, host: usize, op: Op) -> Result<(Entry, KeyVersion), String> {
        let may_lose = matches!(op, Op::Put { turn: None, .. });
        match self.time_call(what, host, op)? {
            Outcome::Value { entry, generation, won } if won || may_lose => {
                let version = KeyVersion { generation, revision: entry.revision() };
                Ok((entry, version))
            }
            other => Err(format!("{what} gets {other:?} after the faults")),
        }
    }

    fn time_call(&mut self, what: &str, host: usize, op: Op) -> Result<Outcome, String> {
        let input = |call| Input::Call { call, op, timeout: None };
        match self.time(what, host, input, |stopwatch| stopwatch.outcome.take())? {
            Outcome::Failed { error } => Err(format!("{what} fails after the faults: {error}")),
            outcome => Ok(outcome),
        }
    }

    fn time<T>(
        &mut self,
        what: &str,
        host: usize,
        input: impl FnOnce(CallId) -> Input,
        answer: impl Fn(&mut Stopwatch) -> Option<T>,
    ) -> Result<T, String> {
        let (call, started) = (self.clients.next_call(), self.now);
        self.stopwatch.call = Some(call);
        self.input(host, input(call))?;
        loop {
            if let Some(answer) = answer(&mut self.stopwatch) {
                if self.trace {
                    println!("{:>9} host {host}: {what} takes {} µs", self.now, self.now - started);
                }
                self.stopwatch.times.record(what, self.now - started);
                return Ok(answer);
            }
            let next = self.queue.keys().next().map(|(at, _)| *at).filter(|at| *at < started + TIMEOUT);
            self.run_until(next.ok_or_else(|| format!("{what} hangs at host {host} after the faults"))?)?;
        }
    }
}
