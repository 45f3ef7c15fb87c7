//! What an error is about.

use std::fmt;
use std::sync::Arc;

use super::{ELECTIONS, KeyId, LOCKS};
use crate::codec::{Quoted, display};

/// The key, lock, election or name that a failed call was about, such as `lock "printer"`. It can be empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subject(Option<Arc<String>>);

impl Subject {
    /// Empty for the library's own keys, which would mean nothing to the caller.
    pub(crate) fn of(id: &KeyId) -> Self {
        let key = display(id.key());
        Self::new(match id.bucket() {
            "" => format!("key {key}"),
            LOCKS => format!("lock {key}"),
            ELECTIONS => format!("election {key}"),
            "$name" => format!("name {key}"),
            _ if id.is_system() => return Self::default(),
            bucket => format!("key {key} in bucket {}", Quoted(bucket)),
        })
    }

    pub(crate) fn new(text: String) -> Self {
        Self(Some(Arc::new(text)))
    }

    pub(crate) fn held_by(&self, holders: &str) -> Self {
        Self::new(format!("{}, held by {holders}", self.as_str()))
    }

    /// Returns the text, whose control characters are escaped.
    pub fn as_str(&self) -> &str {
        self.0.as_deref().map_or("", String::as_str)
    }
}

/// Displays the end of an error's message: the subject in parentheses, or nothing.
impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.as_ref().map_or(Ok(()), |text| write!(f, " ({text})"))
    }
}
