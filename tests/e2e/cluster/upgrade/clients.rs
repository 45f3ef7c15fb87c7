//! The previous release's `paxoskv/http`, with its own scenarios, against today's nodes.

use paxoskv_harness::processes::Cluster;
use tempfile::TempDir;
use xtask::history;

use crate::integrations::http_client::play_from;

#[test]
fn the_previous_http_client_works() {
    let directory = TempDir::new().unwrap();
    let tree = directory.path().join("previous");
    history::extract(history::PREVIOUS, &tree).unwrap();
    for scenario in ["keys", "lostGrants"] {
        play_from(&tree, scenario, &Cluster::up(&[]));
    }
}
