//! Installs the newest etcd that Debian has packaged. The one in a stable release is years older.
//!
//! The package is only unpacked, with a private source list. That needs no root and changes nothing on the system.

use std::fs;
use std::path::{Path, PathBuf};

use crate::run::{command, output, run_captured};
use crate::tools;

/// The Debian release that the package comes from.
const RELEASE: &str = "forky";
const PACKAGE: &str = "etcd-server";
const KEYRING: &str = "/usr/share/keyrings/debian-archive-keyring.gpg";

/// Installs etcd unless that has been done, and returns its path. [`tools::ETCD`] then prefers it to the system's.
///
/// # Errors
///
/// This is not Debian, or the package cannot be downloaded or does not run here.
pub fn install() -> Result<PathBuf, String> {
    let directory = tools::compiled().join("etcd");
    let program = directory.join("bin/etcd");
    if !program.is_file() {
        let scratch = directory.join(format!("download-{}", std::process::id()));
        let installed = download(&scratch).and_then(|package| unpack(&package, &scratch, &program));
        fs::remove_dir_all(&scratch).ok();
        installed.map_err(|error| {
            format!("cannot install etcd: {error}; copy a recent etcd binary to {}", program.display())
        })?;
    }
    Ok(program)
}

/// The Debian mirror that this system already uses.
fn mirror() -> Result<String, String> {
    let query = ["indextargets", "--format", "$(REPO_URI)", "Origin: Debian", "Label: Debian"];
    let mirrors = output(command("apt-get").args(query)).unwrap_or_default();
    let first = mirrors.lines().next().ok_or("apt knows no Debian mirror (has `apt-get update` run?)")?;
    Ok(first.to_owned())
}

/// Downloads the package into `scratch`, and returns its path. apt checks it against the release's signature.
fn download(scratch: &Path) -> Result<PathBuf, String> {
    let failed = |error| format!("{}: {error}", scratch.display());
    let (sources, lists) = (scratch.join("sources.list"), scratch.join("lists"));
    let source = format!("deb [signed-by={KEYRING} target=Packages] {} {RELEASE} main\n", mirror()?);
    fs::create_dir_all(lists.join("partial")).and_then(|()| fs::write(&sources, source)).map_err(failed)?;
    let options = [
        format!("--option=Dir::Etc::SourceList={}", sources.display()),
        "--option=Dir::Etc::SourceParts=-".to_owned(),
        format!("--option=Dir::State::Lists={}", lists.display()),
        format!("--option=Dir::Cache={}", scratch.display()),
    ];
    for args in [["update", "--error-on=any"], ["download", PACKAGE]] {
        run_captured(command("apt-get").current_dir(scratch).arg("--quiet").args(&options).args(args))?;
    }
    let mut files = fs::read_dir(scratch).map_err(failed)?.flatten().map(|file| file.path());
    let package = files.find(|path| path.extension().is_some_and(|extension| extension == "deb"));
    package.ok_or_else(|| format!("apt-get did not download {PACKAGE}"))
}

fn unpack(package: &Path, scratch: &Path, program: &Path) -> Result<(), String> {
    run_captured(command("dpkg-deb").arg("--extract").arg(package).arg(scratch))?;
    let unpacked = scratch.join("usr/bin/etcd");
    // A later release's binary may need a newer C library.
    run_captured(command(&unpacked).arg("--version"))?;
    let created = program.parent().map_or(Ok(()), fs::create_dir_all);
    created.and_then(|()| fs::rename(unpacked, program)).map_err(|error| error.to_string())
}
