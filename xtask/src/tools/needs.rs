//! What a part of the tests or checks needs from the machine.

use crate::run::{command, git, output};
use crate::tools::setup;
use crate::tools::{Source, Tool};

/// A prerequisite.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// These programs.
    Tools(&'static [Tool]),
    /// Rust's wasm32 target.
    Wasm,
    /// The right to create network namespaces.
    Root,
    /// This commit of the project's history.
    Commit(&'static str),
}

/// Provides what can be installed for each list of needs. The error for a list says what is missing, and gives
/// the commands that provide it.
pub fn provide(lists: &[&[Need]]) -> Vec<Result<(), String>> {
    // Parts that lack root or history get nothing installed.
    let blocked: Vec<Vec<String>> =
        lists.iter().map(|needs| needs.iter().filter_map(|need| lacking(*need)).collect()).collect();
    let possible = lists.iter().zip(&blocked).filter(|(_, blocked)| blocked.is_empty());
    let packaged: Vec<Tool> = possible.flat_map(|(needs, _)| tools(needs)).filter(is_packaged).collect();
    // One call of apt-get for all parts. Each part reports below what it still lacks.
    if let Err(error) = setup::tools(&packaged) {
        println!("{error}");
    }
    lists.iter().zip(blocked).map(|(needs, blocked)| install(needs, blocked)).collect()
}

fn tools(needs: &[Need]) -> impl Iterator<Item = Tool> {
    needs.iter().flat_map(|need| if let Need::Tools(tools) = need { *tools } else { &[] }).copied()
}

fn is_packaged(tool: &Tool) -> bool {
    matches!(tool.source, Source::Debian(_))
}

/// Why a need that nothing can install is not met.
fn lacking(need: Need) -> Option<String> {
    match need {
        Need::Root if output(command("unshare").args(["--net", "true"])).is_none() => Some(
            "needs root for network namespaces: run `sudo -E env \"PATH=$PATH\" cargo xtask test network` on Linux"
                .to_owned(),
        ),
        Need::Commit(commit) if output(git().args(["cat-file", "-e", commit])).is_none() => {
            Some(format!("needs commit {commit:.7}: run `git fetch --unshallow` in a Git clone"))
        }
        _ => None,
    }
}

/// Installs the tools that need no root, unless the part cannot run anyway.
fn install(needs: &[Need], mut missing: Vec<String>) -> Result<(), String> {
    let tools: Vec<Tool> = tools(needs).collect();
    let packages = setup::missing_packages(&tools);
    if !packages.is_empty() {
        missing.push(setup::how_to_install(&packages));
    }
    if !missing.is_empty() {
        return Err(missing.join("\n"));
    }
    let target = if needs.contains(&Need::Wasm) { setup::target() } else { Ok(()) };
    target
        .and_then(|()| setup::tools(&tools))
        .map_err(|error| format!("{error}\nthen run `cargo xtask setup`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHELL: Tool = Tool { program: "sh", source: Source::Debian("dash") };
    const ABSENT: Tool = Tool { program: "no-such-program", source: Source::Debian("its-package") };

    #[cfg(unix)]
    #[test]
    fn each_list_reports_its_own_missing_needs() {
        let commit = Need::Commit("0123456789012345678901234567890123456789");
        let provided = provide(&[&[], &[commit, Need::Tools(&[SHELL, ABSENT])], &[Need::Tools(&[SHELL])]]);
        assert_eq!((&provided[0], &provided[2]), (&Ok(()), &Ok(())));
        let missing = provided[1].as_ref().unwrap_err();
        assert!(missing.contains("needs commit 0123456: run `git fetch --unshallow`"), "{missing}");
        assert!(missing.contains("`sudo apt-get install its-package`"), "{missing}");
    }
}
