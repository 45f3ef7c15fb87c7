//! `cargo xtask dist`: builds the files of a release into `target/dist`. It publishes nothing.

mod archive;
mod smoke;

use std::fs;
use std::path::Path;

use clap::ValueEnum;
use sha2::{Digest, Sha256};

use crate::checks::{self, PUBLIC};
use crate::files::{copy, empty_directory, failed, write};
use crate::package;
use crate::run::{command, run, target};
use crate::tools::setup;
use crate::tools::{NODE, NPM};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// A part of a release.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Artifact {
    /// The binary for this system, with shell completions and man pages. On Linux it is static.
    Archive,
    /// The crates.
    Crates,
    /// The npm tarball.
    Npm,
}

/// Builds these artifacts, or all if there are none, and their checksums.
///
/// # Errors
///
/// A build failed, is too large, or does not work.
pub fn build(artifacts: &[Artifact]) -> Result<(), String> {
    let directory = target().join("dist");
    empty_directory(&directory)?;
    for artifact in if artifacts.is_empty() { Artifact::value_variants() } else { artifacts } {
        match artifact {
            Artifact::Archive => archive::build(&directory)?,
            Artifact::Crates => crates(&directory)?,
            Artifact::Npm => npm(&directory)?,
        }
    }
    let sums = checksums(&directory).map_err(failed(&directory))?;
    print!("{}:\n{sums}", directory.display());
    write(&directory.join("SHA256SUMS"), sums)
}

fn crates(directory: &Path) -> Result<(), String> {
    checks::packages()?;
    PUBLIC.iter().chain(&["paxoskv-web"]).try_for_each(|name| {
        let file = format!("{name}-{VERSION}.crate");
        copy(&target().join("package").join(&file), &directory.join(&file))
    })
}

fn npm(directory: &Path) -> Result<(), String> {
    setup::tools(&[NODE, NPM])?;
    package::build()?;
    run(command(NPM.need()?)
        .args(["pack", "./web/pkg", "--loglevel=warn", "--pack-destination"])
        .arg(directory))
}

/// In the format of `sha256sum`, which macOS and Windows may lack.
fn checksums(directory: &Path) -> std::io::Result<String> {
    let mut files = fs::read_dir(directory)?.collect::<Result<Vec<_>, _>>()?;
    files.sort_by_key(fs::DirEntry::file_name);
    let line = |file: &fs::DirEntry| {
        let sum = data_encoding::HEXLOWER.encode(&Sha256::digest(fs::read(file.path())?));
        Ok(format!("{sum}  {}\n", file.file_name().display()))
    };
    files.iter().map(line).collect()
}
