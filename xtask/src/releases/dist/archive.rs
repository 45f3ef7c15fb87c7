//! The archive with the binary.

use std::env::consts::{ARCH, EXE_SUFFIX};
use std::path::{Path, PathBuf};

use super::{VERSION, smoke};
use crate::files::{copy, empty_directory, failed, write};
use crate::run::{cargo, command, host, output, root, run, target};
use crate::tools::setup;
use crate::tools::{MUSL_GCC, READELF};

/// The budget of the Linux binary, in bytes.
const BUDGET: u64 = 29_500_000;

/// Shells, and the file names that they look for.
const COMPLETIONS: [(&str, &str); 5] = [
    ("bash", "paxoskv.bash"),
    ("elvish", "paxoskv.elv"),
    ("fish", "paxoskv.fish"),
    ("powershell", "_paxoskv.ps1"),
    ("zsh", "_paxoskv"),
];

pub(super) fn build(directory: &Path) -> Result<(), String> {
    let triple = install_target()?;
    cargo(&["build", "--locked", "--release", "-p", "paxoskv-cli", "--target", &triple])?;

    let (staging, name) = (target().join("archive"), format!("paxoskv-{VERSION}-{triple}"));
    empty_directory(&staging)?;
    let binary = lay_out(&triple, &staging.join(&name))?;
    if cfg!(target_os = "linux") {
        check_linux(&binary)?;
    }
    smoke::test(&binary, &staging.join("data"))?;

    // A relative path, because GNU tar takes a Windows drive letter for a host.
    let file = format!("{name}.tar.gz");
    // Otherwise root would unpack files that belong to the builder's user ID.
    let owner: &[&str] = if cfg!(target_os = "linux") { &["--owner=0", "--group=0"] } else { &[] };
    run(command("tar").current_dir(&staging).args(owner).args(["-czf", &file, &name]))?;
    copy(&staging.join(&file), &directory.join(&file))
}

/// Linux uses musl, because a static glibc still loads the system's libraries to resolve names.
fn install_target() -> Result<String, String> {
    if !cfg!(target_os = "linux") {
        return host();
    }
    let triple = format!("{ARCH}-unknown-linux-musl");
    setup::tools(&[MUSL_GCC, READELF])?;
    setup::add_target(&triple)?;
    Ok(triple)
}

/// Writes the archive's contents, and returns the path of the binary among them.
fn lay_out(triple: &str, directory: &Path) -> Result<PathBuf, String> {
    let name = format!("paxoskv{EXE_SUFFIX}");
    let binary = directory.join(&name);
    copy(&target().join(triple).join("release").join(name), &binary)?;
    for file in ["CHANGELOG.md", "LICENSE-APACHE", "LICENSE-MIT", "README.md"] {
        copy(&root().join(file), &directory.join(file))?;
    }
    for (shell, file) in COMPLETIONS {
        let script = output(command(&binary).args(["completions", shell]));
        let script = script.ok_or_else(|| format!("`paxoskv completions {shell}` failed"))?;
        write(&directory.join("completions").join(file), script)?;
    }
    let pages = directory.join("man/man1");
    empty_directory(&pages)?;
    run(command(&binary).arg("man").arg(pages))?;
    Ok(binary)
}

fn check_linux(binary: &Path) -> Result<(), String> {
    let headers = output(command(READELF.need()?).args(["--program-headers", "--dynamic"]).arg(binary));
    let headers = headers.ok_or("readelf failed")?;
    if headers.contains("INTERP") || headers.contains("NEEDED") {
        return Err(format!("{} is not static", binary.display()));
    }
    let bytes = binary.metadata().map_err(failed(binary))?.len();
    let size = format!("{} has {bytes} bytes; the budget is {BUDGET}", binary.display());
    println!("{size}");
    if bytes > BUDGET { Err(size) } else { Ok(()) }
}
