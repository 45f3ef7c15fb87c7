//! Encoding of values in serde's human-readable forms.
//!
//! A type such as `SocketAddr` asks its serializer whether to write text. ciborium always answers no, so [`Readable`]
//! wraps it. Other languages can read that text, and serde itself accepts nothing else within a `flatten`, `tag` or
//! `untagged` type.

use std::fmt::Display;

use serde::ser::{
    Error, Serialize, SerializeMap, SerializeSeq, SerializeStruct, SerializeStructVariant, SerializeTuple,
    SerializeTupleStruct, SerializeTupleVariant, Serializer,
};

use super::MAX_DEPTH;
use super::decoder::TAG;

/// Wraps each of serde's roles, so that the answer reaches items at any depth.
pub(crate) struct Readable<T> {
    inner: T,
    /// The number of CBOR items that enclose this one or, for a collection, its members.
    depth: usize,
}

impl<T> Readable<T> {
    pub(crate) fn new(inner: T) -> Self {
        Self { inner, depth: 0 }
    }
}

/// Refuses an item that is nested too deeply to be read back.
#[inline]
fn nested<T, E: Error>(inner: T, depth: usize) -> Result<Readable<T>, E> {
    if depth < MAX_DEPTH {
        return Ok(Readable { inner, depth });
    }
    Err(E::custom(format_args!("it is nested more than {MAX_DEPTH} levels deep")))
}

/// The depth of the map around a variant. A tag has none.
fn depth_of_variant(name: Name) -> usize {
    usize::from(name != TAG)
}

impl<T: Serialize> Serialize for Readable<T> {
    #[inline]
    fn serialize<S: Serializer>(&self, inner: S) -> Result<S::Ok, S::Error> {
        self.inner.serialize(Readable { inner, depth: self.depth })
    }
}

macro_rules! scalars {
    ($($method:ident($($argument:ident: $type:ty),*))*) => {$(
        #[inline]
        fn $method(self, $($argument: $type),*) -> Result<S::Ok, S::Error> {
            self.inner.$method($($argument),*)
        }
    )*};
}

macro_rules! wrappers {
    ($($method:ident($($argument:ident: $type:ty),*) => $levels:expr;)*) => {$(
        fn $method<T: Serialize + ?Sized>(self, $($argument: $type,)* inner: &T) -> Result<S::Ok, S::Error> {
            self.inner.$method($($argument,)* &nested::<_, S::Error>(inner, self.depth + $levels)?)
        }
    )*};
}

macro_rules! compounds {
    ($($role:ident: $method:ident($($argument:ident: $type:ty),*) => $levels:expr;)*) => {$(
        type $role = Readable<S::$role>;

        fn $method(self, $($argument: $type),*) -> Result<Self::$role, S::Error> {
            Ok(Readable { inner: self.inner.$method($($argument),*)?, depth: self.depth + $levels })
        }
    )*};
}

type Name = &'static str;

impl<S: Serializer> Serializer for Readable<S> {
    type Ok = S::Ok;
    type Error = S::Error;

    scalars! {
        serialize_i8(n: i8) serialize_i16(n: i16) serialize_i32(n: i32) serialize_i64(n: i64) serialize_i128(n: i128)
        serialize_u8(n: u8) serialize_u16(n: u16) serialize_u32(n: u32) serialize_u64(n: u64) serialize_u128(n: u128)
        serialize_bool(value: bool) serialize_f32(value: f32) serialize_f64(value: f64) serialize_char(value: char)
        serialize_str(value: &str) serialize_bytes(value: &[u8]) serialize_none() serialize_unit()
        serialize_unit_struct(name: Name) serialize_unit_variant(name: Name, index: u32, variant: Name)
    }

    wrappers! {
        serialize_some() => 0;
        serialize_newtype_struct(name: Name) => 0;
        serialize_newtype_variant(name: Name, index: u32, variant: Name) => depth_of_variant(name);
    }

    compounds! {
        SerializeSeq: serialize_seq(len: Option<usize>) => 1;
        SerializeMap: serialize_map(len: Option<usize>) => 1;
        SerializeTuple: serialize_tuple(len: usize) => 1;
        SerializeStruct: serialize_struct(name: Name, len: usize) => 1;
        SerializeTupleStruct: serialize_tuple_struct(name: Name, len: usize) => 1;
        SerializeTupleVariant: serialize_tuple_variant(name: Name, index: u32, variant: Name, len: usize)
            => depth_of_variant(name) + 1;
        SerializeStructVariant: serialize_struct_variant(name: Name, index: u32, variant: Name, len: usize) => 2;
    }

    fn collect_str<T: Display + ?Sized>(self, value: &T) -> Result<S::Ok, S::Error> {
        self.inner.collect_str(value)
    }

    fn is_human_readable(&self) -> bool {
        true
    }
}

macro_rules! members {
    ($($role:ident: $($method:ident($($field:ident)?))+;)*) => {$(
        impl<S: $role> $role for Readable<S> {
            type Ok = S::Ok;
            type Error = S::Error;

            $(#[inline]
            fn $method<T: Serialize + ?Sized>(&mut self, $($field: Name,)? value: &T) -> Result<(), S::Error> {
                self.inner.$method($($field,)? &nested::<_, S::Error>(value, self.depth)?)
            })+

            fn end(self) -> Result<S::Ok, S::Error> {
                self.inner.end()
            }
        }
    )*};
}

members! {
    SerializeSeq: serialize_element();
    SerializeMap: serialize_key() serialize_value();
    SerializeTuple: serialize_element();
    SerializeTupleStruct: serialize_field();
    SerializeTupleVariant: serialize_field();
    SerializeStruct: serialize_field(field);
    SerializeStructVariant: serialize_field(field);
}
