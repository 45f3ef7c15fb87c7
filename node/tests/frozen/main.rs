//! Programs and interfaces of earlier releases, from `tests/frozen`, against today's code. They share one binary to
//! save compile time.
#![cfg(feature = "cli")]
#![allow(clippy::unwrap_used)]

mod interfaces;

macro_rules! frozen {
    ($($kind:ident $name:ident = $path:literal;)*) => {$(
        #[allow(deprecated, dead_code, unused_imports, clippy::all)]
        #[path = $path]
        mod $name;
        frozen!(@$kind $name);
    )*};
    (@compile $name:ident) => {};
    (@run $name:ident) => {
        #[test]
        fn $name() {
            $name::main().unwrap();
        }
    };
}

frozen! {
    // The READMEs' programs and `echo` listen on fixed ports and wait for peers.
    compile readme_c282ff8 = "../../../tests/frozen/c282ff8/readme.rs";
    compile echo_c282ff8 = "../../../tests/frozen/c282ff8/echo.rs";
    compile exports_c282ff8 = "../../../tests/frozen/c282ff8/exports.rs";
    run crate_doc_c282ff8 = "../../../tests/frozen/c282ff8/crate_doc.rs";
    run calls_c282ff8 = "../../../tests/frozen/c282ff8/calls.rs";

    compile readme_32a7b04 = "../../../tests/frozen/32a7b04/readme.rs";
    compile echo_32a7b04 = "../../../tests/frozen/32a7b04/echo.rs";
    compile exports_32a7b04 = "../../../tests/frozen/32a7b04/exports.rs";
    run crate_doc_32a7b04 = "../../../tests/frozen/32a7b04/crate_doc.rs";
    run cache_32a7b04 = "../../../tests/frozen/32a7b04/cache.rs";
    run election_axum_32a7b04 = "../../../tests/frozen/32a7b04/election_axum.rs";
    run embed_32a7b04 = "../../../tests/frozen/32a7b04/embed.rs";
    run lock_32a7b04 = "../../../tests/frozen/32a7b04/lock.rs";
    run own_storage_32a7b04 = "../../../tests/frozen/32a7b04/own_storage.rs";
    run own_transport_32a7b04 = "../../../tests/frozen/32a7b04/own_transport.rs";
    run single_threaded_32a7b04 = "../../../tests/frozen/32a7b04/single_threaded.rs";

    compile readme_ebff1d1 = "../../../tests/frozen/ebff1d1/readme.rs";
    compile echo_ebff1d1 = "../../../tests/frozen/ebff1d1/echo.rs";
    compile exports_ebff1d1 = "../../../tests/frozen/ebff1d1/exports.rs";
    run crate_doc_ebff1d1 = "../../../tests/frozen/ebff1d1/crate_doc.rs";
    run cache_ebff1d1 = "../../../tests/frozen/ebff1d1/cache.rs";
    run election_axum_ebff1d1 = "../../../tests/frozen/ebff1d1/election_axum.rs";
    run embed_ebff1d1 = "../../../tests/frozen/ebff1d1/embed.rs";
    run lock_ebff1d1 = "../../../tests/frozen/ebff1d1/lock.rs";
    run own_storage_ebff1d1 = "../../../tests/frozen/ebff1d1/own_storage.rs";
    run own_transport_ebff1d1 = "../../../tests/frozen/ebff1d1/own_transport.rs";
    run single_threaded_ebff1d1 = "../../../tests/frozen/ebff1d1/single_threaded.rs";
}
