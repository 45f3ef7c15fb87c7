//! Negotiates a stream's data channel, and replaces it when it fails. Only the dialer makes offers, so none collide.

use std::task::{Context, Poll};
use std::time::Duration;

use paxoskv_links::dialing::{backoff, timeout_factor};

use super::channel::{Channel, ChannelEvent};
use super::shared::{IceServers, Shared};
use crate::protocol::stream::{SILENCE, Stream};
use crate::protocol::wire::Record;

/// The time that a channel has to open on the first attempt.
const OPEN_TIMEOUT: Duration = Duration::from_secs(20);
/// How long only the signalling may work before the channel is replaced, which finds this device's new addresses.
const BYPASS_TIMEOUT: Duration = Duration::from_secs(5);
/// The first and the longest delay between attempts.
const BACKOFF_START: Duration = Duration::from_secs(1);
const BACKOFF_CAP: Duration = Duration::from_secs(30);

/// The most bytes of candidates that wait for a channel.
const EARLY_CANDIDATES: usize = 64 << 10;

/// A channel that waits for its ICE servers, and what the peer has sent for it.
struct Planned {
    servers: IceServers,
    offer: Option<String>,
    /// One on each line.
    candidates: String,
}

#[derive(Default)]
pub(super) struct Direct {
    channel: Option<Channel>,
    planned: Option<Planned>,
    /// The dialer's number for the channel. Records about other channels are out of date.
    number: u64,
    /// When the channel must be open or, if there is none, when to make an offer. The stream's keepalives cause a poll
    /// every second, so it needs no timer.
    due: Duration,
    /// Consecutive failed attempts.
    failures: u32,
}

impl Direct {
    pub(super) fn send(&self, packet: &[u8]) {
        self.channel.iter().for_each(|channel| channel.send(packet));
    }

    /// Ends the backoff, because the network may have changed.
    pub(super) fn retry(&mut self) {
        self.failures = 0;
        if self.channel.is_none() && self.planned.is_none() {
            self.due = Duration::ZERO;
        }
    }

    fn fail(&mut self, stream: &mut Stream, now: Duration) {
        (self.channel, self.planned) = (None, None);
        stream.channel_closed();
        self.due = now + backoff(BACKOFF_START, BACKOFF_CAP, self.failures);
        self.failures = self.failures.saturating_add(1);
    }

    /// Makes an offer, or gives up a channel, if that is due. Only the dialer calls it.
    pub(super) fn maintain(&mut self, stream: &mut Stream, shared: &Shared) {
        let is_due = !stream.has_channel() && self.due <= shared.now;
        let has_started = self.channel.is_some() || self.planned.is_some();
        if has_started && (is_due || stream.bypassed_for() >= BYPASS_TIMEOUT) {
            self.fail(stream, shared.now);
        } else if is_due && shared.now < stream.heard_at() + SILENCE {
            self.plan(None, shared);
            (self.number, self.due) =
                (self.number + 1, shared.now + OPEN_TIMEOUT * timeout_factor(self.failures));
        }
    }

    pub(super) fn accept_offer(&mut self, number: u64, sdp: &str, stream: &mut Stream, shared: &Shared) {
        stream.channel_closed();
        (self.number, self.channel) = (number, None);
        self.plan(Some(sdp.to_owned()), shared);
    }

    fn plan(&mut self, offer: Option<String>, shared: &Shared) {
        self.planned = Some(Planned { servers: shared.ice_servers(), offer, candidates: String::new() });
    }

    /// Creates the planned channel once its servers are known.
    fn create(&mut self, shared: &Shared, cx: &mut Context<'_>) {
        let Some(planned) = &mut self.planned else { return };
        let Poll::Ready(servers) = planned.servers.as_mut().poll(cx) else { return };
        self.channel = Channel::new(&shared.config, &servers, planned.offer.as_deref());
        if let Some(channel) = &self.channel {
            planned.candidates.split_terminator('\n').for_each(|candidate| channel.add_candidate(candidate));
        }
        self.planned = None;
    }

    pub(super) fn add_candidate(&mut self, number: u64, candidate: &str) {
        if let Some(channel) = self.channel(number) {
            channel.add_candidate(candidate);
        } else if let Some(Planned { candidates, .. }) = &mut self.planned
            && number == self.number
            && candidates.len() + candidate.len() < EARLY_CANDIDATES
        {
            candidates.extend([candidate, "\n"]);
        }
    }

    /// Returns the channel, if it has this number.
    pub(super) fn channel(&mut self, number: u64) -> Option<&mut Channel> {
        self.channel.as_mut().filter(|_| number == self.number)
    }

    /// Handles the channel's events up to the next packet.
    pub(super) fn receive(
        &mut self,
        stream: &mut Stream,
        shared: &Shared,
        cx: &mut Context<'_>,
    ) -> Option<Vec<u8>> {
        self.create(shared, cx);
        let now = shared.now;
        loop {
            match self.channel.as_mut()?.next_event(cx)? {
                ChannelEvent::Description(sdp) => {
                    stream.write(&Record::Description(self.number, &sdp).encode(), now)
                }
                ChannelEvent::Candidate(text) => {
                    stream.write(&Record::Candidate(self.number, &text).encode(), now)
                }
                ChannelEvent::Opened => stream.channel_opened(),
                ChannelEvent::Packet(packet) => {
                    self.failures = 0;
                    return Some(packet);
                }
                ChannelEvent::Failed => self.fail(stream, now),
            }
        }
    }
}
