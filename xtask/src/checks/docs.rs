//! Checks that the documentation refers only to things that exist.
//!
//! * In Markdown files: relative links and their anchors, repository paths in backticks, and names cited as `name()`
//!   or `Type::name`.
//! * In source comments: paths of pages below `docs/`, and their anchors.
//!
//! Names are matched against the text of the source, not resolved. That finds renamed and removed items, but accepts a
//! method that is attributed to another type of the same file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use pulldown_cmark::{Event, LinkType, Options, Parser, Tag, TagEnd};

use super::calls;
use crate::markdown::{anchor, attributes, resolve};
use crate::run::{all_errors, root, tracked_files};

/// Pages that have to cite removed names.
const HISTORICAL: &[&str] = &["CHANGELOG.md"];

/// Build outputs that pages may cite.
const GENERATED: &[&str] = &["web/pkg"];

/// Files that define names.
const CODE: &[&str] = &[".rs", ".js", ".mjs", ".ts", ".tsx"];

/// Checks all files that Git tracks, and the tables of JavaScript calls.
///
/// # Errors
///
/// Every broken reference, with its file and line, and every call that a table has wrong.
pub fn check() -> Result<(), String> {
    all_errors([check_references(), calls::check()])
}

fn check_references() -> Result<(), String> {
    let listed = tracked_files()?;
    let paths = listed.iter().map(String::as_str);
    // Binary files can be linked to, but have no text.
    let files = paths.map(|path| (path, fs::read_to_string(root().join(path)).unwrap_or_default()));
    let problems = Repository::new(files.collect()).problems();
    if problems.is_empty() { Ok(()) } else { Err(format!("broken references:\n{}", problems.join("\n"))) }
}

struct Repository<'a> {
    /// The text of each file, by its path from the root.
    files: BTreeMap<&'a str, String>,
    pages: BTreeMap<&'a str, Page>,
    /// The code of each source file, without comment lines.
    code: Vec<String>,
}

impl<'a> Repository<'a> {
    fn new(files: BTreeMap<&'a str, String>) -> Self {
        let pages = files.iter().filter(|(path, _)| path.ends_with(".md"));
        let pages = pages.map(|(path, text)| (*path, Page::parse(text))).collect();
        let is_code = |path: &str| CODE.iter().any(|end| path.ends_with(end));
        let code = files
            .iter()
            .filter(|(path, _)| is_code(path))
            .map(|(_, text)| text.lines().filter(|line| !is_comment(line)).collect::<Vec<_>>().join("\n"));
        Self { pages, code: code.collect(), files }
    }

    fn problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        for (path, text) in &self.files {
            let mut report = |line: usize, checked: Result<(), String>| {
                problems.extend(checked.err().map(|problem| format!("{path}:{line}: {problem}")));
            };
            if let Some(page) = self.pages.get(path) {
                for (line, link) in &page.links {
                    report(*line, self.check_link(path, link));
                }
                for (line, span) in &page.spans {
                    report(*line, self.check_path(path, span).and_then(|()| self.check_name(path, span)));
                }
            } else {
                for (index, line) in text.lines().enumerate() {
                    cited_pages(line).for_each(|page| report(index + 1, self.check_link("", page)));
                }
            }
        }
        problems
    }

    /// Whether `path` is a file or a directory.
    fn exists(&self, path: &str) -> bool {
        path.is_empty() || self.files.keys().any(|file| is_within(file, path))
    }

    fn check_link(&self, from: &str, link: &str) -> Result<(), String> {
        let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
        if file.contains(':') {
            return Ok(());
        }
        let target = if file.is_empty() { Some(from.to_owned()) } else { resolve(from, file) };
        let target = target.filter(|target| self.exists(target)).ok_or(format!("no such file: {link}"))?;
        match self.pages.get(target.as_str()) {
            Some(page) if !anchor.is_empty() && !page.anchors.contains(anchor) => {
                Err(format!("no such heading: {link}"))
            }
            _ => Ok(()),
        }
    }

    /// A span counts as a path if it starts with a top-level directory or names a Rust file. Others, such as
    /// `config/theme`, are usually keys.
    fn check_path(&self, from: &str, span: &str) -> Result<(), String> {
        let is_plain = span.chars().all(|c| is_word(c) || "/.-".contains(c));
        if !is_plain || GENERATED.iter().any(|directory| is_within(span, directory)) {
            return Ok(());
        }
        let is_rooted =
            span.split_once('/').is_some_and(|(first, _)| !first.is_empty() && self.exists(first));
        let found = if is_rooted {
            ["", from].iter().any(|from| resolve(from, span).is_some_and(|path| self.exists(&path)))
        } else if span.ends_with(".rs") && !span.starts_with('.') {
            let end = format!("/{span}");
            self.files.keys().any(|file| file.ends_with(&end))
        } else {
            true
        };
        if found { Ok(()) } else { Err(format!("no such path: {span}")) }
    }

    fn check_name(&self, from: &str, span: &str) -> Result<(), String> {
        let name = span.strip_suffix("()").unwrap_or(span);
        if HISTORICAL.contains(&from) || !name.chars().all(|c| is_word(c) || ".:".contains(c)) {
            return Ok(());
        }
        let mut parts = name.rsplit('.').next().unwrap_or(name).rsplit("::");
        let found = match (parts.next(), parts.next()) {
            // Addresses such as `::1` are not names.
            (Some(item), Some(parent)) if item.starts_with(char::is_alphabetic) && !parent.is_empty() => {
                let has = |code: &str, word: &str| after_word(code, word).next().is_some();
                // A file need not name the module that it is.
                let is_module = parent.starts_with(char::is_lowercase);
                self.code.iter().any(|code| has(code, item) && (is_module || has(code, parent)))
            }
            (Some(function), _) if name != span && !function.is_empty() => self
                .code
                .iter()
                .any(|code| after_word(code, function).any(|rest| rest.starts_with(['(', '<']))),
            _ => true,
        };
        if found { Ok(()) } else { Err(format!("no such name in the source: {span}")) }
    }
}

/// The references in a Markdown file, each with its line number. Code blocks have none.
#[derive(Default)]
struct Page {
    links: Vec<(usize, String)>,
    spans: Vec<(usize, String)>,
    anchors: BTreeSet<String>,
}

impl Page {
    fn parse(text: &str) -> Self {
        let mut page = Self::default();
        let mut heading = String::new();
        for (event, range) in Parser::new_ext(text, Options::ENABLE_TABLES).into_offset_iter() {
            let line = || text[..range.start].matches('\n').count() + 1;
            match event {
                Event::Start(Tag::Link { link_type: LinkType::Email, .. }) => {}
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push((line(), dest_url.into_string()));
                }
                Event::Start(Tag::Heading { .. }) => heading.clear(),
                Event::End(TagEnd::Heading(_)) => page.add_heading(&heading),
                Event::Text(words) => heading += &words,
                Event::Code(span) => {
                    heading += &span;
                    page.spans.push((line(), span.into_string()));
                }
                Event::Html(html) | Event::InlineHtml(html) => {
                    page.anchors.extend(attributes(&html, "id"));
                    let links = attributes(&html, "href").into_iter().chain(attributes(&html, "src"));
                    page.links.extend(links.map(|link| (line(), link)));
                }
                _ => {}
            }
        }
        page
    }

    /// Derives the anchor as GitHub does, which numbers repeated headings.
    fn add_heading(&mut self, heading: &str) {
        let slug = anchor(heading);
        let numbered = (1..).map(|n| format!("{slug}-{n}"));
        let free = std::iter::once(slug.clone()).chain(numbered).find(|name| !self.anchors.contains(name));
        self.anchors.extend(free);
    }
}

/// The pages below `docs/` that the comment on a line cites.
fn cited_pages(line: &str) -> impl Iterator<Item = &str> {
    let comment = if is_comment(line) { line } else { line.split_once(" // ").map_or("", |(_, rest)| rest) };
    let words = comment.split(|c| !is_word(c) && !"/.-#".contains(c)).map(|word| word.trim_end_matches('.'));
    words.filter(|word| word.starts_with("docs/") && (word.ends_with(".md") || word.contains(".md#")))
}

/// The text after each occurrence of `word` as a whole identifier.
fn after_word<'a>(code: &'a str, word: &'a str) -> impl Iterator<Item = &'a str> {
    let starts = code.match_indices(word).filter(|(at, _)| !code[..*at].ends_with(is_word));
    starts.map(|(at, _)| &code[at + word.len()..]).filter(|rest| !rest.starts_with(is_word))
}

fn is_comment(line: &str) -> bool {
    ["//", "/*", "* ", "# "].iter().any(|start| line.trim_start().starts_with(start))
}

fn is_within(path: &str, directory: &str) -> bool {
    path.strip_prefix(directory).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The problems of a small repository with one more file.
    fn problems(path: &str, text: &str) -> Vec<String> {
        let files = [
            ("docs/other.md", "# The `put` call (fast)\n\n## Limits\n\n## Limits\n\n<a id=\"extra\"></a>\n"),
            ("docs/picture.png", ""),
            ("core/src/vote.rs", "// retired() is gone.\nimpl Acceptor {\n    fn accept() {}\n}\n"),
            ("core/src/learn.rs", "impl Learner {}\n"),
            (path, text),
        ];
        Repository::new(files.into_iter().map(|(path, text)| (path, text.to_owned())).collect()).problems()
    }

    #[test]
    fn accepts_links_that_resolve() {
        let page =
            "# Top\n[a](../other.md#the-put-call-fast) [b](../other.md#limits-1) [c](#top) [d](../../core)
            [e](/docs/other.md#extra) ![f](../picture.png) [g](https://example.org/x#y) <me@example.org>";
        assert_eq!(problems("docs/a/page.md", page), [""; 0]);
    }

    #[test]
    fn reports_broken_links_with_their_lines() {
        let page =
            "[a](gone.md)\n\n| x |\n|---|\n| [b](other.md#limits-2) |\n\n[c](../../core) <img src=\"x.png\">";
        let expected = [
            "docs/page.md:1: no such file: gone.md",
            "docs/page.md:5: no such heading: other.md#limits-2",
            "docs/page.md:7: no such file: ../../core",
            "docs/page.md:7: no such file: x.png",
        ];
        assert_eq!(problems("docs/page.md", page), expected);
    }

    #[test]
    fn checks_paths_but_not_keys_or_patterns() {
        let page = "`core/src/` `src/vote.rs` `config/theme` `core/*.rs` `web/pkg/x.js` `core/sr` `ote.rs`";
        let expected = ["README.md:1: no such path: core/sr", "README.md:1: no such path: ote.rs"];
        assert_eq!(problems("README.md", page), expected);
    }

    #[test]
    fn checks_names_against_current_code() {
        assert_eq!(
            problems("a.md", "`accept()` `x.accept()` `Acceptor::accept` `vote::accept()` `::1`"),
            [""; 0]
        );
        for name in ["retired()", "cept()", "Learner::accept", "Acceptor::gone()"] {
            let expected = format!("a.md:1: no such name in the source: {name}");
            assert_eq!(problems("a.md", &format!("`{name}`")), [expected]);
        }
    }

    #[test]
    fn checks_pages_cited_in_comments() {
        let source = "//! See `docs/other.md#limits`.\n//! See docs/gone.md.\nlet key = \"docs/key.md\";";
        assert_eq!(problems("core/src/lib.rs", source), ["core/src/lib.rs:2: no such file: docs/gone.md"]);
    }

    #[test]
    fn skips_code_blocks_and_historical_names() {
        assert_eq!(problems("a.md", "```\n[a](gone.md) `gone()`\n```"), [""; 0]);
        assert_eq!(problems("CHANGELOG.md", "`gone()`"), [""; 0]);
    }
}
