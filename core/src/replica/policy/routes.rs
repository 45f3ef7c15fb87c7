//! Which seat proposes an entry, and who is sent votes and decisions early.
// See `docs/internals/protocol.md#distance`.

use crate::replica::runtime::Context;
use crate::transport::LinkId;
use crate::types::Entry;

/// The longest value that is forwarded, in bytes. Sending a longer one twice takes more time than phase 1.
const MAX_FORWARDED: usize = 32 << 10;

/// The longest value that is sent to a standby, in bytes. It fetches a longer one itself.
pub(crate) const MAX_FOR_STANDBY: usize = 4 << 10;

/// Whether the home seat would get an entry chosen sooner than a ballot of this seat.
pub(crate) fn forwards(cx: &Context, entry: &Entry, home: LinkId) -> bool {
    entry.value.cbor().len() <= MAX_FORWARDED && !cx.avoids(home) && !cx.probes.is_detour(home)
}

/// Whether a request finishes another seat's ballot at once. A read would only find that it has to be finished.
pub(crate) fn request_finishes_for(cx: &Context, proposer: LinkId) -> bool {
    cx.probes.is_slow(proposer)
}

/// Whether a pause finishes another seat's ballots instead of waiting for its announcements.
pub(crate) fn pause_finishes_for(cx: &Context, proposer: LinkId) -> bool {
    cx.probes.is_detour(proposer)
}

/// Whether votes for a forwarder are worth the messages.
///
/// They are if it is distant, or is the only rival of swaps that wait here. Those would otherwise get two turns before
/// the forwarder has learned of its win and queued again.
pub(crate) fn shares_votes(cx: &Context, forwarder: LinkId, is_only_rival: impl Fn() -> bool) -> bool {
    cx.probes.is_distant(forwarder) || is_only_rival()
}

/// A standby with a backlog is left to catching up, which skips the revisions that have been replaced.
pub(crate) fn notifies_standby(cx: &Context, standby: LinkId) -> bool {
    cx.outbox.has_arrived(standby, cx.now.saturating_sub(2 * cx.settings.heartbeat))
}
