//! The npm tools that build, check and test the package. `web/package.json` pins them.

use std::fs;

use crate::files::{failed, lock};
use crate::run::{command, root, run, target};
use crate::tools::NPM;

/// Installs the tools unless they are current, because `npm ci` first deletes what another part may be using.
pub(crate) fn install_tools() -> Result<(), String> {
    let _lock = lock(&target().join("npm.lock"))?;
    let [wanted, installed] =
        ["web/package-lock.json", "web/node_modules/.installed"].map(|path| root().join(path));
    let versions = fs::read(&wanted).map_err(failed(&wanted))?;
    if fs::read(&installed).is_ok_and(|found| found == versions) {
        return Ok(());
    }
    install("web")?;
    fs::write(&installed, versions).map_err(failed(&installed))
}

/// Installs the packages that the lock file in a directory pins.
pub(crate) fn install(directory: &str) -> Result<(), String> {
    run(command(NPM.need()?).args([
        "--prefix",
        directory,
        "ci",
        "--ignore-scripts",
        "--no-audit",
        "--no-fund",
    ]))
}
