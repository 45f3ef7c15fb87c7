//! The time limits of a connection attempt. The handshake timeout covers one round trip, and each stage takes several.

use std::time::Duration;

use paxoskv_links::LinkSettings;
use paxoskv_links::dialing::MAX_TIMEOUT_FACTOR;

/// The default delay after a refusal involving a peer that nobody has named as a member.
pub(crate) const STRANGER_PAUSE: Duration = Duration::from_secs(60);

/// The time that a new circuit gets to punch a hole, before the next attempt may start.
pub(crate) const PUNCH: Duration = Duration::from_secs(5);

/// The most round trips of one stage. A relayed round trip counts as two.
const MAX_ROUND_TRIPS: u32 = 10;

/// The round trips from an established connection to an authenticated peer.
const PROOF_ROUND_TRIPS: u32 = 4;

/// The time allowed for a first attempt to establish a connection. libp2p does not report the steps of that.
pub(crate) fn to_connect(settings: &LinkSettings) -> Duration {
    settings.handshake_timeout.saturating_mul(MAX_ROUND_TRIPS)
}

/// The most that [`to_connect`] grows to. The timers inside libp2p cannot adapt, so they are set to this.
pub(crate) fn ceiling(settings: &LinkSettings) -> Duration {
    to_connect(settings).saturating_mul(MAX_TIMEOUT_FACTOR)
}

/// The time allowed for authenticating on a connection. Establishing it took at least one round trip.
pub(crate) fn to_authenticate(settings: &LinkSettings, established_in: Duration) -> Duration {
    let measured = established_in.saturating_mul(PROOF_ROUND_TRIPS);
    settings.handshake_timeout.saturating_add(measured).min(ceiling(settings))
}
