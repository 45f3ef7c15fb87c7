//! What a store keeps of the receipts that it has dropped.
// See `docs/internals/protocol.md#retention`.

use super::ended::ENDED;
use super::{Bucket, Generation, Key, KeyId, KeyVersion, Value};
use crate::codec::{decode, encode};

/// The latest version of a key whose receipt may have been dropped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Horizon(pub(crate) KeyVersion);

impl Horizon {
    /// Covers all revisions of a generation that is over.
    pub(crate) fn end_of(generation: Generation) -> Self {
        Self(KeyVersion { generation, revision: u64::MAX })
    }

    /// The key of the row that holds a key's horizon. With `None`, it is the one for all compacted keys.
    pub(crate) fn row(id: Option<&KeyId>) -> KeyId {
        KeyId::new(Bucket::system(ENDED), Key::from_canonical(encode(&id.cloned())))
    }

    /// The argument of [`row`](Self::row) and the horizon, or `None` for any other row.
    pub(crate) fn of_row(row: &KeyId, value: &Value) -> Option<(Option<KeyId>, Self)> {
        Some((decode(row.is_in(ENDED).then(|| row.key())?).ok()?, Self(decode(value.cbor()).ok()?)))
    }
}
