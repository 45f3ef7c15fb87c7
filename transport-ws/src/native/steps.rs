//! The time limits of a connection attempt, which takes several round trips.

use std::time::Duration;

use paxoskv_links::dialing::timeout_factor;
use paxoskv_links::frames::{FrameReader, FrameWriter, Incoming};
use paxoskv_links::{Failure, Goodbye};
use tokio::time::{Instant, timeout};

use super::capacity::lock;
use super::hub::Hub;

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
        Self::start(hub, timeout_factor(failures))
    }

    pub(super) fn accepted(hub: &Hub) -> Self {
        Self::start(hub, lock(&hub.overtime).factor(Instant::now()))
    }

    /// Call this when an accepted connection has failed its handshake.
    pub(super) fn record_failure(self, hub: &Hub) {
        if self.started.elapsed() >= self.timeout {
            lock(&hub.overtime).record_timeout(Instant::now());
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
