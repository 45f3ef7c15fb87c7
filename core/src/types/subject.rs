//! How errors name a key.

use super::{ELECTIONS, KeyId, LOCKS, Subject};
use crate::codec::{Quoted, display};

impl KeyId {
    /// Empty for the library's own keys, which would mean nothing to the caller.
    pub(crate) fn subject(&self) -> Subject {
        let key = display(self.key());
        Subject::new(match self.bucket() {
            "" => format!("key {key}"),
            LOCKS => format!("lock {key}"),
            ELECTIONS => format!("election {key}"),
            "$name" => format!("name {key}"),
            _ if self.is_system() => return Subject::default(),
            bucket => format!("key {key} in bucket {}", Quoted(bucket)),
        })
    }
}
