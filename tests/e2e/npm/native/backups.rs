//! Backups and stores that pass between `paxoskv/node` and the binary.

use std::process::Command;

use paxoskv_harness::processes::program;
use xtask::run::root;

use crate::support::bounded::bounded;

#[test]
fn node_and_the_binary_read_each_others_data() {
    let script = root().join("web/tests/backups/with_binary.mjs");
    let output =
        bounded(Command::new("node").arg(script)).env("PAXOSKV_TEST_PROGRAM", program()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}
