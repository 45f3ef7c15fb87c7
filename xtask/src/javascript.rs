//! Static checks of the JavaScript. Their scripts and pinned tools are in `web/lint`.

use crate::run::{all_errors, command, run};
use crate::tools::{NODE, NPM};

/// The arguments of Node for each check: ESLint, strict `tsc`, and the size of `paxoskv/lite`.
const CHECKS: [&[&str]; 3] = [
    &["web/lint/node_modules/eslint/bin/eslint.js", "--config=web/lint/eslint.config.js", "--max-warnings=0"],
    &["web/lint/types.js"],
    &["web/lint/size.js"],
];

/// Runs all checks. None needs the built package or the git history.
///
/// # Errors
///
/// The tools could not be installed, or the checks that failed.
pub fn check() -> Result<(), String> {
    let install = ["--prefix=web/lint", "ci", "--ignore-scripts", "--no-audit", "--no-fund"];
    run(command(NPM.need()?).args(install))?;
    let node = NODE.need()?;
    all_errors(CHECKS.map(|args| run(command(&node).args(args))))
}
