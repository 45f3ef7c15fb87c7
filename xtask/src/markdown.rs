//! The examples, links and anchors on a page.

/// A page's code blocks in one language.
pub fn blocks<'a>(page: &'a str, language: &'a str) -> impl Iterator<Item = &'a str> {
    let fenced = page.split("\n```").skip(1).step_by(2);
    fenced.filter_map(move |block| Some(block.strip_prefix(language)?.split_once('\n')?.1))
}

/// A page's dependency on `paxoskv`, with `source` in place of the path to the clone.
///
/// # Errors
///
/// The page has no such dependency.
pub fn dependency(page: &str, source: &str) -> Result<String, &'static str> {
    const PATH: &str = r#"path = "../paxoskv/node""#;
    let line = page.lines().find(|line| line.starts_with("paxoskv = {") && line.contains(PATH));
    Ok(line.ok_or("the page has no line `paxoskv = { path = … }`")?.replace(PATH, source))
}

/// A heading's anchor, as GitHub and mdBook derive it.
pub(crate) fn anchor(heading: &str) -> String {
    heading.to_lowercase().replace(' ', "-").replace(|c: char| !c.is_alphanumeric() && !"_-".contains(c), "")
}

/// The values of an attribute in some HTML.
pub(crate) fn attributes(html: &str, name: &str) -> Vec<String> {
    let start = format!(" {name}=\"");
    html.split(&start).skip(1).filter_map(|rest| Some(rest.split_once('"')?.0.to_owned())).collect()
}

/// The path from the root that `link` in the file `from` leads to, unless it leaves the repository.
pub(crate) fn resolve(from: &str, link: &str) -> Option<String> {
    let mut parts: Vec<&str> = if link.starts_with('/') { Vec::new() } else { from.split('/').collect() };
    parts.pop();
    for part in link.split('/') {
        match part {
            "" | "." => {}
            ".." => parts.truncate(parts.len().checked_sub(1)?),
            name => parts.push(name),
        }
    }
    Some(parts.join("/"))
}
