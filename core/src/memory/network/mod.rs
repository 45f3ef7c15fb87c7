//! An in-memory network between the nodes of one process, with faults for tests.

mod state;

use std::fmt;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::select;

use crate::timer::Timer;
use crate::transport::{CloseReason, Event, LinkId, Transport};
use state::{EndId, State};

/// An in-memory network on which nodes dial each other by name. Clones are the same network.
///
/// Links behave like TCP connections: frames arrive in order, and a [cut](Self::cut) stalls them without closing the
/// link. To test an application on Tokio, use `paxoskv::testing::TestCluster`, which is built on this network.
///
/// ```
/// use std::task::{Context, Poll, Waker};
/// use paxoskv_core::memory::Network;
/// use paxoskv_core::transport::{Event, Transport};
///
/// // Normally each endpoint is passed to a node's builder.
/// let network = Network::new();
/// let (mut one, mut two) = (network.endpoint("one"), network.endpoint("two"));
/// let mut next_event = || one.poll_event(&mut Context::from_waker(Waker::noop()));
///
/// network.cut("two", "one");
/// two.dial(&["one".to_owned()]);
/// assert!(next_event().is_pending());
/// network.heal();
/// assert!(matches!(next_event(), Poll::Ready(Event::Up { .. })));
/// ```
#[derive(Clone, Default)]
pub struct Network(Arc<Mutex<State>>);

impl fmt::Debug for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Network").finish_non_exhaustive()
    }
}

impl Network {
    /// Creates a network on which frames arrive immediately. An address is dialled again when its endpoint appears,
    /// and when the network [heals](Self::heal).
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates a network that can [delay](Self::delay) frames, and the future that delivers them. Spawn that future,
    /// which never resolves.
    ///
    /// An address without a link is dialled every 3 s, which is the longest backoff of the real transports.
    pub fn with_timer<C: Timer>(timer: C) -> (Self, impl Future<Output = ()>) {
        let network = Self(Arc::new(Mutex::new(State::with_clock(Box::new(timer.clock())))));
        (network.clone(), async move {
            loop {
                let next = network.state().run_due();
                let changed = poll_fn(|cx| network.state().poll_earlier_than(next, cx));
                select(pin!(timer.sleep_until(next)), changed).await;
            }
        })
    }

    /// Creates an endpoint whose address is `name`.
    ///
    /// A name can be reused. If an endpoint of that name still exists, it is replaced and its links are closed.
    pub fn endpoint(&self, name: &str) -> MemoryTransport {
        let id = self.state().add(name);
        MemoryTransport { network: self.clone(), name: name.to_owned(), id }
    }

    /// Stalls everything that `from` sends to `to`, until [`heal`](Self::heal). Neither can connect to the other.
    pub fn cut(&self, from: &str, to: &str) {
        self.state().cut(from, to);
    }

    /// Ends all cuts. Stalled frames arrive if their link is still up, and closed links are dialled again.
    pub fn heal(&self) {
        self.state().heal();
    }

    /// Removes an endpoint without closing its links, so that its peers notice only silence.
    pub fn power_off(&self, name: &str) {
        self.state().power_off(name);
    }

    /// Sets the one-way delay of all links. Connecting takes twice as long.
    ///
    /// # Panics
    /// If the network has no [timer](Self::with_timer).
    #[track_caller]
    pub fn delay(&self, delay: Duration) {
        self.timed_state().delay = delay;
    }

    /// Passes the sender, the receiver and each event that enters a link to `hook`, instead of any earlier hook.
    ///
    /// The hook can change the event, and returns an additional delay. It must not use the network.
    ///
    /// # Panics
    /// If the network has no [timer](Self::with_timer).
    #[track_caller]
    pub fn intercept(&self, hook: impl FnMut(&str, &str, &mut Event) -> Duration + Send + 'static) {
        self.timed_state().hook = Some(Box::new(hook));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    #[track_caller]
    fn timed_state(&self) -> MutexGuard<'_, State> {
        let state = self.state();
        assert!(state.has_clock(), "delays need a network from `Network::with_timer`");
        state
    }
}

/// One node's endpoint on a [`Network`]. Dropping it closes its links.
#[derive(Debug)]
pub struct MemoryTransport {
    network: Network,
    name: String,
    id: EndId,
}

impl Drop for MemoryTransport {
    fn drop(&mut self) {
        self.network.state().remove(self.id, "the endpoint was dropped");
    }
}

impl Transport for MemoryTransport {
    fn addresses(&self) -> Vec<String> {
        vec![self.name.clone()]
    }

    fn dial(&mut self, addresses: &[String]) {
        let mut state = self.network.state();
        addresses.iter().for_each(|address| state.dial(self.id, address));
    }

    fn redial(&mut self) {
        self.network.state().redial(self.id);
    }

    fn send(&mut self, link: LinkId, bytes: Vec<u8>) {
        self.network.state().send(self.id, link, Event::Frame { link, bytes });
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        let reason = match &closing {
            CloseReason::Leaving => "the node is leaving",
            CloseReason::Itself | CloseReason::Duplicate { .. } => "the link is redundant",
            CloseReason::Refused(reason) | CloseReason::Faulty(reason) => reason,
        };
        self.network.state().close(self.id, link, reason);
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        self.network.state().poll_event(self.id, cx)
    }

    fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}
