//! What the seating of a room needs from its replica.

mod freshness;
mod store_status;

use super::durability::{CatchUp, Store};
use super::peers::{Membership, Peers};
use super::registers::Registers;
use super::runtime::Context;

pub(crate) use freshness::Freshness;
pub(crate) use store_status::Notices;

/// See the [module](self).
pub(crate) struct RoomHandler<'a> {
    pub(crate) cx: &'a mut Context,
    pub(crate) freshness: &'a mut Freshness,
    pub(crate) notices: &'a mut Notices,
    pub(crate) peers: &'a mut Peers,
    pub(crate) membership: &'a Membership,
    pub(crate) store: &'a mut Store,
    pub(crate) catch_up: &'a mut CatchUp,
    pub(crate) registers: &'a mut Registers,
}
