//! The keys of a barrier: `NAME/open`, and the slots `NAME/0`, `NAME/1` and so on that stores may have from 0.1.0.

use super::{Bucket, Key, KeyId};
use crate::codec::Reader;

pub(crate) const BARRIERS: &str = "$barrier";

/// The last part of the key that is put when a barrier opens.
pub(crate) const BARRIER_OPEN: &str = "open";

impl KeyId {
    /// For a slot of a barrier, the key that says whether that is open.
    pub(crate) fn barrier(&self) -> Option<Self> {
        let key = Reader::new(self.is_in(BARRIERS).then(|| self.key())?).text().ok()?;
        let (name, _) = key.rsplit_once('/').filter(|(_, slot)| *slot != BARRIER_OPEN)?;
        Some(Self::new(Bucket::system(BARRIERS), Key::new(&format!("{name}/{BARRIER_OPEN}")).ok()?))
    }

    /// Whether each store may drop the key's row in its own time.
    pub(crate) fn can_be_obsolete(&self) -> bool {
        self.own_lease().is_some() || self.barrier().is_some()
    }
}
