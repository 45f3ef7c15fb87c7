//! The navigation of the site, which follows the manual's index.

use pulldown_cmark::{Event, HeadingLevel, Options, Parser, Tag, TagEnd};

use crate::markdown::resolve;

pub(super) const INDEX: &str = "docs/README.md";

/// A heading of the navigation, and the paths of its pages from the repository's root.
pub(super) type Section = (String, Vec<String>);

/// Each second-level heading of the index, with the pages of the manual that its lists and tables link to first.
///
/// The pages in a directory that is named like a listed page follow that page. Any other page must be listed.
pub(super) fn sections(index: &str, pages: &[&str]) -> Result<Vec<Section>, String> {
    let mut sections: Vec<Section> = Vec::new();
    let mut unlisted: Vec<&str> = pages.iter().copied().filter(|page| *page != INDEX).collect();
    let (mut is_heading, mut depth) = (false, 0);
    for event in Parser::new_ext(index, Options::ENABLE_TABLES) {
        match (event, sections.last_mut()) {
            (Event::Start(Tag::Heading { level: HeadingLevel::H2, .. }), _) => {
                is_heading = true;
                sections.push(Section::default());
            }
            (Event::End(TagEnd::Heading(_)), _) => is_heading = false,
            (Event::Text(text) | Event::Code(text), Some((title, _))) if is_heading => *title += &text,
            (Event::Start(Tag::Item | Tag::TableRow), _) => depth += 1,
            (Event::End(TagEnd::Item | TagEnd::TableRow), _) => depth -= 1,
            (Event::Start(Tag::Link { dest_url, .. }), Some((_, listed))) if depth > 0 => {
                let Some(page) = resolve(INDEX, &dest_url) else { continue };
                let directory = page.replace(".md", "/");
                listed.extend(unlisted.extract_if(.., |other| *other == page).map(str::to_owned));
                listed.extend(
                    unlisted.extract_if(.., |other| other.starts_with(&directory)).map(str::to_owned),
                );
            }
            _ => {}
        }
    }
    sections.retain(|(_, pages)| !pages.is_empty());
    if unlisted.is_empty() {
        Ok(sections)
    } else {
        Err(format!("{INDEX} does not list {}", unlisted.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGES: [&str; 4] = [INDEX, "docs/a.md", "docs/a/more.md", "docs/b.md"];

    #[test]
    fn a_page_belongs_to_the_first_list_that_links_to_all_of_it() {
        let index = "## One\n[b](b.md)\n- [a](a.md), [b](b.md#x)\n## Two\n- [b](b.md) [a](a.md)\n## Three\n";
        let found = sections(index, &PAGES).unwrap();
        let found: Vec<_> =
            found.iter().map(|(title, pages)| format!("{title}: {}", pages.join(" "))).collect();
        assert_eq!(found, ["One: docs/a.md docs/a/more.md", "Two: docs/b.md"]);
    }

    #[test]
    fn reports_unlisted_pages() {
        assert_eq!(
            sections("## One\n- [a](a.md)", &PAGES),
            Err("docs/README.md does not list docs/b.md".into())
        );
    }
}
