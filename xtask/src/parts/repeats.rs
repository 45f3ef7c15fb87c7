//! Finds the released tests that would only repeat today's.
//!
//! A script's inputs are the files that its strings name, and theirs in turn. That covers imports, workers and data. A
//! string that only looks like a path can make a test run, but never skips one.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

const SCRIPTS: [&str; 6] = ["js", "mjs", "cjs", "ts", "tsx", "json"];

/// Whether a file or directory of a release's tree, and all its inputs, are the same in today's tree. Links that leave
/// the release's tree lead to today's product, and are not followed.
pub(super) fn is_unchanged(path: &Path, released: &Path, today: &Path) -> bool {
    let (Ok(path), Ok(released)) = (path.canonicalize(), released.canonicalize()) else { return false };
    let (mut seen, mut unread) = (BTreeSet::new(), vec![path]);
    while let Some(path) = unread.pop() {
        let Ok(path) = path.canonicalize() else { continue };
        let Ok(relative) = path.strip_prefix(&released) else { continue };
        if !seen.insert(relative.to_owned()) {
            continue;
        }
        if let Ok(entries) = path.read_dir() {
            unread.extend(entries.flatten().map(|entry| entry.path()));
            continue;
        }
        match (fs::read(&path), fs::read(today.join(relative))) {
            (Ok(old), Ok(new)) if old == new => unread.extend(inputs(&path, &String::from_utf8_lossy(&old))),
            _ => return false,
        }
    }
    true
}

/// The paths that a script's strings would name. A template stands for the directory before its first placeholder.
fn inputs(script: &Path, text: &str) -> Vec<PathBuf> {
    if !script.extension().is_some_and(|extension| SCRIPTS.iter().any(|script| extension == *script)) {
        return Vec::new();
    }
    let path = |string: &str| {
        let is_script = SCRIPTS.iter().any(|extension| string.ends_with(&format!(".{extension}")));
        let path = match string.split_once("${").map(|(start, _)| start.rsplit_once('/')) {
            None => string,
            Some(Some((directory, _))) => directory,
            Some(None) => is_script.then_some(".")?,
        };
        (!path.is_empty() && !path.starts_with('/'))
            .then(|| script.parent().map(|parent| parent.join(path)))?
    };
    // Tests also use strings such as ".." as keys.
    let may_be_path =
        |(before, string): &(&str, &str)| before.ends_with("URL(") || string.contains(char::is_alphanumeric);
    let pieces = text.split(['"', '\'', '`']);
    pieces.clone().zip(pieces.skip(1)).filter(may_be_path).filter_map(|(_, string)| path(string)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::write;

    const FILES: [(&str, &str); 5] = [
        ("tests/a.test.mjs", "import './help.mjs'; read(`../data/${name}.txt`); put('..');"),
        ("tests/help.mjs", "new Worker(new URL(\"worker.js\", import.meta.url));"),
        ("tests/worker.js", ""),
        ("data/one.txt", ""),
        ("tests/b.test.mjs", ""),
    ];

    fn is_repeat_after(edit: impl FnOnce(&Path)) -> bool {
        let [released, today] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        for (file, text) in FILES {
            [&released, &today].iter().for_each(|tree| write(&tree.path().join(file), text).unwrap());
        }
        edit(today.path());
        is_unchanged(&released.path().join(FILES[0].0), released.path(), today.path())
    }

    #[test]
    fn a_changed_or_deleted_input_brings_the_test_back() {
        for (file, _) in &FILES[..4] {
            assert!(!is_repeat_after(|today| write(&today.join(file), "edited").unwrap()), "{file}");
            assert!(!is_repeat_after(|today| fs::remove_file(today.join(file)).unwrap()), "{file}");
        }
    }

    #[test]
    fn other_changes_do_not() {
        assert!(is_repeat_after(|today| write(&today.join("tests/b.test.mjs"), "edited").unwrap()));
        assert!(is_repeat_after(|today| write(&today.join("data/two.txt"), "new").unwrap()));
    }
}
