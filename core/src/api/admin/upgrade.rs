//! The releases of the seats, and the end of an upgrade.
// See `docs/internals/protocol.md#ending-an-upgrade`.

use std::future::IntoFuture;
use std::time::Duration;

use crate::api::call::{BoxFuture, Call, Caller, timeout_method};
use crate::api::{Cluster, State};
use crate::codec::decode;
use crate::sorted::Gather;
use crate::types::{
    Entry, Error, KeyId, Release, ReleaseReport, SeatRelease, SeatState, SeatStatus, Status, Upgrade,
};
use crate::wire::{Op, Outcome, PROTOCOL, Report};

/// A node that has just linked to a seat does not know its release yet. It asks again this often, after this pause.
const RETRIES: u32 = 10;
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// A request for the state of an upgrade. Created by [`Cluster::upgrade`] and [`Cluster::finish_upgrade`].
#[must_use = "this does nothing until it is awaited"]
pub struct UpgradeCall {
    caller: Caller,
    finishes: bool,
}

impl Cluster {
    /// Returns the release of each seat, and whether the upgrade to this one is finished. It needs no quorum.
    pub fn upgrade(&self) -> UpgradeCall {
        UpgradeCall { caller: self.caller(), finishes: false }
    }

    /// Enables the features that the previous release lacks. **The cluster cannot be downgraded afterwards.**
    ///
    /// These are [counting locks](crate::recipes::Lock::limit), and shared locks that scale and leave no records. A
    /// cluster that this release has created or restored has them from the start. Calling this again has no effect.
    ///
    /// Upgrade the [old clients](Upgrade::old_clients) too. They are refused a lock that newer ones share or count.
    ///
    /// # Errors
    /// [`Error::Unsupported`] if a seat or spare runs an earlier release, or a seat is down. After a timeout, repeat
    /// the call: some seats may already be unable to go back.
    pub fn finish_upgrade(&self) -> UpgradeCall {
        UpgradeCall { caller: self.caller(), finishes: true }
    }
}

impl UpgradeCall {
    timeout_method!(caller);

    async fn run(self) -> Result<Upgrade, Error> {
        let (call, id) = (self.caller.begin(), KeyId::of_upgrade(PROTOCOL));
        // Only a quorum can tell that an upgrade is unfinished. This also waits for the bootstrap.
        let was_finished = self.finishes && call.has_finished_upgrade(PROTOCOL).await?;
        let (status, mut upgrade) = call.releases().await?;
        upgrade.is_finished = match (self.finishes, status.quorum) {
            (true, _) => true,
            (false, true) => call.has_finished_upgrade(PROTOCOL).await?,
            (false, false) => call.state(Op::Peek { id: id.clone() }).await?.found.is_some(),
        };
        if self.finishes && !was_finished {
            upgrade.seats.iter().try_for_each(check_upgraded)?;
            call.run(Op::Put { id, entry: Entry::of_upgrade(), within: None, turn: None }).await?;
        }
        Ok(upgrade)
    }
}

impl IntoFuture for UpgradeCall {
    type Output = Result<Upgrade, Error>;
    type IntoFuture = BoxFuture<Upgrade>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}

fn check_upgraded(SeatRelease { seat, state, version, is_upgraded }: &SeatRelease) -> Result<(), Error> {
    let role = if *state == SeatState::Waiting { "the spare for " } else { "" };
    let why = match version {
        _ if *is_upgraded => return Ok(()),
        Some(version) => format!("{role}{seat} runs release {version}: upgrade it to {}", Release::OWN),
        None if *state == SeatState::Empty => return Ok(()),
        None => format!("{role}{seat} is down, so its release is unknown: start it, or replace it"),
    };
    Err(Error::Unsupported { why: format!("cannot finish the upgrade: {why}") })
}

impl Call {
    /// Whether all seats are bound to speak `protocol` or a later version. A node remembers a positive answer.
    pub(crate) async fn has_finished_upgrade(&self, protocol: u32) -> Result<bool, Error> {
        for version in (protocol..=PROTOCOL).rev() {
            match self.state(Op::Get { id: KeyId::of_upgrade(version) }).await {
                Ok(State { found: Some(_), .. }) => return Ok(true),
                // A seat of protocol 10 refuses to read that bucket.
                Ok(_) | Err(Error::InvalidArgument { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }

    async fn releases(&self) -> Result<(Status, Upgrade), Error> {
        let mut retries = 0..RETRIES;
        loop {
            let status = self.cluster.status().due(self.due).await?;
            let report = match self.run(Op::Report { report: Report::Releases }).await? {
                Outcome::Value { entry, .. } => decode(entry.value.cbor()).ok(),
                _ => None,
            };
            let report = report.unwrap_or(ReleaseReport { stores: Vec::new(), old_clients: Vec::new() });
            let seats = status.seats.iter().map(|seat| release_of(seat, &report)).gather();
            let is_known =
                |(seat, release): (&SeatStatus, &SeatRelease)| !seat.is_up() || release.version.is_some();
            if status.seats.iter().zip(&seats).all(is_known) || retries.next().is_none() {
                return Ok((status, Upgrade { is_finished: false, seats, old_clients: report.old_clients }));
            }
            self.cluster.sleep_until(self.cluster.now().saturating_add(RETRY_PAUSE)).await?;
        }
    }
}

fn release_of(&SeatStatus { seat, state, store, .. }: &SeatStatus, report: &ReleaseReport) -> SeatRelease {
    // Before the bootstrap, the status names no stores.
    let known =
        report.stores.iter().find(|known| store.map_or(known.seat == seat, |store| known.store == store));
    let version = known.and_then(|known| known.version.clone());
    SeatRelease { seat, state, version, is_upgraded: known.is_some_and(|known| known.protocol >= PROTOCOL) }
}
