//! Releases, and the key that allows the lines of locks.
// See `docs/internals/protocol.md#the-upgrade-key`.

use std::fmt;

use super::{Entry, KeyId, NodeId, Seat, SeatState, StoreId};
use crate::codec::{encode, wire_struct};

/// Has a key for each protocol version that all seats must speak from then on.
pub(crate) const UPGRADES: &str = "$upgrade";

impl KeyId {
    /// The key that allows the features of a protocol version.
    pub(crate) fn of_upgrade(protocol: u32) -> Self {
        Self::join(UPGRADES, &encode(&protocol))
    }
}

impl Entry {
    /// The only entry of such a key. So a store can also derive it from a bootstrap.
    pub(crate) fn of_upgrade() -> Self {
        Self::of_end()
    }
}

/// A version number. Its major, minor and patch numbers take 16 bits each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Release(pub(crate) u64);

impl Release {
    pub(crate) const OWN: Self = Self::new(
        number(env!("CARGO_PKG_VERSION_MAJOR")),
        number(env!("CARGO_PKG_VERSION_MINOR")),
        number(env!("CARGO_PKG_VERSION_PATCH")),
    );

    /// The first release whose seats abstain in inquiries.
    pub(crate) const ABSTAINS: Self = Self::new(0, 1, 2);

    const fn new(major: u16, minor: u16, patch: u16) -> Self {
        Self((major as u64) << 32 | (minor as u64) << 16 | patch as u64)
    }
}

const fn number(digits: &str) -> u16 {
    match u16::from_str_radix(digits, 10) {
        Ok(number) => number,
        Err(_) => panic!("a part of the version does not fit 16 bits"),
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.0 >> 32, self.0 >> 16 & 0xffff, self.0 & 0xffff)
    }
}

/// What a node knows about the releases of its own store and its peers.
pub(crate) struct ReleaseReport {
    pub(crate) stores: Vec<StoreRelease>,
    /// Always empty. Release 0.1.2 cannot decode a report without it.
    pub(crate) old_clients: Vec<NodeId>,
}

wire_struct!(ReleaseReport { stores, old_clients });

pub(crate) struct StoreRelease {
    pub(crate) seat: Seat,
    pub(crate) store: StoreId,
    /// The newest protocol version that its node speaks.
    pub(crate) protocol: u32,
    /// `None` until its node has announced it.
    pub(crate) version: Option<String>,
}

wire_struct!(StoreRelease { seat, store, protocol, version });

/// The release of one seat, or of a spare that is waiting for it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SeatRelease {
    /// The seat's number.
    pub seat: Seat,
    /// The seat's state.
    pub state: SeatState,
    /// The version number, such as `0.2.0`. `None` if the seat is empty or down.
    pub version: Option<String>,
}
