//! Clients that watch one key or all keys. They must see only real states, one key's states in order, and in the end
//! the final state.

use std::collections::BTreeMap;

use paxoskv_core::wire::{Change, Cursor, Op, Outcome, Version};
use paxoskv_core::{Bucket, CallId, Entry, Generation, KeyId, KeyVersion};

use super::history::{LOCK, check_state, id};
use super::{Event, Micros, World};
use paxoskv_support::dice::Stream;

/// The longest time between a response and a watcher's next request.
pub(super) const MAX_PAUSE: Micros = 50_000;

/// A state of a key, in the order in which a watcher must see them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Seen {
    version: Version,
    /// `None` unless the key is mutable.
    revision: Option<u64>,
}

impl Seen {
    fn new(generation: Generation, entry: Option<&Entry>) -> Self {
        let revision = entry.and_then(Entry::stamp).map(|stamp| stamp.revision);
        Self { version: Version { generation, valued: entry.is_some() }, revision }
    }
}

pub(super) struct Watcher {
    /// `None` for all keys.
    key: Option<KeyId>,
    host: usize,
    call: Option<CallId>,
    cursor: Option<Cursor>,
    /// The latest state seen of each key.
    seen: BTreeMap<KeyId, Seen>,
}

impl Watcher {
    pub(super) fn awaits(&self, call: CallId) -> bool {
        self.call == Some(call)
    }

    /// The next request, as `Cluster::watch` and `Cluster::watch_prefix` make it.
    fn request(&self, has_swaps: bool) -> Op {
        match self.key.clone().map(|id| (self.seen.get(&id).copied(), id)) {
            Some((None, id)) => Op::Get { id },
            Some((Some(Seen { version, revision: Some(revision) }), id)) if has_swaps => {
                Op::WatchRevision { id, after: KeyVersion { generation: version.generation, revision } }
            }
            Some((Some(seen), id)) => Op::Watch { id, after: seen.version },
            None => Op::Changes { bucket: Bucket::default(), prefix: String::new(), after: self.cursor },
        }
    }
}

fn stream(watcher: usize) -> Stream {
    Stream::Other("watcher", watcher)
}

impl World {
    pub(super) fn add_watchers(&mut self) {
        // A seat that is given twice can lead to two clusters, and a watcher could move between them.
        let count = if self.plan.double_seat { 0 } else { self.plan.swarm.watchers };
        for watcher in 0..count {
            let key =
                if self.plan.lockers { LOCK } else { self.dice.of(stream(watcher)).below(self.plan.keys) };
            let (key, host) = (
                self.dice.of(stream(watcher)).chance(600).then(|| id(key)),
                self.dice.of(stream(watcher)).index(self.hosts.len()),
            );
            self.watchers.push(Watcher { key, host, call: None, cursor: None, seen: BTreeMap::new() });
            let at = self.dice.of(stream(watcher)).below(2_000_000);
            self.after(at, Event::Watch { watcher });
        }
    }

    /// A watcher sends its next request, sometimes to another host.
    pub(super) fn watch(&mut self, watcher: usize) -> Result<(), String> {
        if !self.is_usable(self.watchers[watcher].host)
            || self.faulty && self.dice.of(stream(watcher)).chance(100)
        {
            self.watchers[watcher].host = self.dice.of(stream(watcher)).index(self.hosts.len());
            self.after(1_000, Event::Watch { watcher });
            return Ok(());
        }
        let has_swaps = self.plan.swaps.is_some();
        let (call, at) = (self.clients.next_call(), &mut self.watchers[watcher]);
        at.call = Some(call);
        let (host, op) = (at.host, at.request(has_swaps));
        self.call(host, call, op, None)
    }

    /// The watchers that wait at a host give it up.
    pub(super) fn move_watchers(&mut self, host: usize) {
        for watcher in 0..self.watchers.len() {
            let at = &mut self.watchers[watcher];
            if at.host == host && at.call.take().is_some() {
                self.after(1_000, Event::Watch { watcher });
            }
        }
    }

    pub(super) fn record_watched(
        &mut self,
        watcher: usize,
        host: usize,
        outcome: Outcome,
    ) -> Result<(), String> {
        self.watchers[watcher].call = None;
        let mut pause = self.dice.of(stream(watcher)).below(self.plan.pause.min(MAX_PAUSE));
        match (outcome, self.watchers[watcher].key.clone()) {
            (Outcome::Failed { .. }, _) => {
                self.watchers[watcher].host = self.dice.of(stream(watcher)).index(self.hosts.len());
                pause += 50_000;
            }
            (Outcome::Changes { cursor, items, .. }, None) => {
                self.watchers[watcher].cursor = Some(cursor);
                for Change { key, generation, entry } in items {
                    let absent = Outcome::Absent { generation };
                    let state =
                        entry.map_or(absent, |entry| Outcome::Value { entry, generation, won: false });
                    // Another seat may be behind. `watch_prefix` skips such states.
                    self.see(watcher, host, KeyId::new(Bucket::default(), key), &state)?;
                }
            }
            (state, Some(id)) => {
                if !self.see(watcher, host, id.clone(), &state)? {
                    let seen = &self.watchers[watcher].seen;
                    return Err(format!("a watcher of {id:?} gets {state:?} after {seen:?}"));
                }
            }
            (other, None) => return Err(format!("a watcher of all keys gets {other:?}")),
        }
        self.after(pause, Event::Watch { watcher });
        Ok(())
    }

    /// Checks that a state is real, and returns whether it is later than all that the watcher has seen of the key.
    fn see(&mut self, watcher: usize, host: usize, id: KeyId, state: &Outcome) -> Result<bool, String> {
        let version = match *state {
            Outcome::Value { generation, ref entry, .. } => Seen::new(generation, Some(entry)),
            Outcome::Absent { generation } => Seen::new(generation, None),
            _ => return Err(format!("a watcher of {id:?} gets {state:?}")),
        };
        let cluster_id = self.cluster_id(host).ok_or("a watcher gets a state before there is a cluster")?;
        check_state(&self.oracle, cluster_id, id.clone(), state).map_err(|why| format!("watching: {why}"))?;
        let seen = &mut self.watchers[watcher].seen;
        let is_later = seen.get(&id).is_none_or(|seen| version > *seen);
        if is_later {
            seen.insert(id, version);
        }
        Ok(is_later)
    }

    /// A watcher that has not seen the final state of a key.
    pub(super) fn lagging_watcher(&self) -> Option<String> {
        let (_, ledger) = self.oracle.ledgers().next()?;
        self.watchers.iter().find_map(|Watcher { key, host, seen, .. }| {
            let is_watched = |id: &KeyId| key.as_ref().map_or(!id.bucket().starts_with('$'), |key| key == id);
            // After a compaction, `watch_prefix` finds vacant keys by reads of its own.
            let sees_vacant = key.is_some() || self.plan.forget == 0;
            let (id, _) = ledger.newest().filter(|(id, _)| is_watched(id)).find(|(id, choice)| {
                let (seen, last) = (seen.get(*id), Seen::new(choice.generation, Some(&choice.entry)));
                match ledger.is_in_force(&choice.entry, ledger.now()) {
                    true => seen != Some(&last),
                    false => sees_vacant && seen <= Some(&last),
                }
            })?;
            Some(format!("a watcher at host {host} has only seen {:?} of {id:?}", seen.get(id)))
        })
    }
}
