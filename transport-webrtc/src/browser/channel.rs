//! A wrapper for an `RTCPeerConnection` with one data channel.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use js_sys::{Array, Reflect, Uint8Array};
use paxoskv_core::Error;
use paxoskv_links::room::{MAX_PAYLOAD, WINDOW};
use paxoskv_links::socket::describe;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{
    Event, MessageEvent, RtcConfiguration, RtcDataChannel, RtcDataChannelInit, RtcDataChannelState,
    RtcDataChannelType, RtcIceCandidateInit, RtcIceServer, RtcIceTransportPolicy, RtcPeerConnection,
    RtcPeerConnectionIceEvent, RtcPeerConnectionState, RtcSdpType, RtcSessionDescriptionInit,
};

use crate::config::{IceServer, WebRtcConfig};

/// The most packets that wait to be polled. Data channels have no receive back-pressure, so further ones are dropped.
const WAITING: usize = 1024;

pub(super) enum ChannelEvent {
    /// The local offer or answer. It precedes the candidates.
    Description(String),
    Candidate(String),
    Opened,
    Packet(Vec<u8>),
    Failed,
}

#[derive(Default)]
struct Events {
    queue: VecDeque<ChannelEvent>,
    waker: Option<Waker>,
}

impl Events {
    fn push(&mut self, event: ChannelEvent) {
        if self.queue.len() < WAITING || !matches!(event, ChannelEvent::Packet(_)) {
            self.queue.push_back(event);
        }
        self.waker.take().into_iter().for_each(Waker::wake);
    }
}

type Negotiation = Pin<Box<dyn Future<Output = Result<(), JsValue>>>>;

/// Closes on drop, because browsers limit the number of peer connections.
pub(super) struct Channel {
    connection: RtcPeerConnection,
    data: RtcDataChannel,
    events: Rc<RefCell<Events>>,
    /// Not a task, which would leak: the promises of a closed connection never settle.
    negotiation: Option<Negotiation>,
    listener: Closure<dyn FnMut(Event)>,
}

fn connect(config: &WebRtcConfig, servers: &[IceServer]) -> Result<RtcPeerConnection, JsValue> {
    let convert = |IceServer { urls, username, credential }: &IceServer| {
        let server = RtcIceServer::new();
        server.set_urls(&urls.iter().map(JsValue::from).collect::<Array>());
        username.iter().for_each(|username| server.set_username(username));
        credential.iter().for_each(|credential| server.set_credential(credential));
        server
    };
    let configuration = RtcConfiguration::new();
    configuration.set_ice_servers(&servers.iter().map(convert).collect::<Array>());
    if config.turn_only {
        configuration.set_ice_transport_policy(RtcIceTransportPolicy::Relay);
    }
    RtcPeerConnection::new_with_configuration(&configuration)
}

/// Has the browser validate the servers, since a mistake would otherwise just leave all links relayed.
pub(super) fn check(config: &WebRtcConfig) -> Result<(), Error> {
    let class = Reflect::get(&js_sys::global(), &"RTCPeerConnection".into()).unwrap_or_default();
    if !config.ice_servers.is_empty() && class.is_function() {
        let invalid = |error| Error::invalid(format!("invalid ICE servers: {}", describe(&error)));
        connect(config, &config.ice_servers).map_err(invalid)?.close();
    }
    Ok(())
}

fn set_remote(connection: &RtcPeerConnection, kind: RtcSdpType, sdp: &str) -> JsFuture {
    let description = RtcSessionDescriptionInit::new(kind);
    description.set_sdp(sdp);
    connection.set_remote_description(&description).into()
}

fn translate(event: &Event, connection: &RtcPeerConnection) -> Option<ChannelEvent> {
    match event.type_().as_str() {
        "message" => {
            let data = Some(event.unchecked_ref::<MessageEvent>().data()).filter(JsValue::is_object)?;
            let packet = Uint8Array::new(&data);
            (packet.length() as usize <= MAX_PAYLOAD).then(|| ChannelEvent::Packet(packet.to_vec()))
        }
        "icecandidate" => {
            let candidate = event.unchecked_ref::<RtcPeerConnectionIceEvent>().candidate()?.candidate();
            (!candidate.is_empty()).then_some(ChannelEvent::Candidate(candidate))
        }
        "open" => Some(ChannelEvent::Opened),
        "close" => Some(ChannelEvent::Failed),
        _ => {
            (connection.connection_state() == RtcPeerConnectionState::Failed).then_some(ChannelEvent::Failed)
        }
    }
}

impl Channel {
    /// Answers `offer`, or makes one. Returns `None` if the browser has no WebRTC, or too many connections.
    pub(super) fn new(config: &WebRtcConfig, servers: &[IceServer], offer: Option<&str>) -> Option<Self> {
        let connection = connect(config, servers).ok()?;
        let options = RtcDataChannelInit::new();
        options.set_negotiated(true);
        options.set_id(0);
        let data = connection.create_data_channel_with_data_channel_dict("paxoskv", &options);
        data.set_binary_type(RtcDataChannelType::Arraybuffer);
        let events = Rc::<RefCell<Events>>::default();
        let (queue, source) = (Rc::clone(&events), connection.clone());
        let listener = Closure::new(move |event: Event| {
            if let Some(event) = translate(&event, &source) {
                queue.borrow_mut().push(event);
            }
        });
        let mut channel = Self { connection, data, events, negotiation: None, listener };
        channel.listen(Some(channel.listener.as_ref().unchecked_ref()));
        channel.negotiate(offer);
        Some(channel)
    }

    fn listen(&self, listener: Option<&js_sys::Function>) {
        self.connection.set_onicecandidate(listener);
        self.connection.set_onconnectionstatechange(listener);
        self.data.set_onopen(listener);
        self.data.set_onmessage(listener);
        self.data.set_onclose(listener);
    }

    fn negotiate(&mut self, offer: Option<&str>) {
        let (connection, events) = (self.connection.clone(), Rc::clone(&self.events));
        // The browser runs operations in the order of the calls, so this one must precede `add_candidate`.
        let accepted = offer.map(|sdp| set_remote(&connection, RtcSdpType::Offer, sdp));
        self.negotiation = Some(Box::pin(async move {
            let created = match accepted {
                Some(accepted) => accepted.await.map(|_| connection.create_answer())?,
                None => connection.create_offer(),
            };
            let description: RtcSessionDescriptionInit = JsFuture::from(created).await?.unchecked_into();
            events.borrow_mut().push(ChannelEvent::Description(description.get_sdp().unwrap_or_default()));
            JsFuture::from(connection.set_local_description(&description)).await.map(drop)
        }));
    }

    pub(super) fn accept_answer(&mut self, sdp: &str) {
        let accepted = set_remote(&self.connection, RtcSdpType::Answer, sdp);
        self.negotiation = Some(Box::pin(async { accepted.await.map(drop) }));
    }

    pub(super) fn add_candidate(&self, candidate: &str) {
        let candidate = RtcIceCandidateInit::new(candidate);
        candidate.set_sdp_m_line_index(Some(0));
        let added = self.connection.add_ice_candidate_with_opt_rtc_ice_candidate_init(Some(&candidate));
        // Marks a rejection as handled: another candidate may work.
        drop(JsFuture::from(added));
    }

    /// Sends a packet, or drops it. The stream's window alone does not bound the buffer of a stalled channel, because
    /// acknowledgements keep arriving through the signalling.
    pub(super) fn send(&self, packet: &[u8]) {
        let is_open = self.data.ready_state() == RtcDataChannelState::Open;
        if is_open && (self.data.buffered_amount() as usize) < 2 * WINDOW {
            self.data.send_with_u8_array(packet).ok();
        }
    }

    pub(super) fn next_event(&mut self, cx: &mut Context<'_>) -> Option<ChannelEvent> {
        if let Some(Poll::Ready(result)) = self.negotiation.as_mut().map(|future| future.as_mut().poll(cx)) {
            self.negotiation = None;
            if result.is_err() {
                return Some(ChannelEvent::Failed);
            }
        }
        let mut events = self.events.borrow_mut();
        events.waker = Some(cx.waker().clone());
        events.queue.pop_front()
    }
}

impl Drop for Channel {
    fn drop(&mut self) {
        self.listen(None);
        self.connection.close();
    }
}
