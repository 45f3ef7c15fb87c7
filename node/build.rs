//! Embeds the web page: `www`, and the modules of `js` that it imports. No WebAssembly is among them.
//!
//! `www` and `js` in this crate are symbolic links, which `cargo package` replaces with the files.

use std::collections::BTreeSet;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::{env, fs};

const ENTRIES: [&str; 5] =
    ["www/index.html", "www/style.css", "www/health.css", "www/icon.svg", "www/node_main.js"];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=build.rs");
    if env::var_os("CARGO_FEATURE__HTTP").is_none() {
        return Ok(());
    }
    // On Windows, Git checks a symbolic link out as a text file.
    let root = if Path::new("www").is_dir() { "." } else { "../web" };
    let (mut pending, mut seen, mut table) =
        (ENTRIES.map(String::from).to_vec(), BTreeSet::new(), Vec::new());
    while let Some(name) = pending.pop() {
        if seen.insert(name.clone()) {
            let path = format!("{root}/{name}");
            println!("cargo::rerun-if-changed={path}");
            let text = fs::read_to_string(&path).map_err(|error| format!("{path}: {error}"))?;
            pending.extend(text.lines().filter_map(imported).map(|import| resolve(&name, import)));
            table.push((name, text));
        }
    }
    Ok(fs::write(PathBuf::from(env::var("OUT_DIR")?).join("page.rs"), format!("&{table:?}"))?)
}

/// The relative path in the last line of a static import or re-export.
fn imported(line: &str) -> Option<&str> {
    let (start, path) = line.strip_suffix("\";")?.rsplit_once('"')?;
    (path.starts_with('.') && (start == "import " || start.ends_with(" from "))).then_some(path)
}

fn resolve(importer: &str, import: &str) -> String {
    let mut parts: Vec<_> = importer.split('/').collect();
    parts.pop();
    for part in import.split('/') {
        match part {
            "." => {}
            ".." => _ = parts.pop(),
            name => parts.push(name),
        }
    }
    parts.join("/")
}
