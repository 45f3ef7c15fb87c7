//! Finds and unpacks the fixtures.

use std::path::{Path, PathBuf};
use std::process::Command;

use paxoskv_harness::processes::Cluster;
use serde_json::Value as Json;

/// The name of the cluster in every fixture.
pub(super) const NAME: &str = "bar";

/// A lock outlasts a stall of the machine.
pub(crate) const GRACE: [&str; 2] = ["--session-grace", "30s"];

pub(super) fn fixture(commit: &str, file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../compat/fixtures").join(commit).join(file)
}

pub(super) fn read_json(file: &Path) -> Json {
    serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
}

/// A stopped cluster with a copy of an archive's data directories, and the archive's `expected.json`.
pub(crate) fn unpack(commit: &str, archive: &str) -> (Cluster, Json) {
    unpack_with(&GRACE, commit, archive)
}

/// Like [`unpack`], with other options for the nodes.
pub(super) fn unpack_with(options: &[&str], commit: &str, archive: &str) -> (Cluster, Json) {
    let (cluster, expected) = extract(options, commit, archive);
    for seat in 1..=3 {
        let unpacked = cluster.folder().join(seat.to_string());
        if unpacked.exists() {
            std::fs::rename(unpacked, cluster.data(seat)).unwrap();
        }
    }
    (cluster, expected)
}

/// Like [`unpack_with`], but the directories keep their names.
pub(super) fn extract(options: &[&str], commit: &str, archive: &str) -> (Cluster, Json) {
    let cluster = Cluster::new(options).named(NAME);
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(fixture(commit, archive)).args(["--strip-components=1", "-C"]).arg(cluster.folder());
    assert!(tar.status().unwrap().success());
    let expected = read_json(&cluster.folder().join("expected.json"));
    (cluster, expected)
}
