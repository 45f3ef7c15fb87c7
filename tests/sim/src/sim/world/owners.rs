//! Clients that own something: their sessions, and the locks that they hold by virtue of them.
//!
//! Of a lock it is checked, at every step, that no two clients have reason to believe that they hold it; of a session,
//! in the end, that nothing is bound to one whose owner has left.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use paxoskv_core::replica::Input;
use paxoskv_core::wire::{Op, Turn};
use paxoskv_core::{CallId, Entry, Grant, Lease, SessionId, SessionState};

use super::history::{LOCK, id};
use super::{Micros, World};
use paxoskv_support::dice::Stream;
use paxoskv_support::linear::Kind;

/// How long the suspicion of a quorum may count here: the grace, until it is queried anew, and until that is checked.
const SUSPICION: Micros = 400_000 + 150_000 + 100_000;

/// A session, as the client that opened it knows it.
#[derive(Clone, Copy, Debug)]
struct Owned {
    host: usize,
    start: u64,
    id: SessionId,
    grant: Option<Grant>,
    /// Whether it was used for the lock: what was not granted then may be all the same, so the session must end.
    tried: bool,
}

#[derive(Default)]
pub(super) struct Owners {
    /// Clients that wait for a session, and where.
    opening: BTreeMap<CallId, (usize, usize)>,
    /// What each client owns.
    of_client: BTreeMap<usize, Owned>,
    /// Clients that hold the lock, as far as they know.
    holders: BTreeMap<usize, Owned>,
    states: BTreeMap<(usize, u64, u64), SessionState>,
    /// Since when each has been answered without a break, as far as its owner knows.
    answered: BTreeMap<(usize, u64, u64), Micros>,
    /// All sessions there ever were, in the order of their opening, and when that was.
    pub(super) all: Vec<(SessionId, u64)>,
    /// Those whose owners are there.
    open: BTreeSet<SessionId>,
    /// Sessions that their owners have closed.
    closed: Vec<Owned>,
    /// Sessions that another client has tried to end.
    stolen: BTreeSet<SessionId>,
    /// Each deadline's lease and time, by its number for the checker.
    pub(super) deadlines: BTreeMap<u64, (Lease, Micros)>,
}

impl Owners {
    /// The number of a lease, for the checker; `entry` is whose lease it is.
    pub(super) fn number(&self, lease: &Lease, entry: u64) -> u64 {
        match lease.session() {
            Some(id) => {
                let at = self.all.iter().position(|(known, _)| *known == id).unwrap_or_default();
                (1 << 32) + at as u64
            }
            None if matches!(lease, Lease::Deadline { .. }) => (1 << 33) + entry,
            None => entry,
        }
    }

    pub(super) fn is_lock_held(&self) -> bool {
        !self.holders.is_empty()
    }

    fn believes(&self, owned: &Owned) -> bool {
        let state = self.states.get(&(owned.host, owned.start, owned.id.n)).copied().unwrap_or_default();
        owned.grant.is_some_and(|grant| grant.loss(state).is_none())
    }
}

impl World {
    /// A client does something about what it owns; false where it has nothing to do.
    pub(super) fn own(&mut self, client: usize, host: usize) -> Result<bool, String> {
        if self.dice.of(Stream::Client(client)).chance(self.plan.swarm.steal) && self.steal(client, host)? {
            return Ok(true);
        }
        let locker = self.plan.lockers && client.is_multiple_of(2);
        let Some(owned) = self.owners.of_client.get(&client).copied() else {
            if !locker && !self.dice.of(Stream::Client(client)).chance(self.plan.sessions) {
                return Ok(false);
            }
            let call = self.clients.next_call();
            self.owners.opening.insert(call, (client, host));
            let timeout =
                Some(Duration::from_micros(self.dice.of(Stream::Client(client)).between(50_000, 2_000_000)));
            self.input(host, Input::OpenSession { call, timeout })?;
            return Ok(true);
        };
        let over = self.hosts[owned.host].start != owned.start || self.hosts[owned.host].node.is_none();
        if locker && !owned.tried && !over {
            if let Some(owned) = self.owners.of_client.get_mut(&client) {
                owned.tried = true;
            }
            // Stands in the queue for the lock.
            let entry = self.clients.next_entry();
            let lease = owned.id.lease();
            let numbers = vec![self.owners.number(&lease, entry)];
            self.clients.leases.insert(entry, numbers);
            let call = self.clients.ask(self.now, owned.host, LOCK, Kind::Put(entry), Some(client));
            let timeout = self
                .dice
                .of(Stream::Client(client))
                .chance(300)
                .then(|| Duration::from_millis(self.dice.of(Stream::Client(client)).between(10, 2_000)));
            let (entry, first) = (
                self.clients.entry(entry, vec![lease]),
                self.dice.of(Stream::Client(client)).chance(self.plan.swarm.steal),
            );
            let turn = Some(if first { Turn::First } else { Turn::Last });
            let op = Op::Put { id: id(LOCK), entry, within: None, turn };
            self.submit(Stream::Client(client), owned.host, call, op, timeout)?;
            return Ok(true);
        }
        if over || owned.tried || self.dice.of(Stream::Client(client)).chance(150) {
            self.give_up(client, owned, over)?;
            self.pause(client);
            return Ok(true);
        }
        Ok(false)
    }

    /// A client ends another client's session; false if there is none.
    fn steal(&mut self, client: usize, host: usize) -> Result<bool, String> {
        let others = self.owners.of_client.iter().filter(|(other, _)| **other != client);
        let sessions: Vec<SessionId> = others.map(|(_, owned)| owned.id).collect();
        let Some(session) = self.dice.of(Stream::Client(client)).pick(&sessions) else { return Ok(false) };
        self.owners.stolen.insert(session);
        let lease = session.lease();
        let call =
            self.clients.ask(self.now, host, 0, Kind::End(self.owners.number(&lease, 0)), Some(client));
        self.submit(Stream::Client(client), host, call, Op::End { lease }, None)?;
        Ok(true)
    }

    /// A client has nothing more to do: what it owns is for others.
    pub(super) fn let_go(&mut self, client: usize) -> Result<(), String> {
        let Some(owned) = self.owners.of_client.get(&client).copied() else { return Ok(()) };
        let over = self.hosts[owned.host].start != owned.start || self.hosts[owned.host].node.is_none();
        self.give_up(client, owned, over)
    }

    fn give_up(&mut self, client: usize, owned: Owned, over: bool) -> Result<(), String> {
        self.owners.of_client.remove(&client);
        self.owners.holders.remove(&client);
        self.owners.open.remove(&owned.id);
        if over {
            return Ok(());
        }
        // Its end is awaited, or not.
        if self.dice.of(Stream::Client(client)).chance(500) {
            let lease = owned.id.lease();
            let kind = Kind::End(self.owners.number(&lease, 0));
            let call = self.clients.ask(self.now, owned.host, 0, kind, None);
            self.submit(Stream::Client(client), owned.host, call, Op::End { lease }, None)?;
        }
        self.owners.closed.push(owned);
        self.input(owned.host, Input::CloseSession { n: owned.id.n })
    }

    /// A session is open, or could not be opened.
    pub(super) fn opened(&mut self, host: usize, call: CallId, id: Option<SessionId>) -> Result<(), String> {
        let Some((client, _)) = self.owners.opening.remove(&call) else { return Ok(()) };
        self.pause(client);
        let Some(id) = id else { return Ok(()) };
        if self.owners.all.iter().any(|(known, _)| *known == id) {
            return Err(format!("two sessions have one name: {id}"));
        }
        let start = self.hosts[host].start;
        let state = self.owners.states.get(&(host, start, id.n)).copied().unwrap_or_default();
        self.owners.all.push((id, self.now));
        self.owners.open.insert(id);
        self.owners
            .of_client
            .insert(client, Owned { host, start, id, grant: Grant::new(state), tried: false });
        Ok(())
    }

    /// A session's state has changed.
    pub(super) fn session(&mut self, host: usize, n: u64, state: SessionState) -> Result<(), String> {
        let start = self.hosts[host].start;
        self.owners.states.insert((host, start, n), state);
        if state.suspended {
            self.owners.answered.remove(&(host, start, n));
        } else {
            self.owners.answered.entry((host, start, n)).or_insert(self.now);
        }
        if state.ended {
            let here = |owned: &&Owned| owned.host == host && owned.start == start && owned.id.n == n;
            if let Some(owned) = self.owners.of_client.values().find(here).copied() {
                self.owners.open.remove(&owned.id);
                // Only its owner ends a session whose owner was answered by a quorum all the time; a node whose store
                // was taken out of its seat does so when it stops.
                let same = owned
                    .grant
                    .is_some_and(|grant| grant.loss(SessionState { ended: false, ..state }).is_none());
                let gone = self.hosts[host].retired || self.hosts[host].removed;
                let is_stolen = self.owners.stolen.contains(&owned.id);
                if same && self.plan.jump == 0 && !gone && !is_stolen && !self.plan.double_seat {
                    return Err(format!(
                        "session {} ended, and was never suspended, at {}",
                        owned.id, self.now
                    ));
                }
            }
        }
        self.check_holders()
    }

    /// A host is down, and all that it owned with it.
    pub(super) fn owners_lost(&mut self, host: usize) {
        let gone = |owned: &Owned| owned.host == host;
        let sessions: Vec<SessionId> =
            self.owners.of_client.values().filter(|owned| gone(owned)).map(|owned| owned.id).collect();
        sessions.iter().for_each(|id| {
            self.owners.open.remove(id);
        });
        self.owners.of_client.retain(|_, owned| !gone(owned));
        self.owners.holders.retain(|_, owned| !gone(owned));
        let waiting: Vec<usize> =
            self.owners.opening.values().filter(|(_, at)| *at == host).map(|(client, _)| *client).collect();
        self.owners.opening.retain(|_, (_, at)| *at != host);
        for client in waiting {
            self.pause(client);
        }
    }

    /// A seat proposes the end of a session, on the suspicion of a quorum. So its owner cannot have been back, and
    /// answered, for longer than such a suspicion counts.
    pub(super) fn lost(&self, host: usize, id: SessionId) -> Result<(), String> {
        // The only seat asks nobody. If its store was taken over, it learns so by its vote, and nothing comes of the
        // proposal.
        let by = &self.hosts[host];
        let is_in_vain = by.retired && by.status.as_ref().is_some_and(|status| status.cluster_size == 1);
        if self.plan.jump > 0 || self.plan.double_seat || is_in_vain {
            return Ok(());
        }
        let runs = |host: usize, start: u64| {
            let at = &self.hosts[host];
            at.start == start && at.node.is_some() && at.frozen.is_none() && !at.retired && !at.removed
        };
        let Some(owned) = self.owners.of_client.values().find(|owned| owned.id == id) else { return Ok(()) };
        let answered = self.owners.answered.get(&(owned.host, owned.start, id.n)).copied();
        match answered.filter(|_| runs(owned.host, owned.start)) {
            Some(since) if self.now > since + SUSPICION => Err(format!(
                "session {id} is suspected at {}, though it has been answered since {since}",
                self.now
            )),
            _ => Ok(()),
        }
    }

    /// A client is granted the lock. It checks its own session before it takes it.
    pub(super) fn granted(&mut self, client: usize) -> Result<(), String> {
        let Some(owned) = self.owners.of_client.get(&client).copied() else { return Ok(()) };
        if self.owners.believes(&owned) {
            self.owners.holders.insert(client, owned);
        }
        self.check_holders()
    }

    /// No two hold the lock. A paused process or a robbed holder cannot know, and there is no promise where clocks
    /// jump.
    pub(super) fn check_holders(&self) -> Result<(), String> {
        if self.plan.jump > 0 || self.plan.double_seat {
            return Ok(());
        }
        let believers: Vec<(&usize, &Owned)> = self
            .owners
            .holders
            .iter()
            .filter(|(_, owned)| {
                let host = &self.hosts[owned.host];
                let runs = host.start == owned.start && host.node.is_some();
                let is_stolen = self.owners.stolen.contains(&owned.id);
                runs && !is_stolen && host.frozen.is_none() && !host.retired && self.owners.believes(owned)
            })
            .collect();
        if believers.len() > 1 {
            return Err(format!("two hold the lock at {}: {believers:?}", self.now));
        }
        Ok(())
    }

    /// A lease that has to end once the faults are over, and has not: a closed session, or a deadline or abandoned
    /// session of an entry in force, or the lease of a tombstone.
    pub(super) fn lingering_lease(&self) -> Option<String> {
        let (_, ledger) = self.oracle.ledgers().next().filter(|_| !self.plan.double_seat)?;
        let runs = |owned: &&Owned| self.hosts[owned.host].start == owned.start && self.is_usable(owned.host);
        let mut closed = self.owners.closed.iter().filter(runs);
        if let Some(Owned { host, id, .. }) = closed.find(|owned| !ledger.has_ended(&owned.id.lease())) {
            return Some(format!("session {id}, which host {host} has closed, has not ended"));
        }
        let must_end = |lease: &&Lease| match lease.session() {
            Some(id) => !self.owners.open.contains(&id),
            None => matches!(lease, Lease::Deadline { .. }),
        };
        let entries = ledger.newest().map(|(_, choice)| &choice.entry);
        let mut in_force = entries.filter(|entry| ledger.is_in_force(entry, ledger.now()));
        in_force.find_map(|entry @ Entry { leases, request, .. }| {
            let lease = leases.iter().find(|lease| must_end(lease) || entry.is_tombstone())?;
            Some(format!("{request:?} is still in force, although {lease:?} should have ended"))
        })
    }

    /// No deadline ends before the clocks of a quorum are past it.
    pub(super) fn check_deadlines(&self) -> Result<(), String> {
        for (lease, at) in self.owners.deadlines.values().filter(|(_, at)| *at > self.now) {
            for (_, ledger) in self.oracle.ledgers().filter(|(_, ledger)| ledger.has_ended(lease)) {
                if !ledger.is_any_quorum(&self.disks, |disk| self.now + disk.ahead >= *at) {
                    return Err(format!("{lease:?} has ended at {}, before a quorum's clocks", self.now));
                }
            }
        }
        Ok(())
    }

    /// The leases that a put is bound to, beside its own latch.
    pub(super) fn more_leases(&mut self, client: usize) -> Vec<Lease> {
        let mut leases = Vec::new();
        if let Some(lease) = self.ttl_lease(client) {
            leases.push(lease);
        } else if let Some(owned) = self.owners.of_client.get(&client)
            && self.dice.of(Stream::Client(client)).chance(700)
        {
            leases.push(owned.id.lease());
        } else if self.plan.sessions > 0 && self.dice.of(Stream::Client(client)).chance(350) {
            let sessions: Vec<SessionId> = self.owners.all.iter().map(|(id, _)| *id).collect();
            leases.extend(self.dice.of(Stream::Client(client)).pick(&sessions).map(SessionId::lease));
        }
        if self.plan.sessions > 0 && self.dice.of(Stream::Client(client)).chance(100) {
            let unix_ms = (self.now + self.dice.of(Stream::Client(client)).below(2_000_000)) / 1_000;
            let lease = Lease::Deadline { unix_ms, nonce: self.dice.of(Stream::Client(client)).bytes() };
            let number = self.owners.number(&lease, self.clients.next_entry());
            self.owners.deadlines.insert(number, (lease.clone(), unix_ms * 1_000));
            leases.push(lease);
        }
        leases
    }
}
