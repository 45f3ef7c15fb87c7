//! The handle through which the core polls a transport.

use std::sync::Arc;
use std::task::{Context, Poll};

use paxoskv_core::transport::{CloseReason, Event, LinkId};

use crate::hub::Hub;
use crate::inbox::Events;
use crate::outstanding::{Flush, Outstanding};
use crate::runtime::Runtime;

/// The parts of [`Transport`](paxoskv_core::Transport) that all task-based transports share.
#[derive(Debug)]
pub struct Port<T> {
    hub: Arc<Hub<T>>,
    events: Events,
    runtime: Runtime,
    flush: Flush,
}

impl<T> Port<T> {
    /// Creates a port from a hub and the receiver for its events.
    #[must_use]
    pub fn new(hub: Arc<Hub<T>>, events: Events, runtime: Runtime) -> Self {
        Self { hub, events, runtime, flush: Flush::default() }
    }

    /// Returns the runtime that the transport's tasks run on.
    #[must_use]
    pub fn runtime(&self) -> &Runtime {
        &self.runtime
    }

    /// Returns a shared handle to the counters of unsent and dropped frames.
    #[must_use]
    pub fn outstanding(&self) -> Arc<Outstanding> {
        Arc::clone(self.hub.outstanding())
    }

    /// See [`Transport::send`](paxoskv_core::Transport::send).
    pub fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        self.hub.send(link, frame);
    }

    /// See [`Transport::close`](paxoskv_core::Transport::close).
    pub fn close(&mut self, link: LinkId, closing: CloseReason) {
        self.hub.close(link, closing);
    }

    /// See [`Transport::poll_event`](paxoskv_core::Transport::poll_event).
    pub fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        self.events.poll(cx)
    }

    /// See [`Transport::poll_flush`](paxoskv_core::Transport::poll_flush).
    pub fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let allowed = self.hub.settings.flush_timeout;
        self.flush.poll(self.hub.outstanding(), &self.runtime, allowed, cx)
    }
}
