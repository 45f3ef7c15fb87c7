//! A serde deserializer for keys and values.
//!
//! A type such as `SocketAddr` asks its deserializer which of its two forms to expect. ciborium's always answers
//! "binary", and is private, so a wrapper could not choose by the next item. This one presents data as ciborium does.

use std::borrow::Cow;
use std::cell::Cell;

use serde::de::value::{Error, SeqDeserializer};
use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, Error as _, Expected, IntoDeserializer, MapAccess, SeqAccess,
    Unexpected, VariantAccess, Visitor,
};

use super::numbers::Number;
use super::{Head, Malformed, Reader, typed_array};

/// Stored values can be nested this deeply, which is more than new ones may be.
const MAX_STORED_DEPTH: usize = 256;

/// The name of the enum through which ciborium's types read and write tags.
pub(super) const TAG: &str = "@@TAG@@";

/// The form in which the types that have two are stored.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    Readable,
    Binary,
    /// Readable where the item is a string.
    Mixed,
}

pub(super) struct Decoder<'de> {
    pub(super) reader: Reader<'de>,
    /// Whether a type has asked for the form. If none has, another form would decode no differently.
    pub(super) form_has_mattered: Cell<bool>,
    form: Form,
    /// Whether integers and floats are accepted for each other.
    converts: bool,
    /// Whether a type has left a part of its item unread, which must not be mistaken for the next item.
    has_surplus: bool,
    depth: usize,
}

fn invalid(_: Malformed) -> Error {
    Error::custom("it is not valid CBOR")
}

#[cold]
fn mismatch(head: Head, expected: &dyn Expected) -> Error {
    let found = match head {
        Head::Positive(n) => Unexpected::Unsigned(n),
        Head::Negative(n) => Number::Signed(!i128::from(n)).unexpected(),
        Head::Float(x) => Unexpected::Float(x),
        Head::Bytes(_) => Unexpected::Other("bytes"),
        Head::Text(_) => Unexpected::Other("string"),
        Head::Array(_) => Unexpected::Seq,
        Head::Map(_) => Unexpected::Map,
        Head::TRUE | Head::FALSE => Unexpected::Bool(head == Head::TRUE),
        Head::NULL => Unexpected::Other("null"),
        Head::UNDEFINED => Unexpected::Other("undefined"),
        Head::Tag(_) => Unexpected::Other("tag"),
        Head::Simple(_) | Head::Break => Unexpected::Other("simple value"),
    };
    Error::invalid_type(found, expected)
}

impl<'de> Decoder<'de> {
    pub(super) fn new(cbor: &'de [u8], form: Form, converts: bool) -> Self {
        let (reader, form_has_mattered) = (Reader::new(cbor), Cell::new(false));
        Self { reader, form_has_mattered, form, converts, has_surplus: false, depth: 0 }
    }

    /// Reads the next head, after the tags that `skips` selects.
    fn head(&mut self, skips: fn(u64) -> bool) -> Result<Head, Error> {
        loop {
            match self.reader.head().map_err(invalid)? {
                Head::Tag(tag) if skips(tag) => {}
                head => return Ok(head),
            }
        }
    }

    fn untagged(&mut self) -> Result<Head, Error> {
        self.head(|_| true)
    }

    fn eat_null(&mut self) -> bool {
        self.reader.eat(0xf6) || self.reader.eat(0xf7)
    }

    fn number(&mut self, expected: &dyn Expected) -> Result<Number, Error> {
        match self.head(|tag| !matches!(tag, 2 | 3))? {
            Head::Positive(n) => Ok(Number::Unsigned(n.into())),
            Head::Negative(n) => Ok(Number::Signed(!i128::from(n))),
            Head::Float(x) => Ok(Number::Float(x)),
            Head::Tag(tag) => self.bignum(tag),
            head => Err(mismatch(head, expected)),
        }
    }

    fn bignum(&mut self, tag: u64) -> Result<Number, Error> {
        let digits = match self.reader.head().map_err(invalid)? {
            Head::Bytes(len) => self.reader.bytes_of(len).map_err(invalid)?,
            head => return Err(mismatch(head, &"the bytes of a bignum")),
        };
        let magnitude =
            digits.iter().try_fold(0_u128, |n, digit| Some(n.checked_mul(256)? | u128::from(*digit)));
        let number = magnitude.and_then(|n| match tag {
            2 => Some(Number::Unsigned(n)),
            _ => i128::try_from(n).ok().map(|n| Number::Signed(!n)),
        });
        number.ok_or_else(|| Error::custom("the integer has more than 128 bits"))
    }

    fn integer<T: TryFrom<u128> + TryFrom<i128>>(&mut self, expected: &dyn Expected) -> Result<T, Error> {
        let number = self.number(expected)?;
        let integer = number.to_integer().filter(|_| self.converts || !matches!(number, Number::Float(_)));
        integer.ok_or_else(|| Error::invalid_value(number.unexpected(), expected))
    }

    /// Presents the item whose head has been read.
    fn visit<V: Visitor<'de>>(&mut self, head: Head, visitor: V) -> Result<V::Value, Error> {
        match head {
            Head::Positive(n) => visitor.visit_u64(n),
            Head::Negative(n) => match i64::try_from(n) {
                Ok(n) => visitor.visit_i64(!n),
                Err(_) => visitor.visit_i128(!i128::from(n)),
            },
            Head::Float(x) => Number::Float(x).visit(self.converts, visitor),
            Head::Bytes(len) => match self.reader.bytes_of(len).map_err(invalid)? {
                Cow::Borrowed(bytes) => visitor.visit_borrowed_bytes(bytes),
                Cow::Owned(bytes) => visitor.visit_byte_buf(bytes),
            },
            Head::Text(len) => match self.reader.text_of(len).map_err(invalid)? {
                Cow::Borrowed(text) => visitor.visit_borrowed_str(text),
                Cow::Owned(text) => visitor.visit_string(text),
            },
            Head::Array(len) => self.members(len, |members| visitor.visit_seq(members)),
            Head::Map(len) => self.members(len, |members| visitor.visit_map(members)),
            Head::Tag(tag @ (2 | 3)) if matches!(self.reader.peek(), Ok(Head::Bytes(Some(..=16)))) => {
                self.bignum(tag)?.visit(self.converts, visitor)
            }
            Head::Tag(tag) => self.variant(Name::Tagged(tag), visitor),
            Head::TRUE | Head::FALSE => visitor.visit_bool(head == Head::TRUE),
            Head::NULL | Head::UNDEFINED => visitor.visit_none(),
            Head::Simple(_) | Head::Break => Err(mismatch(head, &visitor)),
        }
    }

    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T, Error>) -> Result<T, Error> {
        if self.depth == MAX_STORED_DEPTH {
            return Err(Error::custom("it is nested too deeply"));
        }
        self.depth += 1;
        let result = read(self);
        self.depth -= 1;
        result
    }

    fn members<T>(
        &mut self,
        left: Option<usize>,
        read: impl FnOnce(&mut Members<'_, 'de>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.nested(|decoder| {
            let mut members = Members { decoder, left };
            let item = read(&mut members)?;
            members.decoder.has_surplus |= members.advance()?;
            Ok(item)
        })
    }

    fn variant<V: Visitor<'de>>(&mut self, name: Name, visitor: V) -> Result<V::Value, Error> {
        self.nested(|decoder| visitor.visit_enum(Variant { decoder, name }))
    }
}

/// Methods that accept only items with these heads. Visitors accept more, such as an index for a field's name.
macro_rules! items {
    ($($($method:ident($($type:ty),*))+ => $head:pat,)*) => {$($(
        fn $method<V: Visitor<'de>>(self, $(_: $type,)* visitor: V) -> Result<V::Value, Error> {
            match self.untagged()? {
                head @ $head => self.visit(head, visitor),
                head => Err(mismatch(head, &visitor)),
            }
        }
    )+)*};
}

/// Methods that only pass their visitor on.
macro_rules! aliases {
    ($($($method:ident($($type:ty),*))+ => $target:ident,)*) => {$($(
        fn $method<V: Visitor<'de>>(self, $(_: $type,)* visitor: V) -> Result<V::Value, Error> {
            self.$target(visitor)
        }
    )+)*};
}

macro_rules! integers {
    ($($($method:ident)+ => $visit:ident,)*) => {$($(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            let integer = self.integer(&visitor)?;
            visitor.$visit(integer)
        }
    )+)*};
}

type Names = &'static [&'static str];

impl<'de> Deserializer<'de> for &mut Decoder<'de> {
    type Error = Error;

    items! {
        deserialize_bool() => Head::TRUE | Head::FALSE,
        deserialize_char() deserialize_str() => Head::Text(_),
        deserialize_identifier() => Head::Text(_) | Head::Bytes(_),
        deserialize_bytes() => Head::Bytes(_) | Head::Array(_),
        deserialize_map() deserialize_struct(&'static str, Names) => Head::Map(_),
    }

    aliases! {
        deserialize_ignored_any() => deserialize_any,
        deserialize_f32() => deserialize_f64,
        deserialize_unit_struct(&'static str) => deserialize_unit,
        deserialize_tuple(usize) deserialize_tuple_struct(&'static str, usize) => deserialize_seq,
    }

    integers! {
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 => visit_u64,
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 => visit_i64,
        deserialize_u128 => visit_u128,
        deserialize_i128 => visit_i128,
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let head = self.head(|_| false)?;
        self.visit(head, visitor)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.number(&visitor)? {
            Number::Float(x) => visitor.visit_f64(x),
            integer if self.converts => visitor.visit_f64(integer.to_float()),
            integer => Err(Error::invalid_type(integer.unexpected(), &visitor)),
        }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.untagged()? {
            Head::Text(len) => visitor.visit_string(self.reader.text_of(len).map_err(invalid)?.into_owned()),
            head => Err(mismatch(head, &visitor)),
        }
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.untagged()? {
            Head::Bytes(len) => {
                visitor.visit_byte_buf(self.reader.bytes_of(len).map_err(invalid)?.into_owned())
            }
            head @ Head::Array(_) => self.visit(head, visitor),
            head => Err(mismatch(head, &visitor)),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        // The bytes of a typed array are not its elements. The conversion to JSON unpacks them.
        match self.head(|tag| !typed_array::is_tag(tag))? {
            head @ Head::Array(_) => self.visit(head, visitor),
            Head::Bytes(len) => visitor
                .visit_seq(SeqDeserializer::new(self.reader.bytes_of(len).map_err(invalid)?.iter().copied())),
            head => Err(mismatch(head, &visitor)),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.eat_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.untagged()? {
            Head::NULL | Head::UNDEFINED => visitor.visit_unit(),
            head => Err(mismatch(head, &visitor)),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        _: Names,
        visitor: V,
    ) -> Result<V::Value, Error> {
        if name == TAG && !matches!(self.reader.peek(), Ok(Head::Tag(_))) {
            return self.variant(Name::Untagged, visitor);
        }
        match if name == TAG { self.head(|_| false) } else { self.untagged() }? {
            Head::Tag(tag) => self.variant(Name::Tagged(tag), visitor),
            Head::Map(Some(1)) => self.variant(Name::Stored, visitor),
            Head::Text(len) => {
                visitor.visit_enum(self.reader.text_of(len).map_err(invalid)?.into_deserializer())
            }
            head => Err(mismatch(head, &visitor)),
        }
    }

    fn is_human_readable(&self) -> bool {
        self.form_has_mattered.set(true);
        match self.form {
            Form::Mixed => matches!(self.reader.peek(), Ok(Head::Text(_))),
            form => form == Form::Readable,
        }
    }
}

/// The elements of an array, or the pairs of a map.
struct Members<'a, 'de> {
    decoder: &'a mut Decoder<'de>,
    /// `None` until the break that ends an indefinite length.
    left: Option<usize>,
}

impl Members<'_, '_> {
    /// Returns whether another member follows.
    #[inline]
    fn advance(&mut self) -> Result<bool, Error> {
        if self.left == Some(0) || self.left.is_none() && self.decoder.reader.eat(0xff) {
            self.left = Some(0);
            return Ok(false);
        }
        self.left = self.left.map(|left| left - 1);
        self.check_position().map(|()| true)
    }

    #[inline]
    fn check_position(&self) -> Result<(), Error> {
        if self.decoder.has_surplus {
            return Err(Error::custom("the item before it has more parts than its type"));
        }
        Ok(())
    }
}

impl<'de> SeqAccess<'de> for Members<'_, 'de> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.advance()?.then(|| seed.deserialize(&mut *self.decoder)).transpose()
    }

    fn size_hint(&self) -> Option<usize> {
        self.left
    }
}

impl<'de> MapAccess<'de> for Members<'_, 'de> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.check_position()?;
        seed.deserialize(&mut *self.decoder)
    }

    fn size_hint(&self) -> Option<usize> {
        self.left
    }
}

/// An enum's variant. A tagged item is one too, with the tag and the item as its fields.
struct Variant<'a, 'de> {
    decoder: &'a mut Decoder<'de>,
    name: Name,
}

#[derive(Clone, Copy)]
enum Name {
    /// The next item.
    Stored,
    Tagged(u64),
    Untagged,
}

impl<'de> EnumAccess<'de> for Variant<'_, 'de> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        let name = match self.name {
            Name::Stored => seed.deserialize(&mut *self.decoder),
            Name::Tagged(_) => seed.deserialize("@@TAGGED@@".into_deserializer()),
            Name::Untagged => seed.deserialize("@@UNTAGGED@@".into_deserializer()),
        };
        Ok((name?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_, 'de> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        self.decoder.has_surplus |= !self.decoder.eat_null();
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self.decoder)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        match self.name {
            Name::Tagged(_) => visitor.visit_seq(self),
            _ => self.decoder.deserialize_any(visitor),
        }
    }

    fn struct_variant<V: Visitor<'de>>(self, _: Names, visitor: V) -> Result<V::Value, Error> {
        self.decoder.deserialize_any(visitor)
    }
}

impl<'de> SeqAccess<'de> for Variant<'_, 'de> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let (field, rest) = match self.name {
            Name::Tagged(tag) => (seed.deserialize(tag.into_deserializer()), Name::Untagged),
            Name::Untagged => (seed.deserialize(&mut *self.decoder), Name::Stored),
            Name::Stored => return Ok(None),
        };
        self.name = rest;
        field.map(Some)
    }
}
