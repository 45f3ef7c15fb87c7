//! All parts, in the order in which each queue runs them.

use std::path::PathBuf;

use super::nextest::{self, Tier};
use super::part::{Part, Queue};
use super::released::Suite;
use super::subsets::{self, Subset};
use super::{native, node, wasm};
use crate::history::{self, BEFORE_SWAPS, OLDER, PREVIOUS, PREVIOUS_PROTOCOL, future};
use crate::package::{sizes, tarball};
use crate::published::{self, unpacked};
use crate::releases::{dist, semver};
use crate::run::{all_errors, root};
use crate::tools::needs::Need::{self, Commit, Root, Tools, Wasm};
use crate::tools::{
    ACTIONLINT, BROWSERS, CARGO_DENY, CHROMIUM, COTURN, CURL, CXX, IP, KUBERNETES_VALIDATE, MDBOOK, MUSL_GCC,
    NEXTEST, NFT, NGINX, NODE, NPM, OPENSSL, POSTGRES, PROMETHEUS, PROTOC, PYTHON, READELF, SCHEMATHESIS,
    SEMVER_CHECKS, SYSTEMD_ANALYZE, VALGRIND, WASM_BINDGEN, WASM_PACK, WASM_TEST_RUNNER, WEBKIT, npm,
};
use crate::{checks, consumer, fuzz, integrations, package, reference, rust_tabs, site, structure};

type Run = fn() -> Result<(), String>;

const NAMESPACES: &[Need] = &[Root, Tools(&[IP, NFT])];
const BINDGEN: &[Need] = &[Wasm, Tools(&[WASM_BINDGEN, WASM_TEST_RUNNER])];
const SCRIPTS: Need = Tools(&[NODE, NPM, CURL, NGINX, OPENSSL, PYTHON]);

/// The inputs of the simulation.
const SIM: &[&str] = &["core/src", "sorted", "tests/sim", "tests/support"];
/// The sources of the crates and the binary, which embeds the page and the HTTP client.
const PRODUCT: &[&str] = &["core/src", "links", "node", "sorted", "transport-*", "web/js", "web/www"];
const CONSUMER: &[&str] = &["README.md", "docs/start/rust.md", "tests/compat/consumer"];
const MANUAL: &[&str] = &["README.md", "docs"];

/// The deterministic parts come first. Then come those that mostly wait, which leaves time for the builds.
pub(super) fn all() -> Vec<Part> {
    let groups = [
        deterministic(),
        builds(),
        lints(),
        simulation(),
        wasm32(),
        processes(),
        javascript(),
        long(),
        long_builds(),
    ];
    groups.into_iter().flatten().collect()
}

fn deterministic() -> Vec<Part> {
    vec![
        Part::new("check/structure", structure::check_all),
        Part::new("check/formatting", checks::formatting),
        Part::new("check/versions", checks::versions::check),
        Part::new("check/safety-argument", checks::safety::check),
        Part::new("native/cargo-test", native::cargo_test).reads(PRODUCT).reads(SIM).reads(&[
            "README.md",
            "core",
            "packaging",
            "tests/compat",
            "tests/e2e/smoke",
            "tests/harness",
        ]),
        Part::new("build/native", nextest::build).needs(&[Tools(&[NEXTEST])]),
        Part::new("check/references", || all_errors([checks::docs::check(), checks::rustdoc::check()]))
            .needs(&[Commit("HEAD")]),
        Part::new("check/javascript", checks::javascript::check).needs(&[Tools(&[NODE, NPM])]),
        Part::new("check/dependencies", checks::dependencies).needs(&[Tools(&[CARGO_DENY])]),
        Part::new("check/workflows", checks::workflows).needs(&[Commit("HEAD"), Tools(&[ACTIONLINT])]),
        Part::new("native/reference", || reference::check(&nextest::program()))
            .needs(&[Tools(&[CURL])])
            .after(&["build/native"])
            .reads(PRODUCT)
            .reads(&["docs/reference"]),
        Part::new("native/others", native::others).after(&["build/native"]),
    ]
}

fn builds() -> Vec<Part> {
    let build = |name, run| Part::new(name, run).queue(Queue::Builds);
    let package = |name, run| Part::new(name, run).needs(&[Wasm]).queue(Queue::Packages);
    vec![
        package("build/package", package::assemble).needs(&[Tools(&[NODE, NPM])]),
        package("build/examples", package::build_examples).after(&["build/package"]),
        package("build/other-packages", || history::build_packages().and_then(|()| future::package()))
            .needs(&[Commit(PREVIOUS), Commit(PREVIOUS_PROTOCOL)])
            .after(&["build/package"]),
        build("build/previous", history::build_programs)
            .after(&["build/native"])
            .needs(&[Commit(PREVIOUS), Commit(PREVIOUS_PROTOCOL)]),
        build("build/wasm-tests", wasm::build).needs(BINDGEN),
        build("build/rust-tabs", rust_tabs::build).needs(&[Wasm]),
        build("build/crates", published::unpack),
        package("build/old-releases", history::build_old_releases)
            .needs(&[Commit(BEFORE_SWAPS), Commit(PREVIOUS)])
            .after(&["build/previous"]),
        build("build/chat", consumer::build_chat).needs(&[Commit("HEAD")]),
    ]
}

fn lints() -> Vec<Part> {
    let lint = |name, run| Part::new(name, run).queue(Queue::Builds);
    let rust = |name, run| lint(name, run).reads(&["*.rs", "clippy.toml", "rustfmt.toml"]).reads(PRODUCT);
    vec![
        lint("check/python", integrations::check).needs(&[Tools(&[PYTHON])]).reads(&["integrations"]),
        lint("check/consumer", consumer::resolve).after(&["build/crates"]).reads(CONSUMER).reads(PRODUCT),
        rust("check/clippy", checks::clippy_native),
        rust("check/clippy-wasm", checks::clippy_wasm).needs(&[Wasm]),
        rust("check/documentation", checks::documentation).needs(&[Wasm]),
    ]
}

/// These use virtual time, so they can run in the CPU time that other tests leave idle.
fn simulation() -> Vec<Part> {
    let part = |name, run| Part::new(name, run).after(&["build/native"]).reads(SIM).queue(Queue::Builds);
    vec![
        part("native/instructions", native::instructions).needs(&[Tools(&[VALGRIND])]),
        part("native/sim", || Subset::Sim.run(Tier::Default)),
    ]
}

/// A part that tests code for browsers without `tests/e2e`.
fn web(name: &'static str, run: Run) -> Part {
    Part::new(name, run).reads(PRODUCT).reads(&["tests/compat", "core/tests", "web"])
}

/// These call Cargo, so they run before the lints take its lock for minutes.
fn wasm32() -> Vec<Part> {
    let wasm = |name, run| web(name, run).after(&["build/wasm-tests"]).reads(&["tests/support"]);
    let in_browsers = [Tools(BROWSERS), Tools(&[WASM_PACK])];
    vec![
        wasm("wasm/core", wasm::under_node).needs(&[Tools(&[NODE])]),
        wasm("wasm/transports", wasm::transports).needs(&in_browsers).after(&["build/native"]),
        wasm("wasm/bindings", wasm::bindings).needs(&in_browsers).reads(&["README.md"]),
        wasm("previous/bindings", || Suite::of(PREVIOUS)?.bindings())
            .needs(&[Tools(BROWSERS), Commit(PREVIOUS)]),
    ]
}

/// A part that runs one of the binaries in `tests/e2e`.
fn e2e(name: &'static str, run: Run) -> Part {
    let harness = ["core/tests/keys.tsv", "packaging", "tests/compat", "tests/harness", "tests/support"];
    Part::new(name, run).after(&["build/native"]).reads(PRODUCT).reads(&harness)
}

fn processes() -> Vec<Part> {
    let cluster = |name, run| e2e(name, run).reads(&["tests/e2e/cluster"]);
    let network = |name, run| e2e(name, run).needs(NAMESPACES).reads(&["tests/e2e/network"]);
    vec![
        cluster("cluster/processes", || Subset::Processes.run(Tier::Default)),
        cluster("cluster/integrations", || Subset::Integrations.run(Tier::Default))
            .needs(&[SCRIPTS, Tools(&[PROMETHEUS, SCHEMATHESIS])])
            .reads(MANUAL)
            .reads(&["tests/e2e", "web"]),
        cluster("previous/http-client", || Suite::of(PREVIOUS)?.http_client())
            .needs(&[SCRIPTS, Commit(PREVIOUS)]),
        network("network/partitions", || Subset::Partitions.run(Tier::Default))
            .needs(&[Tools(&[CURL, KUBERNETES_VALIDATE, SYSTEMD_ANALYZE])])
            .reads(MANUAL)
            .reads(&["tests/e2e/requirements.txt"]),
        network("network/paths", || {
            npm::install("tests/e2e/network/js-libp2p").and_then(|()| Subset::Paths.run(Tier::Default))
        })
        .needs(&[Tools(&[CURL, NODE, NPM])]),
        cluster("cluster/upgrade", || Subset::Upgrade.run(Tier::Default)).after(&["build/previous"]),
        network("network/nemesis", || Subset::Nemesis.run(Tier::Default))
            .needs(&[SCRIPTS])
            .after(&["build/previous", "build/package"])
            .reads(&["web"]),
        network("network/jobs", || {
            npm::install("tests/e2e/network/pm2").and_then(|()| Subset::Jobs.run(Tier::Default))
        })
        .needs(&[SCRIPTS, Tools(&[KUBERNETES_VALIDATE])])
        .after(&["build/package"])
        .reads(&["web"])
        .reads(MANUAL)
        .queue(Queue::Waiting),
    ]
}

/// A part that runs the binary in `tests/e2e/npm`.
fn npm(name: &'static str, run: Run) -> Part {
    let tests = ["tests/browser-harness", "tests/conformance", "tests/e2e/npm", "tests/rust-tabs", "web"];
    e2e(name, run).needs(&[SCRIPTS]).after(&["build/examples"]).reads(&tests).reads(MANUAL)
}

fn browsers(name: &'static str, run: Run) -> Part {
    npm(name, run).needs(&[Tools(BROWSERS)])
}

/// A part that drives a browser from Node.
fn chromium(name: &'static str, run: Run) -> Part {
    web(name, run).needs(&[Tools(BROWSERS)]).after(&["build/examples"])
}

fn javascript() -> Vec<Part> {
    let node = |name, run| web(name, run).after(&["build/examples"]).queue(Queue::Waiting);
    vec![
        web("npm/sizes", sizes::check).after(&["build/package"]),
        node("npm/types", || all_errors([package::check_types(root()), tarball::check()])),
        node("previous/types", || Suite::of(PREVIOUS)?.types()).needs(&[Commit(PREVIOUS)]),
        node("npm/node", node::test)
            .after(&["build/native"])
            .needs(&[Tools(&[OPENSSL, IP])])
            .reads(MANUAL)
            .reads(&["packaging"]),
        node("previous/node", || Suite::of(PREVIOUS)?.node()).needs(&[Commit(PREVIOUS)]),
        npm("npm/workerd", || Subset::Workerd.run(Tier::Default)),
        npm("previous/workerd", || Suite::of(PREVIOUS)?.workerd()).needs(&[Commit(PREVIOUS)]),
        browsers("npm/tabs", || Subset::Tabs.run(Tier::Default)),
        chromium("npm/chromium", node::chromium),
        browsers("npm/devices", || Subset::Devices.run(Tier::Default)).needs(NAMESPACES),
        browsers("npm/readme", || Subset::Readme.run(Tier::Default)).needs(NAMESPACES),
        browsers("npm/mixed", || Subset::Mixed.run(Tier::Default))
            .after(&["build/other-packages", "build/rust-tabs"]),
    ]
}

/// The crates as their users get them: from their packages, and from a Git URL.
fn packages() -> Result<(), String> {
    let try_out = |binary: PathBuf| dist::smoke::test(&binary, &binary.with_file_name("data"));
    all_errors([unpacked::check(), consumer::install().and_then(try_out), Subset::Readme.run(Tier::Long)])
}

fn long() -> Vec<Part> {
    let python = |name, run| {
        e2e(name, run)
            .needs(NAMESPACES)
            .needs(&[SCRIPTS])
            .reads(&["integrations"])
            .reads(MANUAL)
            .queue(Queue::Waiting)
    };
    let background = |name, run| Part::new(name, run).after(&["build/native"]).queue(Queue::Packages);
    let released = |name, run| browsers(name, run).needs(NAMESPACES).after(&["build/rust-tabs"]);
    let releases = ["build/other-packages", "build/old-releases"];
    vec![
        // These use virtual time, so they can use the time in which the others wait.
        background("long/mutations", || Subset::Mutations.run(Tier::Long)).reads(SIM),
        background("long/native", || {
            all_errors([Subset::Sim, Subset::Others].map(|tests| tests.run(Tier::Long)))
        }),
        Part::new("long/lints", checks::more_lints).needs(&[Wasm, Tools(&[PROTOC])]).queue(Queue::Builds),
        Part::new("long/semver", semver::check)
            .needs(&[Wasm, Tools(&[SEMVER_CHECKS]), Commit(PREVIOUS)])
            .queue(Queue::Builds),
        python("long/tooz", || integrations::tooz(&nextest::program())),
        python("long/patroni", || integrations::patroni(&nextest::program())).needs(&[Tools(&[POSTGRES])]),
        python("long/patroni-etcd", integrations::patroni_on_etcd).needs(&[Tools(&[POSTGRES])]),
        e2e("long/deployments", || Subset::Jobs.run(Tier::Long))
            .needs(NAMESPACES)
            .needs(&[SCRIPTS, Tools(&[KUBERNETES_VALIDATE])])
            .reads(&["tests/e2e/network"])
            .queue(Queue::Waiting),
        npm("long/rolling-restarts", node::rolling_restarts),
        npm("long/next", node::next),
        npm("long/workerd", || Subset::Workerd.run(Tier::Long)),
        browsers("long/tabs", || Subset::Tabs.run(Tier::Long)),
        chromium("long/random-tabs", node::random_tabs),
        browsers("long/devices", || Subset::Devices.run(Tier::Long))
            .needs(NAMESPACES)
            .needs(&[Tools(&[COTURN])]),
        browsers("long/mixed", || Subset::Mixed.run(Tier::Long))
            .needs(&[Commit("HEAD")])
            .after(&releases)
            .after(&["build/rust-tabs", "build/chat"]),
        npm("long/webkit", || Subset::WebKit.run(Tier::Long)).needs(&[Tools(WEBKIT)]).after(&releases),
        released("long/previous-conformance", || Suite::of(PREVIOUS)?.conformance())
            .needs(&[Commit(PREVIOUS)]),
        released("long/older-release", || Suite::of(OLDER)?.all())
            .needs(&[Commit(OLDER)])
            .reads(&["tests/e2e/cluster"]),
        e2e("long/processes", subsets::long_processes).after(&["build/old-releases"]).reads(&["tests/e2e"]),
    ]
}

/// The parts of the long tier that mostly compile.
fn long_builds() -> Vec<Part> {
    vec![
        Part::new("long/consumer", consumer::test).after(&["check/consumer"]).reads(CONSUMER).reads(PRODUCT),
        Part::new("long/site", site::test).needs(&[Commit("HEAD"), Tools(&[CHROMIUM, MDBOOK, NODE, NPM])]),
        Part::new("long/wasi", checks::wasi).reads(&["core/src", "sorted"]),
        Part::new("long/benchmarks", native::benchmarks).reads(PRODUCT).reads(&["bench", "docs"]),
        Part::new("long/rust-tabs", rust_tabs::build_as_in_tutorial)
            .needs(BINDGEN)
            .needs(&[Tools(&[WASM_PACK])])
            .reads(PRODUCT)
            .reads(&["web"]),
        Part::new("long/tls-fallback", native::tls_without_features).reads(PRODUCT),
        Part::new("long/fuzz", fuzz::test).needs(&[Tools(&[CXX])]).reads(PRODUCT).reads(&["fuzz"]),
        Part::new("long/packages", packages)
            .needs(NAMESPACES)
            .needs(&[Wasm, Commit("HEAD")])
            .after(&["build/native", "build/crates"]),
        Part::new("long/dist", || dist::build(&[]))
            .needs(&[Tools(&[MUSL_GCC, READELF])])
            .after(&["build/package"]),
    ]
}
