//! An in-memory network between the nodes of one process.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Waker};

use crate::transport::{CloseReason, Event, LinkId, Transport};

/// An in-memory network on which nodes dial each other by name. Frames arrive immediately and are never lost.
///
/// ```
/// use paxoskv_core::memory::Network;
/// let network = Network::new();
/// let (one, two) = (network.endpoint("one"), network.endpoint("two"));
/// // Pass each endpoint to a node's builder. `.dial(["one".to_string()])` on the second connects them.
/// # drop((one, two));
/// ```
#[derive(Clone, Debug, Default)]
pub struct Network(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    next_link: u64,
    next_end: u64,
    ends: BTreeMap<u64, End>,
    /// Both ends of each link that is up.
    links: BTreeMap<u64, [u64; 2]>,
}

#[derive(Debug, Default)]
struct End {
    name: String,
    events: VecDeque<Event>,
    waker: Option<Waker>,
    dials: BTreeSet<String>,
}

impl Network {
    /// Creates a network without endpoints.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an endpoint whose address is `name`.
    ///
    /// A name can be reused. If an endpoint of that name still exists, it is replaced and its links are closed.
    pub fn endpoint(&self, name: &str) -> MemoryTransport {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(old) = state.find(name) {
            state.drop_end(old, "replaced by a new endpoint of the same name");
        }
        state.next_end += 1;
        let number = state.next_end;
        state.ends.insert(number, End { name: name.to_owned(), ..End::default() });
        let waiting = state.ends.iter().filter(|(_, end)| end.dials.contains(name));
        let waiting: BTreeMap<String, u64> =
            waiting.map(|(dialer, end)| (end.name.clone(), *dialer)).collect();
        for dialer in waiting.into_values() {
            state.link(dialer, name);
        }
        MemoryTransport { network: self.0.clone(), name: name.to_owned(), number }
    }
}

impl State {
    fn find(&self, name: &str) -> Option<u64> {
        self.ends.iter().find(|(_, end)| end.name == name).map(|(number, _)| *number)
    }

    fn deliver(&mut self, to: u64, event: Event) {
        if let Some(end) = self.ends.get_mut(&to) {
            end.events.push_back(event);
            if let Some(waker) = end.waker.take() {
                waker.wake();
            }
        }
    }

    fn link(&mut self, dialer: u64, listener: &str) {
        let Some(listener) = self.find(listener).filter(|listener| *listener != dialer) else { return };
        self.next_link += 1;
        let link = LinkId(self.next_link);
        self.links.insert(link.0, [dialer, listener]);
        self.deliver(dialer, Event::Up { link, dialed: true, attested: false });
        self.deliver(listener, Event::Up { link, dialed: false, attested: false });
    }

    fn unlink(&mut self, link: LinkId, reason: &str) {
        for end in self.links.remove(&link.0).into_iter().flatten() {
            self.deliver(end, Event::Down { link, reason: reason.to_owned(), gone: false });
        }
    }

    fn drop_end(&mut self, end: u64, reason: &str) {
        let gone: Vec<u64> =
            self.links.iter().filter(|(_, ends)| ends.contains(&end)).map(|(link, _)| *link).collect();
        for link in gone {
            self.unlink(LinkId(link), reason);
        }
        self.ends.remove(&end);
    }
}

/// One node's endpoint on a [`Network`]. Dropping it closes its links.
#[derive(Debug)]
pub struct MemoryTransport {
    network: Arc<Mutex<State>>,
    name: String,
    number: u64,
}

impl MemoryTransport {
    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.network.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for MemoryTransport {
    fn drop(&mut self) {
        self.state().drop_end(self.number, "the endpoint was dropped");
    }
}

impl Transport for MemoryTransport {
    fn addresses(&self) -> Vec<String> {
        vec![self.name.clone()]
    }

    fn dial(&mut self, addresses: &[String]) {
        let mut state = self.state();
        for address in addresses {
            let new = state.ends.get_mut(&self.number).is_some_and(|end| end.dials.insert(address.clone()));
            if new {
                state.link(self.number, address);
            }
        }
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        let mut state = self.state();
        let Some(ends) = state.links.get(&link.0) else { return };
        let other = ends.iter().find(|end| **end != self.number).copied();
        if let Some(other) = other {
            state.deliver(other, Event::Frame { link, bytes: frame });
        }
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        self.state().unlink(link, &format!("{closing:?}"));
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        let mut state = self.state();
        let Some(end) = state.ends.get_mut(&self.number) else { return Poll::Pending };
        match end.events.pop_front() {
            Some(event) => Poll::Ready(event),
            None => {
                if !end.waker.as_ref().is_some_and(|waker| waker.will_wake(cx.waker())) {
                    end.waker = Some(cx.waker().clone());
                }
                Poll::Pending
            }
        }
    }

    fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}
