//! Conversion of arguments to keys and values.

use serde::Serialize;

use crate::types::{Error, Key, Value};

pub(super) mod sealed {
    pub trait Sealed {}
}

/// A type that can be passed as a key: a reference to any [`Serialize`] type, or an already encoded [`Key`].
///
/// If the key cannot be encoded as CBOR, the call fails with [`Error::InvalidArgument`] when awaited. This trait is
/// sealed.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be used as a key",
    note = "pass a reference to a type that implements `serde::Serialize`, or a `Key`"
)]
pub trait IntoKey: sealed::Sealed {
    #[doc(hidden)]
    fn into_key(self) -> Result<Key, Error>;
}

/// A type that can be passed as a value: a reference to any [`Serialize`] type, or an already encoded [`Value`].
///
/// If the value cannot be encoded as CBOR, the call fails with [`Error::InvalidArgument`] when awaited. This trait is
/// sealed.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be used as a value",
    note = "pass a reference to a type that implements `serde::Serialize`, or a `Value`"
)]
pub trait IntoValue: sealed::Sealed {
    #[doc(hidden)]
    fn into_value(self) -> Result<Value, Error>;
}

impl<T: Serialize + ?Sized> sealed::Sealed for &T {}
impl sealed::Sealed for Key {}
impl sealed::Sealed for Value {}

impl<T: Serialize + ?Sized> IntoKey for &T {
    fn into_key(self) -> Result<Key, Error> {
        Key::new(self)
    }
}

impl IntoKey for Key {
    fn into_key(self) -> Result<Key, Error> {
        Ok(self)
    }
}

impl<T: Serialize + ?Sized> IntoValue for &T {
    fn into_value(self) -> Result<Value, Error> {
        Value::new(self)
    }
}

impl IntoValue for Value {
    fn into_value(self) -> Result<Value, Error> {
        Ok(self)
    }
}
