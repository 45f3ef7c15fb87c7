//! Decoding into serde types, with integers and floats accepted for each other.
//!
//! JSON and JavaScript have one number type: they store `1.0` as an integer, and JavaScript stores `1e18` as a float.
//! ciborium refuses both for a Rust field of the other kind, so [`Lenient`] wraps its deserializer and converts them.

use std::fmt;

use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, EnumAccess, Error, IgnoredAny, MapAccess, SeqAccess,
    Unexpected, VariantAccess, Visitor,
};

/// 2^53: JavaScript stores whole numbers of this magnitude or more as floats.
const UNSAFE_INTEGER: f64 = 9_007_199_254_740_992.0;

/// Wraps each of serde's roles, so that the conversion reaches numbers at any depth.
pub(super) struct Lenient<T>(pub(super) T);

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for Lenient<S> {
    type Value = S::Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<S::Value, D::Error> {
        self.0.deserialize(Lenient(deserializer))
    }
}

/// Methods that pass their arguments on, with the visitor wrapped.
macro_rules! forward {
    ($($method:ident($($argument:ident: $type:ty),*))*) => {$(
        fn $method<V: Visitor<'de>>(self, $($argument: $type,)* visitor: V) -> Result<V::Value, Self::Error> {
            self.0.$method($($argument,)* Lenient(visitor))
        }
    )*};
}

/// Methods that accept any whole number in range.
macro_rules! integers {
    ($($visit:ident: $($method:ident)*;)*) => {$($(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
            let number = Number::deserialize(self.0)?;
            match number.to_integer() {
                Some(integer) => visitor.$visit(integer),
                None => Err(Error::invalid_value(number.unexpected(), &visitor)),
            }
        }
    )*)*};
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Lenient<D> {
    type Error = D::Error;

    forward! {
        deserialize_any() deserialize_bool() deserialize_char() deserialize_str() deserialize_string()
        deserialize_bytes() deserialize_byte_buf() deserialize_option() deserialize_unit() deserialize_seq()
        deserialize_map() deserialize_identifier() deserialize_ignored_any()
        deserialize_unit_struct(name: &'static str)
        deserialize_newtype_struct(name: &'static str)
        deserialize_tuple(len: usize)
        deserialize_tuple_struct(name: &'static str, len: usize)
        deserialize_struct(name: &'static str, fields: &'static [&'static str])
        deserialize_enum(name: &'static str, variants: &'static [&'static str])
    }

    integers! {
        visit_u64: deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64;
        visit_i64: deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64;
        visit_u128: deserialize_u128;
        visit_i128: deserialize_i128;
    }

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        self.deserialize_f64(visitor)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        visitor.visit_f64(Number::deserialize(self.0)?.to_float())
    }

    fn is_human_readable(&self) -> bool {
        self.0.is_human_readable()
    }
}

/// Methods that pass a value on unchanged.
macro_rules! visit {
    ($($method:ident($($value:ident: $type:ty)?))*) => {$(
        fn $method<E: Error>(self $(, $value: $type)?) -> Result<Self::Value, E> {
            self.0.$method($($value)?)
        }
    )*};
}

/// Untagged enums and flattened structs buffer their input before they know its types. From that buffer serde converts
/// 64-bit integers into any number type, but nothing else, so large numbers are presented as such where they fit.
impl<'de, V: Visitor<'de>> Visitor<'de> for Lenient<V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(f)
    }

    visit! {
        visit_bool(value: bool) visit_u64(value: u64) visit_i64(value: i64) visit_char(value: char)
        visit_str(value: &str) visit_string(value: String) visit_bytes(value: &[u8]) visit_byte_buf(value: Vec<u8>)
        visit_none() visit_unit()
    }

    fn visit_f64<E: Error>(self, x: f64) -> Result<Self::Value, E> {
        if x.abs() < UNSAFE_INTEGER { self.0.visit_f64(x) } else { Number::Float(x).visit_narrowed(self.0) }
    }

    fn visit_u128<E: Error>(self, n: u128) -> Result<Self::Value, E> {
        Number::Unsigned(n).visit_narrowed(self.0)
    }

    fn visit_i128<E: Error>(self, n: i128) -> Result<Self::Value, E> {
        Number::Signed(n).visit_narrowed(self.0)
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        self.0.visit_some(Lenient(deserializer))
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        self.0.visit_newtype_struct(Lenient(deserializer))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, seq: A) -> Result<Self::Value, A::Error> {
        self.0.visit_seq(Lenient(seq))
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
        self.0.visit_map(Lenient(map))
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<Self::Value, A::Error> {
        self.0.visit_enum(Lenient(data))
    }
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for Lenient<A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        self.0.next_element_seed(Lenient(seed))
    }

    fn size_hint(&self) -> Option<usize> {
        self.0.size_hint()
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Lenient<A> {
    type Error = A::Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        self.0.next_key_seed(Lenient(seed))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        self.0.next_value_seed(Lenient(seed))
    }

    fn size_hint(&self) -> Option<usize> {
        self.0.size_hint()
    }
}

impl<'de, A: EnumAccess<'de>> EnumAccess<'de> for Lenient<A> {
    type Error = A::Error;
    type Variant = Lenient<A::Variant>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self::Variant), A::Error> {
        self.0.variant_seed(seed).map(|(name, variant)| (name, Lenient(variant)))
    }
}

impl<'de, A: VariantAccess<'de>> VariantAccess<'de> for Lenient<A> {
    type Error = A::Error;

    forward! { tuple_variant(len: usize) struct_variant(fields: &'static [&'static str]) }

    fn unit_variant(self) -> Result<(), A::Error> {
        self.0.unit_variant()
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, A::Error> {
        self.0.newtype_variant_seed(Lenient(seed))
    }
}

/// A number as it is stored.
#[derive(Clone, Copy)]
enum Number {
    Unsigned(u128),
    Signed(i128),
    Float(f64),
}

impl Number {
    /// The nearest float.
    fn to_float(self) -> f64 {
        match self {
            Self::Unsigned(n) => n as f64,
            Self::Signed(n) => n as f64,
            Self::Float(x) => x,
        }
    }

    /// The integer of exactly this value, if `T` has one.
    fn to_integer<T: TryFrom<u128> + TryFrom<i128>>(self) -> Option<T> {
        match self {
            Self::Unsigned(n) => T::try_from(n).ok(),
            Self::Signed(n) => T::try_from(n).ok(),
            // Infinities and NaN have no fraction of zero. The casts are exact within these bounds.
            Self::Float(x) if x.fract() != 0.0 => None,
            Self::Float(x) if (0.0..u128::MAX as f64).contains(&x) => T::try_from(x as u128).ok(),
            Self::Float(x) if (i128::MIN as f64..0.0).contains(&x) => T::try_from(x as i128).ok(),
            Self::Float(_) => None,
        }
    }

    /// Presents the number as a 64-bit integer if it is one, and otherwise as it is.
    fn visit_narrowed<'de, V: Visitor<'de>, E: Error>(self, visitor: V) -> Result<V::Value, E> {
        match (self.to_integer(), self.to_integer(), self) {
            (Some(n), ..) => visitor.visit_u64(n),
            (_, Some(n), _) => visitor.visit_i64(n),
            (.., Self::Unsigned(n)) => visitor.visit_u128(n),
            (.., Self::Signed(n)) => visitor.visit_i128(n),
            (.., Self::Float(x)) => visitor.visit_f64(x),
        }
    }

    fn unexpected(self) -> Unexpected<'static> {
        match (self, self.to_integer(), self.to_integer()) {
            (Self::Float(x), ..) => Unexpected::Float(x),
            (_, Some(n), _) => Unexpected::Unsigned(n),
            (.., Some(n)) => Unexpected::Signed(n),
            _ => Unexpected::Other("an integer of more than 64 bits"),
        }
    }
}

impl<'de> Deserialize<'de> for Number {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NumberVisitor)
    }
}

struct NumberVisitor;

impl<'de> Visitor<'de> for NumberVisitor {
    type Value = Number;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a number")
    }

    fn visit_u64<E>(self, n: u64) -> Result<Number, E> {
        Ok(Number::Unsigned(n.into()))
    }

    fn visit_i64<E>(self, n: i64) -> Result<Number, E> {
        Ok(Number::Signed(n.into()))
    }

    fn visit_u128<E>(self, n: u128) -> Result<Number, E> {
        Ok(Number::Unsigned(n))
    }

    fn visit_i128<E>(self, n: i128) -> Result<Number, E> {
        Ok(Number::Signed(n))
    }

    fn visit_f64<E>(self, x: f64) -> Result<Number, E> {
        Ok(Number::Float(x))
    }

    /// ciborium presents a tagged item, such as a JavaScript `Date`, as an enum. The tag is skipped.
    fn visit_enum<A: EnumAccess<'de>>(self, tagged: A) -> Result<Number, A::Error> {
        tagged.variant::<IgnoredAny>()?.1.newtype_variant()
    }
}
