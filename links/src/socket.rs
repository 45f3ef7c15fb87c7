//! A wrapper for the browser's `WebSocket`.
//!
//! The sockets of a transport share an inbox of events, which is processed when the core polls.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::task::Waker;

use js_sys::{JsString, Reflect, Uint8Array};
use wasm_bindgen::closure::Closure;
use wasm_bindgen::{JsCast, JsValue};
use web_sys::{BinaryType, CloseEvent, Event, MessageEvent, WebSocket};

use crate::goodbye::{CloseCode, Goodbye, printable};

/// The inbox's capacity, in bytes. Browser sockets have no receive backpressure.
const WAITING: usize = 64 << 20;

/// The close code of a connection that ended without a close frame.
const ABNORMAL: u16 = 1006;

/// An event of a [`Socket`].
pub enum SocketEvent {
    /// The socket can send.
    Opened,
    /// A binary message.
    Message(Vec<u8>),
    /// A text message, or a message that overflowed the inbox.
    Invalid(&'static str),
    /// The socket has closed, or could not connect.
    Closed {
        /// The WebSocket close code.
        code: u16,
        /// The reason, without control characters.
        reason: String,
    },
}

/// The events of all sockets, in order.
#[derive(Default)]
pub struct Inbox {
    queue: VecDeque<(u64, SocketEvent)>,
    waiting: usize,
    /// The task to wake at the next event.
    pub waker: Option<Waker>,
}

impl Inbox {
    /// Adds an event of the socket with this number.
    pub fn push(&mut self, socket: u64, event: SocketEvent) {
        let event = match event {
            SocketEvent::Message(bytes) if self.waiting + bytes.len() > WAITING => {
                SocketEvent::Invalid("the receive buffer overflowed")
            }
            SocketEvent::Message(bytes) => {
                self.waiting += bytes.len();
                SocketEvent::Message(bytes)
            }
            other => other,
        };
        self.queue.push_back((socket, event));
        self.wake();
    }

    /// Removes the oldest event, and returns it with its socket's number.
    pub fn pop(&mut self) -> Option<(u64, SocketEvent)> {
        let next = self.queue.pop_front();
        if let Some((_, SocketEvent::Message(bytes))) = &next {
            self.waiting -= bytes.len();
        }
        next
    }

    /// Wakes the waiting task, if there is one.
    pub fn wake(&mut self) {
        if let Some(waker) = self.waker.take() {
            waker.wake();
        }
    }
}

/// A socket that closes on drop.
pub struct Socket {
    inner: WebSocket,
    number: u64,
    _opened: Listener,
    _message: Listener,
    _closed: Listener,
    _failed: Listener,
}

/// One closure type for all events, because each type adds code to the WebAssembly module.
type Listener = Closure<dyn FnMut(Event)>;

/// Why the browser refused to create a socket.
pub struct Forbidden(pub String);

impl Socket {
    /// Opens a socket whose events are tagged with `number` in the inbox.
    pub fn dial(url: &str, number: u64, inbox: &Rc<RefCell<Inbox>>) -> Result<Self, Forbidden> {
        let inner = WebSocket::new(url)
            .map_err(|error| Forbidden(format!("the browser refused to connect: {}", describe(&error))))?;
        Ok(Self::new(inner, number, inbox))
    }

    /// Takes over a socket that has received nothing yet. This is not a stable API.
    #[doc(hidden)]
    pub fn new(inner: WebSocket, number: u64, inbox: &Rc<RefCell<Inbox>>) -> Self {
        inner.set_binary_type(BinaryType::Arraybuffer);
        let (opens, messages, closes) = (Rc::clone(inbox), Rc::clone(inbox), Rc::clone(inbox));
        let (failures, opening, failing) = (Rc::clone(inbox), inner.clone(), inner.clone());
        let opened = Listener::new(move |_| {
            // From now on a close event follows each error, and has more detail.
            opening.set_onerror(None);
            opens.borrow_mut().push(number, SocketEvent::Opened);
        });
        // Unlike browsers, Node 20 sends no close event if it cannot connect.
        let failed = Listener::new(move |_| {
            failing.set_onclose(None);
            failures.borrow_mut().push(number, SocketEvent::Closed { code: ABNORMAL, reason: String::new() });
        });
        let message = Listener::new(move |message: Event| {
            let message: &MessageEvent = message.unchecked_ref();
            // Under jsdom the buffer can belong to another realm, for which `instanceof` is false.
            let data = message.data();
            let event = if data.is_string() {
                SocketEvent::Invalid("received a text message instead of a binary frame")
            } else {
                SocketEvent::Message(Uint8Array::new(&data).to_vec())
            };
            messages.borrow_mut().push(number, event);
        });
        let closed = Listener::new(move |event: Event| {
            let event: &CloseEvent = event.unchecked_ref();
            let event = SocketEvent::Closed { code: event.code(), reason: printable(&event.reason()) };
            closes.borrow_mut().push(number, event);
        });
        inner.set_onopen(Some(opened.as_ref().unchecked_ref()));
        inner.set_onmessage(Some(message.as_ref().unchecked_ref()));
        inner.set_onclose(Some(closed.as_ref().unchecked_ref()));
        inner.set_onerror(Some(failed.as_ref().unchecked_ref()));
        Self { inner, number, _opened: opened, _message: message, _closed: closed, _failed: failed }
    }

    /// The JavaScript object. This is not a stable API.
    #[doc(hidden)]
    pub fn as_js(&self) -> &JsValue {
        &self.inner
    }

    /// The tag of this socket's events in the inbox.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Returns whether the browser accepted the message.
    pub fn send(&self, message: &[u8]) -> bool {
        // Some releases of workerd read the buffer after `send` returns, so it must not be a view of our memory.
        self.inner.send_with_js_u8_array(&Uint8Array::from(message)).is_ok()
    }

    /// Bytes that the browser has not sent yet.
    pub fn unsent(&self) -> usize {
        self.inner.buffered_amount() as usize
    }

    /// Closes the socket once buffered messages are sent.
    pub fn close(&self, goodbye: &Goodbye) {
        // Scripts may only send code 1000 and codes 3000 to 4999.
        let number = match goodbye.code {
            CloseCode::Leaving => 1000,
            CloseCode::TooBig => CloseCode::Faulty.number(),
            other => other.number(),
        };
        let _ = self.inner.close_with_code_and_reason(number, &goodbye.reason);
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        self.inner.set_onopen(None);
        self.inner.set_onmessage(None);
        self.inner.set_onclose(None);
        self.inner.set_onerror(None);
        // No effect if the socket is already closing.
        let _ = self.inner.close();
    }
}

/// Returns the message of a JavaScript exception.
pub fn describe(error: &JsValue) -> String {
    let message =
        Reflect::get(error, &"message".into()).ok().and_then(|text| text.dyn_into::<JsString>().ok());
    message.map_or_else(|| "no reason given".into(), String::from)
}
