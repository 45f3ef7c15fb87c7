//! All parts, in the order in which each queue runs them.

use std::path::PathBuf;

use super::binaries::{self, Tier};
use super::e2e::{self, Cluster, Network, Npm};
use super::part::{Part, Queue};
use super::released::Suite;
use super::{known_failures, native, wasm};
use crate::history::{self, BEFORE_QUEUE, BEFORE_SWAPS, OLDER, PREVIOUS, PREVIOUS_PROTOCOL, future};
use crate::package::tarball;
use crate::published::{self, unpacked};
use crate::releases::{dist, semver};
use crate::run::{all_errors, root};
use crate::tools::needs::Need::{self, Commit, Root, Tools, Wasm};
use crate::tools::{
    ACTIONLINT, BROWSERS, CARGO_DENY, COTURN, CURL, CXX, IP, KUBERNETES_VALIDATE, MUSL_GCC, NFT, NGINX, NODE,
    NPM, OPENSSL, POSTGRES, PROMETHEUS, PROTOC, PYTHON, READELF, SCHEMATHESIS, SEMVER_CHECKS,
    SYSTEMD_ANALYZE, VALGRIND, WASM_BINDGEN, WASM_PACK, WASM_TEST_RUNNER, WEBKIT,
};
use crate::{checks, consumer, fuzz, integrations, package, rust_tabs, structure};

type Run = fn() -> Result<(), String>;

const NAMESPACES: &[Need] = &[Root, Tools(&[IP, NFT])];
const BINDGEN: &[Need] = &[Wasm, Tools(&[WASM_BINDGEN, WASM_TEST_RUNNER])];
const SCRIPTS: Need = Tools(&[NODE, NPM, CURL, NGINX, OPENSSL, PYTHON]);

/// The inputs of the simulation.
const SIM: &[&str] = &["core/src", "sorted", "tests/sim", "tests/support"];
/// The sources of the crates and the binary, which embeds the page and the HTTP client.
const PRODUCT: &[&str] = &["core/src", "links", "node", "sorted", "transport-*", "web/js", "web/www"];
const MANUAL: &[&str] = &["README.md", "docs"];

/// The deterministic parts come first. Then come those that mostly wait, which leaves time for the builds.
pub(super) fn all() -> Vec<Part> {
    let groups = [deterministic(), builds(), lints(), wasm32(), processes(), javascript(), long()];
    groups.into_iter().flatten().collect()
}

fn deterministic() -> Vec<Part> {
    let native = |name, run| Part::new(name, run).after(&["build/native"]);
    vec![
        Part::new("check/structure", structure::check_all),
        Part::new("check/formatting", checks::formatting),
        Part::new("check/versions", checks::versions::check),
        Part::new("native/cargo-test", native::cargo_test).reads(PRODUCT).reads(SIM).reads(&[
            "README.md",
            "core",
            "packaging",
            "tests/compat",
            "tests/e2e/smoke",
            "tests/harness",
        ]),
        Part::new("build/native", binaries::build),
        Part::new("check/references", || all_errors([checks::docs::check(), checks::rustdoc::check()]))
            .needs(&[Commit("HEAD")]),
        Part::new("check/javascript", checks::javascript::check).needs(&[Tools(&[NODE, NPM])]),
        Part::new("check/dependencies", checks::dependencies).needs(&[Tools(&[CARGO_DENY])]),
        Part::new("check/workflows", checks::workflows).needs(&[Commit("HEAD"), Tools(&[ACTIONLINT])]),
        native("native/others", native::others),
        native("native/sim", native::sim).reads(SIM),
        native("native/instructions", native::instructions).needs(&[Tools(&[VALGRIND])]).reads(SIM),
    ]
}

fn builds() -> Vec<Part> {
    let build = |name, run| Part::new(name, run).queue(Queue::Builds);
    let package = |name, run| Part::new(name, run).needs(BINDGEN).queue(Queue::Packages);
    vec![
        package("build/package", package::assemble).needs(&[Tools(&[NODE, NPM])]),
        package("build/examples", package::build_examples).after(&["build/package"]),
        package("build/other-packages", || {
            history::package(PREVIOUS_PROTOCOL).and_then(|()| future::package())
        })
        .needs(&[Commit(PREVIOUS_PROTOCOL)])
        .after(&["build/package"]),
        package("build/rust-tabs", rust_tabs::build).needs(&[Tools(&[WASM_PACK])]),
        build("build/previous", || history::build_program(PREVIOUS_PROTOCOL))
            .after(&["build/native"])
            .needs(&[Commit(PREVIOUS_PROTOCOL)]),
        build("build/wasm-tests", wasm::build).needs(BINDGEN),
        build("build/crates", published::unpack),
        build("build/consumer", consumer::build).after(&["build/crates"]),
        package("build/old-releases", history::build_old_releases)
            .needs(&[Commit(BEFORE_SWAPS), Commit(BEFORE_QUEUE)])
            .after(&["build/previous"]),
        build("build/chat", consumer::build_chat).needs(&[Commit("HEAD")]),
    ]
}

fn lints() -> Vec<Part> {
    let lint = |name, run| Part::new(name, run).queue(Queue::Builds);
    let rust = |name, run| lint(name, run).reads(&["*.rs", "clippy.toml", "rustfmt.toml"]).reads(PRODUCT);
    vec![
        lint("check/python", integrations::check).needs(&[Tools(&[PYTHON])]).reads(&["integrations"]),
        rust("check/clippy", checks::clippy_native),
        rust("check/clippy-wasm", checks::clippy_wasm).needs(&[Wasm]),
        rust("check/documentation", || checks::documentation(&[])),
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
        cluster("cluster/processes", || Cluster::Processes.run()),
        cluster("cluster/integrations", || Cluster::Integrations.run())
            .needs(&[SCRIPTS, Tools(&[PROMETHEUS, SCHEMATHESIS])])
            .reads(MANUAL)
            .reads(&["tests/e2e", "web"]),
        cluster("previous/http-client", || Suite::of(PREVIOUS)?.http_client())
            .needs(&[SCRIPTS, Commit(PREVIOUS)]),
        network("network/partitions", || Network::Partitions.run())
            .needs(&[Tools(&[CURL, KUBERNETES_VALIDATE, SYSTEMD_ANALYZE])])
            .reads(MANUAL)
            .reads(&["tests/e2e/requirements.txt"]),
        network("network/paths", || Network::Paths.run()).needs(&[Tools(&[CURL, NODE, NPM])]),
        cluster("cluster/upgrade", || Cluster::Upgrade.run()).after(&["build/previous"]),
        network("network/nemesis", || Network::Nemesis.run())
            .needs(&[SCRIPTS])
            .after(&["build/previous", "build/package"])
            .reads(&["web"]),
        network("network/jobs", || Network::Jobs.run())
            .needs(&[SCRIPTS])
            .after(&["build/package"])
            .reads(&["web"])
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

fn javascript() -> Vec<Part> {
    let node = |name, run| web(name, run).after(&["build/examples"]).queue(Queue::Waiting);
    vec![
        web("npm/sizes", package::check_sizes).after(&["build/package"]),
        node("npm/types", || all_errors([package::check_types(root()), tarball::check()])),
        node("previous/types", || Suite::of(PREVIOUS)?.types()).needs(&[Commit(PREVIOUS)]),
        node("npm/node", || known_failures::run(&mut e2e::node_tests(root())?, known_failures::in_tap, &[]))
            .reads(MANUAL),
        node("previous/node", || Suite::of(PREVIOUS)?.node()).needs(&[Commit(PREVIOUS)]),
        npm("npm/workerd", || Npm::Workerd.run(Tier::Default)),
        npm("previous/workerd", || Suite::of(PREVIOUS)?.workerd()).needs(&[Commit(PREVIOUS)]),
        browsers("npm/tabs", || Npm::Tabs.run(Tier::Default)),
        browsers("npm/devices", || Npm::Devices.run(Tier::Default)).needs(NAMESPACES),
        browsers("npm/readme", || Npm::Readme.run(Tier::Default)).needs(NAMESPACES),
        browsers("npm/mixed", || Npm::Mixed.run(Tier::Default))
            .after(&["build/other-packages", "build/rust-tabs"]),
        Part::new("native/consumer", consumer::test).after(&["build/consumer"]).reads(PRODUCT).reads(&[
            "README.md",
            "docs/start/rust.md",
            "tests/compat/consumer",
        ]),
    ]
}

/// The crates as their users get them: from their packages, and from a Git URL.
fn packages() -> Result<(), String> {
    let try_out = |binary: PathBuf| dist::smoke::test(&binary, &binary.with_file_name("data"));
    all_errors([unpacked::check(), consumer::install().and_then(try_out), Npm::Readme.run(Tier::Long)])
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
    let released = |name, run| browsers(name, run).needs(NAMESPACES).after(&["build/rust-tabs"]);
    let releases = ["build/other-packages", "build/old-releases"];
    vec![
        // These have no timeouts, so they can use the time in which the others wait.
        Part::new("long/native", native::long).after(&["build/native"]).queue(Queue::Packages),
        Part::new("long/lints", checks::more_lints).needs(&[Wasm, Tools(&[PROTOC])]).queue(Queue::Builds),
        Part::new("long/semver", semver::check)
            .needs(&[Wasm, Tools(&[SEMVER_CHECKS]), Commit(PREVIOUS)])
            .queue(Queue::Builds),
        python("long/tooz", || integrations::tooz(&binaries::program())),
        python("long/patroni", || integrations::patroni(&binaries::program())).needs(&[Tools(&[POSTGRES])]),
        python("long/patroni-etcd", integrations::patroni_on_etcd).needs(&[Tools(&[POSTGRES])]),
        npm("long/workerd", || Npm::Workerd.run(Tier::Long)),
        browsers("long/tabs", || Npm::Tabs.run(Tier::Long)),
        browsers("long/devices", || Npm::Devices.run(Tier::Long))
            .needs(NAMESPACES)
            .needs(&[Tools(&[COTURN])]),
        browsers("long/mixed", || Npm::Mixed.run(Tier::Long))
            .needs(&[Commit("HEAD")])
            .after(&releases)
            .after(&["build/rust-tabs", "build/chat"]),
        npm("long/webkit", || Npm::WebKit.run(Tier::Long)).needs(&[Tools(WEBKIT)]).after(&releases),
        released("long/previous-conformance", || Suite::of(PREVIOUS)?.conformance())
            .needs(&[Commit(PREVIOUS)]),
        released("long/older-release", || Suite::of(OLDER)?.all())
            .needs(&[Commit(OLDER)])
            .reads(&["tests/e2e/cluster"]),
        e2e("long/processes", e2e::long_processes).after(&["build/old-releases"]).reads(&["tests/e2e"]),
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
