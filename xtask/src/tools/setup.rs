//! Installs what building and testing need beyond Rust itself, and prints what it does.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use crate::run::{cargo_command, command, output, run, run_captured};
use crate::tools::{self, Source, Tool};

/// The target that everything for browsers is built for.
pub const WASM: &str = "wasm32-unknown-unknown";

/// The target for WebAssembly outside browsers, which the core supports.
pub const WASI: &str = "wasm32-wasip2";

/// Installs everything.
///
/// # Errors
///
/// What is missing and could not be installed, and the command that would.
pub fn all() -> Result<(), String> {
    target()?;
    add_target(WASI)?;
    tools(tools::ALL)?;
    for tool in tools::ALL {
        println!("{} is {}", tool.program, tool.need()?.display());
    }
    Ok(())
}

/// Installs Rust's target for browsers.
///
/// # Errors
///
/// That rustup could not add it.
pub fn target() -> Result<(), String> {
    add_target(WASM)
}

/// Installs a target of Rust.
///
/// # Errors
///
/// That rustup could not add it.
pub fn add_target(target: &str) -> Result<(), String> {
    match output(Command::new("rustup").args(["target", "list", "--installed"])) {
        Some(installed) if installed.lines().any(|line| line == target) => Ok(()),
        Some(_) => run(command("rustup").args(["target", "add", target])),
        None => {
            println!("there is no rustup here: the target {target} has to be installed by hand");
            Ok(())
        }
    }
}

/// Installs those of the tools that are missing.
///
/// # Errors
///
/// What is missing and could not be installed, and the command that would.
pub fn tools(wanted: &[Tool]) -> Result<(), String> {
    let missing = || wanted.iter().filter(|tool| tool.find().is_none());
    let packages = missing_packages(wanted);
    if !packages.is_empty() {
        debian(&packages)?;
    }
    for tool in wanted {
        // A crate may have several of the tools, so each one is looked for when it is its turn.
        match tool.source {
            Source::Crate(name, version) if tool.find().is_none() => install(name, &version.number()?)?,
            Source::Python(_) if tool.find().is_none() => python()?,
            Source::Conda(version) if tool.find().is_none() => conda(tool.program, version)?,
            _ => {}
        }
    }
    match missing().next() {
        Some(tool) => Err(format!("{} is still missing", tool.program)),
        None => Ok(()),
    }
}

/// The Debian packages of those tools that are missing.
pub(crate) fn missing_packages(wanted: &[Tool]) -> Vec<&'static str> {
    let packages = wanted.iter().filter_map(|tool| match tool.source {
        Source::Debian(packages) if tool.find().is_none() => Some(packages.split(' ')),
        _ => None,
    });
    packages.flatten().collect::<BTreeSet<_>>().into_iter().collect()
}

/// Tells the user how to install Debian packages.
pub(crate) fn how_to_install(packages: &[&str]) -> String {
    format!("needs system packages: on Debian, run `sudo apt-get install {}`", packages.join(" "))
}

/// Installs packages if this process is root. It never calls sudo: that is the user's decision.
fn debian(packages: &[&str]) -> Result<(), String> {
    let is_root = output(Command::new("id").arg("-u")).is_some_and(|id| id.trim() == "0");
    if !is_root || output(Command::new("apt-get").arg("--version")).is_none() {
        return Err(how_to_install(packages));
    }
    let apt = |args: &[&str]| {
        // A machine that has just started may be installing its own updates.
        let options = ["--quiet", "--option", "DPkg::Lock::Timeout=600"];
        run_captured(command("apt-get").args(options).args(args).env("DEBIAN_FRONTEND", "noninteractive"))
    };
    println!("installing {}", packages.join(", "));
    apt(&["update"])?;
    apt(&[&["install", "--yes", "--no-install-recommends"], packages].concat())
}

/// Installs a crate's programs: as conda-forge has compiled them, where it has that version and there is micromamba. Else they are
/// compiled here. They need not be fast, and in one build folder they share their dependencies.
fn install(name: &str, version: &str) -> Result<(), String> {
    println!("installing {name} {version}");
    let root = tools::installed();
    if conda(name, version).is_ok() {
        return Ok(());
    }
    run(cargo_command()
        .args(["install", "--locked", "--debug", "--quiet", "--force", "--root"])
        .arg(&root)
        .args([name, "--version", version])
        // A crate's own profile may optimise its dependencies.
        .args(
            ["opt-level=0", "debug-assertions=false"]
                .map(|set| format!("--config=profile.dev.package.'*'.{set}")),
        )
        .env("CARGO_TARGET_DIR", root.join("build"))
        .env("CARGO_PROFILE_DEV_DEBUG", "false")
        .env("CARGO_PROFILE_DEV_DEBUG_ASSERTIONS", "false")
        .env("CARGO_PROFILE_DEV_OVERFLOW_CHECKS", "false")
        .env("CARGO_INCREMENTAL", "0"))
}

fn conda(name: &str, version: &str) -> Result<(), String> {
    let words = ["create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge", "--prefix"];
    let prefix = tools::compiled().join(name);
    output(command("micromamba").args(words).arg(prefix).arg(format!("{name}={version}")))
        .map(drop)
        .ok_or_else(|| format!("needs {name} {version}: install it, or micromamba to download it"))
}

/// Installs what the tests need of Python, apart from what the system has of it.
fn python() -> Result<(), String> {
    python_environment(&tools::python(), "tests/e2e/requirements.txt")
}

/// Creates or updates a virtual environment with the packages that a file pins.
pub(crate) fn python_environment(folder: &Path, requirements: &str) -> Result<(), String> {
    if output(Command::new("python3").args(["-c", "import ensurepip"])).is_none() {
        debian(&["python3", "python3-venv"])?;
    }
    run(command("python3").args(["-m", "venv"]).arg(folder))?;
    let how =
        ["install", "--quiet", "--no-compile", "--disable-pip-version-check", "--requirement", requirements];
    run(command(folder.join("bin/pip")).args(how))
}
