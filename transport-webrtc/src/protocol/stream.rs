//! An encrypted, reliable stream of records over two unreliable paths.
//!
//! The sender keeps each byte until it is acknowledged. Each path sends from its own position without skipping an
//! unacknowledged byte, so the receiver needs no reordering buffer. If a path loses a packet, the receiver reports the
//! gap and that path goes back to the first unacknowledged byte.
//!
//! The data channel is negotiated with ID 0, and each of its messages is a packet. A packet is its Noise nonce,
//! followed by these fields, encrypted like a WebSocket frame. A packet's number is its nonce plus one, and 0 means
//! none.
//!
//! 1. The stream offset of its data.
//! 2. The number of stream bytes received.
//! 3. The highest packet number received on this path.
//! 4. The number of the last packet that arrived on this path after a gap.
//! 5. One byte: 1 to request a reply, otherwise 0.
//! 6. Up to 16,000 bytes of the stream.
//!
//! Numbers are big-endian, and have 8 bytes.
//!
//! A host that is short of CPU time looks like a stalled channel, and each further packet slows it down more. So probes
//! and the stall timeout follow the round-trip time, and a stall that the signalling did not bypass raises it at once.

use std::collections::VecDeque;
use std::time::Duration;

use paxoskv_links::noise::{Opener, Sealer};
use paxoskv_links::room::WINDOW;

use super::wire::{Record, take_u64};

/// The most stream bytes in a packet. With its header it stays below 16 KiB, as RFC 8831 §6.6 recommends.
const PAYLOAD: usize = 16_000;
/// The most stream bytes on their way through the signalling, where they also delay packets to other peers.
pub(super) const RELAYED_WINDOW: usize = WINDOW / 2;
/// How long an acknowledgement waits for data to travel with.
const ACK_DELAY: Duration = Duration::from_millis(20);
/// How long data may be unacknowledged, beyond two round trips, before it is relayed too. A heartbeat and its reply may
/// each wait this long, and must still arrive within the core's `suspend_after`.
const STALL: Duration = Duration::from_millis(80);
/// The limit of a round-trip sample, so that an outage does not delay the detection of the next one.
const SLOWEST: Duration = Duration::from_millis(500);
/// The least interval between packets while an answer is outstanding. They reveal a gap at the end of the stream.
const PROBE: Duration = Duration::from_millis(200);
/// The longest interval between packets on a path in use.
const KEEPALIVE: Duration = Duration::from_secs(1);
/// The time without packets after which a path or a peer counts as silent.
pub(crate) const SILENCE: Duration = Duration::from_millis(2500);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    Direct,
    Relayed,
}

/// The state of one route. A packet's number is its nonce plus one, so 0 means none.
#[derive(Default)]
struct Path {
    /// The stream offset to send next. Never below `Stream::acknowledged`.
    next: u64,
    sent_at: Duration,
    /// When the peer is owed a packet.
    reply_at: Option<Duration>,
    /// The highest packet number received, and when it arrived.
    highest: u64,
    heard_at: Duration,
    /// The number of the last packet that arrived after a gap.
    gap: u64,
    /// The last packet sent before going back. Reports of gaps up to it are out of date.
    rewound: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ChannelState {
    Closed,
    /// Both routes are used until the data channel has delivered a packet with a number above `after`.
    Unconfirmed {
        after: u64,
        has_worked: bool,
    },
    Working,
}

/// A record's declared length exceeds the limit.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TooLong;

pub(crate) struct Stream {
    sealer: Sealer,
    opener: Opener,
    paths: [Path; 2],
    channel: ChannelState,
    /// When the first relayed packet arrived while the channel was unconfirmed.
    bypassed_at: Option<Duration>,
    /// The bytes from offset `acknowledged` on.
    outgoing: VecDeque<u8>,
    acknowledged: u64,
    /// The records beyond the window, and their total length.
    backlog: VecDeque<Vec<u8>>,
    backlog_bytes: usize,
    /// The number and length of each relayed packet with data that may still be on its way, and their total length. An
    /// acknowledgement does not tell, since the data channel may have overtaken the packet.
    relayed: VecDeque<(u64, usize)>,
    relayed_bytes: usize,
    /// When the wait for the next acknowledgement started.
    progress_at: Duration,
    /// The smoothed round-trip time of the data channel.
    round_trip: Duration,
    /// The number and send time of the packet that is being timed.
    timed: Option<(u64, Duration)>,
    /// The unread bytes before offset `received`.
    incoming: Vec<u8>,
    received: u64,
}

impl Stream {
    pub(crate) fn new((sealer, opener): (Sealer, Opener), now: Duration) -> Self {
        Self {
            sealer,
            opener,
            paths: [Path::default(), Path { sent_at: now, heard_at: now, ..Path::default() }],
            channel: ChannelState::Closed,
            bypassed_at: None,
            outgoing: VecDeque::new(),
            acknowledged: 0,
            backlog: VecDeque::new(),
            backlog_bytes: 0,
            relayed: VecDeque::new(),
            relayed_bytes: 0,
            progress_at: now,
            round_trip: Duration::ZERO,
            timed: None,
            incoming: Vec::new(),
            received: 0,
        }
    }

    fn path(&self, route: Route) -> &Path {
        &self.paths[route as usize]
    }

    /// The bytes that the peer has not acknowledged.
    pub(crate) fn queued(&self) -> usize {
        self.outgoing.len() + self.backlog_bytes
    }

    /// When the peer last sent a packet that was not a replay.
    pub(crate) fn heard_at(&self) -> Duration {
        self.path(Route::Direct).heard_at.max(self.path(Route::Relayed).heard_at)
    }

    /// Whether the peer has owed an acknowledgement, and been silent, for `time` beyond two round trips.
    pub(crate) fn is_overdue(&self, time: Duration, now: Duration) -> bool {
        !self.outgoing.is_empty() && self.progress_at.max(self.heard_at()) + time + 2 * self.round_trip <= now
    }

    /// How long the peer has been answering through the signalling, but not through the open data channel.
    pub(crate) fn bypassed_for(&self) -> Duration {
        self.bypassed_at.map_or(Duration::ZERO, |at| self.path(Route::Relayed).heard_at.saturating_sub(at))
    }

    /// Whether the data channel carries the stream, disregarding short stalls.
    pub(crate) fn is_direct(&self) -> bool {
        match self.channel {
            ChannelState::Closed => false,
            ChannelState::Unconfirmed { has_worked, .. } => has_worked && self.bypassed_for() < KEEPALIVE,
            ChannelState::Working => true,
        }
    }

    pub(crate) fn has_channel(&self) -> bool {
        self.channel != ChannelState::Closed
    }

    pub(crate) fn channel_opened(&mut self) {
        self.channel = ChannelState::Unconfirmed { after: self.sealer.nonce(), has_worked: false };
        self.paths[Route::Direct as usize].next = self.acknowledged;
    }

    pub(crate) fn channel_closed(&mut self) {
        (self.channel, self.bypassed_at, self.timed) = (ChannelState::Closed, None, None);
        self.round_trip = Duration::ZERO;
    }

    /// Queues a record. The caller limits [`queued`](Self::queued).
    pub(crate) fn write(&mut self, record: &[u8], now: Duration) {
        if self.outgoing.is_empty() {
            self.progress_at = now;
        }
        self.backlog_bytes += record.len();
        self.backlog.push_back(record.to_vec());
        self.fill_window();
    }

    fn fill_window(&mut self) {
        while self.outgoing.len() < WINDOW
            && let Some(record) = self.backlog.pop_front()
        {
            self.backlog_bytes -= record.len();
            self.outgoing.extend((record.len() as u32).to_be_bytes().as_slice());
            self.outgoing.extend(&record);
        }
    }

    /// Discards the frames that have not entered the window.
    pub(crate) fn discard_frames(&mut self) {
        self.backlog.retain(|record| !matches!(Record::decode(record), Some(Record::Frame(_))));
        self.backlog_bytes = self.backlog.iter().map(Vec::len).sum();
    }

    /// Returns the next complete record. Reading all of them after each packet bounds the buffer.
    pub(crate) fn read(&mut self, limit: usize) -> Result<Option<Vec<u8>>, TooLong> {
        let Some((length, rest)) = self.incoming.split_first_chunk() else { return Ok(None) };
        let length = u32::from_be_bytes(*length) as usize;
        if length > limit {
            self.incoming.truncate(size_of::<u32>());
            return Err(TooLong);
        }
        let Some((record, rest)) = rest.split_at_checked(length) else { return Ok(None) };
        let record = record.to_vec();
        self.incoming = rest.to_vec();
        Ok(Some(record))
    }

    fn uses(&self, route: Route) -> bool {
        match route {
            Route::Direct => self.has_channel(),
            Route::Relayed => self.channel != ChannelState::Working,
        }
    }

    fn stalls_at(&self) -> Option<Duration> {
        let silent = self.path(Route::Direct).heard_at + SILENCE;
        let late = self.progress_at + STALL + 2 * self.round_trip;
        let at = if self.outgoing.is_empty() { silent } else { silent.min(late) };
        (self.channel == ChannelState::Working).then_some(at)
    }

    /// When a route must send a packet even if it has no data.
    fn sends_at(&self, route: Route) -> Duration {
        let path = self.path(route);
        let waits = !self.outgoing.is_empty() || matches!(self.channel, ChannelState::Unconfirmed { .. });
        let probe = (PROBE + 2 * self.round_trip).min(KEEPALIVE);
        let interval = if waits && path.sent_at < self.heard_at() + SILENCE { probe } else { KEEPALIVE };
        let periodic = if self.uses(route) { path.sent_at + interval } else { Duration::MAX };
        path.reply_at.map_or(periodic, |at| at.min(periodic))
    }

    /// When to call [`next_packet`](Self::next_packet) again, at the latest.
    pub(crate) fn due(&self) -> Duration {
        let sends_at = self.sends_at(Route::Direct).min(self.sends_at(Route::Relayed));
        self.stalls_at().map_or(sends_at, |at| at.min(sends_at))
    }

    /// Returns the next packet to send. The caller may drop it.
    pub(crate) fn next_packet(&mut self, now: Duration) -> Option<(Route, Vec<u8>)> {
        if self.stalls_at().is_some_and(|at| at <= now) {
            // If the channel is only late, its reply to the last packet ends the stall.
            self.channel =
                ChannelState::Unconfirmed { after: self.sealer.nonce().saturating_sub(1), has_worked: true };
        }
        [Route::Direct, Route::Relayed].into_iter().find_map(|route| Some((route, self.packet(route, now)?)))
    }

    fn packet(&mut self, route: Route, now: Duration) -> Option<Vec<u8>> {
        let start = (self.path(route).next - self.acknowledged) as usize;
        let may_send =
            self.uses(route) && (route == Route::Direct || self.relayed_bytes + PAYLOAD <= RELAYED_WINDOW);
        let end = if may_send { self.outgoing.len().min(WINDOW).min(start + PAYLOAD) } else { start };
        if start == end && now < self.sends_at(route) {
            return None;
        }
        let wants_reply = self.uses(route) && !self.outgoing.is_empty();
        let path = &mut self.paths[route as usize];
        let mut plain = [path.next, self.received, path.highest, path.gap].map(u64::to_be_bytes).concat();
        plain.push(u8::from(wants_reply));
        plain.extend(self.outgoing.range(start..end));
        path.next += (end - start) as u64;
        (path.sent_at, path.reply_at) = (now, None);
        let nonce = self.sealer.nonce();
        let sealed = self.sealer.seal(&plain).ok()?;
        if route == Route::Direct && start < end {
            self.timed.get_or_insert((nonce + 1, now));
        } else if start < end {
            self.relayed.push_back((nonce + 1, end - start));
            self.relayed_bytes += end - start;
        }
        Some([&nonce.to_be_bytes()[..], &sealed].concat())
    }

    /// Handles a packet. Returns `None`, and changes nothing, if it is not a valid packet of this stream.
    pub(crate) fn receive(&mut self, route: Route, mut packet: &[u8], now: Duration) -> Option<()> {
        let nonce = take_u64(&mut packet)?;
        let plain = self.opener.open_at(nonce, packet).ok()?;
        let mut data = plain.as_slice();
        let mut field = || take_u64(&mut data);
        let (offset, acknowledged, echo, gap) = (field()?, field()?, field()?, field()?);
        let wants_reply = *data.split_off_first()? == 1;
        self.acknowledge(acknowledged, now)?;
        match route {
            Route::Direct => self.confirm(echo, now),
            Route::Relayed => self.confirm_relayed(echo, now),
        }

        let (number, path) = (nonce + 1, &mut self.paths[route as usize]);
        if number > path.highest {
            (path.highest, path.heard_at) = (number, now);
        }
        if gap > path.rewound {
            (path.next, path.rewound) = (self.acknowledged, self.sealer.nonce());
        }
        if offset > self.received {
            path.gap = path.gap.max(number);
        } else {
            let new = &data[(self.received - offset).min(data.len() as u64) as usize..];
            self.incoming.extend_from_slice(new);
            self.received += new.len() as u64;
        }
        if wants_reply {
            // Delaying the acknowledgement of bulk data would leave the sender's window full.
            let delayed = path.reply_at.unwrap_or(now + ACK_DELAY);
            path.reply_at = Some(if data.len() > PAYLOAD / 2 { now } else { delayed });
        }
        Some(())
    }

    /// Returns `None` if `offset` is beyond the end of the stream.
    fn acknowledge(&mut self, offset: u64, now: Duration) -> Option<()> {
        let count = usize::try_from(offset.saturating_sub(self.acknowledged)).ok();
        let count = count.filter(|count| *count <= self.outgoing.len())?;
        if count > 0 {
            self.outgoing.drain(..count);
            self.fill_window();
            (self.acknowledged, self.progress_at) = (offset, now);
            self.paths.iter_mut().for_each(|path| path.next = path.next.max(offset));
            if self.outgoing.is_empty() {
                self.outgoing.shrink_to(WINDOW);
            }
        }
        Some(())
    }

    /// Records that the signalling has delivered or lost all packets up to the one numbered `echo`.
    fn confirm_relayed(&mut self, echo: u64, now: Duration) {
        while let Some((_, length)) = self.relayed.pop_front_if(|(number, _)| *number <= echo) {
            self.relayed_bytes -= length;
        }
        // A pause of the peer says nothing about the data channel.
        let was_silent = self.path(Route::Relayed).heard_at + SILENCE <= now;
        if matches!(self.channel, ChannelState::Unconfirmed { .. })
            && (was_silent || self.bypassed_at.is_none())
        {
            self.bypassed_at = Some(now);
        }
    }

    /// Records that the data channel has delivered the packet numbered `echo`, and a reply.
    fn confirm(&mut self, echo: u64, now: Duration) {
        if let Some((_, sent_at)) = self.timed.take_if(|(number, _)| *number <= echo) {
            let sample = now.saturating_sub(sent_at).min(SLOWEST);
            self.round_trip = (self.round_trip * 7 + sample) / 8;
            let has_stalled = matches!(self.channel, ChannelState::Unconfirmed { has_worked: true, .. });
            if has_stalled && self.bypassed_at.is_none_or(|at| now < at + STALL) {
                self.round_trip = self.round_trip.max(sample);
            }
        }
        if let ChannelState::Unconfirmed { after, .. } = self.channel {
            // The peer is waiting for a confirmation too. In a short stall, the two would keep answering each other.
            if !self.is_direct() {
                self.paths[Route::Direct as usize].reply_at = Some(now);
            }
            if echo > after {
                (self.channel, self.bypassed_at, self.progress_at) = (ChannelState::Working, None, now);
            }
        }
    }
}
