//! Reads files that users save with an editor or a shell. On Windows, these often add a byte order mark or use UTF-16.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use encoding_rs::UTF_8;

/// A larger file was named by mistake. It may be endless, and parsing takes many times its size.
const MAX_MIB: u64 = 1;

pub(crate) fn read(path: &Path) -> io::Result<String> {
    decode(&read_bytes(path)?).map_err(|why| io::Error::other(format!("{why}; save the file as UTF-8")))
}

pub(crate) fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    let file = File::open(path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound if path.is_relative() => {
            io::Error::new(error.kind(), format!("{error}; relative paths start at the working directory"))
        }
        _ => error,
    })?;
    let (mut bytes, limit) = (Vec::new(), MAX_MIB << 20);
    if file.take(limit + 1).read_to_end(&mut bytes)? as u64 > limit {
        return Err(io::Error::other(format!("the file is larger than {MAX_MIB} MiB; check its name")));
    }
    Ok(bytes)
}

/// Decodes UTF-8, or what a byte order mark announces.
pub(crate) fn decode(bytes: &[u8]) -> Result<String, String> {
    match UTF_8.decode(bytes) {
        (text, encoding, true) => Err(format!("invalid {} at {}", encoding.name(), first_error(&text))),
        (text, ..) if text.contains('\0') => Err("NUL bytes, as in UTF-16 without a byte order mark".into()),
        (text, ..) => Ok(text.into_owned()),
    }
}

/// The line and column of the first character that could not be decoded.
fn first_error(text: &str) -> String {
    let before = text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default();
    let column = 1 + before.chars().rev().take_while(|c| *c != '\n').count();
    format!("line {} column {column}", before.split('\n').count())
}
