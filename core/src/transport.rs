//! The interface to the network: links that carry frames between nodes.
//!
//! A transport finds peers, maintains links to them and carries opaque frames. It may lose, duplicate, delay and
//! reorder frames without affecting safety. The layer above decides whether to accept the peer on a link, and otherwise
//! closes the link with a [`CloseReason`].

use std::task::{Context, Poll};

use crate::types::{Error, Incarnation, Seat, StoreId};

/// Identifies a link between two nodes. The transport assigns the IDs and must never reuse one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LinkId(pub u64);

/// An event reported by a [`Transport`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A link was established, and frames can be sent on it.
    Up {
        /// The new link.
        link: LinkId,
        /// Whether this side opened the link.
        dialed: bool,
        /// Whether the transport can tell that the peer is alive without receiving from it, as it can for browser tabs.
        /// Such a link may be silent for seven times as long as others.
        attested: bool,
    },
    /// A frame was received.
    Frame {
        /// The link on which it arrived.
        link: LinkId,
        /// The complete frame.
        bytes: Vec<u8>,
    },
    /// A link was closed permanently. Reported exactly once for each link that was up, even if this side closed it.
    Down {
        /// The closed link.
        link: LinkId,
        /// A human-readable reason.
        reason: String,
        /// Whether the peer is certain to have exited. If so, the sessions of its incarnation end without a grace
        /// period.
        gone: bool,
    },
    /// A node is certain to have exited, whether or not there was a link to it. Its sessions end once a quorum of seats
    /// knows this.
    Left {
        /// The incarnation that exited.
        incarnation: Incarnation,
    },
    /// An address is unreachable, or its node rejected the connection before a link was established, for example
    /// because of a wrong secret. The transport retries automatically.
    Unreachable {
        /// The address that was dialled, or empty for an incoming connection.
        address: String,
        /// A human-readable reason.
        reason: String,
        /// `true` if a node answered and refused this one, and `false` if none answered.
        refused: bool,
    },
}

/// Why this side closes a link. It tells the transport whether to dial the address again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CloseReason {
    /// This node is leaving the cluster.
    Leaving,
    /// The link leads to this node itself. The address need not be dialled again.
    Itself,
    /// There is another link to the same node. The address need not be dialled again while that link is up.
    Duplicate {
        /// The link that is kept.
        kept: LinkId,
    },
    /// One node refused the other. Dial again after a long delay.
    Refused(String),
    /// The peer timed out or sent a malformed frame. Dial again.
    Faulty(String),
}

impl CloseReason {
    /// The reason for closing a link whose peer has since restarted. Nobody will confirm the close, so a transport need
    /// not wait before it dials again.
    pub fn restarted() -> Self {
        Self::Faulty("the node has restarted".into())
    }
}

/// A node that holds a seat or may get one. See [`Overview::members`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Member {
    /// Its store, which outlasts its addresses.
    pub store: StoreId,
    /// The seat that it holds, as far as this node knows.
    pub seat: Option<Seat>,
    /// This transport's link to it.
    pub link: Option<LinkId>,
    /// The addresses that it last announced, in the formats of all its transports.
    pub addresses: Vec<String>,
}

/// What a node knows about its cluster. See [`Transport::review`].
pub trait Overview {
    /// Returns the other nodes that hold a seat or may get one. Any other announced address is obsolete.
    fn members(&self) -> Vec<Member>;

    /// Returns this transport's links to other observers, if this node is an observer with a quorum. It needs them only
    /// to learn the seats' addresses, and then this returns `None`.
    fn unneeded_links(&self) -> Option<Vec<LinkId>>;

    /// Stops announcing some of this node's addresses. It is not enough to omit them from [`Transport::addresses`].
    fn withdraw(&mut self, addresses: &[String]);
}

/// Carries frames between nodes.
///
/// No method may block. Frames that cannot be sent immediately wait in a bounded queue, and are dropped if it is full.
///
/// ```
/// use std::collections::VecDeque;
/// use std::task::{Context, Poll, Waker};
/// use paxoskv_core::transport::{CloseReason, Event, LinkId, Transport};
///
/// /// A transport that discards all frames and reports the events in its queue.
/// #[derive(Default)]
/// struct Scripted {
///     events: VecDeque<Event>,
///     waker: Option<Waker>,
/// }
///
/// impl Transport for Scripted {
///     fn addresses(&self) -> Vec<String> {
///         Vec::new()
///     }
///     fn dial(&mut self, _: &[String]) {}
///     fn send(&mut self, _: LinkId, _: Vec<u8>) {}
///     fn close(&mut self, link: LinkId, _: CloseReason) {
///         // Every link must report `Down` once, even if this side closed it.
///         let reason = "closed by this side".to_owned();
///         self.events.push_back(Event::Down { link, reason, gone: false });
///         self.waker.take().map(Waker::wake);
///     }
///     fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
///         match self.events.pop_front() {
///             Some(event) => Poll::Ready(event),
///             None => {
///                 self.waker = Some(cx.waker().clone());
///                 Poll::Pending
///             }
///         }
///     }
///     fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
///         Poll::Ready(())
///     }
/// }
/// ```
///
/// The example `own_transport` of `paxoskv-core` is an implementation that connects two nodes.
pub trait Transport {
    /// Returns the addresses at which other nodes can reach this one, in this transport's format. A seat asks for them with
    /// each new link and every second, and announces those that are new.
    fn addresses(&self) -> Vec<String>;

    /// Starts to maintain links to the nodes at these addresses. Known addresses, and those in another transport's
    /// format, are ignored.
    fn dial(&mut self, addresses: &[String]);

    /// Dials now the addresses that are waiting for their next attempt, and restarts their backoff.
    ///
    /// It is called when a seat has started, and covers all addresses because the seat may be known by a host name or
    /// through a proxy. Without it, a rolling restart can take this node's last link while it is still backing off from
    /// the others. A transport that wraps another should forward this call.
    fn redial(&mut self) {}

    /// Sends a frame, or drops it if the link is down.
    fn send(&mut self, link: LinkId, frame: Vec<u8>);

    /// Closes a link once its queued frames have been sent, or after a short timeout.
    fn close(&mut self, link: LinkId, closing: CloseReason);

    /// Returns whether a link passes through a third node. It is called after each [`Event::Up`].
    ///
    /// Of two links to the same peer, a node keeps the direct one, which does not fail with that third node. If the
    /// link is already down and its path is forgotten, return `true`, so that it displaces no other. A transport that
    /// wraps another should forward this call.
    fn is_relayed(&self, _link: LinkId) -> bool {
        false
    }

    /// Returns whether a link's frames currently pass through a third node, for the status and the metrics.
    ///
    /// Implement it if a link can change its path. A transport that wraps such a transport should forward this call.
    fn is_relayed_now(&self, link: LinkId) -> bool {
        self.is_relayed(link)
    }

    /// Returns whether the transport accepts a cluster secret of fewer than 16 bytes. It is called once, at the start.
    ///
    /// Such a node joins an existing cluster, but stops with [`Error::InvalidArgument`] instead of bootstrapping a new
    /// one. A transport that wraps another should forward this call.
    fn has_weak_secret(&self) -> bool {
        false
    }

    /// Lets the transport follow the cluster, so that it can drop obsolete addresses and links.
    ///
    /// It is called once after the configured addresses have been [dialled](Self::dial), and then about every second
    /// while the node is active. A transport that wraps another should forward this call.
    fn review(&mut self, _node: &mut dyn Overview) {}

    /// Polls for the next event.
    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event>;

    /// Polls until all queued frames have been sent and all closing links are down, or a short timeout has passed.
    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()>;
}

/// Not part of the API: the refusal to create a cluster with a [weak secret](Transport::has_weak_secret).
#[doc(hidden)]
pub fn weak_secret() -> Error {
    Error::invalid(
        "a new cluster needs a secret of at least 16 bytes: create one with `head -c 32 /dev/urandom | base64`, and \
         give it to all nodes",
    )
}

/// A transport without links, which is enough for a single-node cluster. It is the builder's initial transport, to
/// which [`Builder::transport`](crate::Builder::transport) adds others.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoTransport;

impl Transport for NoTransport {
    fn addresses(&self) -> Vec<String> {
        Vec::new()
    }
    fn dial(&mut self, _: &[String]) {}
    fn send(&mut self, _: LinkId, _: Vec<u8>) {}
    fn close(&mut self, _: LinkId, _: CloseReason) {}
    fn poll_event(&mut self, _: &mut Context<'_>) -> Poll<Event> {
        Poll::Pending
    }
    fn poll_flush(&mut self, _: &mut Context<'_>) -> Poll<()> {
        Poll::Ready(())
    }
}

/// Combines two transports into one. Nest it to combine more.
#[derive(Debug)]
pub struct Joined<A, B> {
    even: A,
    odd: B,
    odd_first: bool,
}

impl<A, B> Joined<A, B> {
    /// Combines two transports. The links of `even` get even IDs, and those of `odd` get odd IDs.
    pub fn new(even: A, odd: B) -> Self {
        Self { even, odd, odd_first: false }
    }
}

fn rename(event: Event, name: impl Fn(LinkId) -> LinkId) -> Event {
    match event {
        Event::Up { link, dialed, attested } => Event::Up { link: name(link), dialed, attested },
        Event::Frame { link, bytes } => Event::Frame { link: name(link), bytes },
        Event::Down { link, reason, gone } => Event::Down { link: name(link), reason, gone },
        other @ (Event::Left { .. } | Event::Unreachable { .. }) => other,
    }
}

/// The overview for one of two joined transports, whose links have IDs of this `parity`.
struct Half<'a> {
    whole: &'a mut dyn Overview,
    parity: u64,
}

impl Half<'_> {
    fn inner(&self, link: LinkId) -> Option<LinkId> {
        (link.0 % 2 == self.parity).then_some(LinkId(link.0 / 2))
    }
}

impl Overview for Half<'_> {
    fn members(&self) -> Vec<Member> {
        let mut members = self.whole.members();
        members.iter_mut().for_each(|member| member.link = member.link.and_then(|link| self.inner(link)));
        members
    }

    fn unneeded_links(&self) -> Option<Vec<LinkId>> {
        Some(self.whole.unneeded_links()?.into_iter().filter_map(|link| self.inner(link)).collect())
    }

    fn withdraw(&mut self, addresses: &[String]) {
        self.whole.withdraw(addresses);
    }
}

impl<A: Transport, B: Transport> Transport for Joined<A, B> {
    fn addresses(&self) -> Vec<String> {
        let mut all = self.even.addresses();
        all.extend(self.odd.addresses());
        all
    }

    fn dial(&mut self, addresses: &[String]) {
        self.even.dial(addresses);
        self.odd.dial(addresses);
    }

    fn redial(&mut self) {
        self.even.redial();
        self.odd.redial();
    }

    fn send(&mut self, link: LinkId, frame: Vec<u8>) {
        let inner = LinkId(link.0 / 2);
        if link.0.is_multiple_of(2) { self.even.send(inner, frame) } else { self.odd.send(inner, frame) }
    }

    fn close(&mut self, link: LinkId, closing: CloseReason) {
        let inner = LinkId(link.0 / 2);
        let closing = match closing {
            CloseReason::Duplicate { kept } if kept.0 % 2 == link.0 % 2 => {
                CloseReason::Duplicate { kept: LinkId(kept.0 / 2) }
            }
            // The kept link belongs to the other transport, so this one will not learn when it closes. Let it redial
            // the address periodically instead.
            CloseReason::Duplicate { .. } => CloseReason::Refused("linked by another transport".into()),
            other => other,
        };
        if link.0.is_multiple_of(2) {
            self.even.close(inner, closing)
        } else {
            self.odd.close(inner, closing)
        }
    }

    fn is_relayed(&self, link: LinkId) -> bool {
        let inner = LinkId(link.0 / 2);
        if link.0.is_multiple_of(2) { self.even.is_relayed(inner) } else { self.odd.is_relayed(inner) }
    }

    fn is_relayed_now(&self, link: LinkId) -> bool {
        let inner = LinkId(link.0 / 2);
        if link.0.is_multiple_of(2) {
            self.even.is_relayed_now(inner)
        } else {
            self.odd.is_relayed_now(inner)
        }
    }

    fn has_weak_secret(&self) -> bool {
        self.even.has_weak_secret() || self.odd.has_weak_secret()
    }

    fn review(&mut self, node: &mut dyn Overview) {
        self.even.review(&mut Half { whole: node, parity: 0 });
        self.odd.review(&mut Half { whole: node, parity: 1 });
    }

    fn poll_event(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        // Alternate, so that neither transport starves the other.
        self.odd_first = !self.odd_first;
        for odd in [self.odd_first, !self.odd_first] {
            let event = if odd {
                self.odd.poll_event(cx).map(|event| rename(event, |link| LinkId(link.0 * 2 + 1)))
            } else {
                self.even.poll_event(cx).map(|event| rename(event, |link| LinkId(link.0 * 2)))
            };
            if event.is_ready() {
                return event;
            }
        }
        Poll::Pending
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let (even, odd) = (self.even.poll_flush(cx), self.odd.poll_flush(cx));
        if even.is_ready() && odd.is_ready() { Poll::Ready(()) } else { Poll::Pending }
    }
}
