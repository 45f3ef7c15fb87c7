//! Handles for sessions, holdings and received messages. Freeing a handle in JavaScript drops the Rust value.

use futures::{FutureExt, StreamExt};
use paxoskv_core::{Messages, SessionState, Value, recipes};
use wasm_bindgen::prelude::*;

use crate::answer::{Answer, Thrown, bytes};
use crate::call::{Call, Items};

/// A session of this node.
#[wasm_bindgen]
pub struct Session(pub(crate) paxoskv_core::Session);

impl Answer for paxoskv_core::Session {
    fn into_js(self) -> JsValue {
        Session(self).into()
    }
}

fn name(state: SessionState) -> &'static str {
    match state {
        SessionState { ended: true, .. } => "ended",
        SessionState { suspended: true, .. } => "suspended",
        _ => "active",
    }
}

fn messages(messages: Messages) -> Items {
    Items::new(messages.map(Ok))
}

#[wasm_bindgen]
impl Session {
    /// Returns the session ID as CBOR.
    pub fn id(&self) -> JsValue {
        bytes(&self.0.id())
    }

    /// Returns `"active"`, `"suspended"` or `"ended"`, checked against the current time.
    pub fn state(&self) -> JsValue {
        name(self.0.state()).into()
    }

    /// Streams the session's states. The last one is `"ended"`.
    pub fn states(&self) -> Items {
        Items::new(self.0.states().map(|state| Ok(name(state))))
    }

    /// Streams the messages sent to this session.
    pub fn messages(&self) -> Items {
        messages(self.0.messages())
    }

    /// Converts the session into a [`Holding`] for a place in the lock queue among tabs. Returns `undefined`
    /// if the session is suspended or has ended.
    // The other side is `js/tabs/queue.js`.
    pub fn hold(self) -> JsValue {
        Granted(recipes::Holding::by(self.0)).into_js()
    }

    /// Returns the TTL in milliseconds, or `undefined`, as CBOR.
    pub fn ttl(&self) -> JsValue {
        bytes(&self.0.ttl())
    }

    /// Frees this handle without ending the session.
    pub fn detach(self) {
        self.0.detach();
    }

    /// Ends the session.
    pub fn close(self) -> Call {
        Call::new(self.0.close())
    }
}

/// Ownership of a lock, an election's leadership or a registered name.
#[wasm_bindgen]
pub struct Holding(pub(crate) recipes::Holding);

/// The result of an attempt to acquire a holding. `None` becomes `undefined`.
pub(crate) struct Granted(pub(crate) Option<recipes::Holding>);

impl Answer for Granted {
    fn into_js(self) -> JsValue {
        self.0.map_or(JsValue::UNDEFINED, |holding| Holding(holding).into())
    }
}

#[wasm_bindgen]
impl Holding {
    /// Returns the fencing token.
    pub fn token(&self) -> f64 {
        // The number is exact below 2^53, which no generation reaches.
        self.0.token().0 as f64
    }

    /// Returns the ID of the holder's session as CBOR.
    pub fn session(&self) -> JsValue {
        bytes(&self.0.session().id())
    }

    /// Returns whether ownership is still valid, checked against the current time.
    #[wasm_bindgen(js_name = isHeld)]
    pub fn is_held(&self) -> bool {
        self.0.is_held()
    }

    /// Resolves to `"suspended"` or `"ended"` when ownership is lost.
    pub fn lost(&self) -> Call {
        Call::new(self.0.lost().map(Ok))
    }

    /// Streams the messages sent to the holder's session, until ownership is released or lost.
    pub fn messages(&self) -> Items {
        messages(self.0.messages())
    }

    /// Streams the requests to this leader of `election`, even if it has a TTL.
    pub fn requests(&mut self, election: &str) -> Result<Items, Thrown> {
        self.0.accept_calls(election)?;
        Ok(self.messages())
    }

    /// Frees this handle without releasing ownership.
    pub fn detach(self) {
        self.0.detach();
    }

    /// Releases ownership.
    pub fn release(self) -> Call {
        Call::new(self.0.release())
    }
}

/// A received message. Freeing it without answering notifies a waiting sender that no answer will come.
#[wasm_bindgen]
pub struct Received(paxoskv_core::Received);

impl Answer for paxoskv_core::Received {
    fn into_js(self) -> JsValue {
        Received(self).into()
    }
}

#[wasm_bindgen]
impl Received {
    /// Returns the ID of one of the sender's sessions as CBOR.
    pub fn sender(&self) -> JsValue {
        bytes(&self.0.sender())
    }

    /// Returns the payload as CBOR.
    pub fn data(&self) -> Vec<u8> {
        self.0.cbor().to_vec()
    }

    /// Sends the CBOR value `answer` to the sender.
    pub fn answer(self, answer: Vec<u8>) -> Result<Call, Thrown> {
        Ok(Call::new(self.0.answer(Value::from_cbor(answer)?)))
    }
}
