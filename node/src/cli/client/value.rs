//! A put's value: typed, or read from standard input or a file.

use std::io::Read;

use paxoskv::json;
use paxoskv::{Error, Value};

use crate::cli::args::PutArgs;
use crate::cli::failure::{Exit, Failure};

/// A value that is read can be no longer than this, whatever the cluster's limit is.
const LONGEST_INPUT: u64 = 64 << 20;

/// What `-` as a value stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dash {
    /// All of standard input.
    StandardInput,
    /// Nothing, since the commands come from standard input.
    Commands,
}

/// How a value is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// JSON where it is JSON, else a string, without the newline that ends most files. Bytes that are no text are a byte
    /// string.
    Guessed,
    /// JSON, or an error.
    Json,
    /// A string, whatever it looks like.
    Text,
    /// A byte string.
    Bytes,
}

impl PutArgs {
    fn form(&self) -> Form {
        match (self.strict_json, self.text, self.raw) {
            (true, ..) => Form::Json,
            (_, true, _) => Form::Text,
            (.., true) => Form::Bytes,
            _ => Form::Guessed,
        }
    }
}

/// The value of a put, read on a thread of its own, so that the command can be stopped meanwhile.
pub(crate) async fn read(args: &PutArgs, dash: Dash) -> Result<Value, Failure> {
    let (text, form, allow_empty) = (args.value.clone(), args.form(), args.allow_empty);
    let reading = tokio::task::spawn_blocking(move || {
        let cbor = read_value(&text, dash, form, allow_empty)?;
        Ok(Value::from_cbor(cbor)?)
    });
    reading.await.unwrap_or_else(|e| Err(Failure::error(format!("cannot read the value: {e}"))))
}

/// The CBOR of a value as it was typed. `-` is standard input, `@FILE` a file.
fn read_value(text: &str, dash: Dash, form: Form, allow_empty: bool) -> Result<Vec<u8>, Failure> {
    let (name, bytes) = match text.strip_prefix('@') {
        Some(file) => (file, read_all(file, || std::fs::File::open(file))?),
        None if text == "-" && dash == Dash::Commands => {
            return Err(Failure::new(
                Exit::Usage,
                "`-` is standard input, where the commands come from: use @FILE, or \"-\" in quotes twice ('\"-\"') for a dash",
            ));
        }
        None if text == "-" => {
            let name = "standard input";
            (name, read_all(name, || Ok(std::io::stdin().lock()))?)
        }
        None => return of_text(text, form),
    };
    let is_empty = bytes.is_empty() || form == Form::Guessed && without_newline(&bytes).is_empty();
    if is_empty && !allow_empty {
        let message =
            format!("{name} is empty: if that is the value, and no command has failed, add --allow-empty");
        return Err(Failure::new(Exit::Usage, message));
    }
    of_bytes(name, &bytes, form)
}

/// The CBOR for a text that was typed.
fn of_text(text: &str, form: Form) -> Result<Vec<u8>, Failure> {
    Ok(match form {
        Form::Guessed => json::from_argument(text)?,
        Form::Json => json::from_text(text)?,
        Form::Text => json::to_cbor(&text.into())?,
        Form::Bytes => json::byte_string(text.as_bytes()),
    })
}

/// The CBOR for what was read from there.
fn of_bytes(name: &str, bytes: &[u8], form: Form) -> Result<Vec<u8>, Failure> {
    let read = if form == Form::Guessed { without_newline(bytes) } else { bytes };
    match (form, str::from_utf8(read)) {
        (Form::Bytes, _) | (Form::Guessed, Err(_)) => Ok(json::byte_string(bytes)),
        (_, Ok(text)) => of_text(text, form),
        (_, Err(error)) => {
            let message = format!("{name} is no text: {error}; --raw takes any bytes");
            Err(Failure::new(Exit::Usage, message))
        }
    }
}

fn without_newline(bytes: &[u8]) -> &[u8] {
    let line = bytes.strip_suffix(b"\n").map(|line| line.strip_suffix(b"\r").unwrap_or(line));
    line.unwrap_or(bytes)
}

/// All that can be read there.
fn read_all<R: Read>(name: &str, open: impl FnOnce() -> std::io::Result<R>) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let size = open()
        .and_then(|input| input.take(LONGEST_INPUT + 1).read_to_end(&mut bytes))
        .map_err(|e| Failure::error(format!("cannot read the value from {name}: {e}")))?
        as u64;
    if size > LONGEST_INPUT {
        return Err(Error::TooLarge { what: "value".into(), size, limit: LONGEST_INPUT }.into());
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8], form: Form) -> Result<Vec<u8>, Failure> {
        of_bytes("test", bytes, form)
    }

    #[test]
    fn a_file_holds_json_or_text_or_bytes() {
        for (bytes, expected) in [
            (&b"{\"a\":1}\n"[..], &b"\xa1\x61a\x01"[..]),
            (b"\xef\xbb\xbf{\"a\":1}\r\n", b"\xa1\x61a\x01"),
            (b"me\n", b"\x62me"),
            (b"two\nlines\r\n", b"\x69two\nlines"),
            (b"\xff\xfe\n", b"\x43\xff\xfe\n"),
            (b"", b"\x60"),
        ] {
            assert_eq!(read(bytes, Form::Guessed).expect("a value"), expected);
        }
    }

    #[test]
    fn an_option_says_what_a_file_holds() {
        assert_eq!(read(b"7\n", Form::Json).expect("JSON"), b"\x07");
        assert_eq!(read(b"7\n", Form::Text).expect("text"), b"\x627\n");
        assert_eq!(read(b"7\n", Form::Bytes).expect("bytes"), b"\x427\n");
        assert!(read(b"me", Form::Json).expect_err("no JSON").message.contains("no JSON"));
        for form in [Form::Json, Form::Text] {
            assert!(read(b"\xff", form).expect_err("no text").message.contains("--raw"));
        }
        assert_eq!(read_value("7", Dash::Commands, Form::Text, false).expect("text"), b"\x617");
        assert_eq!(read_value("7", Dash::Commands, Form::Bytes, false).expect("bytes"), b"\x417");
    }

    #[test]
    fn what_is_empty_is_a_value_only_if_that_is_said() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let name = format!("@{}", file.path().display());
        for (contents, form) in
            [("", Form::Guessed), ("\n", Form::Guessed), ("", Form::Text), ("", Form::Bytes)]
        {
            std::fs::write(file.path(), contents).expect("written");
            let refused = read_value(&name, Dash::StandardInput, form, false).expect_err("empty");
            assert!(refused.exit == Exit::Usage && refused.message.contains("--allow-empty"), "{refused:?}");
            read_value(&name, Dash::StandardInput, form, true).expect("it was said");
        }
        // A value that was typed is meant.
        assert_eq!(read_value("", Dash::StandardInput, Form::Guessed, false).expect("a string"), b"\x60");
    }

    #[test]
    fn a_missing_file_is_named() {
        let failure = read_value("@/no/such/file", Dash::StandardInput, Form::Guessed, false);
        let failure = failure.expect_err("no file");
        assert!(failure.message.contains("/no/such/file"), "{}", failure.message);
        assert_eq!(failure.exit, Exit::Error);
    }

    #[test]
    fn a_script_is_not_its_own_value() {
        let failure = read_value("-", Dash::Commands, Form::Guessed, false).expect_err("a script");
        assert_eq!(failure.exit, Exit::Usage);
    }
}
