//! The crates for crates.io, as their users get them: packed, and unpacked again into a workspace of their own.

pub(crate) mod unpacked;

use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use crate::files::{copy, empty_directory, read, write};
use crate::run::{all_errors, cargo_command, command, output, root, run, target};

/// The version of every crate, and of the npm package.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The published crates for native targets.
pub(crate) const PUBLIC: [&str; 8] = [
    "paxoskv-sorted",
    "paxoskv-core",
    "paxoskv-links",
    "paxoskv-transport-ws",
    "paxoskv-transport-webrtc",
    "paxoskv-transport-libp2p",
    "paxoskv",
    "paxoskv-cli",
];

/// The other published crate, for Rust applications in tabs.
const WEB: &str = "paxoskv-web";

/// A member of the workspace that Cargo would publish.
pub(crate) struct Crate {
    pub(crate) name: String,
    pub(crate) directory: PathBuf,
    /// Its entry in `cargo metadata`.
    manifest: Json,
}

impl Crate {
    /// The file that [`pack`] writes.
    pub(crate) fn archive(&self) -> PathBuf {
        target().join("package").join(format!("{}-{VERSION}.crate", self.name))
    }

    fn unpacked(&self) -> PathBuf {
        workspace().join(format!("{}-{VERSION}", self.name))
    }

    fn check_contents(&self) -> Result<(), String> {
        let unpacked = self.unpacked();
        for licence in ["LICENSE-APACHE", "LICENSE-MIT"] {
            // On Windows, Git checks a symbolic link out as a text file.
            if read(&unpacked.join(licence))? != read(&root().join(licence))? {
                return Err(format!("{}: {licence} must be a symbolic link to the project's", self.name));
            }
        }
        let readme = self.manifest["readme"].as_str().ok_or(format!("{} has no README", self.name))?;
        if !read(&unpacked.join(readme))?.starts_with(&format!("# {}\n", self.name)) {
            return Err(format!("{}: {readme} must have the crate's name as its title", self.name));
        }
        let is_valid = |field: &&str| (1..=5).contains(&strings(&self.manifest[*field]).count());
        match ["keywords", "categories"].into_iter().find(|field| !is_valid(field)) {
            Some(field) => Err(format!("{} needs one to five {field}", self.name)),
            None => Ok(()),
        }
    }
}

fn strings(list: &Json) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Json::as_str)
}

/// The error names a member that would be published by mistake, or not at all.
pub(crate) fn all() -> Result<Vec<Crate>, String> {
    let metadata = output(cargo_command().args(["metadata", "--no-deps", "--format-version=1"]));
    let metadata: Json = serde_json::from_str(&metadata.ok_or("`cargo metadata` failed")?)
        .map_err(|error| format!("cargo metadata: {error}"))?;
    let mut crates = Vec::new();
    for manifest in metadata["packages"].as_array().into_iter().flatten() {
        let name = manifest["name"].as_str().unwrap_or_default();
        let directory = manifest["manifest_path"].as_str().and_then(|path| Path::new(path).parent());
        let directory = directory.ok_or("`cargo metadata` names no manifest")?.to_owned();
        match (manifest["publish"].is_null(), name == WEB || PUBLIC.contains(&name)) {
            (true, true) => {
                crates.push(Crate { name: name.to_owned(), directory, manifest: manifest.clone() })
            }
            (true, false) => {
                return Err(format!("{name} needs `publish.workspace = true`, or a place in `PUBLIC`"));
            }
            (false, true) => {
                return Err(format!("{name} is for crates.io, so remove `publish` from its manifest"));
            }
            (false, false) => {}
        }
    }
    Ok(crates)
}

fn workspace() -> PathBuf {
    target().join("crates/unpacked")
}

/// Packs the working tree's crates, without compiling them.
pub(crate) fn pack() -> Result<Vec<Crate>, String> {
    let crates = all()?;
    // `--workspace` would also pack the tools, whose dependencies on each other Cargo seeks on crates.io.
    let which = crates.iter().flat_map(|package| ["-p", &package.name]);
    run(cargo_command()
        .args(["package", "--locked", "--quiet", "--no-verify", "--allow-dirty"])
        .args(which))?;
    Ok(crates)
}

/// Packs the crates, unpacks them, and checks their contents.
pub(crate) fn unpack() -> Result<(), String> {
    let crates = pack()?;
    empty_directory(&workspace())?;
    for package in &crates {
        // Packed files have a fixed time. Without `-m`, Cargo would reuse its build of an earlier package.
        run(command("tar").arg("-xmzf").arg(package.archive()).arg("-C").arg(workspace()))?;
    }
    let manifest = format!("[workspace]\nresolver = \"3\"\nmembers = [\"paxoskv-*\"]\n{}", patch()?);
    write(&workspace().join("Cargo.toml"), manifest)?;
    copy(&root().join("Cargo.lock"), &workspace().join("Cargo.lock"))?;
    all_errors(crates.iter().map(Crate::check_contents))
}

/// The section of a manifest that lets the unpacked crates stand in for crates.io.
///
/// # Errors
///
/// The workspace's manifests are invalid.
pub fn patch() -> Result<String, String> {
    let line = |package: &Crate| format!("{} = {{ path = {:?} }}\n", package.name, package.unpacked());
    Ok(format!("\n[patch.crates-io]\n{}", all()?.iter().map(line).collect::<String>()))
}

/// The target directory of builds that use the unpacked crates.
pub fn target_directory() -> PathBuf {
    target().join("crates/target")
}
