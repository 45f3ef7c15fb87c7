//! The workspace's test binaries, which are built together and run apart.
//!
//! Cargo compiles a dependency again for each set of features, and the set depends on which packages a command names. So
//! all native tests are built by commands that name the whole workspace. The binaries are then run directly, which
//! needs no lock that a background build may hold.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value as Json;

use crate::files::{read, write};
use crate::run::{cargo_for_tests, output, root, shown, target};
use crate::tools;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Unit tests or an integration test.
    Test,
    Example,
    Program,
}

/// Which of a binary's tests to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tier {
    Default,
    /// Those with `#[ignore]`.
    Long,
}

/// An executable that was built.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Binary {
    /// The directory of its package.
    directory: PathBuf,
    /// The target's name.
    pub(super) name: String,
    pub(super) kind: Kind,
    pub(super) path: PathBuf,
}

impl Binary {
    /// Whether its package is in this directory of the project.
    pub(super) fn is_of(&self, package: &str) -> bool {
        self.directory == root().join(package)
    }

    /// The command that runs it where Cargo would.
    pub(super) fn command(&self, tier: Tier) -> Result<Command, String> {
        let mut command = Command::new(&self.path);
        command.current_dir(&self.directory).args((tier == Tier::Long).then_some("--ignored"));
        command.env("PATH", tools::path()?).env("PAXOSKV_TEST_PROGRAM", program());
        Ok(command)
    }

    /// The names of its tests in a tier.
    pub(super) fn tests(&self, tier: Tier) -> Result<Vec<String>, String> {
        let list = |tier| {
            let listed = output(self.command(tier)?.arg("--list"));
            let listed = listed.ok_or_else(|| format!("{} does not list its tests", self.path.display()))?;
            Ok::<Vec<_>, String>(
                listed.lines().filter_map(|line| line.strip_suffix(": test")).map(Into::into).collect(),
            )
        };
        let (mut tests, long): (Vec<String>, _) = (list(Tier::Default)?, list(Tier::Long)?);
        tests.retain(|test| long.contains(test) == (tier == Tier::Long));
        Ok(tests)
    }

    /// The command for the tests whose names are wanted. It is an error if there are none.
    pub(super) fn select(&self, tier: Tier, is_wanted: impl Fn(&str) -> bool) -> Result<Command, String> {
        let mut tests = self.tests(tier)?;
        tests.retain(|test| is_wanted(test));
        if tests.is_empty() {
            return Err(format!("this part selects no test of the binary {}", self.name));
        }
        let mut command = self.command(tier)?;
        command.arg("--exact").args(tests);
        Ok(command)
    }
}

/// Cargo's messages about all binaries.
const ALL: &str = "binaries.jsonl";
/// Those about the binaries of plain `cargo test`.
const PLAIN: &str = "plain-binaries.jsonl";

/// Builds all tests and examples of the workspace, and `paxoskv`.
pub(super) fn build() -> Result<(), String> {
    let tests = messages(&["test", "--workspace", "--no-run", "--lib", "--bins", "--test", "*"])?;
    // `cargo test --example` would make a test of an example.
    let examples = messages(&["build", "--workspace", "--profile", "test", "--example", "*"])?;
    write(&target().join(ALL), [tests, examples].concat())?;
    write(&target().join(PLAIN), messages(&["test", "--no-run"])?)?;
    let all = all()?;
    match of_plain_cargo_test()?.iter().find(|binary| !all.contains(binary)) {
        None => Ok(()),
        Some(Binary { name, .. }) => Err(format!(
            "{name} was built twice; add the features that `cargo tree -e features` shows only with `--workspace` \
             to tests/e2e/smoke/Cargo.toml"
        )),
    }
}

/// What [`build`] has built.
pub(super) fn all() -> Result<Vec<Binary>, String> {
    load(ALL)
}

pub(super) fn of_plain_cargo_test() -> Result<Vec<Binary>, String> {
    load(PLAIN)
}

fn load(file: &str) -> Result<Vec<Binary>, String> {
    let messages =
        read(&target().join(file)).map_err(|error| error + "; run `cargo xtask test build/native`")?;
    Ok(messages.lines().filter_map(built).collect())
}

/// A test or an example of the package in a directory.
pub(super) fn find(package: &str, name: &str) -> Result<Binary, String> {
    let found = all()?.into_iter().find(|binary| binary.is_of(package) && binary.name == name);
    found.ok_or_else(|| format!("Cargo did not build {name} in {package}"))
}

/// The binary `paxoskv`.
pub(super) fn program() -> PathBuf {
    target().join("debug/paxoskv").with_extension(std::env::consts::EXE_EXTENSION)
}

/// Runs Cargo, and returns its JSON messages about executables.
fn messages(arguments: &[&str]) -> Result<String, String> {
    let mut command = cargo_for_tests();
    println!("$ {}", shown(command.args(arguments).arg("--locked")));
    command.arg("--message-format=json-render-diagnostics").stderr(Stdio::inherit());
    let messages = output(&mut command).ok_or("the tests do not compile")?;
    Ok(messages.split_inclusive('\n').filter(|message| built(message).is_some()).collect())
}

/// The executable in one of Cargo's messages.
fn built(message: &str) -> Option<Binary> {
    let message: Json = serde_json::from_str(message).ok()?;
    let path = message["executable"].as_str()?.into();
    let target = &message["target"];
    let kind = match target["kind"][0].as_str()? {
        "example" => Kind::Example,
        _ if message["profile"]["test"] == true => Kind::Test,
        "bin" => Kind::Program,
        _ => return None,
    };
    let directory = Path::new(message["manifest_path"].as_str()?).parent()?.to_owned();
    Some(Binary { directory, name: target["name"].as_str()?.to_owned(), kind, path })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn executables_are_read_from_messages() {
        let message = |kind: &str, test: bool, executable: &str| {
            format!(
                r#"{{"reason":"compiler-artifact","manifest_path":"/w/node/Cargo.toml","target":{{"kind":["{kind}"],"name":"n"}},"profile":{{"test":{test}}},"executable":{executable}}}"#
            )
        };
        let kind = |kind, test| built(&message(kind, test, "\"/w/target/x\"")).map(|binary| binary.kind);
        assert_eq!(kind("test", true), Some(Kind::Test));
        assert_eq!(kind("lib", true), Some(Kind::Test));
        assert_eq!(kind("bin", true), Some(Kind::Test));
        assert_eq!(kind("bin", false), Some(Kind::Program));
        assert_eq!(kind("example", false), Some(Kind::Example));
        assert_eq!(kind("custom-build", false), None);
        assert_eq!(built(&message("lib", false, "null")), None);
        assert_eq!(built(&message("test", true, "\"/w/target/x\"")).unwrap().directory, Path::new("/w/node"));
    }
}
