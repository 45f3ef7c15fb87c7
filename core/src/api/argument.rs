//! Conversion of arguments to keys and values.

use sealed::{EncodeKey, EncodeValue};
use serde::Serialize;

use crate::types::{Error, Key, Value};

/// Programs cannot import these traits, so their methods never clash with a program's own on `String` and the like.
mod sealed {
    use crate::types::{Error, Key, Value};

    pub trait EncodeKey {
        fn into_key(self) -> Result<Key, Error>;
    }

    pub trait EncodeValue {
        fn into_value(self) -> Result<Value, Error>;
    }
}

/// A type that can be passed as a key: any [`Serialize`] type, or an already encoded [`Key`].
///
/// If the key cannot be encoded as CBOR, the call fails with [`Error::InvalidArgument`] when awaited. This trait is
/// sealed.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be used as a key",
    note = "pass a type that implements `serde::Serialize`, or a `Key`"
)]
pub trait IntoKey: EncodeKey {
    /// Clippy does not call `&key` a needless borrow if the trait has such a method.
    #[doc(hidden)]
    fn accepts_borrowed_key(&mut self) {}
}

/// A type that can be passed as a value: any [`Serialize`] type, or an already encoded [`Value`].
///
/// If the value cannot be encoded as CBOR, the call fails with [`Error::InvalidArgument`] when awaited. This trait is
/// sealed.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be used as a value",
    note = "pass a type that implements `serde::Serialize`, or a `Value`"
)]
pub trait IntoValue: EncodeValue {
    /// Clippy does not call `&value` a needless borrow if the trait has such a method.
    #[doc(hidden)]
    fn accepts_borrowed_value(&mut self) {}
}

#[diagnostic::do_not_recommend]
impl<T: Serialize> IntoKey for T {}
#[diagnostic::do_not_recommend]
impl<T: Serialize> IntoValue for T {}
impl IntoKey for Key {}
impl IntoValue for Value {}

impl<T: Serialize> EncodeKey for T {
    fn into_key(self) -> Result<Key, Error> {
        Key::new(&self)
    }
}

impl EncodeKey for Key {
    fn into_key(self) -> Result<Key, Error> {
        Ok(self)
    }
}

impl<T: Serialize> EncodeValue for T {
    fn into_value(self) -> Result<Value, Error> {
        Value::new(&self)
    }
}

impl EncodeValue for Value {
    fn into_value(self) -> Result<Value, Error> {
        Ok(self)
    }
}
