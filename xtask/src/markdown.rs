//! The examples on a page.

/// A page's code blocks in one language.
pub fn blocks<'a>(page: &'a str, language: &'a str) -> impl Iterator<Item = &'a str> {
    let fenced = page.split("\n```").skip(1).step_by(2);
    fenced.filter_map(move |block| Some(block.strip_prefix(language)?.split_once('\n')?.1))
}

/// The features of a page's dependency on `paxoskv`: all entries but the first, which is its source.
///
/// # Errors
///
/// The page has no such dependency.
pub fn dependency_options(page: &str) -> Result<&str, &'static str> {
    let entries = page.lines().find_map(|line| line.strip_prefix("paxoskv = {")?.strip_suffix('}'));
    let options = entries.and_then(|entries| Some(entries.split_once(',')?.1));
    options.ok_or("the page has no line `paxoskv = { git = …, features = … }`")
}
