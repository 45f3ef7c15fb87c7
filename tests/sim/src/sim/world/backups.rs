//! Backups that are made while everything else goes on. Each must be the state of all keys at one moment between the
//! request and the reply, and a cluster restored from it must serve that state.

use std::collections::BTreeMap;
use std::time::Duration;

use paxoskv_core::replica::{Input, Output, Replica, Setup, new_store_at};
use paxoskv_core::storage::Loaded;
use paxoskv_core::wire::{Op, Outcome};
use paxoskv_core::{CallId, Entry, Generation, KeyId, Moment, Opening, Register, SavedKey, Seat, Settings};

use super::{Event, World};
use crate::sim::oracle::Ledger;
use paxoskv_support::dice::Stream;

/// No backup is made for as long as a quorum cannot pause.
const TIMEOUT: Duration = Duration::from_secs(6);

/// The backups that are being read, by their latest call.
#[derive(Default)]
pub(super) struct Backups(BTreeMap<CallId, Reading>);

struct Reading {
    /// The ledger's logical time at the request.
    asked: u64,
    number: Option<u64>,
    keys: Vec<SavedKey>,
}

impl Backups {
    pub(super) fn awaits(&self, call: CallId) -> bool {
        self.0.contains_key(&call)
    }
}

impl World {
    /// Somebody wants a backup.
    pub(super) fn back_up(&mut self, host: usize) -> Result<(), String> {
        if !self.has_quorum(host) {
            return Ok(());
        }
        let asked = self.oracle.ledgers().next().map_or(0, |(_, ledger)| ledger.now());
        let call = self.clients.next_call();
        self.backups.0.insert(call, Reading { asked, number: None, keys: Vec::new() });
        self.read_backup(host, call)
    }

    /// Requests the next page.
    pub(super) fn read_backup(&mut self, host: usize, call: CallId) -> Result<(), String> {
        let Some(Reading { number, keys, .. }) = self.backups.0.get(&call) else { return Ok(()) };
        let op = Op::Backup { number: *number, after: keys.last().map(|key| key.id.clone()) };
        self.call(host, call, op, Some(TIMEOUT))
    }

    /// Takes in a page, and checks the backup once it is whole.
    pub(super) fn record_backup(
        &mut self,
        host: usize,
        call: CallId,
        outcome: Outcome,
    ) -> Result<(), String> {
        let (Some(mut reading), Outcome::Backup { number, mut keys, mut more }) =
            (self.backups.0.remove(&call), outcome)
        else {
            return Ok(());
        };
        // These stores fit on one page, so a reader asks for a part of it again.
        if keys.len() > 1 && self.dice.of(Stream::Other("backup", host)).chance(600) {
            keys.truncate(keys.len() / 2);
            more = true;
        }
        reading.keys.extend(keys);
        if more {
            let (call, start) = (self.clients.next_call(), self.hosts[host].start);
            self.backups.0.insert(call, Reading { number: Some(number), ..reading });
            // Keys change between the pages of a slow reader.
            let delay = self.dice.of(Stream::Other("backup", host)).one_of([100, 20_000, 300_000]);
            self.after(delay, Event::ReadBackup { host, start, call });
            return Ok(());
        }
        let cluster_id = self.cluster_id(host).ok_or("a node of no cluster has made a backup")?;
        let ledger = self.oracle.ledger(cluster_id)?;
        let Reading { asked, keys, .. } = reading;
        if !(asked..=ledger.now()).rev().any(|at| difference(ledger, &keys, at).is_none()) {
            let difference = difference(ledger, &keys, asked).unwrap_or_default();
            return Err(format!("a backup is the state of no single moment; at its request, {difference}"));
        }
        check_restore(ledger, &keys, self.dice.of(Stream::Other("backup", host)).bytes())
    }
}

fn is_client_key(id: &KeyId) -> bool {
    !id.bucket().starts_with('$')
}

/// How a backup differs from the state at logical time `at`.
fn difference(ledger: &Ledger, keys: &[SavedKey], at: u64) -> Option<String> {
    let floor = keys.iter().find(|key| key.is_floor()).map_or(Generation(0), |key| key.generation);
    let mut saved: BTreeMap<&KeyId, &SavedKey> = keys.iter().map(|key| (&key.id, key)).collect();
    for (id, choice) in ledger.newest_at(at).filter(|(id, _)| is_client_key(id)) {
        let found = saved.remove(id).map_or((floor, None), |key| (key.generation, key.entry.as_ref()));
        let has_session = choice.entry.leases.iter().any(|lease| lease.session().is_some());
        if has_session || choice.entry.is_tombstone() || !ledger.is_in_force(&choice.entry, at) {
            if found.1.is_some() || found.0 <= choice.generation {
                return Some(format!(
                    "{id:?} is vacant after generation {}, not {found:?}",
                    choice.generation
                ));
            }
        } else if found.0 != choice.generation || !found.1.is_some_and(|entry| choice.is(entry)) {
            return Some(format!("{id:?} has version {}, not {found:?}", choice.version()));
        }
    }
    let invented = saved.into_values().find(|key| key.entry.is_some())?;
    Some(format!("nothing is chosen for {invented:?}"))
}

/// Starts a cluster from the backup, and reads every key that the old cluster has used.
fn check_restore(ledger: &Ledger, keys: &[SavedKey], entropy: [u8; 32]) -> Result<(), String> {
    let records = new_store_at("restored", entropy, Duration::ZERO, keys.iter().cloned()).collect();
    let (cluster, settings) = (Some("restored".to_owned()), Settings::default());
    let setup = Setup { cluster, cluster_size: Some(1), seat: Seat::new(1), settings, entropy };
    let mut node = Replica::new(setup, Loaded { opening: Opening(1), records })
        .map_err(|e| format!("a restored store does not open: {e}"))?;
    for (call, (id, newest)) in (1..).zip(ledger.newest().filter(|(id, _)| is_client_key(id))) {
        let saved = keys.iter().find(|key| key.id == *id && key.entry.is_some());
        let get = Input::Call { call: CallId(call), op: Op::Get { id: id.clone() }, timeout: None };
        match (saved, reply_to(&mut node, get)) {
            (Some(saved), Some(Outcome::Value { entry, generation, .. }))
                if is_restored(ledger, saved, &entry) && saved.generation == generation => {}
            // No fencing token is handed out again, not even one from after the backup.
            (None, Some(Outcome::Absent { generation })) if generation > newest.generation => {}
            (_, reply) => {
                return Err(format!("a restored cluster replies {reply:?} for {id:?}, saved as {saved:?}"));
            }
        }
    }
    Ok(())
}

/// Whether `entry` is the saved one, with a revision that the old cluster has not handed out if it is mutable.
fn is_restored(ledger: &Ledger, saved: &SavedKey, entry: &Entry) -> bool {
    let Some(old) = saved.entry.as_ref().filter(|old| old.is_mutable()) else {
        return saved.entry.as_ref() == Some(entry);
    };
    let register = Register { id: saved.id.clone(), generation: saved.generation };
    entry.is_mutable()
        && ledger.choice(&register, entry.revision()).is_none()
        && entry.clone().with_stamp(old.stamp()) == *old
}

/// Drives a single seat with an instant disk. Its clock stands still, so no deadline passes.
fn reply_to(node: &mut Replica, input: Input) -> Option<Outcome> {
    let (mut next, mut reply) = (Some(input), None);
    while let Some(input) = next.take() {
        node.handle(Moment::default(), input);
        node.end_turn();
        while let Some(output) = node.next_output() {
            match output {
                Output::Persist(_) => next = Some(Input::Persisted),
                Output::Reply { outcome, .. } => reply = Some(outcome),
                _ => {}
            }
        }
    }
    reply
}
