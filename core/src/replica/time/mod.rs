//! The replica's [fixed times](constants), and its estimates of how long other seats take.
//!
//! No estimate affects agreement. They differ in what they have to ignore:
//!
//! | Estimate | Measured by | Ignores | Used for |
//! |---|---|---|---|
//! | [Distance](distance) | The lowest ping time | Queues | Routes, which must not change under load |
//! | [Usual round trip](Probes::round_trip) | Pings; it rises slowly | Stalls | Telling slow from distant seats |
//! | [Latest round trip](Probes::quorum_round_trip) | The last pings of a quorum | Disks | The pace, before an echo |
//! | [Peak](Pace::peak) | The slowest recent echo | Outages | Turns in a queue, and the pace |
//! | [Outstanding](Pace::outstanding) | The oldest unanswered echo | Nothing | Timeouts, which then keep growing |
//!
//! `Context::paces` combines the last three.

pub(crate) mod constants;
mod distance;
mod pace;
mod probes;
mod rounds;

pub(crate) use pace::{Measured, Pace};
pub(crate) use probes::{ProbeTask, Probes};
pub(crate) use rounds::Rounds;
