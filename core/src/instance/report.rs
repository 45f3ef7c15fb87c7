//! What an instance tells its peers.
// See `docs/internals/formats.md#instances`.

use super::record::{Id, Recovered};
use crate::codec::{Malformed, Reader, Wire, Writer, wire_struct};
use crate::types::{ClusterId, Epoch, StoreId};

/// An instance's first frame on every connection.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Report {
    pub(super) cluster: String,
    /// The number of seats that it would give a new cluster.
    pub(super) size: u32,
    /// Its peers' addresses, sorted.
    pub(super) peers: Vec<String>,
    pub(super) directory: Id,
    /// Drawn at each start, and after each attempt that it has abandoned.
    pub(super) nonce: Id,
    /// The attempt that it has agreed to: the nonces of all instances, in the order of their addresses.
    pub(super) attempt: Vec<Id>,
    /// Whether it still has a store from an earlier attempt.
    pub(super) has_old_store: bool,
    pub(super) has_cluster: bool,
    pub(super) details: Details,
    /// The checksum of the backup from which it would create the cluster.
    pub(super) backup: Option<u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Details {
    /// Its peers as they are configured, sorted.
    pub(super) configured: Vec<String>,
    pub(super) is_elastic: bool,
    pub(super) may_create: bool,
    /// Once set, it stays until the instance has stopped.
    pub(super) is_leaving: bool,
    pub(super) cluster: Option<ClusterId>,
    pub(super) since: Option<Since>,
    pub(super) has_quorum: bool,
    pub(super) recovered: Option<Recovered>,
    pub(super) store: Option<StoreSummary>,
    /// The store from before a recovery, whose records it keeps in memory until `store` has a complete copy.
    pub(super) kept: Option<StoreSummary>,
}

wire_struct!(Details {
    configured,
    is_elastic,
    may_create,
    is_leaving,
    cluster,
    since,
    has_quorum,
    recovered,
    store,
    kept
});

/// The earliest time at which a cluster is known to have existed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Since {
    pub(super) unix_ms: u64,
    /// Whether it was created then. Otherwise it may be much older.
    pub(super) is_creation: bool,
}

wire_struct!(Since { unix_ms, is_creation });

/// A store, and the latest roster that it knows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StoreSummary {
    pub(super) id: StoreId,
    pub(super) cluster: Option<ClusterId>,
    pub(super) has_copy: bool,
    pub(super) epoch: Epoch,
    pub(super) size: u32,
    pub(super) holders: Vec<StoreId>,
}

wire_struct!(StoreSummary { id, cluster, has_copy, epoch, size, holders });

impl Report {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut w = Writer::new();
        w.array(8);
        self.cluster.write(&mut w);
        self.size.write(&mut w);
        self.peers.write(&mut w);
        self.directory.write(&mut w);
        self.nonce.write(&mut w);
        self.attempt.write(&mut w);
        self.has_old_store.write(&mut w);
        self.has_cluster.write(&mut w);
        self.details.write(&mut w);
        self.backup.iter().for_each(|backup| backup.write(&mut w));
        w.finish()
    }

    /// Later releases may append further items.
    pub(super) fn decode(bytes: &[u8]) -> Result<Self, String> {
        Self::read(&mut Reader::new(bytes)).map_err(|_| {
            "its report is incomplete or malformed: upgrade it to 0.1.2 or later, or stop it".into()
        })
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.array_of(8)?;
        Ok(Self {
            cluster: Wire::read(r)?,
            size: Wire::read(r)?,
            peers: Wire::read(r)?,
            directory: Wire::read(r)?,
            nonce: Wire::read(r)?,
            attempt: Wire::read(r)?,
            has_old_store: Wire::read(r)?,
            has_cluster: Wire::read(r)?,
            details: Wire::read(r)?,
            backup: u32::read(r).ok(),
        })
    }

    pub(super) fn proves_cluster(&self, name: &str) -> bool {
        self.has_cluster && self.cluster == name
    }

    pub(super) fn store(&self) -> Option<&StoreSummary> {
        self.details.store.as_ref()
    }
}

impl Details {
    /// The store whose records it offers to a recovery.
    pub(super) fn source(&self) -> Option<&StoreSummary> {
        self.kept.as_ref().or(self.store.as_ref())
    }

    /// Whether its cluster has taken the place of `other` in a recovery.
    pub(super) fn replaces(&self, other: ClusterId) -> bool {
        self.recovered.as_ref().is_some_and(|recovered| recovered.replaces.contains(&other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::Hex;

    fn report() -> Report {
        Report { cluster: "jobs".into(), size: 3, peers: vec!["a".into()], ..Report::default() }
    }

    #[test]
    fn a_report_without_details_is_an_error() {
        let id = format!("50{}", "00".repeat(16));
        let bytes = Hex::decode(&format!("88646a6f627303816161{id}{id}80f4f4")).unwrap();
        assert!(Report::decode(&bytes).unwrap_err().contains("upgrade it"));
        assert!(report().encode().starts_with(&bytes));
    }

    #[test]
    fn ignores_items_of_later_releases() {
        assert_eq!(Report::decode(&[report().encode(), vec![0x80]].concat()), Ok(report()));
    }
}
