//! Adds the crate to an existing application, `tests/compat/consumer`, as the README instructs.
//!
//! That application gets the packed crates. The libp2p tutorial and `cargo install` get a Git URL of `HEAD`, so they do
//! not test uncommitted changes.

use std::path::{Path, PathBuf};

use crate::certificate;
use crate::files::{copy, empty_directory, read, write};
use crate::markdown::{blocks, dependency};
use crate::published::{self, VERSION};
use crate::run::{cargo_command, git, root, run, target};

const SOURCE: &str = "tests/compat/consumer";

fn path(name: &str) -> PathBuf {
    target().join("consumer").join(name)
}

/// The program of `docs/start/libp2p.md`, once it has been built.
pub fn chat() -> PathBuf {
    path("target/debug/chat")
}

fn cargo(application: &Path, arguments: &[&str]) -> Result<(), String> {
    run(cargo_command().args(arguments).current_dir(application).env("CARGO_TARGET_DIR", path("target")))
}

/// Adds the crate with the README's line and with all transports, and checks the versions and features that Cargo
/// resolves.
pub(crate) fn resolve() -> Result<(), String> {
    let (readme, source) = (read(&root().join("README.md"))?, format!("version = {VERSION:?}"));
    let locked = read(&root().join(SOURCE).join("Cargo.lock"))?;
    let default = create("default", &dependency(&readme, &source)?)?;
    cargo(&default, &["update", "--quiet", "--workspace"])?;
    check_versions(&locked, &read(&default.join("Cargo.lock"))?)?;

    // libp2p pins wasm-bindgen. This is the remedy in `docs/start/rust.md`.
    let features = r#"features = ["libp2p-websocket", "quic", "redb"]"#;
    let full = create("full", &format!("paxoskv = {{ {source}, {features} }}"))?;
    cargo(&full, &["update", "--quiet"])?;
    if preserves_order(&read(&full.join("Cargo.lock"))?) {
        return Err("the crate enables serde_json/preserve_order in applications".into());
    }
    Ok(())
}

/// Builds the libp2p tutorial, in an application that has already locked its own `libp2p`.
pub(crate) fn build_chat() -> Result<(), String> {
    let source = format!("git = {:?}", git_url()?);
    let tutorial = read(&root().join("docs/start/libp2p.md"))?;
    let (from, to) = (root().join(SOURCE).join("chat"), path("chat"));
    let manifest = read(&from.join("Cargo.toml"))?;
    let listed = blocks(&tutorial, "toml").flat_map(str::lines);
    if let Some(line) =
        listed.filter(|line| !line.starts_with("paxoskv")).find(|line| !manifest.contains(line))
    {
        return Err(format!("{SOURCE}/chat/Cargo.toml lacks the tutorial's line `{line}`"));
    }
    empty_directory(&to)?;
    copy(&from.join("Cargo.lock"), &to.join("Cargo.lock"))?;
    write(&to.join("Cargo.toml"), format!("{manifest}{}\n", dependency(&tutorial, &source)?))?;
    write(&to.join("src/main.rs"), blocks(&tutorial, "rust").collect::<Vec<_>>().join("\n\n"))?;
    cargo(&to, &["build"])?;
    check_versions(&read(&from.join("Cargo.lock"))?, &read(&to.join("Cargo.lock"))?)
}

/// Builds and runs the application that [`resolve`] has created, its tests, and the test of the Rust tutorial.
pub(crate) fn test() -> Result<(), String> {
    let application = path("default");
    write(
        &application.join("tests/failover.rs"),
        failover_test(&read(&root().join("docs/start/rust.md"))?)?,
    )?;
    certificate::self_signed(&application, &["127.0.0.1".to_owned()])?;
    cargo(&application, &["run", "--locked"])?;
    cargo(&application, &["test", "--locked", "--test", "failover", "--test", "http"])
}

/// Installs the binary from a Git URL, and returns it. `long/dist` tests an optimised one.
pub(crate) fn install() -> Result<PathBuf, String> {
    let directory = path("installed");
    empty_directory(&directory)?;
    let mut cargo = cargo_command();
    cargo.args(["install", "--locked", "--profile=test", "--git", &git_url()?, "paxoskv-cli"]);
    run(cargo.arg("--root").arg(&directory).arg("--target-dir").arg(published::target_directory()))?;
    Ok(directory.join("bin/paxoskv"))
}

/// Copies `HEAD` to a repository of its own, because Cargo refuses a clone that belongs to another user.
fn git_url() -> Result<String, String> {
    let repository = path("paxoskv.git");
    run(git().args(["init", "--quiet", "--bare", "--initial-branch=main"]).arg(&repository))?;
    run(git().arg("--git-dir").arg(&repository).args(["config", "receive.shallowUpdate", "true"]))?;
    run(git().args(["send-pack", "--quiet", "--force"]).arg(&repository).arg("HEAD:refs/heads/main"))?;
    Ok(format!("file://{}", repository.display()))
}

/// Copies the application, and adds the dependency.
fn create(name: &str, dependency: &str) -> Result<PathBuf, String> {
    let (from, to) = (root().join(SOURCE), path(name));
    empty_directory(&to)?;
    for file in ["Cargo.lock", "src/main.rs", "tests/http.rs"] {
        copy(&from.join(file), &to.join(file))?;
    }
    let manifest = read(&from.join("Cargo.toml"))?;
    write(&to.join("Cargo.toml"), format!("{manifest}{dependency}\n{}", published::patch()?))?;
    Ok(to)
}

/// The Rust tutorial's service and its test, without `main`.
fn failover_test(tutorial: &str) -> Result<String, &'static str> {
    let code: Vec<_> = blocks(tutorial, "rust").filter(|code| !code.contains("#[tokio::main]")).collect();
    if code.iter().any(|code| code.contains("TestCluster") && code.contains("#[tokio::test")) {
        Ok(code.join("\n\n"))
    } else {
        Err("docs/start/rust.md has no Rust block with a `#[tokio::test]` that uses `TestCluster`")
    }
}

fn packages(lock: &str) -> impl Iterator<Item = &str> {
    lock.split("[[package]]\n").skip(1)
}

/// Checks that the application still has every version that it had locked.
fn check_versions(before: &str, after: &str) -> Result<(), String> {
    let name_and_version = |package: &str| package.lines().take(2).collect::<Vec<_>>().join(", ");
    let kept: Vec<String> = packages(after).map(name_and_version).collect();
    let lost: Vec<String> =
        packages(before).map(name_and_version).filter(|old| !kept.contains(old)).collect();
    if lost.is_empty() { Ok(()) } else { Err(format!("adding the crate replaced:\n{}", lost.join("\n"))) }
}

fn preserves_order(lock: &str) -> bool {
    packages(lock)
        .any(|package| package.starts_with("name = \"serde_json\"") && package.contains("\"indexmap"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_a_downgrade() {
        let package = |version| format!("[[package]]\nname = \"a\"\nversion = \"{version}\"\n\n");
        assert_eq!(check_versions(&package("1.2.0"), &["1.2.0", "2.0.0"].map(package).concat()), Ok(()));
        assert!(check_versions(&package("1.2.0"), &["1.1.0", "2.0.0"].map(package).concat()).is_err());
    }

    #[test]
    fn detects_preserve_order() {
        assert!(preserves_order(&read(&root().join("Cargo.lock")).unwrap()));
        assert!(!preserves_order(&read(&root().join(SOURCE).join("Cargo.lock")).unwrap()));
    }
}
