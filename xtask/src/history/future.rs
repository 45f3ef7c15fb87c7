//! The npm package of an imagined future release, for tests of outdated tabs. It shares no protocol version with this
//! release, and has a newer store.
//!
//! It is a copy of today's package that shifts the versions in each Hello, so nothing has to be compiled.

use std::path::PathBuf;

use crate::files::{empty_directory, read, write};
use crate::package;

/// Each edit has a file of the package, a text in it, and the replacement.
const EDITS: [(&str, &str, &str); 4] = [
    ("storage/indexed_db.js", "const VERSION = ", "const VERSION = 1 + "),
    ("browser/channel.js", "const MARK", "import { incoming, outgoing } from \"./future.js\";\nconst MARK"),
    ("browser/channel.js", "postMessage(message)", "postMessage(outgoing(message))"),
    ("browser/channel.js", "handle(data)", "handle(incoming(data))"),
];

/// Where the package is once it has been built.
pub fn package_folder() -> PathBuf {
    super::folder().join("future")
}

/// Derives the package from `web/pkg`.
pub(crate) fn package() -> Result<(), String> {
    let copy = package_folder();
    empty_directory(&copy)?;
    package::copy_all(&package::folder().join("pkg"), &copy)?;
    write(&copy.join("browser/future.js"), include_str!("future.js"))?;
    EDITS.into_iter().try_for_each(|(file, old, new)| {
        let text = read(&copy.join(file))?;
        if text.matches(old).count() != 1 {
            return Err(format!("{file} must have `{old}` once: update {}", file!()));
        }
        write(&copy.join(file), text.replace(old, new))
    })
}
