//! What a store keeps of the receipts that it has dropped (`docs/internals/protocol.md#retention`).

use super::ended::ENDED;
use super::{Bucket, Generation, Key, KeyId, KeyVersion, Lease, NodeId, Value};
use crate::codec::{decode, encode};

/// The boot number of the leases that stand for horizons in replies. No node reaches it.
const HORIZON_BOOT: u64 = u64::MAX - 1;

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

    /// The lease that an acceptor flags to report this horizon.
    pub(crate) fn lease(self) -> Lease {
        let node = NodeId(u128::from(self.0.generation.0).to_be_bytes());
        Lease::Session { node, boot: HORIZON_BOOT, n: self.0.revision }
    }

    pub(crate) fn of_lease(lease: &Lease) -> Option<Self> {
        let Lease::Session { node, boot: HORIZON_BOOT, n } = *lease else { return None };
        Some(Self(KeyVersion { generation: Generation(u128::from_be_bytes(node.0) as u64), revision: n }))
    }
}
