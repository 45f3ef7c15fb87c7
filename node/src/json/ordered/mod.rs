//! JSON whose objects keep the order of their members. For the binary; not a stable API.
//!
//! `serde_json::Value` does that only with the feature `preserve_order`. Cargo would enable it for the whole
//! application, and so reorder the application's own JSON.

pub mod objects;

use std::fmt;
use std::ops::{Index, IndexMut};

use serde::{Serialize, Serializer};
use serde_json::{Number, Value};

/// The members of an object.
pub type Map = indexmap::IndexMap<String, Json>;

/// The counterpart of `serde_json::Value`, with the same meaning for methods of the same name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Json {
    #[default]
    Null,
    Bool(bool),
    Number(Number),
    String(String),
    Array(Vec<Json>),
    Object(Map),
}

/// Builds an object from values that convert into `Json`.
#[doc(hidden)]
#[macro_export]
macro_rules! __json_object {
    ({ $($name:tt: $value:expr),* $(,)? }) => {
        $crate::json::ordered::Json::Object($crate::json::ordered::Map::from([
            $(($name.to_owned(), $crate::json::ordered::Json::from($value))),*
        ]))
    };
}
pub use __json_object as object;

impl Json {
    /// Converts one of this project's types, all of which JSON can represent.
    pub fn of(value: &impl Serialize) -> Self {
        serde_json::to_string(value).and_then(|text| serde_json::from_str(&text)).unwrap_or_default()
    }

    /// Returns `None` if the value has more than this many levels.
    pub(super) fn from_value(value: &Value, levels: usize) -> Option<Self> {
        let below = levels.checked_sub(1)?;
        let convert = |value| Self::from_value(value, below);
        Some(match value {
            Value::Null => Self::Null,
            Value::Bool(yes) => Self::Bool(*yes),
            Value::Number(number) => Self::Number(number.clone()),
            Value::String(text) => Self::String(text.clone()),
            Value::Array(items) => Self::Array(items.iter().map(convert).collect::<Option<_>>()?),
            Value::Object(map) => {
                let members = map.iter().map(|(name, value)| Some((name.clone(), convert(value)?)));
                Self::Object(members.collect::<Option<_>>()?)
            }
        })
    }

    pub(super) fn into_value(self) -> Value {
        match self {
            Self::Null => Value::Null,
            Self::Bool(yes) => Value::Bool(yes),
            Self::Number(number) => Value::Number(number),
            Self::String(text) => Value::String(text),
            Self::Array(items) => items.into_iter().map(Self::into_value).collect(),
            Self::Object(map) => map.into_iter().map(|(name, value)| (name, value.into_value())).collect(),
        }
    }

    pub fn get(&self, name: &str) -> Option<&Self> {
        self.as_object()?.get(name)
    }

    pub fn as_str(&self) -> Option<&str> {
        if let Self::String(text) = self { Some(text) } else { None }
    }

    pub fn as_array(&self) -> Option<&[Self]> {
        if let Self::Array(items) = self { Some(items) } else { None }
    }

    pub fn as_object(&self) -> Option<&Map> {
        if let Self::Object(map) = self { Some(map) } else { None }
    }
}

impl Index<&str> for Json {
    type Output = Self;

    fn index(&self, name: &str) -> &Self {
        self.get(name).unwrap_or(&Self::Null)
    }
}

impl IndexMut<&str> for Json {
    /// Appends the member if it is missing. Anything but an object is first replaced with an empty one.
    fn index_mut(&mut self, name: &str) -> &mut Self {
        match self {
            Self::Object(map) => map.entry(name.to_owned()).or_default(),
            other => {
                *other = Self::Object(Map::new());
                &mut other[name]
            }
        }
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_unit(),
            Self::Bool(yes) => yes.serialize(serializer),
            Self::Number(number) => number.serialize(serializer),
            Self::String(text) => text.serialize(serializer),
            Self::Array(items) => items.serialize(serializer),
            Self::Object(map) => serializer.collect_map(map),
        }
    }
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&serde_json::to_string(self).map_err(|_| fmt::Error)?)
    }
}

macro_rules! from {
    ($variant:ident: $($source:ty),*) => {$(
        impl From<$source> for Json {
            fn from(value: $source) -> Self {
                Self::$variant(value.into())
            }
        }
    )*};
}
from!(Bool: bool);
from!(Number: u8, u16, u32, u64, usize, i32, i64);
from!(String: &str, &String, String);
from!(Array: Vec<Json>);

impl From<f64> for Json {
    fn from(value: f64) -> Self {
        Number::from_f64(value).map_or(Self::Null, Self::Number)
    }
}

impl<T: Into<Self>> From<Option<T>> for Json {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}
