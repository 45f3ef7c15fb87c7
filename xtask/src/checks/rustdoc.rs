//! Checks that the rustdoc of published crates names no file of the repository, which readers on docs.rs lack.

use crate::files::read;
use crate::published;
use crate::run::{git, output, root};

/// The directories whose files comments cite.
const DIRECTORIES: [&str; 9] =
    ["core/", "docs/", "examples/", "js/", "node/", "src/", "tests/", "web/", "xtask/"];

pub(crate) fn check() -> Result<(), String> {
    let pathspecs = published::all()?
        .into_iter()
        .flat_map(|package| ["src/*.rs", "examples/*.rs"].map(|pattern| package.directory.join(pattern)));
    let files = output(git().args(["ls-files", "--"]).args(pathspecs)).ok_or("`git ls-files` failed")?;
    let mut found = Vec::new();
    // The web crate's examples are applications of their own.
    for file in files.lines().filter(|file| !file.starts_with("web/examples/") && root().join(file).is_file())
    {
        for (number, line) in (1..).zip(read(&root().join(file))?.lines()) {
            found.extend(cited_file(line).map(|cited| format!("{file}:{number}: {cited}")));
        }
    }
    if found.is_empty() {
        return Ok(());
    }
    Err(format!(
        "rustdoc names files that docs.rs lacks; state the fact, link to an item, or use a `//` comment:\n{}",
        found.join("\n")
    ))
}

fn cited_file(line: &str) -> Option<&str> {
    let comment = ["///", "//!"].iter().find_map(|start| line.trim_start().strip_prefix(start))?;
    // A string in an example keeps its quotes, and so is not taken for a path.
    let words = comment.split(|c: char| c.is_whitespace() || "`()[],;#".contains(c));
    words.map(|word| word.trim_end_matches(['.', ':'])).find(|word| {
        let is_file = word.ends_with(".md") || word.ends_with(".rs") && *word != "docs.rs";
        !word.contains("://") && (is_file || DIRECTORIES.iter().any(|directory| word.starts_with(directory)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_files_in_rustdoc() {
        assert_eq!(cited_file("//! Leases (`docs/glossary.md#lease`)."), Some("docs/glossary.md"));
        assert_eq!(cited_file("    /// See roster.rs."), Some("roster.rs"));
        assert_eq!(cited_file("/// The page of `web/www`"), Some("web/www"));
    }

    #[test]
    fn accepts_plain_comments_urls_and_keys() {
        let lines = [
            "// See `docs/glossary.md`.",
            "/// On docs.rs, or at https://example.org/a.md.",
            "/// cluster.get(\"web/1\"); // as in `paxoskv/node`",
        ];
        assert_eq!(lines.map(cited_file), [None; 3]);
    }
}
