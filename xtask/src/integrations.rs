//! Checks and tests of the Python packages in `integrations`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::history;
use crate::run::{all_errors, command, root, run, target};
use crate::tools::{self, etcd, setup};

/// Their pins are independent of those in `tests/e2e/requirements.txt`, so they have an environment of their own.
fn environment() -> PathBuf {
    tools::installed().join("integrations")
}

/// Installs the tools, and then today's packages as their users do.
pub(crate) fn install() -> Result<(), String> {
    setup::python_environment(&environment(), "integrations/requirements.txt")?;
    run(tool("pip").args(["install", "--quiet", "--no-index", "--no-build-isolation", "./tooz", "./patroni"]))
}

fn tool(name: &str) -> Command {
    let mut tool = command(environment().join("bin").join(name));
    tool.current_dir(root().join("integrations"));
    tool
}

/// Checks formatting, lints and types.
pub(crate) fn check() -> Result<(), String> {
    all_errors([
        run(tool("ruff").args(["format", "--check"])),
        run(tool("ruff").arg("check")),
        run(&mut tool("mypy")),
    ])
}

/// One test of each package's lock, with today's packages and with those of the previous release.
pub(crate) fn sample(program: &Path) -> Result<(), String> {
    let tests = [
        "test_tooz.py::test_expired_member_loses_its_lock_and_joins_again",
        "test_patroni_store.py::test_late_renewal_and_challenger_cannot_both_win",
    ];
    let previous = target().join("history/integrations");
    history::extract(history::PREVIOUS, &previous)?;
    let packages = ["tooz", "patroni"].map(|package| previous.join("integrations").join(package));
    let packages = std::env::join_paths(packages).map_err(|error| error.to_string())?;
    all_errors([
        test(program, &tests),
        run(pytest(&previous, program)?.env("PYTHONPATH", packages).args(tests)),
    ])
}

pub(crate) fn tooz(program: &Path) -> Result<(), String> {
    test(program, &["test_tooz.py"])
}

pub(crate) fn patroni(program: &Path) -> Result<(), String> {
    test(program, &["test_patroni_store.py", "test_recipe.py", "test_patroni.py"])
}

pub(crate) fn patroni_on_etcd() -> Result<(), String> {
    test(&etcd::install()?, &["test_patroni.py"])
}

fn test(server: &Path, files: &[&str]) -> Result<(), String> {
    run(pytest(root(), server)?.args(files))
}

/// The command that runs tests of a source tree with the installed packages, against a cluster of `server`.
pub(crate) fn pytest(tree: &Path, server: &Path) -> Result<Command, String> {
    let mut pytest = command(tree.join("integrations/tests/run"));
    pytest.env("PATH", tools::path()?).arg(environment()).arg(server);
    Ok(pytest)
}
