//! Static checks of the JavaScript. Their scripts are in `web/lint`.

use crate::run::{all_errors, command, run};
use crate::tools::NODE;
use crate::tools::npm;

const ESLINT: &str = "web/node_modules/eslint/bin/eslint.js";

/// The arguments of Node for each check: ESLint, the direction of imports, strict `tsc`, and the size of `paxoskv/lite`.
const CHECKS: [&[&str]; 4] = [
    &[ESLINT, "--config=web/lint/eslint.config.js", "--max-warnings=0"],
    &[ESLINT, "--config=web/lint/imports.config.js", "--no-inline-config", "web/js"],
    &["web/lint/types.js"],
    &["web/lint/size.js"],
];

/// Runs all checks. None needs the built package or the git history.
///
/// # Errors
///
/// The tools could not be installed, or the checks that failed.
pub fn check() -> Result<(), String> {
    npm::install_tools()?;
    let node = NODE.need()?;
    all_errors(CHECKS.map(|args| run(command(&node).args(args))))
}
