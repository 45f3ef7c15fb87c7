//! The state that all connections of a transport use.

use std::collections::VecDeque;
use std::future::ready;
use std::pin::Pin;
use std::time::Duration;

use paxoskv_core::transport::Event;

use crate::config::{IceServer, WebRtcConfig};
use crate::protocol::wire::{Body, Envelope};
use crate::signalling::{PeerId, Signalling};

pub(super) type IceServers = Pin<Box<dyn Future<Output = Vec<IceServer>>>>;

pub(super) struct Shared {
    pub(super) id: PeerId,
    pub(super) config: WebRtcConfig,
    pub(super) signalling: Box<dyn Signalling>,
    pub(super) ice_source: Option<Box<dyn Fn() -> IceServers>>,
    /// The time of the current call.
    pub(super) now: Duration,
    /// Events for the core.
    pub(super) events: VecDeque<Event>,
    /// The last link ID assigned, or 0.
    pub(super) last_link: u64,
    /// Whether this node is leaving, and opens no more links.
    pub(super) leaving: bool,
}

impl Shared {
    pub(super) fn signal(&mut self, to: Option<PeerId>, body: Body<'_>) {
        self.signalling.send(to, Envelope { from: self.id, to, body }.encode());
    }

    pub(super) fn ice_servers(&self) -> IceServers {
        match &self.ice_source {
            Some(source) => source(),
            None => Box::pin(ready(self.config.ice_servers.clone())),
        }
    }

    pub(super) fn dials(&self, peer: PeerId) -> bool {
        self.id < peer
    }

    /// Reports a refusal to the core, which may stop the node. Refusals are not authenticated, so they count only until
    /// the first link has shown that the configuration is right.
    pub(super) fn refuse(&mut self, reason: &str) {
        let (address, reason) = ("signalling".to_owned(), reason.to_owned());
        self.events.push_back(Event::Unreachable { address, reason, refused: self.last_link == 0 });
    }
}
