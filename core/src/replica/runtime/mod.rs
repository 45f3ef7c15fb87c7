//! What all components share: the [`Context`], and the types that they use to refer to one another's state.

mod context;
mod event;
mod frames;
mod ids;
mod io;
mod lists;
mod outbox;
mod page;
mod parts;
mod sender;
mod timers;

pub(crate) use context::{Context, Identity, own_session};
pub(crate) use event::Event;
pub(crate) use ids::{Origin, Slot};
pub(crate) use io::{Adopted, Liveness};
pub use io::{Input, Output, Setup};
pub(crate) use lists::take_list;
pub(crate) use outbox::{FRAME, LONG_MESSAGE, MAX_WAITING, Outbox, slow_link_time};
#[cfg(all(test, not(target_family = "wasm")))]
pub(crate) use page::PAGE_BYTES;
pub(crate) use page::{Page, leases_per_query};
pub(crate) use parts::{PartHeader, Parts};
pub(crate) use sender::Sender;
pub(crate) use timers::{Timer, Timers};
