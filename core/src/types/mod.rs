//! The basic data types: keys, entries, leases, ballots and rosters. They depend on no higher layer.

mod ballot;
mod barrier;
mod call;
mod counters;
mod ended;
mod error;
mod health;
mod horizon;
mod identity;
mod key;
mod key_bytes;
mod lease;
mod limits;
mod line;
mod numbered;
mod receipt;
mod retired;
mod revision;
mod roster;
mod saved;
mod session;
mod status;
#[cfg(feature = "rooms")]
mod store_status;
mod ttl;
mod upgrade;
mod value;

pub use ballot::{Ballot, Epoch, Generation, Opening, Round, Seat, Seats, quorum};
pub(crate) use barrier::{BARRIER_OPEN, BARRIERS};
pub use call::CallId;
pub use counters::Counters;
pub(crate) use ended::{
    ENDED, Ended, NONCES_LAST, Span, first_perishable, is_page, page_key, page_of, page_on,
};
pub use error::{Effect, Error};
pub use health::{Comparison, Health};
pub(crate) use horizon::Horizon;
pub use identity::{ClusterId, Incarnation, NodeId, RequestId, StoreId};
pub use key::{Bucket, Key, KeyId, Register};
pub(crate) use key::{CLAIMS, SESSIONS, fnv_of};
pub(crate) use lease::{ENDS, each_once};
pub use lease::{Lease, SessionId};
pub(crate) use limits::MIN_QUOTA;
pub use limits::{Capacity, Finding, Limits, Severity};
pub(crate) use line::{Class, LOCKS};
pub use numbered::RequestNumber;
pub(crate) use receipt::Receipt;
pub use receipt::SwapId;
pub(crate) use retired::Retired;
pub use revision::KeyVersion;
pub use roster::{Bootstrap, NextRoster, Roster, Seated};
pub(crate) use roster::{Founding, RetiringRoster, home_of};
pub use saved::SavedKey;
pub use session::{Grant, Loss, SessionState};
pub use status::{SeatState, SeatStatus, Status, Usage};
#[cfg(feature = "rooms")]
pub use store_status::Gathered;
#[cfg(feature = "rooms")]
pub(crate) use store_status::StoreStatus;
pub use ttl::SessionInfo;
pub(crate) use ttl::{INTENT_BUCKET, INTENT_PREFIX, TTLS};
pub(crate) use upgrade::{Release, ReleaseReport, StoreRelease, UPGRADES};
pub use upgrade::{SeatRelease, Upgrade};
pub use value::{Entry, Stamp, Value};
