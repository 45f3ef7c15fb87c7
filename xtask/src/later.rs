//! The npm package as a later release may be, for tests of tabs that have been open since today: it speaks none of today's versions of
//! the protocol, and has another version of the store.

use std::fs;
use std::path::{Path, PathBuf};

use crate::run::{cargo_command, command, output, root, run};
use crate::setup::WASM;
use crate::{before, web};

/// In which file what is replaced by what.
const CHANGES: [(&str, &str, &str); 4] = [
    // By the version Cargo tells these crates from those of the state before. So the two can share all others.
    ("Cargo.toml", concat!("version = \"", env!("CARGO_PKG_VERSION"), "\""), "version = \"99.0.0\""),
    ("core/src/wire/mod.rs", "const PROTOCOL: u32 = ", "const PROTOCOL: u32 = 2 + "),
    ("core/src/wire/mod.rs", "const OLDEST_PROTOCOL: u32 = ", "const OLDEST_PROTOCOL: u32 = 2 + "),
    ("web/js/lib/indexed_db.js", "const VERSION = ", "const VERSION = 1 + "),
];

/// Where that package is, with the build for tabs alone.
pub fn package_folder() -> PathBuf {
    folder().join("pkg")
}

fn folder() -> PathBuf {
    before::folder().join("later")
}

/// Builds that package, after [the one from before](before::package).
///
/// # Errors
///
/// That a file has not what is to be replaced, or that something does not compile.
pub fn package() -> Result<(), String> {
    let (source, made) = (folder().join("source"), folder().join("made"));
    let list = ["-c", "safe.directory=*", "ls-files", "--cached", "--others", "--exclude-standard"];
    let files = output(command("git").args(list)).ok_or("Git does not list the project's files")?;
    for file in files.lines().filter(|file| root().join(file).is_file()) {
        copy(file, &source)?;
    }
    run(cargo_command()
        .args([
            "rustc",
            "--package",
            "paxoskv-web",
            "--lib",
            "--crate-type",
            "cdylib",
            "--no-default-features",
        ])
        .args(["--target", WASM, "--profile", "demo", "--target-dir"])
        .arg(before::folder())
        .current_dir(&source))?;
    web::bind(&before::folder().join(WASM).join("demo/paxoskv_web.wasm"), &made)?;
    web::copy_all(&source.join("web/js"), &package_folder())?;
    web::lay_out_glue(&made, &package_folder())
}

/// Copies a file of the project, with its changes. One that is there already is left alone, or Cargo would compile it again.
fn copy(file: &str, folder: &Path) -> Result<(), String> {
    let (failed, to) = (|error| format!("{file}: {error}"), folder.join(file));
    let mut bytes = fs::read(root().join(file)).map_err(failed)?;
    for (_, old, new) in CHANGES.iter().filter(|(changed, ..)| *changed == file) {
        let text = String::from_utf8_lossy(&bytes);
        if !text.contains(old) {
            return Err(format!("{file} has no `{old}` any more: see xtask/src/later.rs"));
        }
        bytes = text.replace(old, new).into_bytes();
    }
    if fs::read(&to).is_ok_and(|there| there == bytes) {
        return Ok(());
    }
    fs::create_dir_all(to.parent().unwrap_or(folder)).and_then(|()| fs::write(&to, bytes)).map_err(failed)
}
