//! Ships the modules that the JavaScript host needs.
//!
//! wasm-bindgen copies a module into the application's `pkg/snippets` only if Rust imports from it, and does not follow
//! its imports.
// `tests/snippets.rs` checks this list against the imports of `js/rust/rust.js`.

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
    "/js/browser/channel.js"
    "/js/browser/creation.js"
    "/js/browser/database.js"
    "/js/browser/ended.js"
    "/js/browser/links.js"
    "/js/browser/lock_lenders.js"
    "/js/browser/lock_manager.js"
    "/js/browser/lock_ways.js"
    "/js/browser/page.js"
    "/js/browser/seat_locks.js"
    "/js/browser/seat_pings.js"
    "/js/browser/stall.js"
    "/js/browser/web_locks.js"
    "/js/common/adaptive_timeout.js"
    "/js/common/ambiguous_keys.js"
    "/js/common/checked_signal.js"
    "/js/common/clock.js"
    "/js/common/clock_worker.js"
    "/js/common/decode.js"
    "/js/common/dispose.js"
    "/js/common/encode.js"
    "/js/common/errors.js"
    "/js/common/ignored.js"
    "/js/common/keys.js"
    "/js/common/names.js"
    "/js/common/options.js"
    "/js/common/realms.js"
    "/js/common/redial.js"
    "/js/common/sizes.js"
    "/js/common/sleep.js"
    "/js/common/versions.js"
    "/js/common/waiting.js"
    "/js/common/warn.js"
    "/js/member/calls.js"
    "/js/member/causes.js"
    "/js/member/cleanup.js"
    "/js/member/handle.js"
    "/js/member/held.js"
    "/js/member/link_port.js"
    "/js/member/node.js"
    "/js/member/plan.js"
    "/js/member/readers.js"
    "/js/member/seats.js"
    "/js/member/session.js"
    "/js/member/spare.js"
    "/js/member/store_port.js"
    "/js/member/tab.js"
    "/js/member/tenure.js"
    "/js/rust/rust_locks.js"
    "/js/storage/checked_store.js"
    "/js/storage/descriptors.js"
    "/js/storage/files.js"
    "/js/storage/indexed_db.js"
    "/js/storage/log_file.js"
    "/js/storage/log_file_v1.js"
    "/js/storage/old_lock_tokens.js"
    "/js/storage/private_files.js"
    "/js/storage/prune.js"
    "/js/storage/queue_leases.js"
    "/js/storage/queue_rows.js"
    "/js/storage/quota.js"
    "/js/storage/reserve.js"
    "/js/storage/room.js"
    "/js/storage/seal.js"
    "/js/storage/sealed_log.js"
    "/js/storage/site_data.js"
    "/js/storage/stores.js"
}
