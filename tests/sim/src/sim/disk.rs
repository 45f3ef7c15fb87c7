//! A simulated disk, with its records decoded for the oracle.

use std::collections::{BTreeMap, BTreeSet};

use paxoskv_core::codec::{Malformed, Reader};
use paxoskv_core::paxos::{Acceptor, AcceptorState};
use paxoskv_core::replica::{Contents, stored_acceptor, stored_epoch, stored_key};
use paxoskv_core::storage::{Batch, Loaded, Record};
use paxoskv_core::wire::EndedLeases;
use paxoskv_core::{
    Bootstrap, ClusterId, Entry, Epoch, Generation, KeyId, KeyVersion, Lease, NextRoster, Opening, RequestId,
    Rules, StoreId, SwapId, Value,
};

/// The key of the record that names the last epoch in which a store was frozen.
const FROZEN: &[u8] = b"\x65bound";

/// A disk that several starts of a node share.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// How often it was opened.
    pub opening: Opening,
    /// The store on it, from the first write on.
    pub store: Option<StoreId>,
    /// The cluster it belongs to, once it knows.
    pub cluster_id: Option<ClusterId>,
    /// The last epoch in which its store has had a vote.
    pub voted_in: Epoch,
    /// The most that the clock of any host with this disk has been ahead, in microseconds.
    pub ahead: u64,
    records: BTreeMap<Vec<u8>, Vec<u8>>,
    /// Epochs in which its store votes no more.
    sealed: BTreeSet<Epoch>,
    /// Epochs in which its store was frozen for a compaction.
    pub(super) frozen: BTreeSet<Epoch>,
    rows: BTreeMap<KeyId, Acceptor>,
    /// The receipts that its store has dropped.
    expired: BTreeSet<SwapId>,
    /// The floors that rosters name, by the epochs before.
    floors: BTreeMap<Epoch, Generation>,
}

impl Disk {
    /// Opens the store, as the contract of [`Storage`](paxoskv_core::Storage) has it.
    pub fn open(&mut self, rules: &Rules) -> Loaded {
        if rules.count_openings() || self.opening == Opening(0) {
            self.opening = self.opening.next();
        }
        let records =
            self.records.iter().map(|(key, value)| Record { key: key.clone(), value: value.clone() });
        Loaded { opening: self.opening, records: records.collect() }
    }

    /// The durable acceptor state of a key.
    pub fn row(&self, id: &KeyId) -> Option<&Acceptor> {
        self.rows.get(id)
    }

    /// The durable acceptor state of all keys.
    pub fn rows(&self) -> impl Iterator<Item = (&KeyId, &Acceptor)> {
        self.rows.iter()
    }

    /// Whether the store has learned of the roster that follows `epoch`.
    pub fn is_sealed(&self, epoch: Epoch) -> bool {
        // The store may have skipped that roster.
        self.sealed.contains(&epoch) || epoch < self.voted_in
    }

    /// Whether its store is frozen in the last epoch in which it has had a vote.
    pub fn is_frozen(&self) -> bool {
        self.frozen.contains(&self.voted_in)
    }

    /// The latest epoch whose roster the store has learned.
    pub fn newest_epoch(&self) -> Epoch {
        self.sealed.last().map_or(self.voted_in, |before| self.voted_in.max(before.next()))
    }

    /// The generation below which no key is vacant for this store.
    pub fn floor(&self) -> Generation {
        self.floor_in(self.voted_in)
    }

    /// The floor of an epoch, as far as this store knows.
    pub fn floor_in(&self, epoch: Epoch) -> Generation {
        self.floors.range(..epoch).map(|(_, floor)| *floor).max().unwrap_or(Generation(0))
    }

    /// The floor that this store will have when it next votes. Once sealed, it deletes vacant rows up to it.
    pub fn next_floor(&self) -> Generation {
        self.floors.values().copied().max().unwrap_or(Generation(0))
    }

    /// Whether a page of ended leases on the disk has this lease.
    pub fn has_ended(&self, lease: &Lease) -> bool {
        self.rows.iter().filter_map(|(id, row)| ended_page(id, row)).any(|page| page.has(lease))
    }

    /// Whether it has, or had, the receipt of this swap, or of a later one in its lane.
    pub fn has_receipt(&self, swap: SwapId) -> bool {
        self.rows
            .iter()
            .filter_map(|(id, row)| ended_page(id, row)?.receipt())
            .chain(self.expired.iter().copied())
            .any(|last| last.has_reached(swap))
    }

    /// Whether its store has taken part in anything but the bootstrap: then it is seated.
    pub fn has_voted(&self) -> bool {
        self.rows.keys().any(|id| !id.bucket().starts_with('$'))
    }

    /// Applies a batch, and returns the rows that it changed.
    pub(super) fn write(&mut self, batch: Batch) -> Vec<(KeyId, Acceptor)> {
        if self.store.is_none() {
            let contents = Contents::read(batch.puts.clone()).ok();
            self.store = contents.and_then(|contents| contents.stores.first().copied());
        }
        let mut changed = Vec::new();
        for record in batch.puts {
            match stored_acceptor(&record) {
                Some(row) => changed.push(row),
                None => self.voted_in = stored_epoch(&record).unwrap_or(self.voted_in),
            }
            if record.key == FROZEN {
                self.frozen.extend(Reader::new(&record.value).uint().map(Epoch));
            }
            self.records.insert(record.key, record.value);
        }
        let replaced: Vec<_> = changed.iter().filter_map(|(id, row)| self.lowered_receipt(id, row)).collect();
        for (id, acceptor) in &changed {
            self.store_row(id, acceptor);
        }
        for page in replaced {
            self.expired.extend(page.receipt().filter(|_| self.covers(&page.places).unwrap_or(false)));
        }
        for key in &batch.removes {
            self.records.remove(key);
            let Some(id) = stored_key(key) else { continue };
            let removed = self.rows.remove(&id);
            self.expired.extend(removed.and_then(|row| ended_page(&id, &row)?.receipt()));
            // A store removes the row of an end register once it has learned the end, and keeps one bit instead.
            if let (Some(_), Ok(value)) = (Lease::of_end(&id), Value::new(&true)) {
                let entry = Entry { value, leases: Vec::new(), request: RequestId([0; 16]) };
                let learned = Acceptor { state: AcceptorState::Learned { entry }, ..Acceptor::default() };
                self.store_row(&id, &learned);
                changed.push((id, learned));
            }
        }
        changed
    }

    /// The receipt that `row` replaces with an older one. A store can drop one and learn the other in a single batch.
    fn lowered_receipt(&self, id: &KeyId, row: &Acceptor) -> Option<EndedLeases> {
        let new = ended_page(id, row)?.receipt()?;
        ended_page(id, self.rows.get(id)?).filter(|old| old.receipt() > Some(new))
    }

    /// Whether the horizon of a receipt's key has reached its version.
    fn covers(&self, receipt: &Value) -> Result<bool, Malformed> {
        let (key, version) = read_receipt(receipt)?;
        let mut rows = self.rows.iter().filter(|(id, _)| id.key() == key);
        let Some(horizon) = rows.find_map(|(id, row)| ended_page(id, row)) else { return Ok(false) };
        Ok(read_version(&mut Reader::new(horizon.places.cbor()))? >= version)
    }

    fn store_row(&mut self, id: &KeyId, acceptor: &Acceptor) {
        if let AcceptorState::Learned { entry } = &acceptor.state {
            if is_bootstrap(id) {
                self.cluster_id = Bootstrap::from_value(&entry.value).map(|bootstrap| bootstrap.id());
            } else if let Some(epoch) = Bootstrap::ends_epoch(id) {
                self.sealed.insert(epoch);
                self.floors.extend(NextRoster::from_value(&entry.value).map(|next| (epoch, next.floor)));
            }
        }
        self.rows.insert(id.clone(), acceptor.clone());
    }
}

/// Whether this is the register that decides the bootstrap.
pub(super) fn is_bootstrap(id: &KeyId) -> bool {
    id.bucket() == "$founding"
}

/// Whether this key holds the state of a TTL session.
pub(super) fn is_session(id: &KeyId) -> bool {
    id.bucket() == "$session"
}

/// The ended leases in a row, if the row is a page of them.
pub(super) fn ended_page(id: &KeyId, row: &Acceptor) -> Option<EndedLeases> {
    let entry = row.state.entry().filter(|_| id.bucket() == "$ended")?;
    Some(EndedLeases { page: id.clone(), places: entry.value.clone() })
}

/// The encoded key and the version of a receipt, which is `[writer, key, version]`. That key also names the row of the
/// horizon.
pub(crate) fn read_receipt(receipt: &Value) -> Result<(&[u8], KeyVersion), Malformed> {
    let mut reader = Reader::new(receipt.cbor());
    reader.array_of(3)?;
    reader.bytes()?;
    let start = reader.position();
    reader.array_of(2)?;
    reader.text()?;
    reader.bytes()?;
    Ok((&receipt.cbor()[start..reader.position()], read_version(&mut reader)?))
}

pub(crate) fn read_version(reader: &mut Reader<'_>) -> Result<KeyVersion, Malformed> {
    reader.array_of(2)?;
    Ok(KeyVersion { generation: Generation(reader.uint()?), revision: reader.uint()? })
}
