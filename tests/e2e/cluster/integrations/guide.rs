//! Runs the examples on each page of the manual. `cargo xtask check` verifies the links.

use std::path::Path;

use paxoskv_harness::guide::{Reader, folder};

/// Languages of the code blocks that a [`Reader`] runs, or matches with tested code.
const TESTED: [&str; 3] = ["console", "js", "jsx"];

/// Pages that need the npm package, and are run by the browser tests.
const WITH_PACKAGE: &[&str] = &["start/devices", "start/libp2p", "start/workers"];

/// Pages with programs for Node or Rust, which `tests/e2e/network/deployment/manual` runs.
const WITH_PROGRAMS: &[&str] = &[
    "operations/deploy",
    "recipes/configuration",
    "recipes/counter",
    "recipes/discovery",
    "recipes/job-once",
    "recipes/leader",
    "recipes/lock",
    "start/node",
    "start/rust",
];

/// Defines a test for each page, and `PAGES`, the list of their paths from `docs`.
macro_rules! pages {
    ($($test:ident: $page:literal),* $(,)?) => {
        const PAGES: &[&str] = &[$($page),*];

        $(#[test]
        fn $test() {
            Reader::open($page).finish().unwrap_or_else(|error| panic!("{error}"));
        })*
    };
}

pages! {
    readme: "../README",
    package_readme: "../web/js/README",
    index: "README",
    start_browser: "start/browser",
    start_cli: "start/cli",
    recipes_barrier: "recipes/barrier",
    recipes_names: "recipes/names",
    recipes_shared_locks: "recipes/shared-locks",
    recipes_tabs: "recipes/tabs",
    operations_fixed_seats: "operations/fixed-seats",
    operations_monitoring: "operations/monitoring",
    operations_network: "operations/network",
    operations_recovery: "operations/recovery",
    operations_upgrades: "operations/upgrades",
    reference_cli: "reference/cli",
    reference_http: "reference/http",
    reference_http_client: "reference/http-client",
    reference_javascript: "reference/javascript",
    reference_react: "reference/react",
    reference_stores_and_transports: "reference/stores-and-transports",
    reference_surfaces: "reference/surfaces",
    reference_webrtc: "reference/webrtc",
    reference_workerd: "reference/workerd",
}

/// The pages below `directory` that have examples but no test.
fn untested_pages(directory: &Path) -> Vec<String> {
    let mut untested = Vec::new();
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            untested.extend(untested_pages(&path));
        } else if path.extension().is_some_and(|extension| extension == "md") {
            let text = std::fs::read_to_string(&path).unwrap();
            let mut languages = text.lines().filter_map(|line| line.strip_prefix("```"));
            let has_examples = languages.any(|language| TESTED.contains(&language));
            let page = path.strip_prefix(folder()).unwrap().with_extension("");
            let mut tested = PAGES.iter().chain(WITH_PACKAGE).chain(WITH_PROGRAMS);
            if has_examples && !tested.any(|listed| Path::new(listed) == page) {
                untested.push(page.display().to_string());
            }
        }
    }
    untested
}

#[test]
fn every_page_with_examples_is_run() {
    let untested = untested_pages(&folder());
    assert!(untested.is_empty(), "add these pages to `pages!`: {untested:?}");
}
