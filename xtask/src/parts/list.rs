//! The parts of the tests, with what each one needs.

use super::builds::Build;
use super::native::{self, BROWSER, CLUSTER, INSTRUCTIONS, NETWORK};
use super::{previous, wasm};
use crate::before::{BEFORE_QUEUE, BEFORE_SWAPS, PREVIOUS};
use crate::binaries::Binary;
use crate::needs::Need::{self, Commit, Root, Tools, Wasm};
use crate::releases::{dist, semver};
use crate::tools::{
    BROWSERS, COTURN, CURL, CXX, IP, KUBERNETES_VALIDATE, MUSL_GCC, NFT, NGINX, NODE, NPM, OPENSSL, POSTGRES,
    PROMETHEUS, PROTOC, PYTHON, READELF, SCHEMATHESIS, SEMVER_CHECKS, SYSTEMD_ANALYZE, VALGRIND,
    WASM_BINDGEN, WASM_PACK, WASM_TEST_RUNNER, WEBKIT,
};
use crate::{checks, consumer, fuzz, integrations, package};

/// The native test binaries that a part runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Binaries {
    None,
    /// Only `paxoskv`.
    Program,
    /// This one of `tests/e2e`, and `paxoskv`.
    One(&'static str),
    All,
}

/// A part of the tests: one line of the summary.
pub(super) struct Part {
    /// `group/name`.
    pub(super) name: &'static str,
    /// Whether it is in the long tier.
    pub(super) long: bool,
    pub(super) needs: &'static [Need],
    pub(super) builds: &'static [Build],
    pub(super) binaries: Binaries,
    pub(super) run: fn(&[Binary]) -> Result<(), String>,
}

impl Part {
    const fn new(name: &'static str, binaries: Binaries, run: fn(&[Binary]) -> Result<(), String>) -> Self {
        Self { name, long: false, needs: &[], builds: &[], binaries, run }
    }

    const fn needs(self, needs: &'static [Need]) -> Self {
        Self { needs, ..self }
    }

    const fn after(self, builds: &'static [Build]) -> Self {
        Self { builds, ..self }
    }

    const fn long(self) -> Self {
        Self { long: true, ..self }
    }
}

const NAMESPACES: Need = Tools(&[IP, NFT]);
const BINDGEN: Need = Tools(&[WASM_BINDGEN, WASM_TEST_RUNNER]);
const PAGES: Need = Tools(&[NODE, NPM, CURL, NGINX, OPENSSL, PYTHON]);

/// With `--check`, the first part. Later parts write files that these checks would read.
pub(super) const SOURCES: Part = Part::new("check/sources", Binaries::None, |_| checks::sources());

/// With `--check`, the last part.
pub(super) const LINTS: Part = Part::new("check/lints", Binaries::None, |_| Ok(())).after(&[Build::Lints]);

/// All parts, in the order in which they run. Those that mostly wait come first, which leaves time for the builds
/// of the later ones.
pub(super) const PARTS: &[Part] = &[
    Part::new("cluster/processes", Binaries::One(CLUSTER), native::cluster),
    Part::new("cluster/transports", Binaries::One(CLUSTER), native::transports),
    Part::new("cluster/more-transports", Binaries::One(CLUSTER), native::more_transports).long(),
    Part::new("cluster/rolling", Binaries::One(CLUSTER), native::long_rolling).long(),
    Part::new("cluster/integrations", Binaries::One(CLUSTER), native::integrations).needs(&[Tools(&[
        CURL,
        NGINX,
        NODE,
        OPENSSL,
        PYTHON,
        PROMETHEUS,
        SCHEMATHESIS,
    ])]),
    Part::new("network/partitions", Binaries::One(NETWORK), native::partitions).needs(&[
        Root,
        NAMESPACES,
        Tools(&[CURL, KUBERNETES_VALIDATE, SYSTEMD_ANALYZE]),
    ]),
    Part::new("network/paths", Binaries::One(NETWORK), native::paths).needs(&[
        Root,
        NAMESPACES,
        Tools(&[CURL, NODE, NPM]),
    ]),
    Part::new("network/tooz", Binaries::Program, integrations::tooz)
        .needs(&[Root, NAMESPACES, Tools(&[OPENSSL, PYTHON])])
        .long(),
    Part::new("network/patroni", Binaries::Program, integrations::patroni)
        .needs(&[Root, NAMESPACES, Tools(&[CURL, OPENSSL, POSTGRES, PYTHON])])
        .long(),
    Part::new("network/patroni-etcd", Binaries::None, |_| integrations::patroni_on_etcd())
        .needs(&[Root, NAMESPACES, Tools(&[POSTGRES, PYTHON])])
        .long(),
    Part::new("native/quick", Binaries::None, native::quick),
    Part::new("native/tests", Binaries::All, native::tests),
    Part::new("native/instructions", Binaries::One(INSTRUCTIONS), native::instructions)
        .needs(&[Tools(&[VALGRIND])]),
    Part::new("cluster/upgrade", Binaries::One(CLUSTER), native::upgrade)
        .needs(&[Commit(PREVIOUS)])
        .after(&[Build::Previous]),
    Part::new("network/nemesis", Binaries::One(NETWORK), native::nemesis)
        .needs(&[Root, NAMESPACES, Commit(PREVIOUS)])
        .after(&[Build::Previous]),
    Part::new("wasm/core", Binaries::None, wasm::under_node)
        .needs(&[Wasm, BINDGEN, Tools(&[NODE])])
        .after(&[Build::WasmTests]),
    Part::new("wasm/sockets", Binaries::None, wasm::sockets)
        .needs(&[Wasm, BINDGEN, Tools(BROWSERS)])
        .after(&[Build::WasmTests]),
    Part::new("wasm/webrtc", Binaries::None, wasm::webrtc)
        .needs(&[Wasm, BINDGEN, Tools(&[WASM_PACK]), Tools(BROWSERS)])
        .after(&[Build::WasmTests]),
    Part::new("wasm/bindings", Binaries::None, wasm::bindings)
        .needs(&[Wasm, BINDGEN, Tools(&[WASM_PACK]), Tools(BROWSERS)])
        .after(&[Build::WasmTests]),
    Part::new("network/counters", Binaries::One(NETWORK), native::counters)
        .needs(&[Root, NAMESPACES, Wasm, BINDGEN, Tools(&[NODE, NGINX])])
        .after(&[Build::Package]),
    Part::new("browser/sizes", Binaries::None, |_| package::check_sizes())
        .needs(&[Wasm, BINDGEN, Tools(&[NODE, NPM])])
        .after(&[Build::Package]),
    Part::new("browser/workerd", Binaries::One(BROWSER), |binaries| native::workerd(binaries, &[]))
        .needs(&[Wasm, BINDGEN, Tools(&[NODE, NPM, CURL])])
        .after(&[Build::Package]),
    Part::new("browser/eviction", Binaries::One(BROWSER), |binaries| {
        native::workerd(binaries, &["--ignored"])
    })
    .needs(&[Wasm, BINDGEN, Tools(&[NODE, NPM])])
    .after(&[Build::Package])
    .long(),
    Part::new("browser/tabs", Binaries::One(BROWSER), native::tabs)
        .needs(&[Wasm, BINDGEN, Tools(BROWSERS), PAGES])
        .after(&[Build::Package]),
    Part::new("browser/devices", Binaries::One(BROWSER), native::devices)
        .needs(&[Root, NAMESPACES, Wasm, BINDGEN, Tools(BROWSERS), PAGES])
        .after(&[Build::Package]),
    Part::new("browser/slow-devices", Binaries::One(BROWSER), native::slow_devices)
        .needs(&[Root, NAMESPACES, Wasm, BINDGEN, Tools(BROWSERS), PAGES, Tools(&[COTURN])])
        .after(&[Build::Package])
        .long(),
    Part::new("browser/versions", Binaries::One(BROWSER), native::versions)
        .needs(&[Wasm, BINDGEN, Tools(BROWSERS), Commit(PREVIOUS)])
        .after(&[Build::Package, Build::OtherPackages]),
    Part::new("browser/rust", Binaries::One(BROWSER), native::rust_tabs)
        .needs(&[Wasm, BINDGEN, Tools(&[NODE, WASM_PACK]), Tools(BROWSERS), Commit(PREVIOUS)])
        .after(&[Build::Package, Build::OtherPackages, Build::RustTabs]),
    Part::new("browser/more-firefox", Binaries::One(BROWSER), native::more_firefox)
        .needs(&[Wasm, BINDGEN, Tools(&[NODE, WASM_PACK]), Tools(BROWSERS), Commit(PREVIOUS)])
        .after(&[Build::Package, Build::OtherPackages, Build::RustTabs])
        .long(),
    // Its build can use all cores, so it leaves the idle time of earlier parts to the lints, which cannot.
    Part::new("native/consumer", Binaries::None, |_| consumer::test()).needs(&[Commit("HEAD")]),
    Part::new("browser/chat", Binaries::One(BROWSER), native::chat)
        .needs(&[Wasm, BINDGEN, Tools(BROWSERS), Commit("HEAD")])
        .after(&[Build::Package])
        .long(),
    Part::new("previous/types", Binaries::None, previous::types)
        .needs(&[Wasm, BINDGEN, Tools(&[NODE, NPM]), Commit(PREVIOUS)])
        .after(&[Build::Package])
        .long(),
    Part::new("previous/node", Binaries::One(BROWSER), previous::under_node)
        .needs(&[Wasm, BINDGEN, Tools(&[NODE, NPM]), Commit(PREVIOUS)])
        .after(&[Build::Package])
        .long(),
    Part::new("previous/http-client", Binaries::One(CLUSTER), previous::http_client)
        .needs(&[Tools(&[NODE, NGINX, OPENSSL]), Commit(PREVIOUS)])
        .long(),
    Part::new("previous/workerd", Binaries::One(BROWSER), previous::workerd)
        .needs(&[Wasm, BINDGEN, Tools(&[NODE, NPM]), Commit(PREVIOUS)])
        .after(&[Build::Package])
        .long(),
    Part::new("previous/bindings", Binaries::None, previous::bindings)
        .needs(&[Wasm, BINDGEN, Tools(BROWSERS), Commit(PREVIOUS)])
        .long(),
    Part::new("previous/conformance", Binaries::One(BROWSER), previous::conformance)
        .needs(&[Root, NAMESPACES, Wasm, BINDGEN, Tools(BROWSERS), PAGES, Commit(PREVIOUS)])
        .after(&[Build::Package])
        .long(),
    Part::new("previous/rust-tabs", Binaries::One(BROWSER), previous::conformance_of_rust_tabs)
        .needs(&[Wasm, BINDGEN, Tools(&[NODE, WASM_PACK]), Tools(BROWSERS), Commit(PREVIOUS)])
        .after(&[Build::Package, Build::RustTabs])
        .long(),
    Part::new("cluster/before-swaps", Binaries::One(CLUSTER), native::upgrade_before_swaps)
        .needs(&[Commit(BEFORE_SWAPS)])
        .after(&[Build::BeforeSwaps])
        .long(),
    Part::new("browser/before-swaps", Binaries::One(BROWSER), native::tabs_before_swaps)
        .needs(&[Wasm, BINDGEN, Tools(&[NODE, WASM_PACK]), Tools(BROWSERS), Commit(BEFORE_SWAPS)])
        .after(&[Build::Package, Build::PackageBeforeSwaps, Build::RustTabs])
        .long(),
    Part::new("browser/before-queue", Binaries::One(BROWSER), native::before_queue)
        .needs(&[Wasm, BINDGEN, Tools(BROWSERS), Commit(BEFORE_QUEUE)])
        .after(&[Build::Package, Build::BeforeQueue])
        .long(),
    Part::new("browser/previous-rooms", Binaries::One(BROWSER), native::previous_rooms)
        .needs(&[Wasm, BINDGEN, Tools(BROWSERS), Commit(PREVIOUS)])
        .after(&[Build::Package, Build::PreviousRooms])
        .long(),
    Part::new("browser/slow", Binaries::One(BROWSER), native::slow_tabs)
        .needs(&[Wasm, BINDGEN, Tools(BROWSERS), PAGES])
        .after(&[Build::Package])
        .long(),
    Part::new("browser/webkit", Binaries::One(BROWSER), native::webkit)
        .needs(&[
            Wasm,
            BINDGEN,
            Tools(WEBKIT),
            PAGES,
            Commit(PREVIOUS),
            Commit(BEFORE_SWAPS),
            Commit(BEFORE_QUEUE),
        ])
        .after(&[Build::Package, Build::OtherPackages, Build::PackageBeforeSwaps, Build::BeforeQueue])
        .long(),
    Part::new("native/fuzz", Binaries::None, |_| fuzz::test())
        .needs(&[Tools(&[CXX])])
        .after(&[Build::Fuzz])
        .long(),
    Part::new("native/long-searches", Binaries::All, native::long_searches).long(),
    Part::new("native/dist", Binaries::None, |_| dist::build(&[]))
        .needs(&[Wasm, BINDGEN, Tools(&[NODE, NPM, MUSL_GCC, READELF])])
        .after(&[Build::Package])
        .long(),
    Part::new("native/tls-fallback", Binaries::None, native::tls_without_features).long(),
    Part::new("previous/crates", Binaries::None, |_| semver::check())
        .needs(&[Wasm, Tools(&[SEMVER_CHECKS]), Commit(PREVIOUS)])
        .long(),
    Part::new("native/more-lints", Binaries::None, |_| checks::more_lints())
        .needs(&[Wasm, Tools(&[PROTOC])])
        .long(),
];
