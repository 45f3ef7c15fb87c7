//! An instance's store and nodes.

use std::pin::pin;
use std::rc::Rc;

use futures::StreamExt;
use futures::future::{Either, select};
use js_sys::{Array, Uint8Array};
use paxoskv_core::instance::{self, Record, State};
use paxoskv_core::storage::Record as StoreRecord;
use paxoskv_core::{Cluster, Error, SavedKey, Seat};
use wasm_bindgen::prelude::*;

use super::Handle;
use super::io::{Io, done, storage};
use crate::entries::{self, Records};
use crate::restore;

pub(super) struct Running {
    pub(super) handle: Handle,
    pub(super) io: Rc<Io>,
}

impl instance::Node for Running {
    fn cluster(&self) -> &Cluster {
        &self.handle.cluster
    }

    fn dial(&self, addresses: &[String]) {
        self.handle.remote.dial(addresses);
    }

    /// JavaScript knows the reason for anything but a refusal.
    async fn ended(&self) -> Error {
        let closed = self.handle.cluster.statuses().for_each(|_| async {});
        match select(pin!(self.handle.cluster.refused()), pin!(closed)).await {
            Either::Left((refusal, _)) => refusal,
            Either::Right(_) => Error::Closed,
        }
    }

    async fn stop(&self) {
        done(self.io.stop()).await.ok();
    }
}

/// Encodes a part at a time, because the WebAssembly's memory never shrinks.
fn into_entries(records: Vec<StoreRecord>) -> Array {
    let (all, mut records) = (Array::new(), records.into_iter().peekable());
    while records.peek().is_some() {
        let (mut part, mut bytes) = (Vec::new(), 0);
        while let Some(record) = records.next_if(|_| bytes < 1 << 20) {
            bytes += entries::length(&record);
            part.push(record);
        }
        for entry in entries::write(&part, &[]) {
            all.push(&Uint8Array::from(entry.as_slice()));
        }
    }
    all
}

pub(super) struct Host {
    pub(super) io: Rc<Io>,
}

impl instance::Host for Host {
    type Node = Running;

    async fn open(&mut self) -> Result<Option<Record>, Error> {
        let record = done(self.io.open()).await.map_err(storage)?;
        let decode = || Record::decode(&Uint8Array::new(&record).to_vec()).map_err(storage);
        (!record.is_undefined()).then(decode).transpose()
    }

    async fn save(&mut self, record: &Record) -> Result<(), Error> {
        done(self.io.save(record.encode())).await.map(drop).map_err(storage)
    }

    async fn discard_store(&mut self) -> Result<(), Error> {
        done(self.io.discard_store()).await.map(drop).map_err(storage)
    }

    async fn read_store(&mut self) -> Result<Vec<StoreRecord>, Error> {
        let mut records = Records::default();
        for entry in done(self.io.read_store()).await.map_err(storage)?.unchecked_into::<Array>() {
            records
                .apply(&entry.unchecked_into::<Uint8Array>().to_vec())
                .ok_or_else(|| storage("this instance's store has an unknown format".into()))?;
        }
        Ok(records.into_vec())
    }

    async fn replace_store(&mut self, records: Vec<StoreRecord>) -> Result<(), Error> {
        done(self.io.replace_store(into_entries(records))).await.map(drop).map_err(storage)
    }

    fn backup(&self) -> Option<u32> {
        self.io.backup_checksum()
    }

    async fn read_backup(&mut self) -> Result<Vec<SavedKey>, Error> {
        restore::keys_in(done(self.io.read_backup()).await.map_err(storage)?.unchecked_into())
    }

    async fn start(&mut self, seat: Seat, size: Option<u8>) -> Result<Running, Error> {
        done(self.io.start(seat.get(), size)).await.map_err(storage)?;
        Ok(Running { handle: self.io.running(), io: Rc::clone(&self.io) })
    }

    fn show(&self, state: &State) {
        self.io.show(state.seat.map(Seat::get), state.is_ready, state.has_joined, state.waits_for.clone());
    }

    fn warn(&self, text: &str) {
        self.io.warn(text);
    }
}
