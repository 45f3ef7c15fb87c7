//! The releases of the seats.

use std::future::IntoFuture;
use std::time::Duration;

use crate::api::Cluster;
use crate::api::call::{BoxFuture, Call, Caller, timeout_method};
use crate::sorted::Gather;
use crate::types::{Entry, Error, KeyId, ReleaseReport, SeatRelease, SeatStatus};
use crate::wire::versions::HAS_LINES;
use crate::wire::{Op, Report};

/// A node that has just linked to a seat does not know its release yet. It asks again this often, after this pause.
const RETRIES: u32 = 10;
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// A request for the releases of the seats. Created by [`Cluster::releases`].
#[must_use = "this does nothing until it is awaited"]
pub struct Releases {
    caller: Caller,
}

impl Cluster {
    /// Returns the release of each seat and spare, in the order of [`Status::seats`](crate::Status::seats). It needs no
    /// quorum.
    pub fn releases(&self) -> Releases {
        Releases { caller: self.caller() }
    }
}

impl Releases {
    timeout_method!(caller);

    async fn run(self) -> Result<Vec<SeatRelease>, Error> {
        let (call, mut retries) = (self.caller.begin(), 0..RETRIES);
        loop {
            let status = call.cluster.status().due(call.due).await?;
            let report = call.report(Report::Releases).await?;
            let seats = status.seats.iter().map(|seat| release_of(seat, &report)).gather();
            let is_known =
                |(seat, release): (&SeatStatus, &SeatRelease)| !seat.is_up() || release.version.is_some();
            if status.seats.iter().zip(&seats).all(is_known) || retries.next().is_none() {
                return Ok(seats);
            }
            call.cluster.sleep_until(call.cluster.now().saturating_add(RETRY_PAUSE)).await?;
        }
    }
}

impl IntoFuture for Releases {
    type Output = Result<Vec<SeatRelease>, Error>;
    type IntoFuture = BoxFuture<Vec<SeatRelease>>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}

fn release_of(&SeatStatus { seat, state, store, .. }: &SeatStatus, report: &ReleaseReport) -> SeatRelease {
    // Before the bootstrap, the status names no stores.
    let known =
        report.stores.iter().find(|known| store.map_or(known.seat == seat, |store| known.store == store));
    SeatRelease { seat, state, version: known.and_then(|known| known.version.clone()) }
}

impl Call {
    /// Makes sure that the cluster has the key that allows lines. A node remembers it, because it is permanent.
    // See `docs/internals/protocol.md#the-upgrade-key`.
    pub(crate) async fn announce_lines(&self) -> Result<(), Error> {
        let id = KeyId::of_upgrade(HAS_LINES);
        if self.state(Op::Get { id: id.clone() }).await?.found.is_none() {
            self.run(Op::Put { id, entry: Entry::of_upgrade(), within: None, turn: None }).await?;
        }
        Ok(())
    }
}
