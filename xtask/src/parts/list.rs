//! All parts, in the order in which each queue runs them.

use std::path::PathBuf;

use super::nextest::{self, Tier};
use super::part::{Part, Queue};
use super::{e2e, long_tier, native, node, previous_manual, wasm};
use crate::history::{self, PREVIOUS, future};
use crate::package::{Finish, sizes, tarball};
use crate::published::{self, unpacked};
use crate::releases::dist;
use crate::run::all_errors;
use crate::tools::needs::Need::{self, Commit, Root, Tools, Wasm};
use crate::tools::{
    ACTIONLINT, BROWSERS, CARGO_DENY, CHROMIUM, COTURN, CURL, CXX, IP, KUBERNETES_VALIDATE, MDBOOK, MUSL_GCC,
    NEXTEST, NFT, NGINX, NODE, NPM, OPENSSL, POSTGRES, PROMETHEUS, PROTOC, PYTHON, READELF, SCHEMATHESIS,
    SYSTEMD_ANALYZE, VALGRIND, WASM_BINDGEN, WASM_PACK, WASM_TEST_RUNNER, WEBKIT,
};
use crate::{checks, consumer, fuzz, integrations, package, reference, rust_tabs, site, structure};

type Run = fn() -> Result<(), String>;

const NAMESPACES: &[Need] = &[Root, Tools(&[IP, NFT])];
const BINDGEN: &[Need] = &[Wasm, Tools(&[WASM_BINDGEN, WASM_TEST_RUNNER])];
const WASM_IN_BROWSERS: &[Need] = &[Tools(BROWSERS), Tools(&[WASM_PACK])];
const SCRIPTS: Need = Tools(&[NODE, NPM, CURL, NGINX, OPENSSL, PYTHON]);

/// The deterministic parts come first. Then come those that mostly wait, which leaves time for the builds.
pub(super) fn all() -> Vec<Part> {
    let groups =
        [deterministic(), builds(), background(), end_to_end(), long_background(), long(), long_builds()];
    groups.into_iter().flatten().collect()
}

fn deterministic() -> Vec<Part> {
    vec![
        Part::new("check/structure", structure::check_all),
        Part::new("check/formatting", checks::formatting),
        Part::new("check/versions", checks::versions::check),
        Part::new("check/safety-argument", checks::safety::check),
        Part::new("native/cargo-test", native::cargo_test),
        Part::new("build/native", nextest::build).needs(&[Tools(&[NEXTEST])]),
        Part::new("check/references", || all_errors([checks::docs::check(), checks::rustdoc::check()]))
            .needs(&[Commit("HEAD")]),
        Part::new("check/javascript", checks::javascript::check).needs(&[Tools(&[NODE, NPM])]),
        Part::new("build/python", integrations::install).needs(&[Tools(&[PYTHON])]),
        Part::new("check/python", integrations::check).after(&["build/python"]),
        Part::new("check/dependencies", checks::dependencies).needs(&[Tools(&[CARGO_DENY])]),
        Part::new("check/workflows", checks::workflows).needs(&[Commit("HEAD"), Tools(&[ACTIONLINT])]),
        native("native/reference", || reference::check(&nextest::program())).needs(&[Tools(&[CURL])]),
        native("native/others", native::others),
    ]
}

/// `wasm-opt` takes minutes, so only a run with the long tier tests the package exactly as it is shipped.
fn build_package() -> Result<(), String> {
    let finish = if long_tier::is_in_run() { Finish::Shrunk } else { Finish::Plain };
    package::assemble(finish).and_then(|()| future::package())
}

fn builds() -> Vec<Part> {
    let build = |name, run| Part::new(name, run).queue(Queue::Builds);
    let package = |name, run| Part::new(name, run).needs(&[Wasm]).queue(Queue::Packages);
    vec![
        package("build/package", build_package).needs(&[Tools(&[NODE, NPM])]),
        package("build/examples", package::build_examples).after(&["build/package"]),
        build("build/previous", history::build_programs).after(&["build/native"]).needs(&[Commit(PREVIOUS)]),
        build("build/bindings", wasm::build_bindings).needs(BINDGEN),
        build("build/rust-tabs", rust_tabs::build).needs(&[Wasm]),
    ]
}

/// These can run in the CPU time that other tests leave idle. The simulation uses virtual time.
fn background() -> Vec<Part> {
    let part = |name, run| Part::new(name, run).queue(Queue::Builds);
    vec![
        part("check/clippy", checks::clippy_native),
        part("check/clippy-wasm", checks::clippy_wasm).needs(&[Wasm]),
        part("native/sim", || native::simulation(Tier::Ci)).after(&["build/native"]),
    ]
}

fn native(name: &'static str, run: Run) -> Part {
    Part::new(name, run).after(&["build/native"])
}

fn processes(name: &'static str, run: Run) -> Part {
    native(name, run).needs(&[SCRIPTS]).after(&["build/previous"])
}

fn python(name: &'static str, run: Run) -> Part {
    native(name, run).needs(NAMESPACES).needs(&[SCRIPTS]).after(&["build/python"]).queue(Queue::Waiting)
}

fn npm(name: &'static str, run: Run) -> Part {
    native(name, run).needs(&[SCRIPTS, Tools(&[IP])]).after(&["build/examples"])
}

fn browsers(name: &'static str, run: Run) -> Part {
    npm(name, run).needs(&[Tools(BROWSERS)])
}

fn end_to_end() -> Vec<Part> {
    vec![
        processes("e2e/cluster", || e2e::cluster(Tier::Ci)),
        native("e2e/network", || e2e::network(Tier::Ci))
            .needs(NAMESPACES)
            .needs(&[SCRIPTS])
            .after(&["build/package"]),
        python("e2e/python", || integrations::sample(&nextest::program())).needs(&[Commit(PREVIOUS)]),
        Part::new("wasm/bindings", || wasm::bindings(wasm::CHROME))
            .needs(WASM_IN_BROWSERS)
            .after(&["build/bindings"]),
        Part::new("npm/types", package::check_types).after(&["build/examples"]).queue(Queue::Waiting),
        npm("npm/node", || node::test(Tier::Ci)).queue(Queue::Waiting),
        browsers("e2e/tabs", || e2e::tabs(Tier::Ci)).after(&["build/rust-tabs"]),
        browsers("e2e/devices", || e2e::devices(Tier::Ci)).needs(NAMESPACES),
    ]
}

fn long_background() -> Vec<Part> {
    let build = |name, run| Part::new(name, run).queue(Queue::Builds);
    let search = |name, run| native(name, run).queue(Queue::Packages);
    vec![
        build("build/wasm-tests", wasm::build_others).needs(BINDGEN),
        build("build/previous-package", history::build_packages).needs(&[Wasm, Commit(PREVIOUS)]),
        build("build/crates", published::unpack),
        build("build/chat", consumer::build_chat).needs(&[Commit("HEAD")]),
        search("long/instructions", native::instructions).needs(&[Tools(&[VALGRIND])]),
        search("long/native", native::more_others),
        search("long/sim", || native::simulation(Tier::Ignored)),
    ]
}

fn long() -> Vec<Part> {
    let other_builds = ["build/previous-package", "build/rust-tabs"];
    vec![
        Part::new("long/sizes", sizes::check).after(&["build/package"]),
        python("long/tooz", || integrations::tooz(&nextest::program())),
        python("long/patroni", || integrations::patroni(&nextest::program())).needs(&[Tools(&[POSTGRES])]),
        python("compare/patroni-etcd", integrations::patroni_on_etcd).needs(&[Tools(&[POSTGRES])]),
        processes("long/cluster", || e2e::cluster(Tier::Rest)).needs(&[Tools(&[PROMETHEUS, SCHEMATHESIS])]),
        processes("long/network", || e2e::network(Tier::Rest))
            .needs(NAMESPACES)
            .needs(&[Tools(&[KUBERNETES_VALIDATE, SYSTEMD_ANALYZE])])
            .after(&["build/package"]),
        npm("long/node", || all_errors([node::test(Tier::Rest), node::next(), tarball::check()])),
        native("long/wasm", || {
            all_errors([wasm::bindings(wasm::FIREFOX), wasm::under_node(), wasm::transports()])
        })
        .needs(WASM_IN_BROWSERS)
        .needs(&[Tools(&[NODE])])
        .after(&["build/bindings", "build/wasm-tests"]),
        browsers("long/chromium", node::chromium),
        browsers("long/random-tabs", || node::random_tabs(long_tier::seed()?)),
        browsers("long/devices", || e2e::devices(Tier::Rest)).needs(NAMESPACES).needs(&[Tools(&[COTURN])]),
        browsers("long/tabs", || e2e::tabs(Tier::Rest)).after(&other_builds).after(&["build/chat"]),
        browsers("long/previous-manual", previous_manual::run)
            .needs(NAMESPACES)
            .needs(BINDGEN)
            .needs(&[Commit(PREVIOUS), Tools(&[POSTGRES])])
            .after(&["build/python"]),
        npm("long/webkit", e2e::webkit).needs(&[Tools(WEBKIT)]).after(&other_builds),
    ]
}

/// The crates as their users get them: from their packages, and from a Git URL.
fn packages() -> Result<(), String> {
    let try_out = |binary: PathBuf| dist::smoke::test(&binary, &binary.with_file_name("data"));
    all_errors([unpacked::check(), consumer::install().and_then(try_out), e2e::rust_readme()])
}

/// The parts of the long tier that mostly compile.
fn long_builds() -> Vec<Part> {
    let part = |name, run| Part::new(name, run).queue(Queue::Builds);
    vec![
        part("long/rustdoc", checks::documentation).needs(&[Wasm]),
        part("long/lints", checks::more_lints).needs(&[Wasm, Tools(&[PROTOC])]),
        part("long/wasi", checks::wasi),
        part("long/features", native::other_features),
        part("long/rust-tabs", rust_tabs::build_as_in_tutorial).needs(BINDGEN).needs(&[Tools(&[WASM_PACK])]),
        Part::new("long/consumer", || consumer::resolve().and_then(|()| consumer::test()))
            .after(&["build/crates"]),
        Part::new("long/site", site::test).needs(&[Commit("HEAD"), Tools(&[CHROMIUM, MDBOOK, NODE, NPM])]),
        Part::new("long/benchmarks", native::benchmarks),
        Part::new("long/fuzz", || fuzz::test(long_tier::seed()?)).needs(&[Tools(&[CXX])]),
        native("long/packages", packages)
            .needs(NAMESPACES)
            .needs(&[Wasm, Commit("HEAD")])
            .after(&["build/crates"]),
        Part::new("long/dist", || dist::build(&[]))
            .needs(&[Tools(&[MUSL_GCC, READELF])])
            .after(&["build/package"]),
    ]
}
