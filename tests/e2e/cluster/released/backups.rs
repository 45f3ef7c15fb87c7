//! `inspect` and `restore` with the backups and stores of releases.

use std::path::Path;

use paxoskv_harness::processes::{Cluster, run};
use serde_json::{Value as Json, json};

use super::content::{assert_values, fill_vacant, keys, tokens};
use super::unpack;

/// `inspect` lists exactly the expected values.
pub(super) fn assert_inspected(path: &Path, expected: &Json) {
    let row = |key: &Json| {
        // `expected.json` has each key as it was typed on the command line.
        let name = key["key"].as_str().map_or_else(|| key["key"].to_string(), str::to_owned);
        json!([key["bucket"].as_str().unwrap_or_default(), name, key["value"], key["generation"]]).to_string()
    };
    let listed = run(&["inspect", path.to_str().unwrap(), "--list", "--json"]).done();
    let mut found: Vec<_> = listed.out.iter().map(|line| row(&serde_json::from_str(line).unwrap())).collect();
    let mut wanted: Vec<_> = keys(expected, false).map(row).collect();
    found.sort();
    wanted.sort();
    assert_eq!(found, wanted);
}

/// A restore from `source` keeps every value, and reuses no token.
pub(super) fn assert_restores(cluster: &mut Cluster, source: &[&str], expected: &Json) {
    let data = cluster.folder().join("restored").display().to_string();
    run(&[&["restore", "--data", &data], source].concat()).done();
    cluster.start_by(&cluster.arguments(1).with("--data", &data)).seats(true, 1);
    assert_values(cluster, 1, expected);
    for (before, after) in fill_vacant(cluster, expected).into_iter().chain([tokens(cluster, expected)]) {
        assert!(after > before, "{after} after {before}");
    }
    // Whichever release wrote the source, the new cluster has swaps.
    cluster.run(1, &["set", "after the restore", "1"]).done();
}

#[test]
fn inspects_and_restores_released_backups() {
    for (commit, archive) in [
        ("32a7b04", "cluster.tar.gz"),
        ("32a7b04", "compacted.tar.gz"),
        ("ebff1d1", "cluster.tar.gz"),
        ("25931697", "cluster.tar.gz"),
        ("25931697", "expired.tar.gz"),
        ("50c40b7e", "cluster.tar.gz"),
        ("9b4f515e", "cluster.tar.gz"),
        ("f597ab10", "cluster.tar.gz"),
    ] {
        let (mut cluster, expected) = unpack(commit, archive);
        let backup = cluster.folder().join("backup");
        assert_inspected(&backup, &expected);
        assert_restores(&mut cluster, &[backup.to_str().unwrap()], &expected);
    }
}

#[test]
fn inspects_and_restores_redb_stores_without_changing_them() {
    let (mut cluster, expected) = unpack("c282ff8", "cluster.tar.gz");
    let stores = [1, 2, 3].map(|seat| cluster.data(seat).display().to_string());
    let bytes = || std::fs::read(Path::new(&stores[0]).join("store.redb")).unwrap();
    let before = bytes();
    assert_inspected(&cluster.data(1), &expected);
    assert_restores(&mut cluster, &["--from-stores", &stores[0], &stores[1], &stores[2]], &expected);
    assert!(bytes() == before);
}
