//! Checks that the headings of `docs/troubleshooting.md` quote messages that the product has.

use std::path::Path;

use paxoskv_harness::guide::folder;

/// The directories with the product's messages, from the root. The last one writes the stubs of entries.
const SOURCES: [&str; 5] = ["core/src", "links/src", "node/src", "web/js", "xtask/src/package"];

/// Appends the code below `directory`, without tests and comments, and with Rust's continued strings joined.
fn read_code(directory: &Path, lines: &mut Vec<String>) {
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.file_stem().is_some_and(|name| name == "tests" || name == "node_modules") {
            continue;
        }
        if path.is_dir() {
            read_code(&path, lines);
        } else if path.extension().is_some_and(|extension| extension == "rs" || extension == "js") {
            let text = std::fs::read_to_string(&path).unwrap();
            let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap().lines().map(str::trim_start);
            let code: Vec<_> = code.filter(|line| !line.starts_with(['/', '*'])).collect();
            lines.extend(code.join("\n").replace("\\\n", "").lines().map(str::to_owned));
        }
    }
}

/// Whether a line contains a message, in which `…` stands for anything.
fn has(line: &str, message: &str) -> bool {
    message.split('…').try_fold(line, |rest, part| Some(rest.split_once(part)?.1)).is_some()
}

#[test]
fn headings_occur_in_the_source() {
    let mut lines = Vec::new();
    SOURCES.iter().for_each(|directory| read_code(&folder().join("..").join(directory), &mut lines));
    let page = std::fs::read_to_string(folder().join("troubleshooting.md")).unwrap();
    let headings = page.lines().filter_map(|line| line.strip_prefix("### "));
    // A third party's message ends with its source, as in "(from rustls)".
    let own: Vec<_> = headings.filter(|heading| !heading.contains("` (from ")).collect();
    assert!(!own.is_empty());
    let is_real = |heading: &str| lines.iter().any(|line| has(line, heading.trim_matches('`')));
    let unknown: Vec<_> = own.into_iter().filter(|heading| !is_real(heading)).collect();
    assert!(unknown.is_empty(), "no message has this text: {unknown:?}");
    assert!(!is_real("`the store is … and this is no message`"));
}
