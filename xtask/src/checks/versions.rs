//! The oldest versions of other packages that the manifests permit are those that are tested.
//!
//! A program that depends on a crate of this workspace may have older versions of its dependencies than `Cargo.lock` names. Only
//! the ones named there are tested. So each manifest asks for these at least.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use crate::run::{cargo_command, output};

/// Checks that no manifest permits a version older than the one in `Cargo.lock`.
///
/// # Errors
///
/// Which manifests do.
pub fn check() -> Result<(), String> {
    let metadata =
        output(cargo_command().args(["metadata", "--locked", "--all-features", "--format-version", "1"]));
    let metadata = metadata.ok_or("`cargo metadata --locked` did not succeed")?;
    let metadata = serde_json::from_str(&metadata).map_err(|error| format!("cargo metadata: {error}"))?;
    let faults = faults(&metadata);
    if faults.is_empty() {
        return Ok(());
    }
    let faults = faults.into_iter().collect::<Vec<_>>().join("\n");
    Err(format!("manifests permit versions that are not tested; raise them in Cargo.toml:\n{faults}"))
}

/// The dependencies of the workspace's members that may be older than the locked ones.
fn faults(metadata: &Json) -> BTreeSet<String> {
    let packages: BTreeMap<&str, &Json> =
        list(&metadata["packages"]).filter_map(|package| Some((package["id"].as_str()?, package))).collect();
    let members: BTreeSet<&str> = list(&metadata["workspace_members"]).filter_map(Json::as_str).collect();
    let mut faults = BTreeSet::new();
    for node in list(&metadata["resolve"]["nodes"]) {
        let Some(member) = node["id"].as_str().filter(|id| members.contains(id)) else { continue };
        let Some(package) = packages.get(member) else { continue };
        for locked in list(&node["dependencies"]).filter_map(|id| packages.get(id.as_str()?)) {
            let (name, version) = (&locked["name"], locked["version"].as_str().unwrap_or_default());
            // A version goes up to the plus.
            let version = version.split('+').next().unwrap_or_default();
            let is_it = |wanted: &&Json| wanted["name"] == *name && !wanted["source"].is_null();
            let wanted =
                list(&package["dependencies"]).filter(is_it).filter_map(|wanted| wanted["req"].as_str());
            for wanted in wanted.filter(|wanted| wanted.trim_start_matches(['^', '=']) != version) {
                faults
                    .insert(format!("{}: {wanted}, tested is {version}", name.as_str().unwrap_or_default()));
            }
        }
    }
    faults
}

fn list(json: &Json) -> impl Iterator<Item = &Json> {
    json.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_manifest_that_permits_an_older_version_than_the_locked_one_is_a_fault() {
        let with = |wanted: &str| {
            let dependency = json!({ "name": "b", "req": wanted, "source": "registry" });
            json!({
                "workspace_members": ["a"],
                "packages": [
                    { "id": "a", "name": "a", "version": "0.1.0", "dependencies": [dependency] },
                    { "id": "b", "name": "b", "version": "1.2.3+x", "dependencies": [{ "name": "c", "req": "^1" }] },
                ],
                "resolve": { "nodes": [{ "id": "a", "dependencies": ["b"] }, { "id": "b", "dependencies": [] }] },
            })
        };
        assert!(faults(&with("^1.2.3")).is_empty());
        assert!(faults(&with("=1.2.3")).is_empty());
        assert_eq!(faults(&with("^1.2")), ["b: ^1.2, tested is 1.2.3".to_owned()].into());
    }
}
