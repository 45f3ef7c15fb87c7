//! Listings of keys and locks.
// The other side is `js/member/listings.js`.

use futures::{StreamExt, stream};
use paxoskv_core::Keys;
use wasm_bindgen::prelude::*;

use crate::call::Items;

#[wasm_bindgen]
extern "C" {
    /// How a listing uses the quorum.
    pub type Freshness;

    #[wasm_bindgen(method, getter)]
    fn consistent(this: &Freshness) -> bool;

    #[wasm_bindgen(method, getter)]
    fn local(this: &Freshness) -> bool;

    #[wasm_bindgen(method, js_name = markStale)]
    fn mark_stale(this: &Freshness);
}

pub(crate) fn items(keys: Keys, freshness: Freshness) -> Items {
    let keys = if freshness.consistent() { keys.consistent() } else { keys };
    let mut keys = if freshness.local() { keys.local() } else { keys };
    Items::new(stream::poll_fn(move |cx| {
        let next = keys.poll_next_unpin(cx);
        if keys.is_stale() {
            freshness.mark_stale();
        }
        next
    }))
}
