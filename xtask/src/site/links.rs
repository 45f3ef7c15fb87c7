//! Checks that the links of the built site lead to its files, and to headings that they have.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use super::stage::RUSTDOC;
use crate::files::{failed, read};
use crate::markdown::{attributes, resolve};
use crate::run::all_errors;

pub(super) fn check(site: &Path) -> Result<(), String> {
    let mut pages = BTreeMap::new();
    collect(site, "", &mut pages)?;
    let ids: BTreeMap<_, _> = pages.iter().map(|(path, html)| (path, attributes(html, "id"))).collect();
    let is_found = |from: &str, link: &str| {
        let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
        let target = if file.is_empty() { Some(from.to_owned()) } else { resolve(from, file) };
        target.is_some_and(|target| match ids.get(&target) {
            Some(ids) => anchor.is_empty() || ids.iter().any(|id| id == anchor),
            None => site.join(target).exists(),
        })
    };
    let mut results = Vec::new();
    for (path, html) in &pages {
        // Code on a page has its `<` escaped, but not its quotes.
        let tags = html.split('<').filter_map(|rest| Some(rest.split_once('>')?.0));
        let links = tags.flat_map(|tag| [attributes(tag, "href"), attributes(tag, "src")].concat());
        let broken = links.filter(|link| !link.contains(':') && !is_found(path, link));
        results.extend(broken.map(|link| Err(format!("{path} of the site has a broken link: {link}"))));
    }
    all_errors(results)
}

/// Reads the pages below a directory, except those of rustdoc.
fn collect(site: &Path, directory: &str, pages: &mut BTreeMap<String, String>) -> Result<(), String> {
    for entry in fs::read_dir(site.join(directory)).map_err(failed(site))?.flatten() {
        let path = format!("{directory}{}", entry.file_name().display());
        if entry.path().is_dir() && path != RUSTDOC {
            collect(site, &format!("{path}/"), pages)?;
        } else if path.ends_with(".html") {
            pages.insert(path, read(&entry.path())?);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::write;

    #[test]
    fn reports_missing_files_and_headings() {
        let site = tempfile::tempdir().unwrap();
        let page =
            r##"<h1 id="top"><a href="#top"><a href="../a/b.html#gone"><img src="c.png">&lt;a href="d">"##;
        write(&site.path().join("a/b.html"), page).unwrap();
        let error = check(site.path()).unwrap_err();
        let links: Vec<_> = error.lines().filter_map(|line| line.rsplit(' ').next()).collect();
        assert_eq!(links, ["../a/b.html#gone", "c.png"]);
    }
}
