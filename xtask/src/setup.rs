//! Installs what building and testing need beyond Rust itself, and prints what it does.

use std::process::Command;

use crate::run::{cargo_command, command, output, run};
use crate::tools::{self, Source, Tool};

/// The target that everything for browsers is built for.
pub const WASM: &str = "wasm32-unknown-unknown";

/// Installs everything.
///
/// # Errors
///
/// What is missing and could not be installed, and the command that would.
pub fn all() -> Result<(), String> {
    target()?;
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
    let packages: Vec<&str> = missing()
        .filter_map(|tool| match tool.source {
            Source::Debian(packages) => Some(packages.split(' ')),
            Source::Crate(..) | Source::Python(_) => None,
        })
        .flatten()
        .collect();
    if !packages.is_empty() {
        debian(&packages)?;
    }
    for tool in wanted {
        // A crate may have several of the tools, so each one is looked for when it is its turn.
        match tool.source {
            Source::Crate(name, version) if tool.find().is_none() => install(name, &version.number()?)?,
            Source::Python(_) if tool.find().is_none() => python()?,
            _ => {}
        }
    }
    match missing().next() {
        Some(tool) => Err(format!("{} is still missing", tool.program)),
        None => Ok(()),
    }
}

fn debian(packages: &[&str]) -> Result<(), String> {
    // A machine that has just started may install its own updates.
    let waits = ["--option", "DPkg::Lock::Timeout=600"];
    let words = ["apt-get", "install", "--yes", "--no-install-recommends"];
    let by_hand = format!("{} {}", words.join(" "), packages.join(" "));
    let works = |command: &mut Command| output(command).is_some();
    if !works(Command::new("apt-get").arg("--version")) {
        return Err(format!("{} missing, and there is no apt-get to install them", packages.join(", ")));
    }
    let before: &[&str] = if output(Command::new("id").arg("-u")).is_some_and(|id| id.trim() == "0") {
        &[]
    } else if works(Command::new("sudo").args(["-n", "true"])) {
        &["sudo", "-n"]
    } else {
        return Err(format!("{} missing; as root, run `{by_hand}`", packages.join(", ")));
    };
    let apt = |args: &[&str]| {
        let all = [before, &["env", "DEBIAN_FRONTEND=noninteractive"], args].concat();
        run(command(all[0]).args(&all[1..]))
    };
    println!("installing {}", packages.join(", "));
    apt(&["apt-get", "update", "--quiet"])?;
    apt(&[&words[..], &waits, packages].concat())
}

/// Installs a crate's programs: as conda-forge has compiled them, where it has that version and there is micromamba. Else they are
/// compiled here. They need not be fast, and in one build folder they share their dependencies.
fn install(name: &str, version: &str) -> Result<(), String> {
    println!("installing {name} {version}");
    let root = tools::installed();
    let words = ["create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge", "--prefix"];
    let compiled = tools::compiled().join(name);
    if output(command("micromamba").args(words).arg(compiled).arg(format!("{name}={version}"))).is_some() {
        return Ok(());
    }
    run(cargo_command()
        .args(["install", "--locked", "--debug", "--quiet", "--force", "--root"])
        .arg(&root)
        .args([name, "--version", version])
        .env("CARGO_TARGET_DIR", root.join("build"))
        .env("CARGO_PROFILE_DEV_DEBUG", "false")
        .env("CARGO_INCREMENTAL", "0"))
}

/// Installs what the tests need of Python, apart from what the system has of it.
fn python() -> Result<(), String> {
    if output(Command::new("python3").args(["-c", "import ensurepip"])).is_none() {
        debian(&["python3", "python3-venv"])?;
    }
    let folder = tools::python();
    run(command("python3").args(["-m", "venv"]).arg(&folder))?;
    let how =
        ["install", "--quiet", "--disable-pip-version-check", "--requirement", "tests/requirements.txt"];
    run(command(folder.join("bin/pip")).args(how))
}
