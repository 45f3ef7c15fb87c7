//! Warns about keys and values that are probably not read as the user meant them.

use paxoskv::json;
use serde::de::IgnoredAny;

use crate::system::text_file;
use crate::system::warnings::warn;

/// Advice for input to which `--text` applies, and for other input.
pub(super) const USE_TEXT: &str = "use --text";
pub(super) const USE_QUOTES: &str = "write it as '\"…\"'";

/// Checks input that is read as JSON if it parses. `name` is its source, and `advice` says how to make it a string.
pub(super) fn check(name: &str, input: &[u8], advice: &str) {
    let problem = match (text_file::decode(input), str::from_utf8(input)) {
        (Ok(content), Ok(text)) => in_text(name, text, &content, advice),
        (Ok(_), Err(_)) => Some("UTF-16 is not decoded; save it as UTF-8, or use --raw for bytes".into()),
        (Err(why), Ok(_)) => Some(format!("the string has {why}; save it as UTF-8, or use --raw for bytes")),
        // Control characters indicate binary data, as opposed to text in another encoding.
        _ if input.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace()) => None,
        (Err(why), _) => Some(format!("{why}, so it is read as bytes; save it as UTF-8, or use --raw")),
    };
    if let Some(problem) = problem {
        warn(format!("{name}: {problem}"));
    }
}

/// `content` is `text` without a byte order mark.
fn in_text(name: &str, text: &str, content: &str, advice: &str) -> Option<String> {
    if serde_json::from_str::<IgnoredAny>(content).is_ok() {
        let mut numbers = json::rewritten_numbers(content);
        let (typed, printed) = numbers.next()?;
        let others = match numbers.count() {
            0 => String::new(),
            count => format!(" (and {count} more like it)"),
        };
        return Some(format!(
            "{typed:.40} is read as the number {printed}{others}; to keep it as typed, {advice}"
        ));
    }
    if name.to_ascii_lowercase().ends_with(".json") || resembles_json(content) {
        // Unlike `IgnoredAny`, this parser recognises a trailing comma.
        let error = json::syntax_error(content)?;
        return Some(format!("invalid JSON ({error}), so it is read as a string; correct it, or {advice}"));
    }
    (content.len() < text.len())
        .then(|| format!("a byte order mark (BOM) becomes part of the string; remove it, or {advice}"))
}

/// Whether text is shaped like an object or an array, unlike `[::1]:80`, `{user}:7` or an INI file.
fn resembles_json(text: &str) -> bool {
    let text = skip_comments(text).trim_end();
    let Some(inner) = text.strip_prefix(['{', '[']) else { return false };
    let is_open = |rest: &str| rest.starts_with(['"', '\'', '{', '[']);
    let after = inner.split_once(['}', ']']).map_or("", |(_, after)| skip_comments(after));
    is_open(skip_comments(inner)) || after.is_empty() || after.starts_with([',', ';', '}', ']'])
}

fn skip_comments(mut text: &str) -> &str {
    loop {
        text = text.trim_start();
        let end = match text.as_bytes() {
            [b'/', b'*', ..] => "*/",
            [b'/', b'/', ..] | [b'#', ..] => "\n",
            _ => return text,
        };
        text = text.split_once(end).map_or("", |(_, rest)| rest);
    }
}
