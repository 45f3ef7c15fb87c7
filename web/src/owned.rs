//! Sessions, what is held by them, and messages to them. To free one of these objects is to drop it.

use futures::{FutureExt, StreamExt};
use paxoskv_core::{Messages, SessionState, Value, recipes};
use wasm_bindgen::prelude::*;

use crate::answer::{Answer, Thrown, bytes};
use crate::call::{Call, Items};

/// A session of this node.
#[wasm_bindgen]
pub struct Session(paxoskv_core::Session);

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
    /// Its id.
    pub fn id(&self) -> JsValue {
        bytes(&self.0.id())
    }

    /// Its state at this moment, by the clock.
    pub fn state(&self) -> JsValue {
        name(self.0.state()).into()
    }

    /// Its states, up to `"ended"`.
    pub fn states(&self) -> Items {
        Items::new(self.0.states().map(|state| Ok(name(state))))
    }

    /// The messages to it.
    pub fn messages(&self) -> Items {
        messages(self.0.messages())
    }

    /// Makes it what a place in the queue of `js/lib/queue.js` is held by, unless it is suspended.
    pub fn hold(self) -> JsValue {
        Granted(recipes::Holding::by(self.0)).into_js()
    }

    /// Ends it.
    pub fn close(self) -> Call {
        Call::new(self.0.close())
    }
}

/// A lock, an office or a name.
#[wasm_bindgen]
pub struct Holding(recipes::Holding);

/// What a try to hold something has come to.
pub(crate) struct Granted(pub(crate) Option<recipes::Holding>);

impl Answer for Granted {
    fn into_js(self) -> JsValue {
        self.0.map_or(JsValue::UNDEFINED, |holding| Holding(holding).into())
    }
}

#[wasm_bindgen]
impl Holding {
    /// The fencing token.
    pub fn token(&self) -> f64 {
        // The number is exact below 2^53, which no generation reaches.
        self.0.token().0 as f64
    }

    /// The id of its session.
    pub fn session(&self) -> JsValue {
        bytes(&self.0.session().id())
    }

    /// Whether it is held at this moment, by the clock.
    #[wasm_bindgen(js_name = isHeld)]
    pub fn is_held(&self) -> bool {
        self.0.is_held()
    }

    /// Resolves when it is lost: to `"suspended"` or `"ended"`.
    pub fn lost(&self) -> Call {
        Call::new(self.0.lost().map(Ok))
    }

    /// The messages to its session, until it is released or lost.
    pub fn messages(&self) -> Items {
        messages(self.0.messages())
    }

    /// Releases it.
    pub fn release(self) -> Call {
        Call::new(self.0.release())
    }
}

/// A message. If its sender waits for an answer, it hears that there will be none when this is freed.
#[wasm_bindgen]
pub struct Received(paxoskv_core::Received);

impl Answer for paxoskv_core::Received {
    fn into_js(self) -> JsValue {
        Received(self).into()
    }
}

#[wasm_bindgen]
impl Received {
    /// The id of a session of the sender.
    pub fn sender(&self) -> JsValue {
        bytes(&self.0.sender())
    }

    /// Its value.
    pub fn data(&self) -> Vec<u8> {
        self.0.cbor().to_vec()
    }

    /// Answers it.
    pub fn answer(self, answer: Vec<u8>) -> Result<Call, Thrown> {
        Ok(Call::new(self.0.answer(Value::from_cbor(answer)?)))
    }
}
