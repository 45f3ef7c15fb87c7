//! Reads keys and values from the command line, standard input or a command.

use std::io::Read;

use paxoskv::codec::Writer;
use paxoskv::json;
use paxoskv::{Error, Key, Value};

use crate::args::FormArgs;
use crate::failure::{Exit, Failure};

/// The maximum bytes to read for a value, regardless of the cluster's limit.
pub(super) const MAX_INPUT_LEN: u64 = 64 << 20;

/// The source of the value `-`, in errors.
const STDIN: &str = "standard input";

/// How to choose the type of a value, and of an argument to which those options do not apply.
const USE_OPTION: &str = "use --text for a string, or --strict-json for JSON";
const USE_QUOTES: &str = "write a string as JSON, as in '\"1.10\"'";

/// What `-` as a value stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dash {
    /// All of standard input.
    StandardInput,
    /// Not allowed, because standard input carries the shell's commands.
    Commands,
}

/// How to interpret a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// JSON if it parses, otherwise a string without its trailing newline. Doubtful input is refused.
    Auto,
    /// JSON, or an error.
    Json,
    /// A string, whatever it looks like.
    Text,
    /// A byte string.
    Bytes,
}

impl FormArgs {
    pub(super) fn form(&self) -> Form {
        match (self.strict_json, self.text, self.raw) {
            (true, ..) => Form::Json,
            (_, true, _) => Form::Text,
            (.., true) => Form::Bytes,
            _ => Form::Auto,
        }
    }
}

pub(super) fn key(text: &str) -> Result<Key, Error> {
    Key::from_cbor(&argument("the key", text)?)
}

/// Encodes an argument to which `--text` does not apply. `name` identifies it in errors.
pub(super) fn argument(name: &str, text: &str) -> Result<Vec<u8>, Error> {
    untyped(name, text, USE_QUOTES)
}

fn untyped(name: &str, text: &str, advice: &str) -> Result<Vec<u8>, Error> {
    json::from_untyped(text, advice).map_err(|error| Error::invalid(format!("{name}: {error}")))
}

/// Encodes a value argument. `-` reads standard input on a blocking thread, so that the command can be cancelled.
pub(crate) async fn read(text: &str, args: &FormArgs, dash: Dash) -> Result<Value, Failure> {
    let (form, allow_empty) = (args.form(), args.allow_empty);
    if text != "-" {
        return Ok(Value::from_cbor(encode_value(text, form)?)?);
    }
    if dash == Dash::Commands {
        let message =
            "cannot read `-`: the shell uses standard input for commands; use '\"-\"' for a literal dash";
        return Err(Failure::new(Exit::Usage, message));
    }
    let reading = tokio::task::spawn_blocking(move || -> Result<Value, Failure> {
        let bytes = read_all(STDIN, std::io::stdin().lock())?;
        Ok(Value::from_cbor(encode_input(STDIN, &bytes, form, allow_empty)?)?)
    });
    reading.await.unwrap_or_else(|e| Err(Failure::error(format!("cannot read the value: {e}"))))
}

/// Other programs read a file for `@NAME`, and storing that name in place of the content would go unnoticed.
fn encode_value(text: &str, form: Form) -> Result<Vec<u8>, Failure> {
    if text.starts_with('@') && form != Form::Text {
        let message =
            "the value starts with @: use --text for a string, or `- < FILE` for the content of a file";
        return Err(Failure::new(Exit::Usage, message));
    }
    encode_argument("the value", text, form)
}

/// Like `encode_bytes`, but rejects empty input, which usually means that its producer failed.
pub(super) fn encode_input(
    name: &str,
    bytes: &[u8],
    form: Form,
    allow_empty: bool,
) -> Result<Vec<u8>, Failure> {
    let is_empty = bytes.is_empty() || form == Form::Auto && without_newline(bytes).is_empty();
    if is_empty && !allow_empty {
        let message = format!("{name} is empty; check that its producer succeeded, or add --allow-empty");
        return Err(Failure::new(Exit::Usage, message));
    }
    encode_bytes(name, bytes, form)
}

/// Encodes `text` as CBOR. `name` identifies its source in errors.
pub(super) fn encode_argument(name: &str, text: &str, form: Form) -> Result<Vec<u8>, Failure> {
    Ok(match form {
        Form::Auto => untyped(name, text, USE_OPTION)?,
        Form::Json => json::from_text(text)?,
        Form::Text => {
            let mut w = Writer::new();
            w.text(text);
            w.finish()
        }
        Form::Bytes => json::byte_string(text.as_bytes()),
    })
}

/// Like `encode_argument`, for input that may not be UTF-8.
pub(super) fn encode_bytes(name: &str, bytes: &[u8], form: Form) -> Result<Vec<u8>, Failure> {
    let text = match form {
        Form::Bytes => return Ok(json::byte_string(bytes)),
        Form::Auto => str::from_utf8(without_newline(bytes)),
        Form::Json | Form::Text => str::from_utf8(bytes),
    };
    let text = text.map_err(|error| {
        let message =
            format!("{name} is not valid UTF-8: {error}; save it as UTF-8, or use --raw to store bytes");
        Failure::new(Exit::Usage, message)
    })?;
    encode_argument(name, text, form)
}

fn without_newline(bytes: &[u8]) -> &[u8] {
    let line = bytes.strip_suffix(b"\n").map(|line| line.strip_suffix(b"\r").unwrap_or(line));
    line.unwrap_or(bytes)
}

fn read_all(name: &str, input: impl Read) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    input
        .take(MAX_INPUT_LEN + 1)
        .read_to_end(&mut bytes)
        .map_err(|e| Failure::error(format!("cannot read the value from {name}: {e}")))?;
    within_limit(name, bytes)
}

/// Reading stops after [`MAX_INPUT_LEN`], so neither the input's size nor the cluster's limit is known here.
pub(super) fn within_limit(name: &str, bytes: Vec<u8>) -> Result<Vec<u8>, Failure> {
    if bytes.len() as u64 > MAX_INPUT_LEN {
        let message = format!(
            "{name} has more than {} MiB, which is too large for a value: the limit is --max-value at the nodes, 1MiB \
             by default; check that it is the right input, or split it into several keys",
            MAX_INPUT_LEN >> 20
        );
        return Err(Failure { code: "TooLarge", ..Failure::new(Exit::Usage, message) });
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8], form: Form) -> Result<Vec<u8>, Failure> {
        encode_bytes("test", bytes, form)
    }

    #[test]
    fn detects_json_and_text() {
        for (bytes, expected) in [
            (&b"{\"a\":1}\n"[..], &b"\xa1\x61a\x01"[..]),
            (b"\xef\xbb\xbf{\"a\":1}\r\n", b"\xa1\x61a\x01"),
            (b"me\n", b"\x62me"),
            (b"two\nlines\r\n", b"\x69two\nlines"),
            (b"", b"\x60"),
        ] {
            assert_eq!(read(bytes, Form::Auto).expect("a value"), expected);
        }
    }

    #[test]
    fn options_override_detection() {
        assert_eq!(read(b"7\n", Form::Json).expect("JSON"), b"\x07");
        assert_eq!(read(b"7\n", Form::Text).expect("text"), b"\x627\n");
        assert_eq!(read(b"7\n", Form::Bytes).expect("bytes"), b"\x427\n");
        assert!(read(b"me", Form::Json).expect_err("invalid JSON").message.contains("invalid JSON"));
        for form in [Form::Auto, Form::Json, Form::Text] {
            assert!(read(b"\xff", form).expect_err("invalid UTF-8").message.contains("--raw"));
        }
        assert_eq!(encode_value("7", Form::Text).expect("text"), b"\x617");
        assert_eq!(encode_value("7", Form::Bytes).expect("bytes"), b"\x417");
    }

    #[test]
    fn empty_input_requires_allow_empty() {
        for (input, form) in [("", Form::Auto), ("\n", Form::Auto), ("", Form::Text), ("", Form::Bytes)] {
            let refused = encode_input("test", input.as_bytes(), form, false).expect_err("empty");
            assert!(refused.exit == Exit::Usage && refused.message.contains("--allow-empty"), "{refused:?}");
            encode_input("test", input.as_bytes(), form, true).expect("allowed");
        }
        // An empty argument is always accepted.
        assert_eq!(encode_value("", Form::Auto).expect("a string"), b"\x60");
    }

    #[test]
    fn a_leading_at_sign_needs_text() {
        assert_eq!(encode_value("@home", Form::Text).expect("text"), b"\x65@home");
        for form in [Form::Auto, Form::Json, Form::Bytes] {
            assert_eq!(encode_value("@home", form).expect_err("doubtful").exit, Exit::Usage);
        }
    }

    #[test]
    fn stops_reading_endless_input() {
        assert_eq!(read_all("test", std::io::repeat(b'[')).expect_err("too large").code, "TooLarge");
    }
}
