//! Encoding of serde types as CBOR, in either of their two forms.
//!
//! A type such as `SocketAddr` asks its serializer whether to write text. ciborium always answers no, so [`Styled`]
//! wraps it to give the answer of a [`Style`].

use std::cell::Cell;
use std::fmt::Display;

use serde::ser::{
    Serialize, SerializeMap, SerializeSeq, SerializeStruct, SerializeStructVariant, SerializeTuple,
    SerializeTupleStruct, SerializeTupleVariant, Serializer,
};

/// How to write the types that have two forms. The default is ciborium's.
#[derive(Default)]
pub(super) struct Style {
    pub(super) is_text: bool,
    /// Whether integers that are keys of a map become strings, as in JSON.
    pub(super) quotes_keys: bool,
    /// Set when an item is written that another style would write differently.
    pub(super) has_mattered: Cell<bool>,
}

impl Style {
    pub(super) fn apply<T>(&self, inner: T) -> Styled<'_, T> {
        Styled { inner, style: self, is_key: false }
    }
}

/// Wraps each of serde's roles, so that the style reaches items at any depth.
pub(super) struct Styled<'a, T> {
    inner: T,
    style: &'a Style,
    /// Whether the item is the key of a map.
    is_key: bool,
}

impl<T: Serialize> Serialize for Styled<'_, T> {
    fn serialize<S: Serializer>(&self, inner: S) -> Result<S::Ok, S::Error> {
        self.inner.serialize(Styled { inner, style: self.style, is_key: self.is_key })
    }
}

macro_rules! scalars {
    ($($method:ident($($argument:ident: $type:ty),*))*) => {$(
        fn $method(self, $($argument: $type),*) -> Result<S::Ok, S::Error> {
            self.inner.$method($($argument),*)
        }
    )*};
}

macro_rules! integers {
    ($($method:ident($type:ty))*) => {$(
        fn $method(self, number: $type) -> Result<S::Ok, S::Error> {
            if self.is_key {
                self.style.has_mattered.set(true);
            }
            if self.is_key && self.style.quotes_keys {
                return self.inner.collect_str(&number);
            }
            self.inner.$method(number)
        }
    )*};
}

macro_rules! wrappers {
    ($($method:ident($($argument:ident: $type:ty),*))*) => {$(
        fn $method<T: Serialize + ?Sized>(self, $($argument: $type,)* inner: &T) -> Result<S::Ok, S::Error> {
            self.inner.$method($($argument,)* &Styled { inner, style: self.style, is_key: self.is_key })
        }
    )*};
}

macro_rules! compounds {
    ($($role:ident: $method:ident($($argument:ident: $type:ty),*))*) => {$(
        type $role = Styled<'a, S::$role>;

        fn $method(self, $($argument: $type),*) -> Result<Self::$role, S::Error> {
            Ok(self.style.apply(self.inner.$method($($argument),*)?))
        }
    )*};
}

type Name = &'static str;

impl<'a, S: Serializer> Serializer for Styled<'a, S> {
    type Ok = S::Ok;
    type Error = S::Error;

    scalars! {
        serialize_bool(value: bool) serialize_f32(value: f32) serialize_f64(value: f64) serialize_char(value: char)
        serialize_str(value: &str) serialize_bytes(value: &[u8]) serialize_none() serialize_unit()
        serialize_unit_struct(name: Name) serialize_unit_variant(name: Name, index: u32, variant: Name)
    }

    integers! {
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64) serialize_i128(i128)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64) serialize_u128(u128)
    }

    wrappers! {
        serialize_some()
        serialize_newtype_struct(name: Name)
        serialize_newtype_variant(name: Name, index: u32, variant: Name)
    }

    compounds! {
        SerializeSeq: serialize_seq(len: Option<usize>)
        SerializeMap: serialize_map(len: Option<usize>)
        SerializeTuple: serialize_tuple(len: usize)
        SerializeStruct: serialize_struct(name: Name, len: usize)
        SerializeTupleStruct: serialize_tuple_struct(name: Name, len: usize)
        SerializeTupleVariant: serialize_tuple_variant(name: Name, index: u32, variant: Name, len: usize)
        SerializeStructVariant: serialize_struct_variant(name: Name, index: u32, variant: Name, len: usize)
    }

    fn collect_str<T: Display + ?Sized>(self, value: &T) -> Result<S::Ok, S::Error> {
        self.inner.collect_str(value)
    }

    fn is_human_readable(&self) -> bool {
        self.style.has_mattered.set(true);
        self.style.is_text
    }
}

macro_rules! members {
    ($($role:ident: $method:ident($($field:ident)?))*) => {$(
        impl<S: $role> $role for Styled<'_, S> {
            type Ok = S::Ok;
            type Error = S::Error;

            fn $method<T: Serialize + ?Sized>(&mut self, $($field: Name,)? value: &T) -> Result<(), S::Error> {
                self.inner.$method($($field,)? &self.style.apply(value))
            }

            fn end(self) -> Result<S::Ok, S::Error> {
                self.inner.end()
            }
        }
    )*};
}

members! {
    SerializeSeq: serialize_element()
    SerializeTuple: serialize_element()
    SerializeTupleStruct: serialize_field()
    SerializeTupleVariant: serialize_field()
    SerializeStruct: serialize_field(field)
    SerializeStructVariant: serialize_field(field)
}

impl<S: SerializeMap> SerializeMap for Styled<'_, S> {
    type Ok = S::Ok;
    type Error = S::Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), S::Error> {
        self.inner.serialize_key(&Styled { is_key: true, ..self.style.apply(key) })
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), S::Error> {
        self.inner.serialize_value(&self.style.apply(value))
    }

    fn end(self) -> Result<S::Ok, S::Error> {
        self.inner.end()
    }
}
