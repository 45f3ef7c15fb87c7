//! Finding an instance's peers, and sending them requests.

use std::future::poll_fn;
use std::rc::Rc;

use js_sys::Array;
use paxoskv_core::transport::{CloseReason, Event};
use paxoskv_core::{Transport, instance};
use paxoskv_links::Secret;
use paxoskv_transport_ws::WebSockets;
use paxoskv_transport_ws::peers::{Peers, report_address};
use wasm_bindgen::prelude::*;

use super::io::{Io, done};
use crate::ports::Clock;

pub(super) struct Network {
    pub(super) io: Rc<Io>,
    pub(super) peers: Peers,
    pub(super) secret: Option<Secret>,
    pub(super) clock: Clock,
    pub(super) dialler: JsValue,
}

impl instance::Network for Network {
    async fn resolve(&self) -> Result<Vec<String>, String> {
        let Some(name) = self.peers.name() else { return Ok(self.peers.spelled(Vec::new())) };
        let ips: Array = done(self.io.lookup(&name.host)).await?.unchecked_into();
        Ok(self.peers.spelled(ips.iter().filter_map(|ip| ip.as_string()).collect()))
    }

    /// JavaScript completes the closing handshake after the transport is dropped, also if this is cancelled.
    async fn ask(&self, address: &str, mut request: Option<Vec<u8>>) -> Result<Vec<u8>, String> {
        let mut transport =
            WebSockets::new(self.secret.clone(), self.clock.clone()).with_dialler(self.dialler.clone());
        transport.dial(&[report_address(address)?.url()]);
        loop {
            match poll_fn(|cx| transport.poll_event(cx)).await {
                Event::Frame { link, bytes } => {
                    let Some(request) = request.take() else {
                        transport.close(link, CloseReason::Leaving);
                        return Ok(bytes);
                    };
                    transport.send(link, request);
                }
                Event::Unreachable { reason, .. } | Event::Down { reason, .. } => return Err(reason),
                Event::Up { .. } | Event::Left { .. } => {}
            }
        }
    }
}
