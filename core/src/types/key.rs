//! Keys: any CBOR data item, compared by its deterministic encoding.

use std::borrow::{Borrow, Cow};
use std::fmt;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Error, Generation};
use crate::codec::{
    Head, Hex, Malformed, Quoted, Reader, Wire, Writer, canonical, deserialize, encode, is_canonical,
    wire_struct,
};

/// A key, in RFC 8949 §4.2.1 core deterministic encoding.
///
/// Two keys are one if their encodings are: `{"a":1,"b":2}` is one key whichever field was written first, and `1` is
/// the same key from Rust and from JavaScript. The float `1.0` is not the integer `1`: `docs/reference/keys.md` lists
/// the keys that differ between languages. Using one logs a warning.
///
/// ```
/// use paxoskv_core::Key;
/// let from_rust = Key::new(&("leader", 1))?;
/// assert_eq!(from_rust.cbor(), b"\x82\x66leader\x01");
/// assert_eq!(Key::from_cbor(b"\x9f\x66leader\x18\x01\xff")?, from_rust); // a wordier encoding of the same
/// # Ok::<(), paxoskv_core::Error>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key(Arc<[u8]>);

impl Key {
    /// The key for a value of any serde type.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] where the type cannot be CBOR, or has a map with one key twice.
    pub fn new<T: Serialize + ?Sized>(key: &T) -> Result<Self, Error> {
        let mut bytes = Vec::with_capacity(64);
        ciborium::into_writer(key, &mut bytes).map_err(|error| Error::unwritable("key", error))?;
        if is_canonical(&bytes) { Ok(Self(bytes.into())) } else { Self::from_cbor(&bytes) }
    }

    /// The key for one CBOR data item, which may be encoded in any way.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] where the bytes are not exactly one well-formed item.
    pub fn from_cbor(bytes: &[u8]) -> Result<Self, Error> {
        canonical(bytes)
            .map(Self::from_canonical)
            .map_err(|e| Error::invalid(format!("this key is not one CBOR item: {e}")))
    }

    pub(crate) fn from_canonical(bytes: Vec<u8>) -> Self {
        Self(bytes.into())
    }

    /// The key's encoding.
    pub fn cbor(&self) -> &[u8] {
        &self.0
    }

    /// The key as a value of a serde type. Numbers convert as in [`Value::decode`](super::Value::decode).
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] where the key is of another type.
    pub fn decode<T: DeserializeOwned>(&self) -> Result<T, Error> {
        deserialize(self.cbor())
            .map_err(|e| Error::invalid(format!("this key is not of the type asked for: {e}")))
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

/// The encoding of a key, which must be the deterministic one.
fn read_key<'a>(r: &mut Reader<'a>) -> Result<&'a [u8], Malformed> {
    let bytes = r.bytes()?;
    if is_canonical(bytes) { Ok(bytes) } else { Err(r.malformed("a key in deterministic encoding")) }
}

/// A name space of keys. The unnamed one is where keys go unless told otherwise; names that begin with `$` are the
/// cluster's own.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Bucket(Cow<'static, str>);

/// Buckets of the cluster's own that hold ordinary keys: what other buckets are, and the recipes'.
const LIBRARY: [&str; 5] = ["$bucket", "$lock", "$election", "$barrier", "$name"];

impl Bucket {
    /// The longest name, in bytes.
    pub const MAX: usize = 255;

    /// A bucket of that name; the empty name is the default bucket.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] where the name begins with `$`, [`Error::TooLarge`] where it is over 255 bytes.
    pub fn new(name: &str) -> Result<Self, Error> {
        if name.starts_with('$') {
            let why = format!(
                "bucket {} is the cluster's own: choose a name that does not begin with $",
                Quoted(name)
            );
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

    /// The bucket's name.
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

/// A key in its bucket. Clones share the bytes.
///
/// These are the length of the bucket's name in one byte, the name, and the key's encoding. Listings are in the order of
/// these bytes: bucket by bucket, and by the keys' encodings in each.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyId(Arc<[u8]>);

impl KeyId {
    /// That key of that bucket.
    pub fn new(bucket: Bucket, key: Key) -> Self {
        Self::of(&bucket, &key)
    }

    /// That key of that bucket, for those who keep both.
    pub(crate) fn of(bucket: &Bucket, key: &Key) -> Self {
        Self::join(bucket.name(), key.cbor())
    }

    fn join(bucket: &str, key: &[u8]) -> Self {
        Self::with_bytes(bucket, key, |bytes| Self(bytes.into()))
    }

    /// Calls a function with the bytes of that key's id.
    pub(crate) fn with_bytes<T>(bucket: &str, key: &[u8], call: impl FnOnce(&[u8]) -> T) -> T {
        // This is done for each message, so a short one is put together where that takes no allocation.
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

    /// The bytes that it is kept and ordered as.
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0
    }

    fn parts(&self) -> (&[u8], &[u8]) {
        let (len, rest) = self.0.split_first().unwrap_or((&0, &[]));
        rest.split_at(usize::from(*len).min(rest.len()))
    }

    /// The name of the bucket.
    pub fn bucket(&self) -> &str {
        std::str::from_utf8(self.parts().0).unwrap_or_default()
    }

    /// The encoding of the key in it.
    pub fn key(&self) -> &[u8] {
        self.parts().1
    }

    /// The key, for those who keep it without its bucket.
    pub fn to_key(&self) -> Key {
        Key(self.key().into())
    }

    /// Whether the key is in this bucket.
    pub(crate) fn is_in(&self, bucket: &str) -> bool {
        self.parts().0 == bucket.as_bytes()
    }

    /// Whether the library keeps there what it builds from keys. Callers have no other way to such a bucket.
    /// The key at which a seat says how many vacant keys it has. Nobody decides it, and earlier releases find nothing there.
    pub(crate) fn of_vacancies() -> Self {
        Self::new(Bucket::system("$vacant"), Key::from_canonical(encode(&0u64)))
    }

    pub(crate) fn is_library(&self) -> bool {
        LIBRARY.contains(&self.bucket())
    }

    pub(crate) fn is_system(&self) -> bool {
        self.parts().0.first() == Some(&b'$')
    }

    /// Whether the key's name can be forgotten while it is vacant. The cluster's own registers are never vacant, and in some keys of
    /// the library's own it has a meaning that there was never anything.
    pub(crate) fn is_forgettable(&self) -> bool {
        let is_text = || self.key().first().is_some_and(|head| head >> 5 == 3);
        !self.is_system() || matches!(self.bucket(), "$lock" | "$election" | "$name") && is_text()
    }

    /// FNV-1a (64 bit) over the bucket's name, a zero byte and the key's encoding. It is part of the protocol: each
    /// seat finds a key's home by it.
    pub(crate) fn fnv(&self) -> u64 {
        let (bucket, key) = self.parts();
        fnv(key, fnv(&[0], fnv(bucket, FNV_OFFSET)))
    }
}

const FNV_OFFSET: u64 = 0xcbf2_9ce4_8422_2325;

fn fnv(bytes: &[u8], hash: u64) -> u64 {
    bytes.iter().fold(hash, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3))
}

/// It is found by its bytes.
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
        w.array(2);
        let (bucket, key) = self.parts();
        w.utf8(bucket);
        w.bytes(key);
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.array_of(2)?;
        let bucket = read_bucket(r)?;
        Ok(Self::join(bucket, read_key(r)?))
    }
}

/// One write-once register, decided by one instance of Paxos.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Register {
    /// The key whose register it is.
    pub id: KeyId,
    /// Which of the key's registers.
    pub generation: Generation,
}

wire_struct!(Register { id, generation });
