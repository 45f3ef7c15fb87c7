//! Links to other browsers over WebRTC.

use std::cell::RefCell;
use std::rc::Rc;
use std::task::{Context, Poll};

use js_sys::{Array, Function, Promise, TypeError, Uint8Array};
use paxoskv_core::codec::Writer;
use paxoskv_core::{Error, Settings};
use paxoskv_links::room::Role;
use paxoskv_links::socket::{Inbox, SocketEvent, describe};
use paxoskv_transport_webrtc::{
    IceServer, LinkSettings, Network, Peer, PeerId, Secret, Signal, Signalling, SignallingState, WebRtc,
    WebRtcConfig,
};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;

use crate::answer::{Plain, bytes, object};
use crate::ports::Clock;
use crate::setup::Setup;

#[wasm_bindgen]
extern "C" {
    /// The application's signalling.
    type Bus;

    #[wasm_bindgen(method, catch)]
    fn send(this: &Bus, message: Vec<u8>, to: Option<String>) -> Result<(), JsValue>;
    /// Returns the function that unsubscribes.
    #[wasm_bindgen(method, catch)]
    fn subscribe(this: &Bus, receive: JsValue, id: &str) -> Result<Function, JsValue>;

    #[wasm_bindgen(js_name = queueMicrotask)]
    fn queue_microtask(function: &Function);
}

/// Reads `setup.webrtc`: `secret`, either `relay` or `signalling`, and optionally `iceServers`, `turnOnly`, `label`,
/// `group`, and the functions `renewIceServers`, `role` and `onchange`.
pub(crate) fn transport(
    setup: &Setup,
    settings: &Settings,
    clock: &Clock,
) -> Result<Option<WebRtc<Clock>>, Error> {
    let options = Setup(setup.get("webrtc"));
    if options.0.is_undefined() {
        return Ok(None);
    }
    let secret = Secret::new(&Uint8Array::new(&options.get("secret")).to_vec());
    let mut config = WebRtcConfig::new(secret.map_err(|_| Error::invalid("the secret is empty"))?);
    config.ice_servers = ice_servers(&options.get("iceServers"));
    config.turn_only = options.flag("turnOnly");
    config.label = options.get("label").as_string().unwrap_or_default();
    config.observer = setup.number("seat").is_none();
    config.group = options.number("group").map(|group| group as u32);
    config.link = LinkSettings::default().with_max_frame(settings.max_frame);
    // After an outage the core's own timeout is four times as long, and a killed browser would keep its locks.
    config.departed_timeout = Some(settings.peer_timeout.saturating_add(settings.heartbeat));
    let mut transport = match options.get("relay").as_string() {
        Some(relay) => WebRtc::with_relay_as(&relay, role(&options), config, clock.clone())?,
        None => {
            let bus = options.get("signalling").unchecked_into();
            let custom =
                Custom { bus, inbox: Rc::default(), unsubscribe: None, state: None, is_failing: false };
            WebRtc::with_signalling(custom, config, clock.clone())?
        }
    };
    if let Ok(renew) = options.get("renewIceServers").dyn_into::<Function>() {
        transport.ice_servers_from(move || {
            let servers = JsFuture::from(Promise::resolve(&renew.call0(&JsValue::NULL).unwrap_or_default()));
            async { ice_servers(&servers.await.unwrap_or_default()) }
        });
    }
    if let Ok(onchange) = options.get("onchange").dyn_into::<Function>() {
        transport.on_change(move |network| queue_microtask(&onchange.bind1(&JsValue::NULL, &bytes(network))));
    }
    Ok(Some(transport))
}

/// `role` returns `undefined` until the tab has read its store.
fn role(options: &Setup) -> impl Fn() -> Option<Role> + use<> {
    let role: Function = options.get("role").unchecked_into();
    move || match role.call0(&JsValue::NULL).unwrap_or_else(|_| "".into()).as_string()?.as_str() {
        "seat" => Some(Role::Seat),
        "spare" => Some(Role::Spare),
        _ => Some(Role::Observer),
    }
}

/// Converts an array, a single item or `undefined` to an array.
fn list(items: &JsValue) -> Array {
    if items.is_undefined() { Array::new() } else { Array::of1(items).flat(1) }
}

fn ice_servers(servers: &JsValue) -> Vec<IceServer> {
    list(servers).iter().map(ice_server).collect()
}

fn ice_server(server: JsValue) -> IceServer {
    let server = Setup(server);
    IceServer {
        urls: list(&server.get("urls")).iter().map(|url| url.as_string().unwrap_or_default()).collect(),
        username: server.get("username").as_string(),
        credential: server.get("credential").as_string(),
    }
}

/// [`Signalling`] over a [`Bus`], which counts as connected unless its last `send` threw.
struct Custom {
    bus: Bus,
    inbox: Rc<RefCell<Inbox>>,
    unsubscribe: Option<Function>,
    /// A change that has not been reported yet.
    state: Option<SignallingState>,
    is_failing: bool,
}

impl Signalling for Custom {
    fn start(&mut self, id: PeerId) {
        let inbox = Rc::downgrade(&self.inbox);
        let receive = Closure::<dyn FnMut(JsValue) -> Result<(), JsValue>>::new(move |message: JsValue| {
            let Some(length) = Setup(message.clone()).number("byteLength") else {
                return Err(
                    TypeError::new("signalling: pass receive() a Uint8Array or an ArrayBuffer").into()
                );
            };
            // A detached buffer has no length, and cannot be read.
            if let Some(inbox) = inbox.upgrade().filter(|_| length > 0.0) {
                let message = Uint8Array::new(&message).to_vec();
                inbox.borrow_mut().push(0, SocketEvent::Message(message));
            }
            Ok(())
        });
        // JavaScript owns the callback, so a bus may still call it after the node has ended.
        self.state = Some(match self.bus.subscribe(receive.into_js_value(), &id.to_string()) {
            Ok(unsubscribe) => {
                self.unsubscribe = Some(unsubscribe);
                SignallingState::Connected
            }
            Err(error) => {
                SignallingState::Refused(format!("signalling.subscribe failed: {}", describe(&error)))
            }
        });
    }

    fn send(&mut self, to: Option<PeerId>, message: Vec<u8>) {
        if self.unsubscribe.is_none() {
            return;
        }
        let error = self.bus.send(message, to.map(|to| to.to_string())).err();
        if std::mem::replace(&mut self.is_failing, error.is_some()) != error.is_some() {
            self.state = Some(error.map_or(SignallingState::Connected, |error| {
                SignallingState::Unreachable(format!("signalling.send failed: {}", describe(&error)))
            }));
        }
    }

    fn poll_signal(&mut self, cx: &mut Context<'_>) -> Poll<Signal> {
        if let Some(state) = self.state.take() {
            return Poll::Ready(Signal::State(state));
        }
        let mut inbox = self.inbox.borrow_mut();
        while let Some((_, event)) = inbox.pop() {
            if let SocketEvent::Message(message) = event {
                return Poll::Ready(Signal::Message(message));
            }
        }
        inbox.waker = Some(cx.waker().clone());
        Poll::Pending
    }
}

impl Drop for Custom {
    fn drop(&mut self) {
        if let Some(unsubscribe) = self.unsubscribe.as_ref().filter(|returned| returned.is_function()) {
            queue_microtask(unsubscribe);
        }
    }
}

impl Plain for Network {
    fn write(&self, w: &mut Writer) {
        let (state, reason) = match &self.signalling {
            SignallingState::Connecting => ("connecting", None),
            SignallingState::Connected => ("connected", None),
            SignallingState::Unreachable(reason) => ("unreachable", Some(reason.clone())),
            SignallingState::Refused(reason) => ("refused", Some(reason.clone())),
        };
        object(
            w,
            &[
                ("signalling", &state),
                ("reason", &reason),
                ("refusal", &self.refusal),
                ("peers", &self.peers),
            ],
        );
    }
}

impl Plain for Peer {
    fn write(&self, w: &mut Writer) {
        object(w, &[("id", &self.id.to_string()), ("label", &self.label), ("direct", &self.direct)]);
    }
}
