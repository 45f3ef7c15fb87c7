//! An authenticated connection to one peer, which carries one link at a time.
//!
//! The core closes a link after a short silence. The connection outlives it, because a new data channel would need the
//! signalling, which may be down.

use std::task::Context;
use std::time::Duration;

use paxoskv_core::transport::{CloseReason, Event, LinkId};
use paxoskv_links::dialing::jittered;
use paxoskv_links::{CloseCode, Goodbye, LinkEnd, Redial};

use super::direct::Direct;
use super::shared::Shared;
use crate::protocol::stream::{Route, SILENCE, Stream, TooLong};
use crate::protocol::wire::{Body, Record};
use crate::signalling::PeerId;

/// The silence after which a connection is dropped, unless its data channel is open.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The same with an open data channel, whose other end may be a frozen page.
const FROZEN_TIMEOUT: Duration = Duration::from_secs(3600);
/// The time that a peer has to answer just after it has left the signalling. The stream's probes cause the polls.
const SUSPECT_TIMEOUT: Duration = Duration::from_millis(400);
/// The bytes allowed for records other than frames, whatever the limits on frames are.
const CONTROL: usize = 64 << 10;

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// The dialer sends `Open` at this time.
    Pausing(Duration),
    /// Waiting for the peer's `Open`.
    Waiting,
    Up {
        link: LinkId,
        since: Duration,
    },
    /// The connection only delivers and acknowledges a goodbye, until this time.
    Ending(Duration),
}

pub(super) struct Connection {
    peer: PeerId,
    label: String,
    state: State,
    /// Consecutive short-lived links.
    failures: u32,
    /// Until when [`SUSPECT_TIMEOUT`] applies.
    suspect_until: Duration,
    /// The silence that a suspect is allowed in any case.
    allowed_silence: Duration,
    stream: Stream,
    direct: Direct,
}

impl Connection {
    pub(super) fn new(peer: PeerId, stream: Stream, shared: &Shared) -> Self {
        let state = if shared.dials(peer) { State::Pausing(shared.now) } else { State::Waiting };
        Self {
            peer,
            label: String::new(),
            state,
            failures: 0,
            suspect_until: Duration::ZERO,
            allowed_silence: Duration::ZERO,
            stream,
            direct: Direct::default(),
        }
    }

    pub(super) fn link(&self) -> Option<LinkId> {
        if let State::Up { link, .. } = self.state { Some(link) } else { None }
    }

    /// The fields of a [`Peer`](crate::Peer), if the link is up.
    pub(super) fn summary(&self) -> Option<(PeerId, &str, bool)> {
        self.link().map(|_| (self.peer, self.label.as_str(), self.stream.is_direct()))
    }

    pub(super) fn is_silent(&self, now: Duration) -> bool {
        self.stream.heard_at() + SILENCE <= now
    }

    /// Whether it is kept only in case the peer returns.
    pub(super) fn is_dormant(&self, now: Duration) -> bool {
        self.link().is_none() && self.is_silent(now)
    }

    pub(super) fn is_flushed(&self, now: Duration) -> bool {
        self.stream.queued() == 0 || self.is_dormant(now)
    }

    pub(super) fn expires_at(&self) -> Duration {
        match self.state {
            State::Ending(at) => at,
            _ => self.stream.heard_at() + if self.stream.has_channel() { FROZEN_TIMEOUT } else { TIMEOUT },
        }
    }

    /// When to call [`poll`](Self::poll) again, at the latest.
    pub(super) fn due(&self) -> Duration {
        self.stream.due().min(if let State::Pausing(at) = self.state { at } else { self.expires_at() })
    }

    /// The peer has left the signalling. That is often the only sign of a closed tab, whose goodbye can get lost.
    ///
    /// An observer gets longer: closing its link before `peer_timeout` would restart its sessions' grace period.
    pub(super) fn suspect(&mut self, is_seat: bool, shared: &Shared) {
        let allowed = if is_seat { Some(Duration::ZERO) } else { shared.config.departed_timeout };
        if let Some(allowed) = allowed {
            self.allowed_silence = allowed;
            self.suspect_until = (shared.now + SILENCE).saturating_add(allowed);
        }
    }

    pub(super) fn redial(&mut self) {
        if let State::Pausing(at) = &mut self.state {
            *at = Duration::ZERO;
        }
        self.direct.retry();
    }

    pub(super) fn send(&mut self, frame: &[u8], shared: &mut Shared) {
        let queued = self.stream.queued();
        if queued == 0 || queued + frame.len() <= shared.config.link.queue_bytes {
            self.stream.write(&Record::Frame(frame).encode(), shared.now);
            self.transmit(shared);
        }
    }

    pub(super) fn close(&mut self, reason: CloseReason, shared: &mut Shared) {
        self.stream.write(&Record::Close(Goodbye::closing(&reason, None)).encode(), shared.now);
        self.transmit(shared);
        self.link_down(&LinkEnd::ClosedHere(reason), shared);
    }

    /// Ends the link, if it is up.
    pub(super) fn link_down(&mut self, end: &LinkEnd, shared: &mut Shared) {
        let State::Up { link, since } = self.state else { return };
        shared.events.push_back(Event::Down { link, reason: end.reason(), gone: false });
        // The core's last frames explain a refusal or say goodbye. Other frames would only delay the next link.
        if !matches!(end, LinkEnd::ClosedHere(CloseReason::Leaving | CloseReason::Refused(_))) {
            self.stream.discard_frames();
        }
        let settings = &shared.config.link;
        self.failures =
            if shared.now < since + settings.backoff_cap { self.failures.saturating_add(1) } else { 0 };
        self.state = match end.redial() {
            _ if !shared.dials(self.peer) => State::Waiting,
            Redial::Backoff => State::Pausing(shared.now + settings.backoff(self.failures)),
            _ => State::Pausing(shared.now + jittered(settings.refused_pause)),
        };
    }

    fn transmit(&mut self, shared: &mut Shared) {
        while let Some((route, packet)) = self.stream.next_packet(shared.now) {
            match route {
                Route::Direct => self.direct.send(&packet),
                Route::Relayed => shared.signal(Some(self.peer), Body::Packet(&packet)),
            }
        }
    }

    fn send_open(&mut self, shared: &Shared) {
        self.stream.write(&Record::Open { label: &shared.config.label }.encode(), shared.now);
    }

    /// Handles the data channel's events and expired timers, and sends what is due.
    pub(super) fn poll(&mut self, shared: &mut Shared, cx: &mut Context<'_>) {
        if shared.dials(self.peer) && self.link().is_some() {
            self.direct.maintain(&mut self.stream, shared);
        }
        while let Some(packet) = self.direct.receive(&mut self.stream, shared, cx) {
            self.receive(Route::Direct, &packet, shared);
        }
        let is_suspect = shared.now < self.suspect_until && self.link().is_some();
        let has_waited = shared.now.saturating_sub(self.stream.heard_at()) >= self.allowed_silence;
        if is_suspect && has_waited && self.stream.is_overdue(SUSPECT_TIMEOUT, shared.now) {
            self.close(CloseReason::Faulty("the peer does not answer".into()), shared);
        }
        if matches!(self.state, State::Pausing(at) if at <= shared.now) {
            self.state = State::Waiting;
            if !shared.leaving {
                self.send_open(shared);
            }
        }
        self.transmit(shared);
    }

    /// Handles a packet, and returns whether it belongs to this connection.
    pub(super) fn receive(&mut self, route: Route, packet: &[u8], shared: &mut Shared) -> bool {
        if self.stream.receive(route, packet, shared.now).is_none() {
            return false;
        }
        if route == Route::Relayed {
            self.suspect_until = Duration::ZERO;
        }
        if let Err(why) = self.read(shared)
            && !matches!(self.state, State::Ending(_))
        {
            self.close(CloseReason::Faulty(why.to_owned()), shared);
            self.state = State::Ending(shared.now + shared.config.link.flush_timeout);
        }
        true
    }

    fn read(&mut self, shared: &mut Shared) -> Result<(), &'static str> {
        const TOO_LONG: &str = "a frame exceeds the size limit";
        let limit = shared.config.link.max_frame.saturating_add(1).max(CONTROL);
        while let Some(record) = self.stream.read(limit).map_err(|TooLong| TOO_LONG)? {
            if !matches!(self.state, State::Ending(_)) {
                match Record::decode(&record).ok_or("received a malformed record")? {
                    Record::Frame(frame) if frame.len() > shared.config.link.max_frame => {
                        return Err(TOO_LONG);
                    }
                    record => self.handle(record, shared),
                }
            }
        }
        // Replies to `Open` and to offers are queued even if frames have filled the queue.
        let capacity = shared.config.link.queue_bytes.saturating_add(limit).saturating_add(CONTROL);
        if self.stream.queued() > capacity { Err("the send queue overflowed") } else { Ok(()) }
    }

    fn handle(&mut self, record: Record<'_>, shared: &mut Shared) {
        let dialed = shared.dials(self.peer);
        match record {
            Record::Open { label } if self.state == State::Waiting && !shared.leaving => {
                if !dialed {
                    self.send_open(shared);
                }
                shared.last_link += 1;
                let link = LinkId(shared.last_link);
                (self.state, self.label) = (State::Up { link, since: shared.now }, label.to_owned());
                shared.events.push_back(Event::Up { link, dialed, attested: false });
            }
            Record::Open { .. } => {}
            Record::Frame(frame) => {
                if let Some(link) = self.link() {
                    shared.events.push_back(Event::Frame { link, bytes: frame.to_vec() });
                }
            }
            Record::Close(Goodbye { code, reason }) => {
                self.link_down(&LinkEnd::ClosedThere(Some(code), reason), shared);
                if code == CloseCode::Leaving {
                    self.state = State::Ending(shared.now + shared.config.link.flush_timeout);
                }
            }
            Record::Description(number, sdp) if !dialed => {
                self.direct.accept_offer(number, sdp, &mut self.stream, shared)
            }
            Record::Description(number, sdp) => {
                if let Some(channel) = self.direct.channel(number) {
                    channel.accept_answer(sdp);
                }
            }
            Record::Candidate(number, candidate) => self.direct.add_candidate(number, candidate),
        }
    }
}
