//! Programs and interfaces of earlier releases, from `tests/compat/frozen`, against today's code. They share one
//! binary to save compile time.
#![cfg(feature = "cli")]
#![allow(clippy::unwrap_used)]

mod interfaces;

/// The `own_storage` examples of all releases use the same directory, which is named after the process.
static ONE_AT_A_TIME: std::sync::Mutex<()> = std::sync::Mutex::new(());

macro_rules! frozen {
    ($($kind:ident $(($entry:ident))? $name:ident = $path:literal;)*) => {$(
        #[allow(deprecated, dead_code, unused_imports, clippy::all)]
        #[path = $path]
        mod $name;
        frozen!(@$kind $name $($entry)?);
    )*};
    (@compile $name:ident) => {};
    (@run $name:ident) => {
        frozen!(@call $name main);
    };
    // These two bypass a `main` that exits the process on an error.
    (@call $name:ident $entry:ident) => {
        #[test]
        fn $name() {
            let _turn = ONE_AT_A_TIME.lock();
            $name::$entry().unwrap();
        }
    };
    (@block_on $name:ident) => {
        #[tokio::test(flavor = "multi_thread")]
        async fn $name() {
            $name::run().await.unwrap();
        }
    };
}

frozen! {
    // The READMEs' programs and `echo` listen on fixed ports and wait for peers.
    compile readme_c282ff8 = "../../../tests/compat/frozen/c282ff8/readme.rs";
    compile echo_c282ff8 = "../../../tests/compat/frozen/c282ff8/echo.rs";
    compile exports_c282ff8 = "../../../tests/compat/frozen/c282ff8/exports.rs";
    run crate_doc_c282ff8 = "../../../tests/compat/frozen/c282ff8/crate_doc.rs";
    run calls_c282ff8 = "../../../tests/compat/frozen/c282ff8/calls.rs";

    compile readme_32a7b04 = "../../../tests/compat/frozen/32a7b04/readme.rs";
    compile echo_32a7b04 = "../../../tests/compat/frozen/32a7b04/echo.rs";
    compile exports_32a7b04 = "../../../tests/compat/frozen/32a7b04/exports.rs";
    run crate_doc_32a7b04 = "../../../tests/compat/frozen/32a7b04/crate_doc.rs";
    run cache_32a7b04 = "../../../tests/compat/frozen/32a7b04/cache.rs";
    run election_axum_32a7b04 = "../../../tests/compat/frozen/32a7b04/election_axum.rs";
    run embed_32a7b04 = "../../../tests/compat/frozen/32a7b04/embed.rs";
    run lock_32a7b04 = "../../../tests/compat/frozen/32a7b04/lock.rs";
    run own_storage_32a7b04 = "../../../tests/compat/frozen/32a7b04/own_storage.rs";
    run own_transport_32a7b04 = "../../../tests/compat/frozen/32a7b04/own_transport.rs";
    run single_threaded_32a7b04 = "../../../tests/compat/frozen/32a7b04/single_threaded.rs";

    compile readme_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/readme.rs";
    compile echo_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/echo.rs";
    compile exports_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/exports.rs";
    run crate_doc_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/crate_doc.rs";
    run cache_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/cache.rs";
    run election_axum_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/election_axum.rs";
    run embed_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/embed.rs";
    run lock_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/lock.rs";
    run own_storage_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/own_storage.rs";
    run own_transport_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/own_transport.rs";
    run single_threaded_ebff1d1 = "../../../tests/compat/frozen/ebff1d1/single_threaded.rs";

    // `readme_test` and `service` bring their own tests.
    compile readme_25931697 = "../../../tests/compat/frozen/25931697/readme.rs";
    compile readme_test_25931697 = "../../../tests/compat/frozen/25931697/readme_test.rs";
    compile exports_25931697 = "../../../tests/compat/frozen/25931697/exports.rs";
    compile service_25931697 = "../../../tests/compat/frozen/25931697/service.rs";
    compile echo_25931697 = "../../../tests/compat/frozen/25931697/echo.rs";
    call(demonstrate) own_storage_25931697 = "../../../tests/compat/frozen/25931697/own_storage.rs";
    call(run) own_transport_25931697 = "../../../tests/compat/frozen/25931697/own_transport.rs";
    call(run) single_threaded_25931697 = "../../../tests/compat/frozen/25931697/single_threaded.rs";
    block_on cache_25931697 = "../../../tests/compat/frozen/25931697/cache.rs";
    block_on election_axum_25931697 = "../../../tests/compat/frozen/25931697/election_axum.rs";
    block_on embed_25931697 = "../../../tests/compat/frozen/25931697/embed.rs";
    block_on lock_25931697 = "../../../tests/compat/frozen/25931697/lock.rs";

    compile exports_50c40b7e = "../../../tests/compat/frozen/50c40b7e/exports.rs";
    run crate_doc_50c40b7e = "../../../tests/compat/frozen/50c40b7e/crate_doc.rs";
    run crate_doc_failover_50c40b7e = "../../../tests/compat/frozen/50c40b7e/crate_doc_failover.rs";

    // `job` and `scheduler` run until they are stopped.
    compile readme_9b4f515e = "../../../tests/compat/frozen/9b4f515e/readme.rs";
    compile exports_9b4f515e = "../../../tests/compat/frozen/9b4f515e/exports.rs";
    compile job_9b4f515e = "../../../tests/compat/frozen/9b4f515e/job.rs";
    compile scheduler_9b4f515e = "../../../tests/compat/frozen/9b4f515e/scheduler.rs";
    block_on cache_9b4f515e = "../../../tests/compat/frozen/9b4f515e/cache.rs";
}
