//! The previous release, built from the project's history, for upgrade tests.

pub mod future;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

use crate::files::failed;
use crate::run::{DEPENDENCY_PROFILE, cargo_command, command, git, run, target};
use crate::tools::setup;
use crate::{package, rust_tabs};

/// The previous release. Upgrade tests mix its nodes and tabs with today's.
pub const PREVIOUS: &str = "f597ab10796770f31559d7d4a8682a4d2c27b25d";

/// The binary of the previous release, for a test.
///
/// # Panics
///
/// It has not been built.
pub fn program() -> PathBuf {
    let program = program_path();
    assert!(program.exists(), "there is no binary of {PREVIOUS:.8}: run `cargo xtask test build/previous`");
    program
}

/// Builds the binary of the previous release, with WebSocket links only, unless it exists.
pub(crate) fn build_programs() -> Result<(), String> {
    let program = program_path();
    if !program.exists() {
        let source = check_out(PREVIOUS)?;
        force_rebuild(&source.join("node/src/main.rs"))?;
        run(&mut build_command(&source))?;
        // A copy keeps Cargo's own file, and the rename never exposes half a binary.
        let copy = program.with_extension("part");
        fs::copy(shared_target().join("debug/paxoskv"), &copy).map_err(failed(&copy))?;
        fs::rename(&copy, &program).map_err(failed(&program))?;
    }
    Ok(())
}

fn program_path() -> PathBuf {
    folder().join(PREVIOUS).join("paxoskv")
}

/// Where the npm package of the previous release is once it has been built. It has only the entry for tabs.
pub fn package_folder() -> PathBuf {
    folder().join(PREVIOUS).join("pkg")
}

/// Where its package with `paxoskv/webrtc` is once it has been built.
pub fn rooms_folder() -> PathBuf {
    folder().join(PREVIOUS).join("rooms")
}

/// Builds both packages of the previous release, unless they exist.
pub(crate) fn build_packages() -> Result<(), String> {
    for (package, entry) in [(package_folder(), ""), (rooms_folder(), "webrtc")] {
        if !package.join(entry).join("paxoskv_bg.wasm").exists() {
            package_from(&check_out(PREVIOUS)?, &package, entry)?;
        }
    }
    Ok(())
}

/// Builds one entry from a copy of the project. That for tabs has the empty name.
fn package_from(source: &Path, package: &Path, entry: &str) -> Result<(), String> {
    setup::target()?;
    let made = package.with_file_name("made");
    remove_cargo_configuration(source);
    force_rebuild(&source.join("web/src/lib.rs"))?;
    // These packages serve a few short tests, so optimising their own crates would take longer than it saves.
    let unoptimised =
        ["core", "web"].map(|name| format!("--config=profile.web.package.paxoskv-{name}.opt-level=0"));
    let arguments = ["--no-default-features", "--features", entry, &unoptimised[0], &unoptimised[1]];
    package::bind(&package::compile_in(source, &arguments, &[])?, &made, "paxoskv")?;
    package::copy_all(&source.join("web/js"), package)?;
    package::lay_out_glue(&made, &package.join(entry))
}

/// Cargo also reads the configuration of the enclosing project, and would join the compiler flags of both.
fn remove_cargo_configuration(source: &Path) {
    fs::remove_dir_all(source.join(".cargo")).ok();
}

/// All releases write the same output file, so a build that Cargo skips could yield that of another release.
fn force_rebuild(crate_root: &Path) -> Result<(), String> {
    let file = fs::File::options().append(true).open(crate_root);
    file.and_then(|file| file.set_modified(SystemTime::now())).map_err(failed(crate_root))
}

pub(crate) fn folder() -> PathBuf {
    target().join("history")
}

/// The target directory for the binaries of other releases, which must not replace today's.
fn shared_target() -> PathBuf {
    folder().join("target")
}

/// Adds build metadata to the workspace's version. Without it, Cargo would take the crates of one release for those
/// of another in a shared target directory.
fn tag_version(manifest: &str, tag: &str) -> Result<String, String> {
    let start = "\nversion = \"";
    let (head, rest) = manifest.split_once(start).ok_or("Cargo.toml has no workspace version")?;
    Ok(format!("{head}{start}{}", rest.replacen('"', &format!("+{tag}\""), 1)))
}

/// Extracts the files of a commit into a directory.
///
/// # Errors
///
/// The clone lacks the commit, or the directory cannot be written.
pub fn extract(commit: &str, directory: &Path) -> Result<(), String> {
    let archive = directory.with_extension("tar");
    fs::create_dir_all(directory).map_err(failed(directory))?;
    run(git().args(["archive", "--output"]).arg(&archive).arg(commit))
        .map_err(|error| format!("{error}; `git fetch --unshallow` fetches the history that this needs"))?;
    run(command("tar").arg("-xf").arg(&archive).arg("-C").arg(directory))
}

/// Extracts the files of a commit for Cargo, and returns their directory.
pub(crate) fn check_out(commit: &str) -> Result<PathBuf, String> {
    let source = folder().join(commit).join("source");
    extract(commit, &source)?;
    let manifest = source.join("Cargo.toml");
    let text = fs::read_to_string(&manifest).map_err(failed(&manifest))?;
    fs::write(&manifest, tag_version(&text, &commit[..7])?).map_err(failed(&manifest))?;
    Ok(source)
}

/// The command that builds `paxoskv` in a copy of the project. Its lock file still pins the dependencies, but `--locked`
/// would reject the tagged version.
///
/// The workspace and an example give the dependencies the features that they have in today's tests. So Cargo finds
/// them in the common build directory, and compiles only the release's own crates.
fn build_command(source: &Path) -> Command {
    let mut command = cargo_command();
    command
        .args([
            "build",
            "--profile=test",
            "--workspace",
            "--exclude=paxoskv-bench",
            "--exclude=paxoskv-bindgen",
            "--bin=paxoskv",
            "--example=echo",
        ])
        .args(rust_tabs::EXCLUDED)
        .args(["--no-default-features", "--features=paxoskv/cli"])
        .args(
            ["paxoskv", "paxoskv-core"]
                .map(|name| format!("--config=profile.test.package.{name}.opt-level=0")),
        )
        .args(DEPENDENCY_PROFILE)
        .env("CARGO_BUILD_BUILD_DIR", target())
        .env("CARGO_TARGET_DIR", shared_target())
        .current_dir(source);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_workspace_version_is_tagged() {
        let manifest = "[workspace.package]\nversion = \"0.1.0\"\na = { version = \"0.1.0\" }\n";
        let tagged = "[workspace.package]\nversion = \"0.1.0+abc\"\na = { version = \"0.1.0\" }\n";
        assert_eq!(tag_version(manifest, "abc").as_deref(), Ok(tagged));
        assert!(tag_version("[workspace]\n", "abc").is_err());
    }
}
