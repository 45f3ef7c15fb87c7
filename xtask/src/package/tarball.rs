//! The npm tarball, and the linters that read it as package managers and TypeScript do.

use std::path::{Path, PathBuf};

use super::BUILDS;
use crate::files::empty_directory;
use crate::published::VERSION;
use crate::run::{all_errors, command, run, target};
use crate::tools::{NODE, NPM, npm};

/// Packs the built package into a directory, and returns the tarball.
pub(crate) fn pack(directory: &Path) -> Result<PathBuf, String> {
    let pack = ["pack", "./web/pkg", "--loglevel=warn", "--pack-destination"];
    run(command(NPM.need()?).args(pack).arg(directory))?;
    Ok(path(directory))
}

/// The tarball that [`pack`] writes into a directory.
pub(crate) fn path(directory: &Path) -> PathBuf {
    directory.join(format!("paxoskv-{VERSION}.tgz"))
}

/// Packs the built package, and lints it.
pub(crate) fn check() -> Result<(), String> {
    let directory = target().join("web/tarball");
    empty_directory(&directory)?;
    lint(&pack(&directory)?)
}

pub(crate) fn lint(tarball: &Path) -> Result<(), String> {
    npm::install_tools()?;
    let mut publint = command(NODE.need()?);
    publint.args(["web/node_modules/publint/src/cli.js", "run", "--strict"]).arg(tarball);

    let mut types = command(NODE.need()?);
    types.arg("web/node_modules/@arethetypeswrong/cli/dist/index.js").arg(tarball);
    // The package consists of ES modules, so CommonJS loads it with `import()`.
    types.args(["--no-definitely-typed", "--format=table-flipped", "--ignore-rules=cjs-resolves-to-esm"]);
    // These entries are assets for bundlers, and have no types.
    let assets = BUILDS.iter().map(|build| Path::new(build.folder).join("paxoskv_bg.wasm"));
    types.arg("--exclude-entrypoints").args(assets);
    all_errors([run(&mut publint), run(&mut types)])
}
