//! Ships the modules that `js/lib/rust.js` needs.
//!
//! wasm-bindgen copies a module into the application's `pkg/snippets` only if Rust imports from it, and does not follow
//! its imports. `tests/snippets.rs` checks this list.

use wasm_bindgen::prelude::*;

macro_rules! ship {
    ($($path:tt)*) => {$(
        const _: () = {
            #[wasm_bindgen(module = $path)]
            extern "C" {
                /// Never called, so the module need not have it. With only a type here, the linker drops the module.
                fn unused();
            }
        };
    )*};
}

ship! {
    "/js/lib/adaptive_timeout.js"
    "/js/lib/ambiguous_keys.js"
    "/js/lib/calls.js"
    "/js/lib/channel.js"
    "/js/lib/checked_signal.js"
    "/js/lib/checked_store.js"
    "/js/lib/cleanup.js"
    "/js/lib/clock.js"
    "/js/lib/clock_worker.js"
    "/js/lib/database.js"
    "/js/lib/decode.js"
    "/js/lib/dispose.js"
    "/js/lib/encode.js"
    "/js/lib/ended.js"
    "/js/lib/errors.js"
    "/js/lib/files.js"
    "/js/lib/handle.js"
    "/js/lib/held.js"
    "/js/lib/ignored.js"
    "/js/lib/indexed_db.js"
    "/js/lib/link_port.js"
    "/js/lib/links.js"
    "/js/lib/lock_ways.js"
    "/js/lib/log_file.js"
    "/js/lib/log_file_v1.js"
    "/js/lib/node.js"
    "/js/lib/old_lock_tokens.js"
    "/js/lib/options.js"
    "/js/lib/page.js"
    "/js/lib/plan.js"
    "/js/lib/private_files.js"
    "/js/lib/prune.js"
    "/js/lib/queue_claims.js"
    "/js/lib/queue_rows.js"
    "/js/lib/quota.js"
    "/js/lib/realms.js"
    "/js/lib/reserve.js"
    "/js/lib/room.js"
    "/js/lib/rust_locks.js"
    "/js/lib/seal.js"
    "/js/lib/sealed_log.js"
    "/js/lib/seat_locks.js"
    "/js/lib/seats.js"
    "/js/lib/session.js"
    "/js/lib/site_data.js"
    "/js/lib/spare.js"
    "/js/lib/store_port.js"
    "/js/lib/stores.js"
    "/js/lib/tab.js"
    "/js/lib/tenure.js"
    "/js/lib/versions.js"
    "/js/lib/waiting.js"
    "/js/lib/web_locks.js"
}
