//! Peers, clients and relays that a node cannot trust.

mod flood;
pub(crate) mod hostile;
pub(crate) mod overload;
mod relays;
mod unread_watches;
