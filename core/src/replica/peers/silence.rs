//! How long a link may be silent before it is closed.

use std::time::Duration;

use super::{Link, Membership, Peers};
use crate::replica::runtime::Context;
use crate::replica::time::constants::rest::MAX_REST;
use crate::replica::time::constants::silence::{CROWDED_TIMEOUT, GROWTH_PERIOD};
use crate::settings::{Settings, millis};
use crate::transport::{CloseReason, LinkId};

/// The least timeout of an attested link, as a multiple of `peer_timeout`. Its peer is known to be alive, but one that
/// stays unresponsive must not block the others.
const ATTESTED_TIMEOUT_FACTOR: u32 = 7;

/// The most that a timeout is multiplied by.
const MAX_FACTOR: u32 = 16;

/// The factors by which timeouts have grown, because links were closed that may only have been slow. A link starts with
/// those of its node, so several links that expire together count once.
#[derive(Clone, Copy)]
pub(super) struct Growth {
    before_hello: u32,
    after_hello: u32,
}

impl Default for Growth {
    fn default() -> Self {
        Self { before_hello: 1, after_hello: 1 }
    }
}

impl Link {
    /// The longest time between the pings of a healthy peer, or between its replies.
    pub(super) fn ping_interval(&self, settings: &Settings) -> Duration {
        if self.attested { rest_interval(settings) } else { settings.heartbeat }
    }

    /// Whether the peer's pings are so late that this node has to send its own.
    pub(super) fn is_falling_silent(&self, cx: &Context) -> bool {
        let Settings { heartbeat, peer_timeout, .. } = cx.settings;
        let rest = self.ping_interval(&cx.settings) - heartbeat;
        cx.after(heartbeat) >= self.heard.saturating_add(rest + peer_timeout * 3 / 5)
    }
}

impl Peers {
    /// Whether all seats are linked, and all peers respond on attested links. A room dates its copies by pings.
    pub(crate) fn allows_rest(&self, cx: &Context) -> bool {
        let is_settled = |link: &Link| link.attested && link.hello.is_some() && !link.is_falling_silent(cx);
        let electorate = &self.electorate;
        let linked = match cx.me.seat {
            Some(_) => electorate.voter_links().len() + 1,
            None => electorate.claimant_links().len(),
        };
        !self.is_in_room()
            && !self.links.is_empty()
            && linked == electorate.seats().count()
            && (cx.me.seat.is_none() || electorate.may_vote())
            && self.links.values().all(is_settled)
    }

    pub(crate) fn up_since(&self, link: LinkId) -> Option<Duration> {
        self.links.get(&link).map(|link| link.up_since)
    }

    /// Whether a link without a `Hello` must make way. The oldest need not, so that a distant seat gets in too.
    fn is_crowded(&self, settings: &Settings, name: LinkId) -> bool {
        self.links.len() > settings.max_links
            && self.links.iter().any(|(other, link)| *other < name && link.hello.is_none())
    }

    fn timeout(&self, cx: &Context, name: LinkId, link: &Link) -> Duration {
        let (settings, peer_timeout) = (&cx.settings, cx.settings.peer_timeout);
        let timeout = match link.hello {
            None if self.is_crowded(&cx.settings, name) => peer_timeout.min(CROWDED_TIMEOUT),
            None => shortest_timeout(settings) * link.growth.before_hello,
            // TCP takes two round trips or more to retransmit, so a slow link gets a longer timeout. So do all links
            // of a slow cluster, because a new link repeats every query.
            Some(_) => {
                shortest_timeout(settings) * link.growth.after_hello
                    + 2 * link.round_trip.min(peer_timeout).max(cx.recent_pace())
            }
        };
        if link.attested { timeout.max(ATTESTED_TIMEOUT_FACTOR * peer_timeout) } else { timeout }
    }

    /// Restores the configured timeouts once none has grown for a while.
    pub(super) fn expire_growth(&mut self, now: Duration) {
        if self.grown_until.take_if(|until| *until <= now).is_some() {
            self.growth = Growth::default();
            self.links.values_mut().for_each(|link| link.growth = Growth::default());
        }
    }

    pub(super) fn close_if_silent(&mut self, cx: &mut Context, membership: &Membership, name: LinkId) {
        let Some(link) = self.links.get(&name) else { return };
        let timeout = self.timeout(cx, name, link);
        if cx.now < link.heard.saturating_add(timeout) {
            return;
        }
        let grown = match link.hello {
            None if !self.is_crowded(&cx.settings, name) => {
                Some((&mut self.growth.before_hello, 2 * link.growth.before_hello))
            }
            // One silent peer in a responsive cluster has failed, and the next failure must be detected as quickly.
            Some(_) if cx.paces(4) > cx.settings.peer_timeout => {
                Some((&mut self.growth.after_hello, 4 * link.growth.after_hello))
            }
            _ => None,
        };
        if let Some((factor, needed)) = grown {
            *factor = needed.clamp(*factor, MAX_FACTOR);
            self.grown_until = Some(cx.after(GROWTH_PERIOD));
        }
        let silence = format!("received nothing for {} ms", millis(timeout));
        self.close(cx, membership, name, CloseReason::Faulty(silence));
    }

    /// Extends the timeouts after a pause of this process. Half of it counts as silence on links that are not attested,
    /// so that a node whose timers are always late still closes dead ones.
    pub(crate) fn discount_pause(&mut self, now: Duration, pause: Duration) {
        for link in self.links.values_mut() {
            link.heard = if link.attested { now } else { link.heard + pause / 2 };
        }
    }

    /// `sent` is when this node sent the ping.
    pub(crate) fn record_pong(&mut self, cx: &mut Context, link: LinkId, sent: Duration) {
        cx.outbox.record_arrival(link, sent);
        // Probes can be frequent, and would make the peak decay too soon.
        let eighths = 7 + u32::from(cx.probes.record_pong(cx.now, link, sent));
        if let Some(link) = self.links.get_mut(&link) {
            link.round_trip = cx.now.saturating_sub(sent).max(link.round_trip * eighths / 8);
        }
    }
}

/// The interval between the pings of an idle node whose links are all attested.
pub(crate) fn rest_interval(settings: &Settings) -> Duration {
    settings.peer_timeout.min(MAX_REST).max(settings.heartbeat)
}

/// The silence after which a fast link is closed. A healthy link is silent between heartbeats.
pub(super) fn shortest_timeout(settings: &Settings) -> Duration {
    settings.peer_timeout.max(settings.heartbeat * 3 / 2)
}
