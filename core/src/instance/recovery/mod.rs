//! Replacing a cluster that has lost its quorum by a new one, made of the running instances.
//!
//! A lost quorum looks like a partition, so only an operator starts a recovery. The instance that is asked coordinates
//! it:
//!
//! 1. It asks all instances that it knows of for their reports, and refuses if any has a quorum.
//! 2. It seals each, in the order of their directories' IDs. A sealed store never runs again, and its instance follows
//!    no other recovery while this one repeats its request. So of two calls at once, one waits for the other.
//! 3. It merges the stores, and waits until the old holders have stopped.
//! 4. It confirms all seals, and replaces its own store by that of a new cluster of one seat.
//! 5. The others discard their stores, move their observers and become spares. The cluster grows onto them.
//!
//! | Module | Contents |
//! |---|---|
//! | `survivors` | What their reports allow |
//! | `coordinator` | The task that takes these steps |
//! | `follower` | What each instance does for it, and how one that has missed it catches up |
// See `docs/internals/protocol.md#recovery`.

mod coordinator;
mod follower;
mod survivors;

use std::time::Duration;

/// How long a sealed instance declines other recoveries after it has last heard of its own.
const LEASE: Duration = Duration::from_secs(10);
