//! Opens and accepts the streams of one connection. All messages of a link share one long-lived stream.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::FutureExt;
use futures::future::{FusedFuture, Ready, ready};
use libp2p::Stream;
use libp2p::core::upgrade::{InboundUpgrade, OutboundUpgrade, UpgradeInfo};
use libp2p::swarm::handler::{
    ConnectionEvent, ConnectionHandler, DialUpgradeError, FullyNegotiatedInbound, FullyNegotiatedOutbound,
    ProtocolsChange,
};
use libp2p::swarm::{ConnectionHandlerEvent, StreamUpgradeError, SubstreamProtocol};
use paxoskv_links::runtime::Sleep;

use super::connection::Facts;
use super::framing::Framing;
use super::succession::{Legacy, Owner};

/// Replaces libp2p's limit for negotiating a stream, so that late replies count. A handshake has a shorter limit, which
/// follows the connection's round trip.
pub(crate) const NEGOTIATION_CEILING: Duration = Duration::from_secs(80);

/// The framings to negotiate.
#[derive(Clone, Copy, Debug)]
pub struct Framings(&'static [Framing]);

impl Framings {
    /// Any connection accepts both, because the two sides may know different limits of a relay.
    const ALL: Self = Self(&[Framing::Spliced, Framing::Plain]);
}

impl UpgradeInfo for Framings {
    type Info = Framing;
    type InfoIter = std::iter::Copied<std::slice::Iter<'static, Framing>>;

    fn protocol_info(&self) -> Self::InfoIter {
        self.0.iter().copied()
    }
}

impl InboundUpgrade<Stream> for Framings {
    type Output = (Stream, Framing);
    type Error = Infallible;
    type Future = Ready<Result<Self::Output, Infallible>>;

    fn upgrade_inbound(self, stream: Stream, framing: Framing) -> Self::Future {
        ready(Ok((stream, framing)))
    }
}

impl OutboundUpgrade<Stream> for Framings {
    type Output = (Stream, Framing);
    type Error = Infallible;
    type Future = Ready<Result<Self::Output, Infallible>>;

    fn upgrade_outbound(self, stream: Stream, framing: Framing) -> Self::Future {
        ready(Ok((stream, framing)))
    }
}

/// A request to open a stream.
#[derive(Debug)]
pub struct Open {
    framings: Framings,
    timeout: Duration,
}

impl Open {
    pub(super) fn plain(timeout: Duration) -> Self {
        Self { framings: Framings(&[Framing::Plain]), timeout }
    }

    pub(super) fn spliced(timeout: Duration) -> Self {
        Self { framings: Framings(&[Framing::Spliced]), timeout }
    }
}

/// An event from the behaviour to a handler.
#[derive(Debug)]
pub enum ToHandler {
    Open(Open),
    /// Answers [`FromHandler::Orphaned`].
    Adopt(Owner),
}

/// An event from a handler to the behaviour.
#[derive(Debug)]
pub enum FromHandler {
    Opened {
        stream: Stream,
        framing: Framing,
        dialed: bool,
    },
    Unsupported,
    Failed(String),
    /// Another behaviour, such as identify, has learned that the peer has the protocol.
    Supported,
    /// The handler's behaviour has been dropped, so the receiver is its successor.
    Orphaned(Facts, Arc<Legacy>),
}

/// One connection's handler. An open stream keeps the connection alive.
pub struct Handler {
    owner: Owner,
    facts: Facts,
    open: Option<Open>,
    /// Until then the connection is kept for the peer's first stream, because the swarm's idle timeout may be zero.
    grace: Option<Pin<Box<Sleep>>>,
    /// Whether the peer's protocols have been reported. Later reports name only the changes.
    knows_protocols: bool,
    events: VecDeque<FromHandler>,
}

impl Handler {
    pub(super) fn new(owner: Owner, facts: Facts, open: Option<Open>, grace: Option<Sleep>) -> Self {
        Self {
            owner,
            facts,
            open,
            grace: grace.map(Box::pin),
            knows_protocols: false,
            events: VecDeque::new(),
        }
    }

    fn protocols_added(&mut self, is_ours_among_them: bool) {
        let is_first = !std::mem::replace(&mut self.knows_protocols, true);
        if is_ours_among_them {
            self.events.push_back(FromHandler::Supported);
        } else if is_first {
            self.grace = None;
        }
    }
}

impl ConnectionHandler for Handler {
    type FromBehaviour = ToHandler;
    type ToBehaviour = FromHandler;
    type InboundProtocol = Framings;
    type OutboundProtocol = Framings;
    type InboundOpenInfo = ();
    type OutboundOpenInfo = ();

    fn listen_protocol(&self) -> SubstreamProtocol<Framings> {
        let framings = if self.owner.is_stopped.load(Relaxed) { Framings(&[]) } else { Framings::ALL };
        SubstreamProtocol::new(framings, ()).with_timeout(NEGOTIATION_CEILING)
    }

    fn connection_keep_alive(&self) -> bool {
        self.grace.is_some()
    }

    fn on_behaviour_event(&mut self, event: ToHandler) {
        match event {
            ToHandler::Open(open) => self.open = Some(open),
            ToHandler::Adopt(owner) => self.owner = owner,
        }
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<ConnectionHandlerEvent<Framings, (), FromHandler>> {
        self.grace.take_if(|grace| grace.poll_unpin(cx).is_ready());
        if !self.owner.dropped.is_terminated()
            && let Poll::Ready(Ok(legacy)) = self.owner.dropped.poll_unpin(cx)
        {
            self.events.push_back(FromHandler::Orphaned(self.facts.clone(), legacy));
        }
        if let Some(event) = self.events.pop_front() {
            return Poll::Ready(ConnectionHandlerEvent::NotifyBehaviour(event));
        }
        self.open.take().map_or(Poll::Pending, |Open { framings, timeout }| {
            let protocol = SubstreamProtocol::new(framings, ()).with_timeout(timeout);
            Poll::Ready(ConnectionHandlerEvent::OutboundSubstreamRequest { protocol })
        })
    }

    fn on_connection_event(&mut self, event: ConnectionEvent<'_, Framings, Framings>) {
        let event = match event {
            ConnectionEvent::RemoteProtocolsChange(ProtocolsChange::Added(mut added)) => {
                return self.protocols_added(added.any(|added| added.as_ref() == Framing::Plain.as_ref()));
            }
            ConnectionEvent::FullyNegotiatedInbound(FullyNegotiatedInbound {
                protocol: (stream, framing),
                ..
            }) => FromHandler::Opened { stream, framing, dialed: false },
            ConnectionEvent::FullyNegotiatedOutbound(FullyNegotiatedOutbound {
                protocol: (stream, framing),
                ..
            }) => FromHandler::Opened { stream, framing, dialed: true },
            ConnectionEvent::DialUpgradeError(DialUpgradeError { error, .. }) => match error {
                StreamUpgradeError::NegotiationFailed => FromHandler::Unsupported,
                StreamUpgradeError::Timeout => {
                    FromHandler::Failed("timed out opening the link stream".into())
                }
                StreamUpgradeError::Io(error) => FromHandler::Failed(format!("connection lost: {error}")),
                StreamUpgradeError::Apply(never) => match never {},
            },
            _ => return,
        };
        self.grace = None;
        self.events.push_back(event);
    }
}
