//! Commands that run nodes or a room relay.
//!
//! | Module | Purpose |
//! |---|---|
//! | `node`, `bootstrap`, `demo`, `relay` | The commands of the same names |
//! | `launch`, `leave` | Starting and stopping a node |
//! | `instance` | `node --peers` |
//! | `auto_seat` | Choosing a seat when none is given |
//! | `spare` | Waiting for a seat |
//! | `hang_probe` | Distinguishing a hung node from a dead one |
//! | `shell` | The shell of `demo` and `--shell` |

mod auto_seat;
pub(super) mod bootstrap;
pub(super) mod demo;
mod hang_probe;
mod instance;
mod launch;
pub(super) mod leave;
pub(super) mod node;
pub(super) mod relay;
pub(super) mod shell;
mod spare;
