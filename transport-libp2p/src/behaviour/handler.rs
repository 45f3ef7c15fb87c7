//! Opens and accepts the streams of one connection. All messages of a link share one long-lived stream.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::{Ready, ready};
use libp2p::Stream;
use libp2p::core::upgrade::{InboundUpgrade, OutboundUpgrade, UpgradeInfo};
use libp2p::swarm::handler::{
    ConnectionEvent, ConnectionHandler, DialUpgradeError, FullyNegotiatedInbound, FullyNegotiatedOutbound,
};
use libp2p::swarm::{ConnectionHandlerEvent, StreamUpgradeError, SubstreamProtocol};

/// Replaces libp2p's limit for negotiating a stream, so that late replies count. A handshake has a shorter limit, which
/// follows the connection's round trip.
pub(crate) const NEGOTIATION_CEILING: Duration = Duration::from_secs(80);

/// What a stream carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Framing {
    /// A whole link.
    Plain,
    /// A part of a link that moves from circuit to circuit.
    Spliced,
}

/// Its protocol ID.
impl AsRef<str> for Framing {
    fn as_ref(&self) -> &str {
        match self {
            Self::Plain => "/paxoskv/1",
            Self::Spliced => "/paxoskv/spliced/1",
        }
    }
}

/// The framings to negotiate, in order of preference.
#[derive(Clone, Copy, Debug)]
pub struct Framings(&'static [Framing]);

impl Framings {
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
    /// The first stream of a link. Nodes of protocol version 9 cannot splice.
    pub(super) fn link(is_limited: bool, timeout: Duration) -> Self {
        Self { framings: if is_limited { Framings::ALL } else { Framings(&[Framing::Plain]) }, timeout }
    }

    pub(super) fn continuation(timeout: Duration) -> Self {
        Self { framings: Framings(&[Framing::Spliced]), timeout }
    }
}

/// An event from a handler to the behaviour.
#[derive(Debug)]
pub enum FromHandler {
    Opened { stream: Stream, framing: Framing, dialed: bool },
    Unsupported,
    Failed(String),
}

/// One connection's handler. It does not keep the connection alive, but an open stream does.
#[derive(Debug)]
pub struct Handler {
    /// Set once the node has stopped, after which the swarm no longer speaks the protocol.
    is_stopped: Arc<AtomicBool>,
    open: Option<Open>,
    events: VecDeque<FromHandler>,
}

impl Handler {
    pub(super) fn new(is_stopped: Arc<AtomicBool>, open: Option<Open>) -> Self {
        Self { is_stopped, open, events: VecDeque::new() }
    }
}

impl ConnectionHandler for Handler {
    type FromBehaviour = Open;
    type ToBehaviour = FromHandler;
    type InboundProtocol = Framings;
    type OutboundProtocol = Framings;
    type InboundOpenInfo = ();
    type OutboundOpenInfo = ();

    fn listen_protocol(&self) -> SubstreamProtocol<Framings> {
        let framings = if self.is_stopped.load(Relaxed) { Framings(&[]) } else { Framings::ALL };
        SubstreamProtocol::new(framings, ()).with_timeout(NEGOTIATION_CEILING)
    }

    fn on_behaviour_event(&mut self, open: Open) {
        self.open = Some(open);
    }

    fn poll(&mut self, _: &mut Context<'_>) -> Poll<ConnectionHandlerEvent<Framings, (), FromHandler>> {
        if let Some(event) = self.events.pop_front() {
            return Poll::Ready(ConnectionHandlerEvent::NotifyBehaviour(event));
        }
        self.open.take().map_or(Poll::Pending, |Open { framings, timeout }| {
            let protocol = SubstreamProtocol::new(framings, ()).with_timeout(timeout);
            Poll::Ready(ConnectionHandlerEvent::OutboundSubstreamRequest { protocol })
        })
    }

    fn on_connection_event(&mut self, event: ConnectionEvent<'_, Framings, Framings>) {
        self.events.push_back(match event {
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
        });
    }
}
