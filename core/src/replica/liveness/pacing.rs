//! Flow control for messages between members and their answers.
//!
//! A full link queue drops frames. Other messages are retransmitted, but these are sent at most once. So they wait here
//! until the peer has answered a ping, which shows that the earlier ones have left the queues.

use std::collections::VecDeque;
use std::time::Duration;

use crate::replica::runtime::Context;
use crate::settings::millis;
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::wire::Message;

/// The limit on unconfirmed bytes per link: half of the link's queue.
const MAX_IN_FLIGHT: usize = 8 << 20;

#[derive(Clone, Default)]
pub(crate) struct Pacing(Map<LinkId, Window>);

#[derive(Clone, Default)]
struct Window {
    /// Bytes that were sent and are not known to have arrived.
    in_flight: usize,
    /// The time of the last send, in whole milliseconds like the number of a ping.
    sent: u64,
    /// Messages waiting for capacity, in order, with their sizes in bytes.
    held: VecDeque<(usize, Message)>,
}

impl Window {
    /// Sends the queued messages that fit in the window. Returns whether it sent any.
    fn flush(&mut self, cx: &mut Context, link: LinkId) -> bool {
        let before = self.held.len();
        while let Some((bytes, message)) = self
            .held
            .pop_front_if(|(bytes, _)| self.in_flight == 0 || self.in_flight + *bytes <= MAX_IN_FLIGHT)
        {
            (self.in_flight, self.sent) = (self.in_flight + bytes, millis(cx.now));
            cx.outbox.send(&[link], &message);
        }
        debug_assert!(self.held.is_empty() || self.in_flight > 0, "no pong would reopen the window");
        self.held.len() < before
    }

    fn ping_if_blocked(&self, cx: &mut Context, link: LinkId) {
        if !self.held.is_empty() {
            cx.outbox.send(&[link], &Message::Ping { number: millis(cx.now), learned: 0 });
        }
    }
}

impl Pacing {
    /// Sends a message of about `bytes`, or queues it until the window has capacity.
    pub(crate) fn send(&mut self, cx: &mut Context, link: LinkId, bytes: usize, message: Message) {
        let window = self.0.entry(link).or_default();
        window.held.push_back((bytes, message));
        if window.held.len() == 1 {
            window.flush(cx, link);
            window.ping_if_blocked(cx, link);
        }
    }

    /// Reopens the window if the pong confirms the last send.
    pub(crate) fn handle_pong(&mut self, cx: &mut Context, link: LinkId) {
        let Some(window) = self.0.get_mut(&link) else { return };
        if cx.outbox.has_arrived(link, Duration::from_millis(window.sent)) {
            window.in_flight = 0;
            if window.flush(cx, link) {
                window.ping_if_blocked(cx, link);
            }
        }
    }

    /// Pings the blocked links again, because a ping can be lost.
    pub(crate) fn tick(&self, cx: &mut Context) {
        self.0.iter().for_each(|(link, window)| window.ping_if_blocked(cx, *link));
    }

    /// The number of bytes queued for a link.
    pub(crate) fn held(&self, link: LinkId) -> usize {
        self.0.get(&link).map_or(0, |window| window.held.iter().map(|(bytes, _)| bytes).sum())
    }

    /// Drops a request that has not been sent yet.
    pub(crate) fn cancel(&mut self, link: LinkId, request: u64) {
        if let Some(window) = self.0.get_mut(&link) {
            window
                .held
                .retain(|(_, held)| !matches!(held, Message::Request { number, .. } if *number == request));
        }
    }

    pub(crate) fn link_lost(&mut self, link: LinkId) {
        self.0.remove(&link);
    }
}
