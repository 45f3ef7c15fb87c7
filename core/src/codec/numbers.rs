//! Conversion between integers and floats.
//!
//! JSON and JavaScript have one number type: they store `1.0` as an integer, and JavaScript stores `1e18` as a float.

use serde::de::{Error, Unexpected, Visitor};

/// 2^53: JavaScript stores whole numbers of this magnitude or more as floats.
const UNSAFE_INTEGER: f64 = 9_007_199_254_740_992.0;

/// A number as it is stored.
#[derive(Clone, Copy)]
pub(super) enum Number {
    Unsigned(u128),
    Signed(i128),
    Float(f64),
}

impl Number {
    /// The nearest float.
    pub(super) fn to_float(self) -> f64 {
        match self {
            Self::Unsigned(n) => n as f64,
            Self::Signed(n) => n as f64,
            Self::Float(x) => x,
        }
    }

    /// The integer of exactly this value, if `T` has one.
    pub(super) fn to_integer<T: TryFrom<u128> + TryFrom<i128>>(self) -> Option<T> {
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

    /// Presents the number as it is, or with `narrows` a bignum or a large float as a 64-bit integer if it is one.
    ///
    /// Untagged enums and flattened structs buffer their input before they know its types. From that buffer serde
    /// converts 64-bit integers into any number type, but nothing else.
    pub(super) fn visit<'de, V: Visitor<'de>, E: Error>(
        self,
        narrows: bool,
        visitor: V,
    ) -> Result<V::Value, E> {
        let is_small_float = matches!(self, Self::Float(x) if x.abs() < UNSAFE_INTEGER);
        let narrowed = (narrows && !is_small_float).then(|| (self.to_integer(), self.to_integer()));
        match (narrowed, self) {
            (Some((Some(n), _)), _) => visitor.visit_u64(n),
            (Some((_, Some(n))), _) => visitor.visit_i64(n),
            (_, Self::Unsigned(n)) => visitor.visit_u128(n),
            (_, Self::Signed(n)) => visitor.visit_i128(n),
            (_, Self::Float(x)) => visitor.visit_f64(x),
        }
    }

    pub(super) fn unexpected(self) -> Unexpected<'static> {
        match (self, self.to_integer(), self.to_integer()) {
            (Self::Float(x), ..) => Unexpected::Float(x),
            (_, Some(n), _) => Unexpected::Unsigned(n),
            (.., Some(n)) => Unexpected::Signed(n),
            _ => Unexpected::Other("an integer of more than 64 bits"),
        }
    }
}
