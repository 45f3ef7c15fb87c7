//! Reads files that users save with an editor or a shell. On Windows, these often add a byte order mark or use UTF-16.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

pub(crate) const BYTE_ORDER_MARK: &str = "\u{feff}";

/// This stops the reading of an endless file, such as `/dev/urandom`.
const MAX_MIB: u64 = 64;

/// Reads a file in UTF-8 or UTF-16, without its byte order mark.
pub(crate) fn read(path: &Path) -> io::Result<String> {
    let bytes = read_bytes(path)?;
    let text = from_utf16(&bytes).map_or_else(|| String::from_utf8(bytes), Ok).map_err(|error| {
        let position = position(&error.as_bytes()[..error.utf8_error().valid_up_to()]);
        io::Error::other(format!("invalid UTF-8 at {position}; save the file as UTF-8"))
    })?;
    Ok(text.trim_start_matches(BYTE_ORDER_MARK).to_owned())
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

/// Decodes UTF-16 that starts with a byte order mark or with two ASCII characters.
pub(crate) fn from_utf16(bytes: &[u8]) -> Option<String> {
    let unit = match bytes {
        [0xff, 0xfe, ..] | [b'\t'..=b'~', 0, b'\t'..=b'~', 0, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] | [0, b'\t'..=b'~', 0, b'\t'..=b'~', ..] => u16::from_be_bytes,
        _ => return None,
    };
    let (pairs, []) = bytes.as_chunks() else { return None };
    char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<_, _>>().ok()
}

/// The line and column of the byte that follows `before`.
pub(crate) fn position(before: &[u8]) -> String {
    let text = String::from_utf8_lossy(before);
    let column = 1 + text.chars().rev().take_while(|c| *c != '\n').count();
    format!("line {} column {column}", text.split('\n').count())
}
