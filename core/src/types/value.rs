//! Values and the entries that carry them.

use std::fmt;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Error, Lease, RequestId};
use crate::codec::{Malformed, Reader, Wire, Writer, deserialize, well_formed, wire_struct};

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
pub struct Value(Arc<[u8]>);

impl Value {
    /// Creates a value by serialising `value` as CBOR.
    ///
    /// # Errors
    /// Returns [`Error::InvalidArgument`] if serialisation fails.
    pub fn new<T: Serialize + ?Sized>(value: &T) -> Result<Self, Error> {
        let mut bytes = Vec::with_capacity(128);
        ciborium::into_writer(value, &mut bytes).map_err(|error| Error::unwritable("value", error))?;
        Ok(Self(bytes.into()))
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
        Ok(Self(bytes))
    }

    /// Returns the value's CBOR encoding.
    pub fn cbor(&self) -> &[u8] {
        &self.0
    }

    /// Deserialises the value.
    ///
    /// Integers are accepted for floats, and whole floats for integers, because JSON and JavaScript do not distinguish
    /// them.
    ///
    /// # Errors
    /// Returns [`Error::InvalidArgument`] if the value cannot be deserialised as `T`.
    pub fn decode<T: DeserializeOwned>(&self) -> Result<T, Error> {
        deserialize(self.cbor())
            .map_err(|e| Error::invalid(format!("cannot decode the value as the requested type: {e}")))
    }

    /// CBOR `true`: the value of internal registers for which it only matters that they are decided.
    pub(crate) fn yes() -> Self {
        Self([0xf5].as_slice().into())
    }

    pub(crate) fn from_wire<T: Wire>(item: &T) -> Self {
        Self(crate::codec::encode(item).into())
    }
}

impl fmt::Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Value({} bytes)", self.0.len())
    }
}

impl Wire for Value {
    fn write(&self, w: &mut Writer) {
        w.bytes(&self.0);
    }
    /// Does not validate the contents. Any client may have written them, so [`Value::decode`] treats them as untrusted.
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.bytes().map(|bytes| Self(bytes.into()))
    }
}

/// The content of a register: a value with its leases and request ID.
///
/// The caller creates an entry once and reuses it unchanged in every retry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The value that was put.
    pub value: Value,
    /// The entry is in force until any of these leases ends. Without leases it is permanent.
    pub leases: Vec<Lease>,
    /// The ID of the put that created the entry.
    pub request: RequestId,
}

wire_struct!(Entry { value, leases, request });

impl Entry {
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
}
