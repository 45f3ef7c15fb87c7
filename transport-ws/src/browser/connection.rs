//! The state of a connection, and when to redial it.

use std::time::Duration;

use paxoskv_core::transport::LinkId;
use paxoskv_links::dialing::{RecentFailures, backoff, jittered};
use paxoskv_links::socket::Socket;
use paxoskv_links::{Handshake, LinkSettings, Nonce};

use crate::address::Address;
use crate::handshake::{Keys, Proving};
use crate::relay::is_relayed;

/// The maximum redial delay for relayed connections. The browser logs every failure to the console, and the node behind
/// the relay may be gone for good.
const RELAYED_CAP: Duration = Duration::from_secs(10);

/// Where a connection leads.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Target {
    /// To the node at that address.
    At(Address),
    /// To a relay, to wait for incoming connections.
    WaitsAt(Address),
    /// To a node that has dialled this one, identified by socket number.
    Came(u64),
}

impl Target {
    pub(super) fn is_relayed(&self) -> bool {
        match self {
            Self::At(address) => is_relayed(address),
            Self::WaitsAt(_) | Self::Came(_) => true,
        }
    }
}

pub(super) struct Connection {
    pub(super) since: Duration,
    /// Consecutive failed attempts.
    pub(super) failures: u32,
    pub(super) recent: RecentFailures,
    pub(super) state: State,
}

pub(super) enum State {
    /// Waiting until this time to dial.
    Pausing(Duration),
    /// Waiting at a relay for a peer.
    Waiting {
        socket: Socket,
        /// The deadline for opening the socket; `None` once it is open.
        until: Option<Duration>,
    },
    Handshake {
        socket: Socket,
        /// `None` only while a message is being handled.
        handshake: Option<Handshake<Proving>>,
        started: Duration,
        /// The deadline of the current step.
        until: Duration,
    },
    Up(Up),
    /// Redial when this link goes down.
    After(LinkId),
    /// The target is this node, or is no longer needed.
    Never,
}

pub(super) struct Up {
    pub(super) socket: Socket,
    pub(super) link: LinkId,
    /// The connection ID, which is the same on both sides.
    pub(super) connection: Nonce,
    pub(super) keys: Keys,
    pub(super) since: Duration,
}

/// When to dial again.
pub(super) enum Next {
    AtOnce,
    /// After a delay that grows with each failure.
    Backoff,
    /// After the longer delay that follows a refusal.
    Refused,
    /// When this link is down.
    After(LinkId),
    Never,
}

impl Connection {
    pub(super) fn new(now: Duration) -> Self {
        Self { since: now, failures: 0, recent: RecentFailures::default(), state: State::Pausing(now) }
    }

    pub(super) fn redial(&mut self) {
        self.recent = RecentFailures::default();
        if let State::Pausing(until) = &mut self.state {
            *until = Duration::ZERO;
        }
    }

    /// The time of the next dial attempt or timeout.
    pub(super) fn due(&self) -> Option<Duration> {
        match &self.state {
            State::Pausing(until) | State::Handshake { until, .. } => Some(*until),
            State::Waiting { until, .. } => *until,
            State::Up(_) | State::After(_) | State::Never => None,
        }
    }

    pub(super) fn socket(&self) -> Option<&Socket> {
        match &self.state {
            State::Waiting { socket, .. }
            | State::Handshake { socket, .. }
            | State::Up(Up { socket, .. }) => Some(socket),
            State::Pausing(_) | State::After(_) | State::Never => None,
        }
    }

    pub(super) fn up(&self) -> Option<&Up> {
        if let State::Up(up) = &self.state { Some(up) } else { None }
    }

    pub(super) fn up_mut(&mut self) -> Option<&mut Up> {
        if let State::Up(up) = &mut self.state { Some(up) } else { None }
    }

    /// Schedules the next attempt and returns the previous state.
    pub(super) fn end(
        &mut self,
        target: &Target,
        now: Duration,
        next: &Next,
        settings: &LinkSettings,
    ) -> State {
        let state = match next {
            Next::AtOnce => State::Pausing(now),
            Next::Backoff => {
                let cap = if target.is_relayed() { RELAYED_CAP } else { settings.backoff_cap };
                let pause = backoff(settings.backoff_start, cap, self.recent.count(self.failures));
                self.failures = self.failures.saturating_add(1);
                State::Pausing(now + pause)
            }
            Next::Refused => {
                self.failures = self.failures.saturating_add(1);
                State::Pausing(now + jittered(settings.refused_pause))
            }
            Next::After(link) => {
                self.failures = 0;
                State::After(*link)
            }
            Next::Never => State::Never,
        };
        std::mem::replace(&mut self.state, state)
    }
}
