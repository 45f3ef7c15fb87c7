//! What a seat writes to disk, and how it recovers what it missed or forgot.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `store` | The store's identity, loading it, and building batches |
//! | `contents` | Reading and creating stores while no node has them open |
//! | `succession` | The first store of a cluster that is made from surviving stores |
//! | `catch_up` | Learning the decisions that other seats know |
//! | `syncs` | Learning everything that was chosen before some moment |
//! | `reports` | The fast path of a sync |
//! | `retention` | When receipts and the rows of ended sessions expire |
//! | `ttl_timers` | When each TTL session may expire |
//! | `grace` | The longest session grace on which an owner may still rely |
//! | `digests` | Noticing that another seat has decided differently |
//! | `stall` | Noticing a disk that hangs |
//! | `round_zero` | When a restarted seat may skip phase 1 again |

pub(crate) mod catch_up;
mod contents;
pub(crate) mod digests;
mod grace;
pub(crate) mod reports;
mod retention;
mod round_zero;
mod stall;
mod store;
mod succession;
mod syncs;
mod ttl_timers;

pub(crate) use catch_up::CatchUp;
pub(crate) use contents::clock_warning;
pub use contents::{Contents, new_store_at, saved_size};
pub(crate) use digests::Digests;
pub(crate) use round_zero::RoundZero;
pub(crate) use stall::Stall;
pub(crate) use store::{Expected, Store, created_for, has_never_run};
pub use store::{stored_acceptor, stored_epoch, stored_key};
pub use succession::FirstStore;
pub(crate) use syncs::Syncs;
pub(crate) use ttl_timers::{TtlTimers, revision_of};
