//! Keys and buckets. A key is any CBOR data item, compared by its deterministic encoding.

use std::borrow::{Borrow, Cow};
use std::fmt;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::key_bytes::KeyBytes;
use super::{Error, Generation, MAX_KEY, MAX_VALUE};
use crate::codec::{
    Form, Head, Hex, Malformed, Quoted, Reader, Sink, Wire, Writer, canonical, deserialize, is_canonical,
    wire_struct,
};

/// A key: any CBOR data item, held in core deterministic encoding (RFC 8949 §4.2.1).
///
/// Two keys are equal if their encodings are equal. The field order of `{"a":1,"b":2}` does not matter, and `1` is the
/// same key in Rust and in JavaScript, but the float `1.0` differs from the integer `1`. Other values that look
/// equal also differ between languages: `-0.0`, integers of magnitude 2^53 or more, JavaScript's `Set`, `Map` and
/// `undefined`, and a `Uuid` or an IP address, which is binary in a Rust key. Such a key logs a warning; use a string.
///
/// ```
/// use paxoskv_core::Key;
/// let from_rust = Key::new(&("leader", 1))?;
/// assert_eq!(from_rust.cbor(), b"\x82\x66leader\x01");
/// assert_eq!(Key::from_cbor(b"\x9f\x66leader\x18\x01\xff")?, from_rust); // the same key, in a longer encoding
/// # Ok::<(), paxoskv_core::Error>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key(KeyBytes);

impl Key {
    /// Creates a key from any serialisable value.
    ///
    /// # Errors
    /// Returns [`Error::InvalidArgument`] if the value cannot be encoded as CBOR, is nested too deeply, or contains a
    /// map with a duplicate key. Returns [`Error::TooLarge`] if it exceeds 32 MiB; calls check the cluster's own limit.
    pub fn new<T: Serialize + ?Sized>(key: &T) -> Result<Self, Error> {
        let mut sink = Sink::new(64, MAX_VALUE);
        ciborium::into_writer(key, &mut sink).map_err(|error| Error::unwritable("key", error))?;
        let bytes = sink.finish().map_err(|size| Error::too_large("key", size, MAX_KEY))?;
        if is_canonical(&bytes) { Ok(Self(bytes.into())) } else { Self::from_cbor(&bytes) }
    }

    /// Creates a key from one CBOR data item, converting it to deterministic encoding.
    ///
    /// # Errors
    /// Returns [`Error::InvalidArgument`] if the bytes are not exactly one well-formed item, or if the item is nested
    /// too deeply or contains a map with a duplicate key.
    pub fn from_cbor(bytes: &[u8]) -> Result<Self, Error> {
        canonical(bytes)
            .map(Self::from_canonical)
            .map_err(|e| Error::invalid(format!("the key is not a single valid CBOR item: {e}")))
    }

    pub(crate) fn from_canonical(bytes: Vec<u8>) -> Self {
        Self(bytes.into())
    }

    /// Returns the key's deterministic CBOR encoding.
    pub fn cbor(&self) -> &[u8] {
        &self.0
    }

    /// Deserialises the key. It accepts the same forms as [`Value::decode`](super::Value::decode).
    ///
    /// # Errors
    /// Returns [`Error::Undecodable`] if the key cannot be deserialised as `T`.
    pub fn decode<T: DeserializeOwned>(&self) -> Result<T, Error> {
        deserialize(self.cbor(), Form::Binary).map_err(|e| Error::undecodable(format_args!("key as {e}")))
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut r = Reader::new(self.cbor());
        match (r.peek(), r.text()) {
            (_, Ok(text)) => write!(f, "{text:?}"),
            (Ok(Head::Positive(n)), _) => write!(f, "{n}"),
            (Ok(Head::Negative(n)), _) => write!(f, "{}", -1 - i128::from(n)),
            _ => Hex(&self.0).fmt(f),
        }
    }
}

impl Wire for Key {
    fn write(&self, w: &mut Writer) {
        w.bytes(&self.0);
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        read_key(r).map(|bytes| Self(bytes.into()))
    }
}

/// Reads a key's bytes, and rejects them unless they are in deterministic encoding.
#[inline(always)]
fn read_key<'a>(r: &mut Reader<'a>) -> Result<&'a [u8], Malformed> {
    let bytes = r.bytes()?;
    if is_canonical(bytes) { Ok(bytes) } else { Err(r.malformed("a key in deterministic encoding")) }
}

/// A namespace of keys.
///
/// The default bucket has the empty name. Names that start with `$` are reserved for the cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Bucket(Cow<'static, str>);

/// Reserved buckets that hold ordinary keys: the kinds of other buckets, and the state of the recipes.
const LIBRARY: [&str; 6] = ["$bucket", "$lock", ELECTIONS, "$barrier", "$name", SESSIONS];

/// The buckets of locks, names and leaderships, in listing order.
pub(crate) const CLAIMS: [&str; 3] = ["$lock", "$name", ELECTIONS];

/// The bucket of the leaders' entries.
pub(crate) const ELECTIONS: &str = "$election";

/// The bucket that holds the states of TTL sessions.
pub(crate) const SESSIONS: &str = "$session";

impl Bucket {
    /// The maximum length of a name, in bytes.
    pub const MAX: usize = 255;

    /// Returns the bucket with the given name. The empty name is the default bucket.
    ///
    /// # Errors
    /// Returns [`Error::InvalidArgument`] if the name starts with `$`, and [`Error::TooLarge`] if it is longer than 255
    /// bytes.
    pub fn new(name: &str) -> Result<Self, Error> {
        if name.starts_with('$') {
            let why =
                format!("bucket {} is reserved: choose a name that does not start with $", Quoted(name));
            return Err(Error::invalid(why));
        }
        if name.len() > Self::MAX {
            return Err(Error::TooLarge {
                what: "bucket name".into(),
                size: name.len() as u64,
                limit: Self::MAX as u64,
            });
        }
        Ok(Self(Cow::Owned(name.to_owned())))
    }

    pub(crate) const fn system(name: &'static str) -> Self {
        Self(Cow::Borrowed(name))
    }

    /// Returns the bucket's name.
    pub fn name(&self) -> &str {
        &self.0
    }

    pub(crate) fn is_system(&self) -> bool {
        self.name().starts_with('$')
    }
}

impl Default for Bucket {
    fn default() -> Self {
        Self::system("")
    }
}

impl fmt::Debug for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.name())
    }
}

impl Wire for Bucket {
    fn write(&self, w: &mut Writer) {
        w.text(self.name());
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        read_bucket(r).map(|name| Self(Cow::Owned(name.to_owned())))
    }
}

fn read_bucket<'a>(r: &mut Reader<'a>) -> Result<&'a str, Malformed> {
    let name = r.text()?;
    if name.len() > Bucket::MAX { Err(r.malformed("a bucket name of at most 255 bytes")) } else { Ok(name) }
}

/// A key together with its bucket. Cloning it does not allocate.
///
/// It is stored as the length of the bucket's name (one byte), the name, and the key's encoding. Listings follow the
/// order of these bytes: by bucket, and then by encoded key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyId(KeyBytes);

impl KeyId {
    /// Creates the ID of `key` in `bucket`.
    pub fn new(bucket: Bucket, key: Key) -> Self {
        Self::of(&bucket, &key)
    }

    /// Like [`new`](Self::new), but borrows its arguments.
    pub(crate) fn of(bucket: &Bucket, key: &Key) -> Self {
        Self::join(bucket.name(), key.cbor())
    }

    /// `key` must be in deterministic encoding.
    #[inline(always)] // Most callers name a constant bucket.
    pub(crate) fn join(bucket: &str, key: &[u8]) -> Self {
        if let Some(bytes) = KeyBytes::inline([&[bucket.len() as u8], bucket.as_bytes(), key]) {
            return Self(bytes);
        }
        Self::with_bytes(bucket, key, |bytes| Self(bytes.into()))
    }

    /// Calls `call` with the bytes that the ID of this bucket and key would have.
    pub(crate) fn with_bytes<T>(bucket: &str, key: &[u8], call: impl FnOnce(&[u8]) -> T) -> T {
        // This runs for every message, so short IDs are built on the stack.
        let (mut short, length) = ([0; 128], 1 + bucket.len() + key.len());
        if let Some(bytes) = short.get_mut(..length)
            && let Some((first, rest)) = bytes.split_first_mut()
        {
            *first = bucket.len() as u8;
            let (name, rest) = rest.split_at_mut(bucket.len());
            name.copy_from_slice(bucket.as_bytes());
            rest.copy_from_slice(key);
            return call(bytes);
        }
        call(&[&[bucket.len() as u8], bucket.as_bytes(), key].concat())
    }

    /// The bytes by which the ID is stored and ordered.
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0
    }

    fn parts(&self) -> (&[u8], &[u8]) {
        let (len, rest) = self.0.split_first().unwrap_or((&0, &[]));
        rest.split_at(usize::from(*len).min(rest.len()))
    }

    /// Returns the bucket's name.
    pub fn bucket(&self) -> &str {
        std::str::from_utf8(self.parts().0).unwrap_or_default()
    }

    /// Returns the key's CBOR encoding.
    pub fn key(&self) -> &[u8] {
        self.parts().1
    }

    /// Returns a copy of the key without its bucket.
    pub fn to_key(&self) -> Key {
        Key(self.key().into())
    }

    pub(crate) fn is_in(&self, bucket: &str) -> bool {
        self.parts().0 == bucket.as_bytes()
    }

    /// Whether the key is in one of the reserved buckets that hold ordinary keys. Callers cannot name these directly.
    pub(crate) fn is_library(&self) -> bool {
        LIBRARY.contains(&self.bucket())
    }

    /// Whether the key belongs to a lock, an election or a name.
    pub(crate) fn is_claim(&self) -> bool {
        self.is_system() && CLAIMS.contains(&self.bucket())
    }

    pub(crate) fn is_system(&self) -> bool {
        self.parts().0.first() == Some(&b'$')
    }

    /// Whether compaction may remove the key while it is vacant. The cluster's own registers are never vacant, and for
    /// some keys of the recipes it matters that they have never been written.
    ///
    /// All seats must agree on this, so it can change only for keys that no supported release has.
    pub(crate) fn is_forgettable(&self) -> bool {
        let is_text = || self.key().first().is_some_and(|head| head >> 5 == 3);
        !self.is_system()
            || matches!(self.bucket(), "$lock" | "$election" | "$name") && is_text()
            || self.is_in(SESSIONS)
            || self.line_name().is_some()
    }

    /// FNV-1a (64 bit) over the bucket's name, a zero byte and the key's encoding. This is part of the protocol: every
    /// seat derives the key's home seat from it.
    pub(crate) fn fnv(&self) -> u64 {
        let (bucket, key) = self.parts();
        fnv(key, fnv(&[0], fnv(bucket, FNV_OFFSET)))
    }
}

const FNV_OFFSET: u64 = 0xcbf2_9ce4_8422_2325;

/// FNV-1a (64 bit).
pub(crate) fn fnv_of(bytes: &[u8]) -> u64 {
    fnv(bytes, FNV_OFFSET)
}

fn fnv(bytes: &[u8], hash: u64) -> u64 {
    bytes.iter().fold(hash, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3))
}

/// Allows lookups by an ID's bytes.
impl Borrow<[u8]> for KeyId {
    fn borrow(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}/{:?}", self.bucket(), self.to_key())
    }
}

impl Wire for KeyId {
    fn write(&self, w: &mut Writer) {
        match self.bytes() {
            [0, key @ ..] if key.len() < 24 => {
                w.raw(&[0x82, 0x60, 0x40 | key.len() as u8]); // The three heads of a short key in the default bucket.
                w.raw(key);
            }
            _ => write_parts(self.parts(), w),
        }
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.array_of(2)?;
        // Most keys are in the default bucket, whose empty name needs no validation.
        if r.eat(0x60) {
            return Ok(Self::join("", read_key(r)?));
        }
        let bucket = read_bucket(r)?;
        Ok(Self::join(bucket, read_key(r)?))
    }
}

/// Kept out of line, so that a short key in the default bucket saves and restores fewer registers.
#[inline(never)]
fn write_parts((bucket, key): (&[u8], &[u8]), w: &mut Writer) {
    w.array(2);
    w.utf8(bucket);
    w.bytes(key);
}

/// A write-once register: one generation of one key, decided by one instance of Paxos.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Register {
    /// The key that the register belongs to.
    pub id: KeyId,
    /// The register's position in the key's sequence of registers.
    pub generation: Generation,
}

wire_struct!(Register { id, generation });
