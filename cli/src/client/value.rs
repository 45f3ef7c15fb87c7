//! Reads keys and values from the command line, standard input, a file or a command.

use std::io::Read;

use paxoskv::codec::Writer;
use paxoskv::json;
use paxoskv::{Error, Key, Value};

use super::misread::{self, USE_QUOTES, USE_TEXT};
use crate::args::FormArgs;
use crate::failure::{Exit, Failure};

/// The maximum bytes to read for a value, regardless of the cluster's limit.
pub(super) const MAX_INPUT_LEN: u64 = 64 << 20;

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
    /// JSON if it parses, otherwise a string without its trailing newline. Invalid UTF-8 becomes a byte string.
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

/// Encodes an argument to which `--text` does not apply. `name` identifies it in warnings.
pub(super) fn argument(name: &str, text: &str) -> Result<Vec<u8>, Error> {
    json::from_argument(text).inspect(|_| misread::check(name, text.as_bytes(), USE_QUOTES))
}

/// Reads a file or standard input on a blocking thread, so that the command can be cancelled meanwhile.
pub(crate) async fn read(text: &str, args: &FormArgs, dash: Dash) -> Result<Value, Failure> {
    let (text, form, allow_empty) = (text.to_owned(), args.form(), args.allow_empty);
    let may_block = text == "-" || text.starts_with('@');
    let read = move || Ok(Value::from_cbor(read_value(&text, dash, form, allow_empty)?)?);
    if !may_block {
        return read();
    }
    let reading = tokio::task::spawn_blocking(read);
    reading.await.unwrap_or_else(|e| Err(Failure::error(format!("cannot read the value: {e}"))))
}

/// Encodes a value argument as CBOR. `-` reads standard input, and `@FILE` reads a file.
fn read_value(text: &str, dash: Dash, form: Form, allow_empty: bool) -> Result<Vec<u8>, Failure> {
    let (name, bytes) = match text.strip_prefix('@') {
        Some(file) => (file, read_all(file, || std::fs::File::open(file))?),
        None if text == "-" && dash == Dash::Commands => {
            return Err(Failure::new(
                Exit::Usage,
                "cannot read `-`: the shell uses standard input for commands; use @FILE, or '\"-\"' for a literal dash",
            ));
        }
        None if text == "-" => {
            let name = "standard input";
            (name, read_all(name, || Ok(std::io::stdin().lock()))?)
        }
        None => return encode_argument("the value", text, form),
    };
    encode_input(name, &bytes, form, allow_empty)
}

/// Like `encode_bytes`, but warns, and rejects empty input, which usually means that its producer failed.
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
    encode_bytes(name, bytes, form).inspect(|_| check(name, bytes, form))
}

pub(super) fn encode_argument(name: &str, text: &str, form: Form) -> Result<Vec<u8>, Failure> {
    encode_text(text, form).inspect(|_| check(name, text.as_bytes(), form))
}

fn check(name: &str, input: &[u8], form: Form) {
    if matches!(form, Form::Auto | Form::Json) {
        misread::check(name, input, USE_TEXT);
    }
}

fn encode_text(text: &str, form: Form) -> Result<Vec<u8>, Failure> {
    Ok(match form {
        Form::Auto => json::from_argument(text)
            .map_err(|error| Failure { message: format!("{error}, or {USE_TEXT}"), ..error.into() })?,
        Form::Json => json::from_text(text)?,
        Form::Text => {
            let mut w = Writer::new();
            w.text(text);
            w.finish()
        }
        Form::Bytes => json::byte_string(text.as_bytes()),
    })
}

/// Encodes `bytes` as CBOR, without warnings. `name` identifies their source in errors.
pub(super) fn encode_bytes(name: &str, bytes: &[u8], form: Form) -> Result<Vec<u8>, Failure> {
    let read = if form == Form::Auto { without_newline(bytes) } else { bytes };
    match (form, str::from_utf8(read)) {
        (Form::Bytes, _) | (Form::Auto, Err(_)) => Ok(json::byte_string(bytes)),
        (_, Ok(text)) => encode_text(text, form),
        (_, Err(error)) => {
            let message =
                format!("{name} is not valid UTF-8: {error}; save it as UTF-8, or use --raw to store bytes");
            Err(Failure::new(Exit::Usage, message))
        }
    }
}

fn without_newline(bytes: &[u8]) -> &[u8] {
    let line = bytes.strip_suffix(b"\n").map(|line| line.strip_suffix(b"\r").unwrap_or(line));
    line.unwrap_or(bytes)
}

fn read_all<R: Read>(name: &str, open: impl FnOnce() -> std::io::Result<R>) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    open()
        .and_then(|input| input.take(MAX_INPUT_LEN + 1).read_to_end(&mut bytes))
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
    fn detects_json_text_and_bytes() {
        for (bytes, expected) in [
            (&b"{\"a\":1}\n"[..], &b"\xa1\x61a\x01"[..]),
            (b"\xef\xbb\xbf{\"a\":1}\r\n", b"\xa1\x61a\x01"),
            (b"me\n", b"\x62me"),
            (b"two\nlines\r\n", b"\x69two\nlines"),
            (b"\xff\xfe\n", b"\x43\xff\xfe\n"),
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
        for form in [Form::Json, Form::Text] {
            assert!(read(b"\xff", form).expect_err("invalid UTF-8").message.contains("--raw"));
        }
        assert_eq!(read_value("7", Dash::Commands, Form::Text, false).expect("text"), b"\x617");
        assert_eq!(read_value("7", Dash::Commands, Form::Bytes, false).expect("bytes"), b"\x417");
    }

    #[test]
    fn empty_input_requires_allow_empty() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let name = format!("@{}", file.path().display());
        for (contents, form) in [("", Form::Auto), ("\n", Form::Auto), ("", Form::Text), ("", Form::Bytes)] {
            std::fs::write(file.path(), contents).expect("written");
            let refused = read_value(&name, Dash::StandardInput, form, false).expect_err("empty");
            assert!(refused.exit == Exit::Usage && refused.message.contains("--allow-empty"), "{refused:?}");
            read_value(&name, Dash::StandardInput, form, true).expect("allowed");
        }
        // An empty argument is always accepted.
        assert_eq!(read_value("", Dash::StandardInput, Form::Auto, false).expect("a string"), b"\x60");
    }

    #[test]
    fn error_names_missing_file() {
        let failure = read_value("@/no/such/file", Dash::StandardInput, Form::Auto, false);
        let failure = failure.expect_err("no file");
        assert!(failure.message.contains("/no/such/file"), "{}", failure.message);
        assert_eq!(failure.exit, Exit::Error);
    }

    #[test]
    fn rejects_dash_in_the_shell() {
        let failure = read_value("-", Dash::Commands, Form::Auto, false).expect_err("a script");
        assert_eq!(failure.exit, Exit::Usage);
    }
}
