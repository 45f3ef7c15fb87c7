//! Checking what an instance restores: a backup, or a store that `paxoskv restore` has made.
// The other side is `js/node/backup/`.

use js_sys::{Array, Uint8Array};
use paxoskv_core::Error;
use paxoskv_core::instance::Record;
use wasm_bindgen::prelude::*;

use crate::answer::Thrown;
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
