//! The time limits of a connection attempt, which takes several round trips.

use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use paxoskv_links::frames::{FrameReader, FrameWriter, Incoming};
use paxoskv_links::{Failure, Goodbye};
use tokio::time::{Instant, timeout};

use super::hub::Hub;

/// The multiples of the handshake timeout for consecutive dials. They repeat, because a long attempt is slow to notice
/// that the network has returned.
const DIAL_FACTORS: [u32; 3] = [1, 2, 4];

/// After an incoming handshake has timed out, new ones get this multiple for [`OVERTIME_PERIOD`].
const OVERTIME_FACTOR: u32 = 4;
const OVERTIME_PERIOD: Duration = Duration::from_secs(120);

fn last_timeout(hub: &Hub) -> MutexGuard<'_, Option<Instant>> {
    hub.handshake_timed_out.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Gives each step a timeout, plus the time that the earlier steps took.
///
/// A peer that is silent, or quick and then silent, thus gets little more than that timeout. A slow path earns more,
/// which a relayed step needs. The number of steps is fixed, so the total is bounded.
#[derive(Clone, Copy)]
pub(super) struct Steps {
    started: Instant,
    timeout: Duration,
}

impl Steps {
    fn start(hub: &Hub, factor: u32) -> Self {
        Self { started: Instant::now(), timeout: hub.settings().handshake_timeout.saturating_mul(factor) }
    }

    pub(super) fn dialled(hub: &Hub, failures: u32) -> Self {
        Self::start(hub, DIAL_FACTORS[failures as usize % DIAL_FACTORS.len()])
    }

    pub(super) fn accepted(hub: &Hub) -> Self {
        let has_overtime = last_timeout(hub).is_some_and(|since| since.elapsed() < OVERTIME_PERIOD);
        Self::start(hub, if has_overtime { OVERTIME_FACTOR } else { 1 })
    }

    /// Call this when an accepted connection has failed its handshake.
    pub(super) fn record_failure(self, hub: &Hub) {
        if self.started.elapsed() >= self.timeout {
            *last_timeout(hub) = Some(Instant::now());
        }
    }

    pub(super) async fn run<T>(self, step: impl Future<Output = T>) -> Result<T, Failure> {
        let allowed = self.timeout.saturating_add(self.started.elapsed());
        let late = |_| Failure::Broken(format!("no answer within {} ms", allowed.as_millis()));
        timeout(allowed, step).await.map_err(late)
    }
}

/// A connection on which each read and write is a step.
pub(super) struct Timed<C> {
    pub(super) connection: C,
    pub(super) steps: Steps,
}

impl<C: FrameReader> FrameReader for Timed<C> {
    async fn read(&mut self) -> Incoming {
        let read = self.steps.run(self.connection.read()).await;
        read.unwrap_or_else(|late| Incoming::Broken(late.reason().into()))
    }

    async fn drain(&mut self) {
        self.connection.drain().await;
    }
}

impl<C: FrameWriter> FrameWriter for Timed<C> {
    async fn write(&mut self, frame: Vec<u8>) -> Result<(), String> {
        self.steps.run(self.connection.write(frame)).await.map_err(|late| late.reason().to_owned())?
    }

    async fn flush(&mut self) -> Result<(), String> {
        self.steps.run(self.connection.flush()).await.map_err(|late| late.reason().to_owned())?
    }

    async fn close(&mut self, goodbye: &Goodbye) -> Result<(), String> {
        self.connection.close(goodbye).await
    }
}
