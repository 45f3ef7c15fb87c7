//! Writes the sources of the book: the manual, and every file of the repository that it links to.
//!
//! The repository has no public address to link to. So its Markdown files become chapters, and its other files and
//! directories become plain pages.

use std::collections::BTreeSet;
use std::path::Path;

use pulldown_cmark::{Event, LinkType, Options, Parser, Tag};

use super::contents::{self, INDEX};
use crate::files::{copy, read, write};
use crate::markdown::{blocks, resolve};
use crate::run::{root, tracked_files};

/// The site's directory for the output of rustdoc.
pub(super) const RUSTDOC: &str = "rust";

/// The crates that have API documentation, and what each is for.
pub(super) const CRATES: [(&str, &str); 5] = [
    ("paxoskv", "Start here: nodes, calls, locks and elections"),
    ("paxoskv-core", "The same calls without Tokio or I/O"),
    ("paxoskv-links", "What transports share"),
    ("paxoskv-transport-ws", "The WebSocket transport"),
    ("paxoskv-transport-libp2p", "The libp2p transport"),
];

/// A chapter that only the site has.
const API: &str = "docs/api.md";

const IMAGES: [&str; 2] = [".png", ".svg"];

struct Stage<'a> {
    directory: &'a Path,
    files: &'a [String],
    /// The files and directories that links lead to, and those of them that are not written yet.
    linked: BTreeSet<String>,
    pending: Vec<String>,
}

pub(super) fn all(directory: &Path, has_rustdoc: bool) -> Result<(), String> {
    let files = tracked_files()?;
    let is_page = |path: &&str| path.starts_with("docs/") && path.ends_with(".md");
    let pages: Vec<&str> = files.iter().map(String::as_str).filter(is_page).collect();
    let mut sections = contents::sections(&read(&root().join(INDEX))?, &pages)?;

    let mut stage = Stage { directory, files: &files, linked: BTreeSet::new(), pending: Vec::new() };
    for page in pages.iter().chain(&["README.md"]) {
        stage.link(INDEX, page);
    }
    let mut api = stage.relinked(API, &declarations(&files));
    if has_rustdoc {
        api += "\n## Rust\n\n";
        for (name, purpose) in CRATES {
            api += &format!("* [`{name}`]({RUSTDOC}/{}/index.html): {purpose}\n", name.replace('-', "_"));
        }
    }
    write(&directory.join(place(API)), api)?;
    while let Some(path) = stage.pending.pop() {
        stage.write(&path)?;
    }

    let others = stage.linked.iter().filter(|path| path.ends_with(".md") && !path.starts_with("docs/"));
    sections.push(("Repository".to_owned(), others.cloned().collect()));
    let mut summary = "# Summary\n\n".to_owned();
    for (title, page) in [("Contents", INDEX), ("Overview", "README.md"), ("API documentation", API)] {
        summary += &format!("[{title}]({})\n", place(page));
    }
    for (heading, pages) in sections {
        summary += &format!("\n# {heading}\n\n");
        for page in pages.iter().filter(|page| *page != "README.md") {
            let text = read(&root().join(page))?;
            let title = text.lines().find_map(|line| line.strip_prefix("# "));
            let title = title.filter(|_| page.starts_with("docs/")).unwrap_or(page);
            summary += &format!("- [{title}]({})\n", place(page));
        }
    }
    write(&directory.join("SUMMARY.md"), summary)
}

/// The start of the chapter [`API`].
fn declarations(files: &[String]) -> String {
    let mut page =
        "# API documentation\n\n## JavaScript\n\nThe [reference](reference/javascript.md) lists the calls. \
        The TypeScript declarations document each of them, with its options:\n\n"
            .to_owned();
    let names = files.iter().filter_map(|file| file.strip_prefix("web/js/"));
    let is_public = |name: &&str| name.ends_with(".d.ts") && !name.trim_start_matches("types/").contains('/');
    for name in names.filter(is_public) {
        page += &format!("* [`{name}`](/web/js/{name})\n");
    }
    page
}

/// Where the book has a file or directory of the repository.
fn place(path: &str) -> String {
    // Servers hide names that start with a dot.
    let place = path
        .strip_prefix("docs/")
        .map_or_else(|| format!("repository/{path}").replace("/.", "/_"), Into::into);
    match place.strip_suffix("README.md") {
        Some(directory) => format!("{directory}index.md"),
        None if place.ends_with(".md") || is_image(path) => place,
        None => place + ".html",
    }
}

fn is_image(path: &str) -> bool {
    IMAGES.iter().any(|end| path.ends_with(end))
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;")
}

/// Moves the source of each Mermaid block into an attribute, which the site's script reads and the search does not.
fn with_diagrams(page: &str) -> String {
    blocks(page, "mermaid").fold(page.to_owned(), |page, source| {
        let attribute = escaped(source).replace('"', "&quot;").replace('\n', "&#10;");
        let element = format!("<div class=\"diagram\" data-source=\"{attribute}\"></div>");
        page.replace(&format!("```mermaid\n{source}\n```"), &element)
    })
}

impl Stage<'_> {
    /// Returns the link from one path of the repository to another, and notes that the book needs the latter.
    fn link(&mut self, from: &str, to: &str) -> String {
        if self.linked.insert(to.to_owned()) {
            self.pending.push(to.to_owned());
        }
        "../".repeat(place(from).matches('/').count()) + &place(to)
    }

    fn relinked(&mut self, path: &str, text: &str) -> String {
        let parser = Parser::new_ext(text, Options::ENABLE_TABLES);
        let definitions = parser.reference_definitions().iter();
        let mut found: Vec<_> =
            definitions.map(|(_, link)| (link.dest.to_string(), link.span.clone())).collect();
        for (event, range) in parser.into_offset_iter() {
            if let Event::Start(
                Tag::Link { link_type: LinkType::Inline, dest_url, .. }
                | Tag::Image { link_type: LinkType::Inline, dest_url, .. },
            ) = event
            {
                found.push((dest_url.into_string(), range));
            }
        }
        let mut links = Vec::new();
        for (link, range) in found {
            let file = link.split('#').next().unwrap_or_default();
            if !file.is_empty()
                && !file.contains(':')
                && let (Some(start), Some(target)) = (text[range.clone()].rfind(&link), resolve(path, file))
            {
                let start = range.start + start;
                links.push((start..start + file.len(), self.link(path, &target)));
            }
        }
        links.sort_by_key(|(range, _)| range.start);
        let mut text = text.to_owned();
        for (range, link) in links.into_iter().rev() {
            text.replace_range(range, &link);
        }
        text
    }

    fn write(&mut self, path: &str) -> Result<(), String> {
        let (from, to) = (root().join(path), self.directory.join(place(path)));
        if is_image(path) {
            return copy(&from, &to);
        } else if path.ends_with(".md") {
            return write(&to, with_diagrams(&self.relinked(path, &read(&from)?)));
        }
        let body = if from.is_dir() { self.listing(path) } else { escaped(&read(&from)?) };
        let home = "../".repeat(place(path).matches('/').count());
        let template = read(&root().join(super::ASSETS).join("source.html"))?;
        write(&to, template.replace("{home}", &home).replace("{path}", path).replace("{body}", &body))
    }

    fn listing(&mut self, directory: &str) -> String {
        let start = format!("{directory}/");
        let names = self.files.iter().filter_map(|file| file.strip_prefix(&start)?.split('/').next());
        let entry = |name| {
            let link = self.link(directory, &format!("{start}{name}"));
            let link = link.strip_suffix(".md").map_or_else(|| link.clone(), |page| format!("{page}.html"));
            format!("<a href=\"{link}\">{name}</a>\n")
        };
        names.collect::<BTreeSet<_>>().into_iter().map(entry).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_lead_to_the_copies() {
        let mut stage = Stage { directory: root(), files: &[], linked: BTreeSet::new(), pending: Vec::new() };
        let mut relinked = |page| stage.relinked("docs/start/cli.md", page);
        assert_eq!(relinked("[a](../README.md#x) [b](#y)"), "[a](../index.md#x) [b](#y)");
        assert_eq!(relinked("[c]\n\n[c]: ../../.ci/run"), "[c]\n\n[c]: ../repository/_ci/run.html");
        assert_eq!(relinked("[d](https://example.org) `[e](f)`"), "[d](https://example.org) `[e](f)`");
        assert_eq!(stage.pending, ["docs/README.md", ".ci/run"]);
    }
}
