//! The interface of the JavaScript host for Rust applications.
// The other side is `js/rust/rust.js`.

use js_sys::{Object, Promise, Reflect};
use paxoskv_core::Error;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

#[wasm_bindgen(module = "/js/rust/rust.js")]
extern "C" {
    #[derive(Clone, Debug)]
    pub(super) type Tab;

    #[wasm_bindgen(catch, js_name = paxosKvTab)]
    pub(super) fn new_tab(bindings: JsValue, name: &str, options: &Object) -> Result<Tab, JsValue>;
    #[wasm_bindgen(method)]
    pub(super) fn join(this: &Tab) -> Promise;
    #[wasm_bindgen(method, js_name = cancelJoin)]
    pub(super) fn cancel_join(this: &Tab);
    #[wasm_bindgen(method)]
    pub(super) fn seats(this: &Tab) -> Vec<u8>;
    #[wasm_bindgen(method)]
    pub(super) fn admit(this: &Tab, size: usize) -> Promise;
    #[wasm_bindgen(method)]
    pub(super) fn leave(this: &Tab);
    #[wasm_bindgen(method)]
    pub(super) fn stopped(this: &Tab) -> Promise;
}

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = crypto, js_name = getRandomValues)]
    fn fill_random(bytes: &mut [u8]);
}

/// Returns random bytes from the browser, for [`Builder::entropy`](paxoskv_core::Builder::entropy).
pub fn entropy() -> [u8; 32] {
    let mut bytes = [0; 32];
    fill_random(&mut bytes);
    bytes
}

pub(super) async fn settle(promise: Promise) -> Result<JsValue, Error> {
    JsFuture::from(promise).await.map_err(|thrown| to_error(&thrown))
}

/// Converts a `PaxosError`, or any other exception of the browser.
pub(super) fn to_error(thrown: &JsValue) -> Error {
    let text = |name: &str| Reflect::get(thrown, &name.into()).ok().and_then(|text| text.as_string());
    let message =
        text("message").or_else(|| thrown.as_string()).unwrap_or_else(|| "unknown browser error".into());
    // The variants add these prefixes again.
    let why = message.trim_start_matches("refused: ").trim_start_matches("storage failed: ").to_owned();
    let version = || message.split_once("protocol version ")?.1.split_once(')')?.0.parse().ok();
    match text("code").as_deref() {
        Some("Closed") => Error::Closed,
        Some("InvalidArgument") => Error::InvalidArgument { why },
        Some("Storage") => Error::Storage { why },
        // A newer release that upgrades a store names no protocol version.
        Some("Outdated") => version().map_or(Error::Storage { why }, |theirs| Error::Outdated { theirs }),
        _ => Error::Refused { why },
    }
}
