//! Sections of the page that are measured and replaced one at a time.

use super::machine::Machine;
use super::markdown::Table;

/// The report of one benchmark.
pub(crate) struct Section {
    pub(super) title: &'static str,
    pub(super) text: &'static str,
    pub(super) tables: Vec<Table>,
    /// Failed calls and checks.
    pub(super) faults: Vec<String>,
}

impl Section {
    pub(super) fn render(&self, machine: &Machine) -> String {
        let mut text = format!("\n## {}\n\n{}\n{}", self.title, self.text, machine.provenance());
        self.tables.iter().for_each(|table| text += &format!("\n{}", table.render()));
        text
    }
}

/// The section with this title, from the blank line above its heading.
pub(super) fn find<'a>(page: &'a str, title: &str) -> Option<&'a str> {
    let rest = &page[page.find(&format!("\n## {title}\n"))?..];
    Some(rest[1..].find("\n## ").map_or(rest, |next| &rest[..=next]))
}

/// Replaces a section, or appends it if the page has none with this title.
pub(super) fn replace(page: &str, title: &str, section: &str) -> String {
    find(page, title).map_or_else(|| format!("{page}{section}"), |old| page.replacen(old, section, 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replacing_a_section_keeps_the_others() {
        let page = "# Page\n\n## A\n\none\n\n## B\n\ntwo\n";
        assert_eq!(replace(page, "A", "\n## A\n\nnew\n"), page.replace("one", "new"));
        assert_eq!(replace(page, "B", "\n## B\n\nnew\n"), page.replace("two", "new"));
        assert_eq!(replace(page, "C", "\n## C\n"), format!("{page}\n## C\n"));
    }
}
