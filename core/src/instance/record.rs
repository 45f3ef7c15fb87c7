//! What an instance keeps beside its store.
// See `docs/internals/formats.md#instances`.

use crate::codec::{Malformed, Reader, Wire, Writer, decode, encode, wire_struct};
use crate::replica::{Contents, created_for, has_never_run};
use crate::storage;
use crate::types::{ClusterId, Error, Seat};

/// A record has this format only if it needs it.
const FORMAT: u32 = 2;

/// A random name.
pub(super) type Id = [u8; 16];

/// An instance that gets a seat in an attempt to create the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Founder {
    pub(super) address: String,
    pub(super) directory: Id,
}

wire_struct!(Founder { address, directory });

/// A cluster that a recovery has made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Recovered {
    pub(super) cluster: ClusterId,
    /// The clusters whose place it has taken, directly or not.
    pub(super) replaces: Vec<ClusterId>,
}

wire_struct!(Recovered { cluster, replaces });

/// The mark of a store that a recovery has stopped. It never runs again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Seal {
    /// The instance's cluster at that time, if it knew the ID.
    pub(super) cluster: Option<ClusterId>,
    /// The cluster whose first store is being written in its place.
    pub(super) founds: Option<Recovered>,
}

wire_struct!(Seal { cluster, founds });

/// The part of a record that only elastic and recovered clusters need.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Lineage {
    /// The elastic or recovered cluster whose only seat the store held when it last ran.
    pub(super) sole_seat_of: Option<ClusterId>,
    pub(super) seal: Option<Seal>,
    pub(super) recovered: Option<Recovered>,
    /// Whether its cluster was restored, or recovered by this store, and has yet to get all its seats.
    pub(super) is_growing: bool,
}

wire_struct!(Lineage { sole_seat_of, seal, recovered, is_growing });

/// The record of a data directory. It outlasts the stores in that directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    cluster: String,
    /// The directory's ID.
    pub(super) directory: Id,
    /// The first seats of each attempt that this directory has agreed to, and that may still be running.
    pub(super) founders: Vec<Vec<Founder>>,
    /// Whether the cluster is known to exist. It is never reset.
    pub(super) has_cluster: bool,
    /// The seat number with which the store is started. `None` if there is no store.
    pub(super) claim: Option<Seat>,
    /// Whether the store held a seat when it last ran.
    pub(super) is_seated: bool,
    pub(super) lineage: Lineage,
}

impl Wire for Record {
    fn write(&self, w: &mut Writer) {
        let has_lineage = self.lineage != Lineage::default();
        w.array(7 + usize::from(has_lineage));
        (if has_lineage { FORMAT } else { 1 }).write(w);
        self.cluster.write(w);
        self.directory.write(w);
        self.founders.write(w);
        self.has_cluster.write(w);
        self.claim.write(w);
        self.is_seated.write(w);
        if has_lineage {
            self.lineage.write(w);
        }
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        let has_lineage = match (r.array()?, u32::read(r)?) {
            (7, 1) => false,
            (8, FORMAT) => true,
            _ => return Err(r.malformed("an instance's record")),
        };
        Ok(Self {
            cluster: Wire::read(r)?,
            directory: Wire::read(r)?,
            founders: Wire::read(r)?,
            has_cluster: Wire::read(r)?,
            claim: Wire::read(r)?,
            is_seated: Wire::read(r)?,
            lineage: if has_lineage { Wire::read(r)? } else { Lineage::default() },
        })
    }
}

impl Record {
    /// The record of a directory without a store. `directory` must be random.
    pub fn new(cluster: &str, directory: [u8; 16]) -> Self {
        let (cluster, founders) = (cluster.to_owned(), Vec::new());
        Self {
            cluster,
            directory,
            founders,
            has_cluster: false,
            claim: None,
            is_seated: false,
            lineage: Lineage::default(),
        }
    }

    /// The record of a directory that a node with a seat number may have used. `has_cluster` is whether
    /// other files show that the cluster exists.
    ///
    /// # Errors
    /// [`Error::Storage`] if the store is damaged.
    pub fn adopting(
        cluster: &str,
        directory: [u8; 16],
        store: &[storage::Record],
        has_cluster: bool,
    ) -> Result<Self, Error> {
        let (cluster, claim) = created_for(store)?.unwrap_or_else(|| (cluster.to_owned(), None));
        Ok(Self { has_cluster, claim, is_seated: claim.is_some(), ..Self::new(&cluster, directory) })
    }

    /// The record of this directory once it has this restored store, whose cluster's name it then bears. The cluster
    /// grows like a recovered one. Returns `None` if a node has run on the store.
    ///
    /// # Errors
    /// [`Error::Storage`] if the store is damaged.
    pub fn with_restored(&self, store: Vec<storage::Record>) -> Result<Option<Self>, Error> {
        if !has_never_run(&store)? {
            return Ok(None);
        }
        let Contents { cluster: name, cluster_id, .. } = Contents::read(store)?;
        let recovered = cluster_id.map(|cluster| Recovered { cluster, replaces: Vec::new() });
        Ok(Some(Self {
            has_cluster: true,
            claim: Seat::new(1),
            is_seated: true,
            lineage: Lineage { sole_seat_of: cluster_id, seal: None, recovered, is_growing: true },
            ..Self::new(&name, self.directory)
        }))
    }

    /// Reads a stored record.
    ///
    /// # Errors
    /// The reason, if it is damaged or has a newer format.
    pub fn decode(bytes: &[u8]) -> Result<Self, String> {
        let mut reader = Reader::new(bytes);
        match reader.array().and_then(|_| u32::read(&mut reader)) {
            Ok(format) if format > FORMAT => {
                Err("it is from a newer release: use the release that wrote it".into())
            }
            _ => decode(bytes)
                .map_err(|_| "it is damaged: delete its directory, and the instance rejoins".into()),
        }
    }

    /// Returns the bytes to store.
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    /// Returns the name of the directory's cluster.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Whether the cluster is known to exist.
    pub fn has_cluster(&self) -> bool {
        self.has_cluster
    }

    /// Whether the store held a seat when it last ran. Of several free directories, an instance takes such a one first.
    pub fn is_seated(&self) -> bool {
        self.is_seated
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::Hex;

    #[test]
    fn reads_format_1() {
        let (directory, founder) = ("01".repeat(16), "02".repeat(16));
        let bytes = Hex::decode(&format!("8701646a6f627350{directory}818182616150{founder}f503f5")).unwrap();
        let expected = Record {
            founders: vec![vec![Founder { address: "a".into(), directory: [2; 16] }]],
            has_cluster: true,
            claim: Seat::new(3),
            is_seated: true,
            ..Record::new("jobs", [1; 16])
        };
        assert_eq!(Record::decode(&bytes), Ok(expected.clone()));
        assert_eq!(expected.encode(), bytes);
    }

    #[test]
    fn reads_format_2() {
        let [directory, old, new] = ["01", "02", "03"].map(|byte| format!("50{}", byte.repeat(16)));
        let lineage = format!("84{old}82{old}f682{new}81{old}f5");
        let bytes = Hex::decode(&format!("8802646a6f6273{directory}80f4f6f4{lineage}")).unwrap();
        let (old, new) = (ClusterId([2; 16]), ClusterId([3; 16]));
        let lineage = Lineage {
            sole_seat_of: Some(old),
            seal: Some(Seal { cluster: Some(old), founds: None }),
            recovered: Some(Recovered { cluster: new, replaces: vec![old] }),
            is_growing: true,
        };
        let expected = Record { lineage, ..Record::new("jobs", [1; 16]) };
        assert_eq!(Record::decode(&bytes), Ok(expected.clone()));
        assert_eq!(expected.encode(), bytes);
    }

    #[test]
    fn refuses_damaged_and_newer_records() {
        assert!(Record::decode(b"").unwrap_err().contains("damaged"));
        assert!(Record::decode(b"\x82\x03\xf6").unwrap_err().contains("newer release"));
    }
}
