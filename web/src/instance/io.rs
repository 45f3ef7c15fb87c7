//! The JavaScript object that does an instance's I/O.
// The other side is `js/node/host.js`.

use js_sys::{Array, Promise};
use paxoskv_core::Error;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

use super::Handle;

#[wasm_bindgen]
extern "C" {
    /// Its methods are those of the core's `Host`. Its promises reject with errors whose `message` is shown to users.
    pub type Io;

    /// Resolves to the record, or to `undefined`.
    #[wasm_bindgen(method)]
    pub(super) fn open(this: &Io) -> Promise;
    #[wasm_bindgen(method)]
    pub(super) fn save(this: &Io, record: Vec<u8>) -> Promise;
    #[wasm_bindgen(method, js_name = discardStore)]
    pub(super) fn discard_store(this: &Io) -> Promise;
    /// Resolves to the store's log entries.
    #[wasm_bindgen(method, js_name = readStore)]
    pub(super) fn read_store(this: &Io) -> Promise;
    #[wasm_bindgen(method, js_name = replaceStore)]
    pub(super) fn replace_store(this: &Io, entries: Array) -> Promise;
    #[wasm_bindgen(method, js_name = backupChecksum)]
    pub(super) fn backup_checksum(this: &Io) -> Option<u32>;
    /// Resolves to the frames that have the backup's keys.
    #[wasm_bindgen(method, js_name = readBackup)]
    pub(super) fn read_backup(this: &Io) -> Promise;
    /// Resolves once `running` returns the new node.
    #[wasm_bindgen(method)]
    pub(super) fn start(this: &Io, seat: u8, size: Option<u8>) -> Promise;
    #[wasm_bindgen(method)]
    pub(super) fn running(this: &Io) -> Handle;
    /// Stops the node with the store.
    #[wasm_bindgen(method)]
    pub(super) fn stop(this: &Io) -> Promise;
    /// Resolves to the IP addresses of a name.
    #[wasm_bindgen(method)]
    pub(super) fn lookup(this: &Io, name: &str) -> Promise;
    #[wasm_bindgen(method)]
    pub(super) fn show(
        this: &Io,
        seat: Option<u8>,
        is_ready: bool,
        has_joined: bool,
        waits_for: Option<String>,
    );
    #[wasm_bindgen(method)]
    pub(super) fn warn(this: &Io, text: &str);

    type Failure;

    #[wasm_bindgen(method, getter)]
    fn message(this: &Failure) -> Option<String>;
}

pub(super) async fn done(promise: Promise) -> Result<JsValue, String> {
    JsFuture::from(promise)
        .await
        .map_err(|error| error.unchecked_ref::<Failure>().message().unwrap_or_default())
}

pub(super) fn storage(why: String) -> Error {
    Error::Storage { why }
}
