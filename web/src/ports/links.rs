//! The transport over a `links` hook: that of tabs, or an application's.

use std::task::{Context, Poll};

use paxoskv_core::SessionId;
use paxoskv_core::transport::{CloseReason, Event, LinkId, Transport};
use wasm_bindgen::prelude::*;

use super::Wake;

#[wasm_bindgen]
extern "C" {
    /// One node's links to the others.
    pub type Links;

    /// Sets the callback for new events. `undefined` removes it.
    #[wasm_bindgen(method, setter)]
    fn set_onevent(this: &Links, function: &JsValue);
    #[wasm_bindgen(method, js_name = nextEvent)]
    fn next_event(this: &Links) -> Option<LinkEvent>;
    #[wasm_bindgen(method)]
    fn send(this: &Links, link: u32, frame: Vec<u8>);
    /// Closes a link. `soon` selects a short delay before reconnecting instead of a long one.
    #[wasm_bindgen(method)]
    fn close(this: &Links, link: u32, soon: bool, reason: &str);
    /// Closes a link permanently, because this node is leaving.
    #[wasm_bindgen(method, js_name = closeForGood)]
    fn close_for_good(this: &Links, link: u32);

    /// Either a `link` with one of `bytes`, `dialed` and `gone`, or the ID of a node that has `left`.
    type LinkEvent;

    #[wasm_bindgen(method, getter)]
    fn link(this: &LinkEvent) -> Option<u32>;
    #[wasm_bindgen(method, getter)]
    fn bytes(this: &LinkEvent) -> Option<Vec<u8>>;
    #[wasm_bindgen(method, getter)]
    fn dialed(this: &LinkEvent) -> Option<bool>;
    #[wasm_bindgen(method, getter)]
    fn attested(this: &LinkEvent) -> bool;
    #[wasm_bindgen(method, getter)]
    fn gone(this: &LinkEvent) -> Option<bool>;
    #[wasm_bindgen(method, getter)]
    fn left(this: &LinkEvent) -> Option<String>;
}

impl LinkEvent {
    fn read(&self) -> Option<Event> {
        let Some(link) = self.link().map(|link| LinkId(link.into())) else {
            return Some(Event::Left { incarnation: self.left()?.parse::<SessionId>().ok()?.incarnation });
        };
        if let Some(bytes) = self.bytes() {
            return Some(Event::Frame { link, bytes });
        }
        if let Some(dialed) = self.dialed() {
            return Some(Event::Up { link, dialed, attested: self.attested() });
        }
        // A page has no log, so the reason would be unused.
        Some(Event::Down { link, reason: String::new(), gone: self.gone()? })
    }
}

/// The [`Transport`] over the links that JavaScript provides.
// The other side is `js/member/link_port.js`.
pub(crate) struct Tabs {
    links: Links,
    wake: Wake,
}

impl Tabs {
    pub(crate) fn new(links: Links) -> Self {
        let wake = Wake::new();
        links.set_onevent(wake.function.as_ref());
        Self { links, wake }
    }
}

impl Drop for Tabs {
    fn drop(&mut self) {
        self.links.set_onevent(&JsValue::UNDEFINED);
    }
}

impl Transport for Tabs {
    /// A hook finds its own peers, so there are no addresses.
    fn addresses(&self) -> Vec<String> {
        Vec::new()
    }

    fn dial(&mut self, _: &[String]) {}

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        self.links.send(link.0 as u32, frame);
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        let (soon, reason) = match &closing {
            CloseReason::Leaving => return self.links.close_for_good(link.0 as u32),
            CloseReason::Faulty(reason) => (true, reason.as_str()),
            CloseReason::Refused(reason) => (false, reason.as_str()),
            CloseReason::Itself => (false, "both ends are one node"),
            CloseReason::Duplicate { .. } => (false, "the nodes have another link"),
        };
        self.links.close(link.0 as u32, soon, reason);
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        while let Some(event) = self.links.next_event() {
            if let Some(event) = event.read() {
                return Poll::Ready(event);
            }
        }
        self.wake.register(cx);
        Poll::Pending
    }

    /// `send` hands frames to JavaScript immediately, so there is nothing to flush.
    fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}

/// An optional transport. It gives all nodes the same type, so that the driver is compiled only once.
pub(crate) struct Maybe<T>(pub(crate) Option<T>);

impl<T: Transport> Transport for Maybe<T> {
    fn addresses(&self) -> Vec<String> {
        self.0.as_ref().map(T::addresses).unwrap_or_default()
    }

    fn dial(&mut self, addresses: &[String]) {
        if let Some(transport) = &mut self.0 {
            transport.dial(addresses);
        }
    }

    fn redial(&mut self) {
        if let Some(transport) = &mut self.0 {
            transport.redial();
        }
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        if let Some(transport) = &mut self.0 {
            transport.send(link, frame);
        }
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        if let Some(transport) = &mut self.0 {
            transport.close(link, closing);
        }
    }

    fn is_relayed(&self, link: LinkId) -> bool {
        self.0.as_ref().is_some_and(|transport| transport.is_relayed(link))
    }

    fn is_relayed_now(&self, link: LinkId) -> bool {
        self.0.as_ref().is_some_and(|transport| transport.is_relayed_now(link))
    }

    fn has_weak_secret(&self) -> bool {
        self.0.as_ref().is_some_and(T::has_weak_secret)
    }

    /// No other transport uses it.
    #[cfg(feature = "libp2p")]
    fn review(&mut self, node: &mut dyn paxoskv_core::transport::Overview) {
        if let Some(transport) = &mut self.0 {
            transport.review(node);
        }
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        self.0.as_mut().map_or(Poll::Pending, |transport| transport.poll_event(cx))
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.0.as_mut().map_or(Poll::Ready(()), |transport| transport.poll_flush(cx))
    }
}
