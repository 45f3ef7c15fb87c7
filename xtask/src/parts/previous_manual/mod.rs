//! Runs the manual of the previous release against today's binary, npm package and crates.
//!
//! The pages, their examples and their tests all come from the release's tree, so edits to today's pages and tests
//! cannot affect this part. A page may fail only if a newer entry of the changelog has its path in the section
//! `Upgrading`. `PAXOSKV_TEST_PAGE=docs/start/cli.md` selects one page.

mod release;

use std::sync::Mutex;
use std::time::Instant;

use release::{Failure, Release, has};

use crate::files::read;
use crate::history::PREVIOUS;
use crate::run::{all_errors, both, git, output, root};

pub(super) fn run() -> Result<(), String> {
    let release = Release::prepare()?;
    let changelog = read(&root().join("CHANGELOG.md"))?;
    let excused = with_upgrade_steps(&changelog, &read(&release.tree.join("CHANGELOG.md"))?)?;
    let files = output(git().args(["ls-tree", "-r", "--name-only", PREVIOUS, "README.md", "docs"]));
    let (files, only) = (files.unwrap_or_default(), std::env::var("PAXOSKV_TEST_PAGE").ok());
    let mut pages = Vec::new();
    for page in files.lines().filter(|file| file.ends_with(".md")) {
        let text = read(&release.tree.join(page))?;
        let has_programs = ["console", "html", "js", "python", "rust", "sh"].iter().any(|it| has(&text, it));
        if has_programs && only.as_ref().is_none_or(|only| only == page) {
            pages.push((page, text));
        }
    }
    if pages.is_empty() {
        return Err("no page with programs was selected".into());
    }

    let run_page = |(page, text): (&str, String)| {
        let started = Instant::now();
        let (outcome, result) = match release.check(page, &text) {
            Ok(()) => ("passed", Ok(())),
            Err(Failure::OfPage(_)) if excused.contains(&page) => ("failed, and has an upgrade step", Ok(())),
            Err(Failure::OfPage(why)) => {
                ("FAILED", Err(format!("{page} fails without an upgrade step: {why}")))
            }
            Err(Failure::OfRun(why)) => ("FAILED", Err(format!("{page} could not be checked: {why}"))),
        };
        println!("{page}: {outcome} ({} s)", started.elapsed().as_secs());
        result
    };
    let pages = Mutex::new(pages.into_iter());
    let work = || all_errors(std::iter::from_fn(|| pages.lock().ok()?.next()).map(run_page));
    all_errors(<[_; 2]>::from(both(work, work)))
}

/// The words, and so the paths, in the sections `Upgrading` of the entries that the release's changelog lacks.
fn with_upgrade_steps<'a>(changelog: &'a str, released: &str) -> Result<Vec<&'a str>, String> {
    let heading = released.lines().find(|line| line.starts_with("## ")).unwrap_or_default();
    let newer = changelog.split_once(&format!("\n{heading}\n"));
    let (newer, _) = newer.ok_or(format!("CHANGELOG.md has no heading `{heading}`"))?;
    let sections = newer.split("\n## ").flat_map(|entry| entry.split("\n### "));
    let steps = sections.filter_map(|section| section.strip_prefix("Upgrading\n"));
    let words = steps.flat_map(|steps| steps.split(|c: char| !c.is_alphanumeric() && !"/.-_".contains(c)));
    Ok(words.map(|word| word.trim_end_matches('.')).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const RELEASED: &str = "# Changelog\n\n## 0.1.2\n\n### Upgrading\n\n* [Old](docs/old.md)\n";

    fn excused(newer: &str) -> Vec<String> {
        let changelog = RELEASED.replace("## 0.1.2", &format!("{newer}\n\n## 0.1.2"));
        let words = with_upgrade_steps(&changelog, RELEASED).unwrap();
        words.into_iter().filter(|word| word.ends_with(".md")).map(str::to_owned).collect()
    }

    #[test]
    fn a_step_names_its_page_by_a_link_or_a_path() {
        let steps = "* [Locks](docs/lock.md#rust): rename.\n* See docs/gone.md.\n* [Index](docs/README.md)";
        let pages = excused(&format!("## 0.2.0\n\n### Upgrading\n\n{steps}"));
        assert_eq!(pages, ["docs/lock.md", "docs/gone.md", "docs/README.md"]);
    }

    #[test]
    fn only_the_upgrade_steps_of_newer_entries_count() {
        let entries = "## 0.3.0\n\n### Upgrading\n\na.md\n\n## 0.2.1\n\nb.md\n\n### Changed\n\nc.md\n\n\
                       ## 0.2.0\n\n### Upgrading\n\nd.md\n\n### Fixed\n\ne.md";
        assert_eq!(excused(entries), ["a.md", "d.md"]);
        assert_eq!(excused(""), [""; 0]);
    }

    #[test]
    fn the_changelog_must_have_the_release() {
        assert!(with_upgrade_steps("# Changelog\n\n## 0.2.0\n\n### Upgrading\n\na.md\n", RELEASED).is_err());
    }
}
