//! `cargo xtask dist`: builds the files of a release into `target/dist`. It publishes nothing.

mod archive;
pub(crate) mod smoke;

use std::fs;
use std::path::{Path, PathBuf};

use clap::ValueEnum;
use sha2::{Digest, Sha256};

use crate::files::{copy, empty_directory, failed, write};
use crate::package::{self, tarball};
use crate::published::{self, VERSION};
use crate::run::target;
use crate::tools::setup;
use crate::tools::{NODE, NPM};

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

pub(super) fn directory() -> PathBuf {
    target().join("dist")
}

/// Builds these artifacts, or all if there are none, and their checksums.
///
/// # Errors
///
/// A build failed, is too large, or does not work.
pub fn build(artifacts: &[Artifact]) -> Result<(), String> {
    let directory = directory();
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
    published::pack()?.iter().try_for_each(|package| {
        copy(&package.archive(), &directory.join(format!("{}-{VERSION}.crate", package.name)))
    })
}

fn npm(directory: &Path) -> Result<(), String> {
    setup::tools(&[NODE, NPM])?;
    package::build()?;
    tarball::pack(directory).map(drop)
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
