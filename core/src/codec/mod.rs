//! CBOR encoding for the wire protocol, for storage, and for keys and values.
//!
//! The format of messages and records is fully determined by the field order of their types: a struct is an array of
//! its fields. Keys and values can be any CBOR. [`Reader`] and [`Writer`] are also used to convert JSON and tickets.
//!
//! All input is untrusted. Lengths are checked against the remaining input before anything is allocated, nesting is
//! limited to [`MAX_DEPTH`], and [`Reader::end`] rejects trailing bytes. Malformed input closes the sender's connection
//! and has no other effect.
//!
//! ```
//! use paxoskv_core::codec::{Head, Reader, Writer};
//! let mut w = Writer::new();
//! w.array(2);
//! w.text("leader");
//! w.uint(1);
//! let bytes = w.finish();
//! assert_eq!(bytes, b"\x82\x66leader\x01");
//!
//! let mut r = Reader::new(&bytes);
//! let Head::Array(len) = r.head()? else { panic!("an array") };
//! let mut members = Vec::new();
//! r.members(len, |r| {
//!     members.push(match r.head()? {
//!         Head::Text(len) => r.text_of(len)?.into_owned(),
//!         Head::Positive(n) => n.to_string(),
//!         _ => return Err(r.malformed("a text or a number")),
//!     });
//!     Ok(())
//! })?;
//! r.end()?;
//! assert_eq!(members, ["leader", "1"]);
//! # Ok::<(), paxoskv_core::Malformed>(())
//! ```
// See `docs/internals/formats.md`.

mod brief;
mod canonical;
mod decoder;
mod encoding;
mod head;
mod hex;
mod json_keys;
mod numbers;
mod quoted;
mod readable;
mod reader;
mod sink;
mod typed;
mod typed_array;
mod writer;

pub(crate) use brief::display;
pub(crate) use canonical::{canonical, is_canonical, skip, well_formed};
pub(crate) use decoder::Form;
pub(crate) use encoding::{Wire, decode, encode, wire_enum, wire_struct};
pub use head::Head;
pub use hex::Hex;
pub(crate) use json_keys::with_keys_as_in;
#[doc(hidden)]
pub use quoted::{Escaped, Quoted};
pub(crate) use readable::Readable;
pub use reader::{MAX_DEPTH, Malformed, Reader};
pub(crate) use sink::Sink;
pub(crate) use typed::deserialize;
pub use writer::Writer;
