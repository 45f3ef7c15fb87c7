//! Remembers the inputs with which each part last passed, for `--changed`.

use std::fs;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use super::part::Part;
use crate::files::write;
use crate::run::{git, output, root, target};
use crate::tools::needs::Need;

/// The files that decide how any part is built and run.
const COMMON: [&str; 7] =
    [".cargo", ".ci", ".config", "*Cargo.lock", "*Cargo.toml", "rust-toolchain.toml", "xtask"];

/// A digest of a part's files and of the variables that configure tests. There is none outside a Git clone.
pub(super) fn digest(part: &Part) -> Option<String> {
    let pathspecs = if part.inputs.is_empty() { Vec::new() } else { [&COMMON[..], &part.inputs].concat() };
    let mut hash = hash_files(root(), &pathspecs)?;
    // Such a part may test the last commit instead of the working tree.
    if part.needs.contains(&Need::Commit("HEAD")) {
        hash.update(output(git().args(["diff", "HEAD", "--"]).args(&pathspecs))?);
    }
    let variables = std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("PAXOSKV_"));
    hash.update(format!("{:?}", variables.collect::<std::collections::BTreeMap<_, _>>()));
    Some(data_encoding::HEXLOWER.encode(&hash.finalize()))
}

/// Hashes the names and contents of files, including new ones that Git does not ignore.
fn hash_files(clone: &Path, pathspecs: &[&str]) -> Option<Sha256> {
    let list = ["ls-files", "-z", "--cached", "--others", "--exclude-standard", "--"];
    let listed = output(git().arg("-C").arg(clone).args(list).args(pathspecs))?;
    let mut files: Vec<&str> = listed.split('\0').filter(|file| clone.join(file).is_file()).collect();
    files.sort_unstable();
    // Git hashes much faster than this unoptimised binary.
    let contents =
        output(git().arg("-C").arg(clone).args(["hash-object", "--no-filters", "--"]).args(&files))?;
    Some(Sha256::new().chain_update(files.join("\0")).chain_update(contents))
}

fn file(part: &Part) -> PathBuf {
    target().join("passed").join(part.name)
}

/// Whether the part's last run has passed, with today's inputs.
pub(super) fn has_passed(part: &Part) -> bool {
    fs::read_to_string(file(part)).is_ok_and(|passed| Some(passed) == digest(part))
}

/// Records a run. `passed_with` is the digest from before its builds, which is void if files were edited since.
pub(super) fn record(part: &Part, passed_with: Option<&str>) {
    fs::remove_file(file(part)).ok();
    if let Some(before) = passed_with.filter(|_| passed_with == digest(part).as_deref()) {
        write(&file(part), before).unwrap_or_else(|error| println!("cannot record the pass: {error}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_inputs_change_the_digest() {
        let clone = tempfile::tempdir().unwrap();
        output(git().arg("init").arg(clone.path())).unwrap();
        let after_writing = |file, text| {
            write(&clone.path().join(file), text).unwrap();
            hash_files(clone.path(), &["core"]).unwrap().finalize()
        };
        let first = after_writing("core/a", "1");
        assert_eq!(after_writing("docs/a", "1"), first);
        assert_ne!(after_writing("core/a", "2"), first);
        assert_eq!(after_writing("core/a", "1"), first);
        assert_ne!(after_writing("core/new", ""), first);
    }

    /// A path that has moved would hide every later change of its files.
    #[test]
    fn every_input_exists() {
        for input in crate::parts::list::all().into_iter().flat_map(|part| part.inputs) {
            assert!(input.contains('*') || root().join(input).exists(), "{input}");
        }
    }
}
