//! `cargo xtask publish`: checks the crates and the npm package, and uploads them on request.

use super::dist::{self, Artifact};
use crate::package::tarball;
use crate::published::{self, unpacked};
use crate::run::{cargo, command, git, output, run};
use crate::tools::NPM;

/// Rehearses a release. With `upload`, it then publishes to crates.io and npm.
///
/// # Errors
///
/// The working tree has changes, or a check or an upload has failed.
pub fn publish(upload: bool) -> Result<(), String> {
    let changes = output(git().args(["status", "--porcelain"])).ok_or("a release needs a Git clone")?;
    if !changes.is_empty() {
        return Err(format!("a release is made of a commit; commit or remove these changes:\n{changes}"));
    }
    dist::build(&[Artifact::Crates, Artifact::Npm])?;
    let (npm, tarball) = (NPM.need()?, tarball::path(&dist::directory()));
    tarball::lint(&tarball)?;
    published::unpack()?;
    unpacked::check()?;
    cargo(&["publish", "--workspace", "--locked", "--dry-run"])?;
    run(command(&npm).args(["publish", "--dry-run", "--loglevel=warn"]).arg(&tarball))?;
    if !upload {
        println!("Nothing was published. `cargo xtask publish --upload` publishes this commit.");
        return Ok(());
    }
    // No upload can be undone, so npm's login is checked before the crates go out.
    run(command(&npm).arg("whoami")).map_err(|error| format!("{error}; run `npm login`"))?;
    cargo(&["publish", "--workspace", "--locked", "--no-verify"])?;
    run(command(&npm).arg("publish").arg(&tarball))
}
