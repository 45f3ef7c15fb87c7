//! The seat that a message came from.

use super::context::Context;
use crate::transport::LinkId;
use crate::types::Seat;
use crate::wire::Message;

/// A seat that has sent a message, and the link to reply on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender {
    pub(crate) seat: Seat,
    /// `None` if this seat sent the message to itself.
    pub(crate) link: Option<LinkId>,
}

impl Sender {
    pub(crate) fn reply(self, cx: &mut Context, message: Message) {
        match self.link {
            Some(link) => cx.outbox.send(&[link], &message),
            None => cx.send_to_self(message),
        }
    }
}
