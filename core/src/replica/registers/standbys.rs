//! Sends decisions to the standbys of a room (`docs/internals/protocol.md#seats-in-a-room`).
//!
//! A room may be recovered from a standby's copy, so that should have what the device's page has shown. Catching up
//! alone leaves it a heartbeat behind. Safety does not depend on these messages.

use crate::replica::runtime::Context;
use crate::sorted::Gather;
use crate::transport::LinkId;
use crate::types::Entry;
use crate::wire::Message;

/// In bytes. A standby fetches a larger value itself.
const MAX_VALUE: usize = 4 << 10;

/// The links to the standbys. Empty outside a room.
#[derive(Clone, Default)]
pub(crate) struct Standbys(pub(crate) Vec<LinkId>);

impl Standbys {
    /// `decided` is the message that tells the voters that `entry` is chosen.
    pub(super) fn notify(&self, cx: &mut Context, decided: &Message, entry: &Entry) {
        if !cfg!(feature = "rooms") || self.0.is_empty() {
            return;
        }
        // A link with a backlog is left to catching up, which skips the revisions that have been replaced.
        let recently = cx.now.saturating_sub(2 * cx.settings.heartbeat);
        let links = self.0.iter().copied().filter(|link| cx.outbox.has_arrived(*link, recently)).gather();
        match decided.register().filter(|_| entry.value.cbor().len() <= MAX_VALUE).cloned() {
            Some(register) => cx.outbox.send(&links, &Message::Chosen { register, entry: entry.clone() }),
            None => cx.outbox.send(&links, decided),
        }
    }
}
