//! Sends decisions to the standbys of a room.
//!
//! A room may be recovered from a standby's copy, so that should have what the device's page has shown. Catching up
//! alone leaves it a heartbeat behind. Safety does not depend on these messages.
// See `docs/internals/protocol.md#seats-in-a-room`.

use crate::replica::policy::routes::{MAX_FOR_STANDBY, notifies_standby};
use crate::replica::runtime::Context;
use crate::sorted::Gather;
use crate::transport::LinkId;
use crate::types::Entry;
use crate::wire::Message;

/// The links to the standbys. Empty outside a room.
#[derive(Clone, Default)]
pub(crate) struct Standbys(pub(crate) Vec<LinkId>);

impl Standbys {
    /// `decided` is the message that tells the voters that `entry` is chosen.
    pub(super) fn notify(&self, cx: &mut Context, decided: &Message, entry: &Entry) {
        if self.0.is_empty() {
            return;
        }
        let links = self.0.iter().copied().filter(|link| notifies_standby(cx, *link)).gather();
        match decided.register().filter(|_| entry.value.cbor().len() <= MAX_FOR_STANDBY).cloned() {
            Some(register) => cx.outbox.send(&links, &Message::Chosen { register, entry: entry.clone() }),
            None => cx.outbox.send(&links, decided),
        }
    }
}
