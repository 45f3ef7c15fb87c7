//! A client that lists all keys again and again. A listing must reflect everything that was chosen before it began,
//! which includes every acknowledged write.

use std::time::Duration;

use paxoskv_core::wire::{Listed, Op, Outcome};
use paxoskv_core::{Bucket, CallId, Error, Incarnation, KeyId};

use super::history::check_state;
use super::{Event, World};
use crate::sim::oracle::{Choice, Ledger};
use paxoskv_support::dice::Stream;

const LISTER: Stream = Stream::Other("lister", 0);

/// The listing in progress.
#[derive(Default)]
pub(super) struct Lister {
    /// The ledger's logical time when it began.
    began: u64,
    items: Vec<Listed>,
    synced: Option<Incarnation>,
    /// The pending request for a page, and its host.
    call: Option<(CallId, usize)>,
}

impl Lister {
    pub(super) fn awaits(&self, call: CallId) -> bool {
        self.call.is_some_and(|(pending, _)| pending == call)
    }

    /// Checks a complete listing.
    fn check(&self, ledger: &Ledger) -> Result<(), String> {
        if !self.items.is_sorted_by(|one, next| one.key.cbor() < next.key.cbor()) {
            return Err(format!("a listing is out of order: {:?}", self.items));
        }
        for (id, before) in ledger.newest_at(self.began).filter(|(id, _)| id.bucket().is_empty()) {
            let is_erased = |one: &Choice| one.generation == before.generation && one.entry.is_tombstone();
            let listed = self.items.iter().find(|item| item.key == id.to_key());
            let is_current = match listed {
                Some(Listed { generation, entry, .. }) => {
                    (*generation, entry.revision()) >= (before.generation, before.entry.revision())
                        && ledger.is_in_force(entry, self.began)
                }
                None => {
                    !ledger.is_in_force(&before.entry, ledger.now())
                        || ledger.choices_of(id).iter().any(is_erased)
                }
            };
            if !is_current {
                return Err(format!(
                    "a listing that began after version {} of {id:?} has {listed:?}",
                    before.version()
                ));
            }
        }
        Ok(())
    }
}

impl World {
    /// Most runs have no lister, because its syncs repair the lag that other bugs need.
    pub(super) fn add_lister(&mut self) {
        if self.plan.has_lister() {
            self.after(500_000, Event::List);
        }
    }

    /// Requests the next page, at any host.
    pub(super) fn list(&mut self) -> Result<(), String> {
        let host = self.dice.of(LISTER).index(self.hosts.len());
        if !self.is_usable(host) {
            self.pause_lister();
            return Ok(());
        }
        let (call, lister) = (self.clients.next_call(), &mut self.lister);
        if lister.items.is_empty() {
            lister.began = self.oracle.ledgers().next().map_or(0, |(_, ledger)| ledger.now());
        }
        lister.call = Some((call, host));
        let (after, synced) = (lister.items.last().map(|last| last.key.clone()), lister.synced);
        let waits = self.dice.of(LISTER).chance(500);
        let op = Op::List { bucket: Bucket::default(), prefix: String::new(), after, synced, waits };
        self.call(host, call, op, Some(Duration::from_secs(2)))
    }

    /// The lister gives up a host, if it waits there.
    pub(super) fn move_lister(&mut self, host: usize) {
        if self.lister.call.is_some_and(|(_, at)| at == host) {
            self.pause_lister();
        }
    }

    fn pause_lister(&mut self) {
        self.lister.call = None;
        if self.faulty || self.clients.left > 0 {
            let pause = self.dice.of(LISTER).between(1_000, 50_000);
            self.after(pause, Event::List);
        }
    }

    pub(super) fn record_page(&mut self, host: usize, outcome: Outcome) -> Result<(), String> {
        self.pause_lister();
        let (items, more, synced) = match outcome {
            Outcome::List { items, more, synced } => (items, more, synced),
            Outcome::Failed { error } if !matches!(error, Error::Unsupported { .. }) => {
                return Ok(());
            }
            other => return Err(format!("a listing gets {other:?}")),
        };
        let cluster_id = self.cluster_id(host).ok_or("a listing succeeds before there is a cluster")?;
        for Listed { key, generation, entry } in items.iter().cloned() {
            let state = Outcome::Value { entry, generation, won: false };
            check_state(&self.oracle, cluster_id, KeyId::new(Bucket::default(), key), &state)?;
        }
        self.lister.items.extend(items);
        self.lister.synced = Some(synced);
        if more { Ok(()) } else { std::mem::take(&mut self.lister).check(self.oracle.ledger(cluster_id)?) }
    }
}
