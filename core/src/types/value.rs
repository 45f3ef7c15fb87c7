//! Values and the entries that carry them.

use std::fmt;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Error, Lease, MAX_VALUE, RequestId};
use crate::codec::{
    Form, Malformed, Readable, Reader, Sink, Wire, Writer, deserialize, well_formed, wire_struct,
    with_keys_as_in,
};

/// Shared bytes without a weak count, which would take memory for every stored key.
type Bytes = triomphe::Arc<[u8]>;

/// A value: any CBOR data item.
///
/// The caller encodes it once. Nodes store and forward the bytes without decoding them.
///
/// ```
/// use paxoskv_core::Value;
/// let value = Value::new(&vec![1, 2, 3])?;
/// assert_eq!(value.decode::<Vec<u8>>()?, [1, 2, 3]);
/// # Ok::<(), paxoskv_core::Error>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Value(Repr);

/// An entry's stamp is kept with its value, so that write-once entries do not pay for it in memory.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Repr {
    Plain(Bytes),
    /// With the number of revisions that a combined swap skips.
    Stamped(Arc<(Bytes, Stamp, u16)>),
}

impl Value {
    /// Creates a value by serialising `value` as CBOR. Addresses, UUIDs and the like are strings, as in JSON.
    ///
    /// # Errors
    /// Returns [`Error::InvalidArgument`] if serialisation fails or the value is nested too deeply, and
    /// [`Error::TooLarge`] if it exceeds 32 MiB, which is the most that any cluster allows.
    pub fn new<T: Serialize + ?Sized>(value: &T) -> Result<Self, Error> {
        let mut sink = Sink::new(128, MAX_VALUE);
        ciborium::into_writer(&Readable::new(value), &mut sink)
            .map_err(|error| Error::unwritable("value", error))?;
        Ok(Self::plain(&sink.finish().map_err(|size| Error::too_large("value", size, MAX_VALUE))?))
    }

    /// Encodes the value with which an update replaces `stored`.
    pub(crate) fn replacing<T: Serialize + DeserializeOwned>(
        stored: Option<&[u8]>,
        new: &T,
    ) -> Result<Self, Error> {
        let value = Self::new(new)?;
        let quoted = stored.and_then(|stored| with_keys_as_in::<T>(stored, value.cbor()));
        Ok(quoted.map_or(value, |quoted| Self::plain(&quoted)))
    }

    /// Creates a value from one CBOR data item. The bytes are kept unchanged.
    ///
    /// # Errors
    /// Returns [`Error::InvalidArgument`] if the bytes are not exactly one well-formed item, or if the item is nested
    /// too deeply.
    pub fn from_cbor(bytes: impl Into<Arc<[u8]>>) -> Result<Self, Error> {
        let bytes = bytes.into();
        well_formed(&bytes)
            .map_err(|e| Error::invalid(format!("the value is not a single valid CBOR item: {e}")))?;
        Ok(Self::plain(&bytes))
    }

    /// Returns the value's CBOR encoding.
    pub fn cbor(&self) -> &[u8] {
        self.bytes()
    }

    fn plain(bytes: &[u8]) -> Self {
        Self(Repr::Plain(bytes.into()))
    }

    fn bytes(&self) -> &Bytes {
        match &self.0 {
            Repr::Plain(bytes) => bytes,
            Repr::Stamped(stamped) => &stamped.0,
        }
    }

    /// Deserialises the value.
    ///
    /// Integers are accepted for floats, and whole floats for integers, because JSON and JavaScript do not distinguish
    /// them. Addresses and UUIDs can be strings or in serde's binary form. A value that was written as JSON decodes as
    /// it would with serde_json.
    ///
    /// # Errors
    /// Returns [`Error::Undecodable`] if the value cannot be deserialised as `T`.
    pub fn decode<T: DeserializeOwned>(&self) -> Result<T, Error> {
        deserialize(self.cbor(), Form::Readable).map_err(|e| Error::undecodable(format_args!("value as {e}")))
    }

    /// CBOR `true`: the value of internal registers for which it only matters that they are decided.
    pub(crate) fn yes() -> Self {
        Self::plain(&[0xf5])
    }

    pub(crate) fn from_wire<T: Wire>(item: &T) -> Self {
        let mut bytes = Writer::with_room(128);
        item.write(&mut bytes);
        Self::plain(bytes.written())
    }
}

impl fmt::Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Value({} bytes", self.cbor().len())?;
        if let Repr::Stamped(stamped) = &self.0 {
            write!(
                f,
                ", {} {}",
                if stamped.1.is_tombstone { "tombstone" } else { "revision" },
                stamped.1.revision
            )?;
        }
        f.write_str(")")
    }
}

impl Wire for Value {
    fn write(&self, w: &mut Writer) {
        w.bytes(self.cbor());
    }
    /// Does not validate the contents. Any client may have written them, so [`Value::decode`] treats them as untrusted.
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.bytes().map(Self::plain)
    }
}

/// What distinguishes the revisions of one entry, besides their values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Stamp {
    /// The revision's number.
    pub revision: u64,
    /// The ID of the put or swap that wrote it.
    pub writer: RequestId,
    /// Whether this revision erases the entry. Its value then has no meaning.
    pub is_tombstone: bool,
}

wire_struct!(Stamp { revision, writer, is_tombstone });

/// The content of a register: a value with its leases and request ID.
///
/// The caller creates an entry once and reuses it unchanged in every retry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The value. That of a mutable entry also carries its [stamp](Self::stamp).
    pub value: Value,
    /// The entry is in force until any of these leases ends. Without leases it is permanent.
    pub leases: Vec<Lease>,
    /// The ID of the put that created the entry.
    pub request: RequestId,
}

impl Wire for Entry {
    /// Omits a missing stamp, so that a stored write-once entry keeps its bytes.
    fn write(&self, w: &mut Writer) {
        let (stamp, skipped) = (self.stamp(), self.skipped());
        w.array(3 + usize::from(stamp.is_some()) + usize::from(skipped > 0));
        self.value.write(w);
        self.leases.write(w);
        self.request.write(w);
        if let Some(stamp) = stamp {
            stamp.write(w);
        }
        if skipped > 0 {
            skipped.write(w);
        }
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        let fields = r.array()?;
        if !matches!(fields, 3..=5) {
            return Err(r.malformed("an entry of 3 to 5 fields"));
        }
        let entry = Self { value: Wire::read(r)?, leases: Wire::read(r)?, request: Wire::read(r)? };
        if fields == 3 {
            return Ok(entry);
        }
        let stamp = Stamp::read(r)?;
        let skipped = if fields == 5 { u16::read(r)? } else { 0 };
        if fields == 5 && (stamp.is_tombstone || !(1..stamp.revision).contains(&skipped.into())) {
            return Err(r.malformed("a combined swap"));
        }
        Ok(entry.stamped(Some(stamp), skipped))
    }
}

impl Entry {
    /// Returns the stamp of a mutable entry or a tombstone, and `None` for a write-once entry.
    pub fn stamp(&self) -> Option<Stamp> {
        match &self.value.0 {
            Repr::Plain(_) => None,
            Repr::Stamped(stamped) => Some(stamped.1),
        }
    }

    /// Replaces or removes the stamp.
    #[must_use]
    pub fn with_stamp(self, stamp: Option<Stamp>) -> Self {
        self.stamped(stamp, 0)
    }

    /// The number of revisions between this one and the one that it replaces.
    pub(crate) fn skipped(&self) -> u16 {
        match &self.value.0 {
            Repr::Plain(_) => 0,
            Repr::Stamped(stamped) => stamped.2,
        }
    }

    pub(crate) fn stamped(mut self, stamp: Option<Stamp>, skipped: u16) -> Self {
        if (stamp, skipped) != (self.stamp(), self.skipped()) {
            let bytes = self.value.bytes().clone();
            self.value.0 = match stamp {
                Some(stamp) => Repr::Stamped(Arc::new((bytes, stamp, skipped))),
                None => Repr::Plain(bytes),
            };
        }
        self
    }

    /// Returns the only entry that is ever proposed in a lease's end register.
    ///
    /// Because there is only one, a node that knows that a lease has ended also knows which entry was chosen.
    pub fn of_end() -> Self {
        Self { value: Value::yes(), leases: Vec::new(), request: RequestId([0; 16]) }
    }

    /// Returns `true` if the entry has no leases, and so can never end once it is chosen.
    pub fn is_permanent(&self) -> bool {
        self.leases.is_empty()
    }

    /// Whether a put that waits its turn waits for this entry to end. It returns any other, such as a lock's counter.
    pub(crate) fn is_awaited(&self) -> bool {
        !self.is_permanent() && self.stamp().is_none()
    }
}
