//! Checking what an instance restores: a backup, or a store that `paxoskv restore` has made.
// The other side is `js/node/backup/`.

use js_sys::{Array, Uint8Array};
use paxoskv_core::codec::Writer;
use paxoskv_core::instance::Record;
use paxoskv_core::replica::saved_size;
use paxoskv_core::wire::{Message, Outcome, read_frame};
use paxoskv_core::{Error, SavedKey};
use wasm_bindgen::prelude::*;

use crate::answer::{Plain, Thrown, bytes, object};
use crate::entries::Records;

/// Returns what an instance's record becomes with this store, or nothing if a node has run on the store.
#[wasm_bindgen(js_name = adoptStore)]
pub fn adopt_store(record: &[u8], entries: Array) -> Result<Option<Vec<u8>>, Thrown> {
    let storage = |why| Error::Storage { why };
    let mut records = Records::default();
    for entry in entries {
        let entry = entry.unchecked_into::<Uint8Array>().to_vec();
        records.apply(&entry).ok_or_else(|| storage("the store has an unknown format".into()))?;
    }
    let adopted = Record::decode(record).map_err(storage)?.with_restored(records.into_vec())?;
    Ok(adopted.as_ref().map(Record::encode))
}

/// A frame of a backup file.
struct Part(Outcome);

impl Part {
    fn read(frame: &[u8]) -> Result<Self, Error> {
        match read_frame(frame).ok().and_then(|messages| messages.into_iter().next()) {
            Some(Message::Response { outcome, .. }) => Ok(Self(outcome)),
            _ => Err(Error::Storage { why: "a part of it is damaged, or from a newer release".into() }),
        }
    }
}

impl Plain for Part {
    fn write(&self, w: &mut Writer) {
        match &self.0 {
            Outcome::Status { status } => object(w, &[("cluster", &status.cluster)]),
            Outcome::Backup { keys, more, .. } => object(w, &[("more", more), ("size", &saved_size(keys))]),
            _ => object(w, &[]),
        }
    }
}

/// Returns the CBOR of `{ cluster }` for the first frame of a backup, and of `{ more, size }` for a page of keys.
/// `size` is in bytes of the quota.
#[wasm_bindgen(js_name = readBackupFrame)]
pub fn read_backup_frame(frame: &[u8]) -> Result<JsValue, Thrown> {
    Ok(bytes(&Part::read(frame)?))
}

pub(crate) fn keys_in(pages: Array) -> Result<Vec<SavedKey>, Error> {
    let mut all = Vec::new();
    for page in pages {
        if let Part(Outcome::Backup { keys, .. }) = Part::read(&page.unchecked_into::<Uint8Array>().to_vec())?
        {
            all.extend(keys);
        }
    }
    Ok(all)
}
