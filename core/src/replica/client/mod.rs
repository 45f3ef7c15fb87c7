//! Client requests, from this node's own handle and from observers.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `requests` | Requests that this seat executes: validation, timeouts, cancellation |
//! | `remote` | Requests that this node sends to a seat, because it has no vote itself |
//! | `forwarded` | The state of one such call |
//! | `tries` | Its requests, and which of them may have an effect |
//! | `window` | Congestion control for those calls |
//! | `profile` | A table of the operations |
//! | `routing` | Which seat gets such a request, and for how long |
//! | `listing` | Reads that one seat answers without a quorum |
//! | `scans` | Quorum reads of the keys that are attached to a session |
//! | `watches` | Requests that wait for a key to change |
//! | `walks` | Prefix watches and listings, which can take many cycles |
//! | `clock` | The time from which a duration counts |
//! | `status` | The cluster's status as this node sees it |

mod checks;
mod clock;
mod forwarded;
mod listing;
mod profile;
mod remote;
mod requests;
mod routing;
pub(crate) mod scans;
pub(crate) mod status;
mod tries;
mod walks;
mod watches;
mod window;

pub(crate) use listing::peek;
pub(crate) use remote::{Remote, Response};
pub(crate) use requests::{Request, Requests, respond, timer_of};
pub(crate) use routing::{is_local, preferred_seat};
pub(crate) use watches::Watches;
