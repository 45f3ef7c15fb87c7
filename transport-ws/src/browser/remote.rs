//! Connections and addresses from a host that can listen, such as Node.

use std::cell::RefCell;
use std::rc::Rc;

use paxoskv_core::{Timer, Transport};
use paxoskv_links::socket::{Forbidden, Inbox, Socket};
use wasm_bindgen::prelude::*;

use super::WebSockets;

#[wasm_bindgen]
extern "C" {
    /// The host's sockets have one method more than a browser's.
    type HostSocket;

    #[wasm_bindgen(method, js_name = markAuthenticated)]
    fn mark_authenticated(this: &HostSocket);

    /// Opens the sockets of one instance, with its TLS settings.
    type Dialler;

    #[wasm_bindgen(method, catch)]
    fn dial(this: &Dialler, url: &str) -> Result<JsValue, JsValue>;
}

/// Lets the host lift its limits for strangers.
pub(super) fn mark_authenticated(socket: &Socket) {
    socket.as_js().unchecked_ref::<HostSocket>().mark_authenticated();
}

/// A handle to a transport that its node owns. This is not a stable API.
#[derive(Clone)]
pub struct Remote {
    inbox: Rc<RefCell<Inbox>>,
    shared: Rc<RefCell<Shared>>,
}

#[derive(Default)]
struct Shared {
    accepted: Vec<Socket>,
    /// The number of sockets accepted so far. Theirs are numbered downwards, and dialled ones upwards.
    count: u64,
    to_dial: Vec<String>,
    own: Vec<String>,
    dialler: Option<Dialler>,
}

impl Remote {
    pub(super) fn new(inbox: &Rc<RefCell<Inbox>>) -> Self {
        Self { inbox: Rc::clone(inbox), shared: Rc::default() }
    }

    /// Passes in an open socket that has received nothing yet. The host limits how many it passes.
    pub fn accept(&self, socket: JsValue) {
        let mut shared = self.shared.borrow_mut();
        shared.count += 1;
        let socket = Socket::new(socket.unchecked_into(), u64::MAX - shared.count, &self.inbox);
        shared.accepted.push(socket);
        self.inbox.borrow_mut().wake();
    }

    /// Makes the transport keep links to these addresses.
    pub fn dial(&self, addresses: &[String]) {
        self.shared.borrow_mut().to_dial.extend_from_slice(addresses);
        self.inbox.borrow_mut().wake();
    }

    /// Sets the addresses at which the host listens.
    pub fn advertise(&self, addresses: Vec<String>) {
        self.shared.borrow_mut().own = addresses;
    }

    pub(super) fn open(&self, url: &str, number: u64) -> Result<Socket, Forbidden> {
        let Some(dialler) = &self.shared.borrow().dialler else {
            return Socket::dial(url, number, &self.inbox);
        };
        let socket = dialler.dial(url).map_err(|why| Forbidden(why.as_string().unwrap_or_default()))?;
        Ok(Socket::new(socket.unchecked_into(), number, &self.inbox))
    }

    pub(super) fn addresses(&self) -> Vec<String> {
        self.shared.borrow().own.clone()
    }
}

impl<C: Timer + Clone + 'static> WebSockets<C> {
    /// Returns a handle for the host. This is not a stable API.
    #[doc(hidden)]
    pub fn remote(&self) -> Remote {
        self.remote.clone()
    }

    /// Opens sockets with `dialler.dial(url)`, which throws a string if it cannot. This is not a stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn with_dialler(self, dialler: JsValue) -> Self {
        self.remote.shared.borrow_mut().dialler = dialler.is_object().then(|| dialler.unchecked_into());
        self
    }

    pub(super) fn serve_remote(&mut self) {
        let (accepted, to_dial) = {
            let mut shared = self.remote.shared.borrow_mut();
            (std::mem::take(&mut shared.accepted), std::mem::take(&mut shared.to_dial))
        };
        if !self.leaving {
            let now = self.timer.now();
            accepted.into_iter().for_each(|socket| self.accept(socket, now));
        }
        self.dial(&to_dial);
    }
}
