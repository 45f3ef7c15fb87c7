//! Writes Markdown.

const WIDTH: usize = 120;

/// Wraps each line of a text, and ends it with an empty line.
pub(super) fn paragraph(text: &str) -> String {
    let mut wrapped = String::new();
    for line in text.lines() {
        let marker = line.split(' ').next().filter(|first| is_marker(first));
        let indent = " ".repeat(marker.map_or(0, |marker| marker.len() + 1));
        let mut current = String::new();
        for word in line.split(' ') {
            // At the start of a line, a marker would begin a list.
            if current.chars().count() + 1 + word.chars().count() > WIDTH && !is_marker(word) {
                wrapped += &format!("{current}\n");
                current = format!("{indent}{word}");
            } else {
                current += &format!("{}{word}", if current.is_empty() { "" } else { " " });
            }
        }
        wrapped += &format!("{current}\n");
    }
    wrapped + "\n"
}

fn is_marker(word: &str) -> bool {
    ["*", "-", "+"].contains(&word)
        || word.strip_suffix('.').is_some_and(|number| number.parse::<u8>().is_ok())
}

/// A table and an empty line, or nothing if there are no rows.
pub(super) fn table<const N: usize>(head: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let line = |row: [String; N]| format!("| {} |\n", row.map(|cell| cell.replace('|', "\\|")).join(" | "));
    let rows: String = rows.into_iter().map(line).collect();
    match rows.is_empty() {
        true => rows,
        false => format!("| {} |\n|{}\n{rows}\n", head.join(" | "), "---|".repeat(N)),
    }
}

/// Joins the lines of plain text, and sets options, variables and URLs as code.
pub(super) fn from_plain(text: &str) -> String {
    let mut is_code = false;
    let words = text.split_whitespace().map(|word| {
        let was_code = is_code;
        is_code ^= word.matches('`').count() % 2 == 1;
        let bare = word.trim_start_matches('(').trim_end_matches([',', '.', ';', ':', ')']);
        if was_code || word.contains('`') {
            word.to_owned()
        } else if ["--", "PAXOSKV_", "$"].iter().any(|start| bare.starts_with(start)) || bare.contains("://")
        {
            word.replacen(bare, &format!("`{bare}`"), 1)
        } else {
            word.replace('<', "&lt;")
        }
    });
    words.collect::<Vec<_>>().join(" ")
}

/// The items as code, between commas.
pub(super) fn spans(items: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    items.into_iter().map(|item| format!("`{}`", item.as_ref())).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sets_options_as_code_once() {
        let marked = from_plain("Use --at,\n or `get --local x` (--json) <b>");
        assert_eq!(marked, "Use `--at`, or `get --local x` (`--json`) &lt;b>");
    }

    #[test]
    fn indents_the_further_lines_of_a_list_item() {
        let long = "x".repeat(WIDTH - 2);
        assert_eq!(paragraph(&format!("* {long} y\n* z")), format!("* {long}\n  y\n* z\n\n"));
    }
}
