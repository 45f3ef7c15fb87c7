//! The npm package of an imagined later release, for tests of outdated tabs. It shares no protocol version with this
//! release, and has a newer store.

use std::fs;
use std::path::{Path, PathBuf};

use crate::before;
use crate::run::{git, output, root};

/// How far both ends of the range of protocol versions move. It must exceed the width of the range.
const VERSIONS_AHEAD: u32 = 10;

/// The constants that are raised: file, name with type, and increase.
const RAISED: [(&str, &str, u32); 3] = [
    ("core/src/wire/mod.rs", "PROTOCOL: u32", VERSIONS_AHEAD),
    ("core/src/wire/mod.rs", "OLDEST_PROTOCOL: u32", VERSIONS_AHEAD),
    ("web/js/storage/indexed_db.js", "VERSION", 1),
];

/// Where the package is once it has been built. It has only the entry for tabs.
pub fn package_folder() -> PathBuf {
    folder().join("pkg")
}

fn folder() -> PathBuf {
    before::folder().join("later")
}

/// Builds the package from a modified copy of the working tree.
///
/// # Errors
///
/// A constant is missing, or the copy does not compile.
pub fn package() -> Result<(), String> {
    let source = folder().join("source");
    let list = ["ls-files", "--cached", "--others", "--exclude-standard"];
    let files = output(git().args(list)).ok_or("`git ls-files` failed")?;
    let files: Vec<&str> = files.lines().filter(|file| root().join(file).is_file()).collect();
    // A leftover of a renamed module would break the build.
    let listed = folder().join("files");
    if !fs::read_to_string(&listed).is_ok_and(|old| old.lines().all(|file| files.contains(&file))) {
        fs::remove_dir_all(&source).ok();
    }
    for file in &files {
        copy(file, &source)?;
    }
    fs::write(&listed, files.join("\n")).map_err(|error| format!("{}: {error}", listed.display()))?;
    before::package_from(&source, &package_folder(), "")
}

/// A file of the project, as the later release has it.
fn modified(file: &str) -> Result<Vec<u8>, String> {
    let mut bytes = fs::read(root().join(file)).map_err(|error| format!("{file}: {error}"))?;
    if file == "Cargo.toml" {
        bytes = before::tag_version(&String::from_utf8_lossy(&bytes), "later")?.into_bytes();
    }
    for (_, constant, increase) in RAISED.iter().filter(|(raised, ..)| *raised == file) {
        let (text, start) = (String::from_utf8_lossy(&bytes), format!("const {constant} = "));
        if !text.contains(&start) {
            return Err(format!("{file} has no `{start}`: update xtask/src/later.rs"));
        }
        bytes = text.replace(&start, &format!("{start}{increase} + ")).into_bytes();
    }
    Ok(bytes)
}

/// Leaves an identical copy alone, or Cargo would compile it again.
fn copy(file: &str, folder: &Path) -> Result<(), String> {
    let (bytes, to) = (modified(file)?, folder.join(file));
    if fs::read(&to).is_ok_and(|there| there == bytes) {
        return Ok(());
    }
    fs::create_dir_all(to.parent().unwrap_or(folder))
        .and_then(|()| fs::write(&to, bytes))
        .map_err(|error| format!("{}: {error}", to.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The value of a constant that is a sum of numbers.
    fn value(source: &[u8], constant: &str) -> u32 {
        let text = String::from_utf8_lossy(source);
        let (_, rest) = text.split_once(&format!("const {constant} = ")).unwrap();
        rest.split(';').next().unwrap().split(" + ").map(|term| term.parse::<u32>().unwrap()).sum()
    }

    #[test]
    fn the_later_release_shares_no_version_with_this_one() {
        let [(wire, newest, _), (_, oldest, _), (store, version, _)] = RAISED;
        let today = |file| fs::read(root().join(file)).unwrap();
        let later = |file| modified(file).unwrap();
        assert!(value(&later(wire), oldest) > value(&today(wire), newest));
        assert!(value(&later(wire), newest) >= value(&later(wire), oldest));
        assert!(value(&later(store), version) > value(&today(store), version));
    }
}
