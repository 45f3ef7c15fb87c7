//! The oldest place of each other seat, as it has announced it.

use std::hash::{Hash, Hasher};
use std::time::Duration;

use super::KeyState;
use crate::replica::peers::Electorate;
use crate::replica::runtime::Context;
use crate::replica::time::constants::rivals::{MAX_TURN, RETENTION, SLOW_SEAT_MARGIN};
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::types::{KeyId, KeyVersion, Seat, SwapId};
use crate::wire::{Announcement, Arrival, Reservation};

/// The same in a slow cluster, in replies of a quorum.
const RETENTION_PACES: u32 = 60;

/// What a place has to yield to.
#[derive(Clone, Copy)]
pub(super) enum Contender {
    /// A put at a vacant key yields to any older place.
    Put(Arrival),
    /// A swap, or the put of a client that has the turn, with the time of its arrival. It yields only to swaps.
    Swap(u64),
}

/// Whether a key has an entry in force, as far as this seat knows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Occupancy {
    Vacant,
    Taken,
}

#[derive(Clone)]
struct Rival {
    seat: Seat,
    /// The link with which the place ends, if any.
    link: Option<LinkId>,
    contender: Contender,
    swap: Option<SwapId>,
    /// When its client's turn expires, or else when it was announced.
    turn_ends: Duration,
    /// The version at which this seat has found that the request could go ahead, and when.
    idle: Option<(KeyVersion, Duration)>,
}

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Rivals {
    by_key: Map<KeyId, Vec<Rival>>,
    /// When to drop the expired places of all keys.
    next_sweep: Duration,
}

impl Contender {
    pub(super) fn time(self) -> u64 {
        match self {
            Self::Put(arrival) => arrival.time,
            Self::Swap(time) => time,
        }
    }

    fn yields_to(self, other: Self) -> bool {
        match (self, other) {
            (Self::Put(own), Self::Put(theirs)) => theirs < own,
            (own, Self::Swap(theirs)) => theirs < own.time(),
            (Self::Swap(_), Self::Put(_)) => false,
        }
    }
}

impl Rivals {
    /// Records an announcement that has come from a seat. Returns what to pass on to the others.
    pub(crate) fn record(
        &mut self,
        cx: &Context,
        electorate: &Electorate,
        (from, link): (Seat, LinkId),
        id: &KeyId,
        news: Announcement,
    ) -> Option<Announcement> {
        match news {
            Announcement::Waiting(oldest) => self.record_waiting(cx, from, Some(link), id, oldest),
            // The seat may have linked since, and announced a new place itself.
            Announcement::RelayedWaiting(seat, None) => {
                self.remove(cx, id, &|rival| rival.seat == seat && rival.link.is_none());
            }
            Announcement::RelayedWaiting(seat, oldest) => self.record_waiting(cx, seat, None, id, oldest),
            Announcement::Swap(place) if place.seat == from => {
                self.record_swap(cx, Some(link), id, &place);
                return place.relay.then_some(Announcement::Swap(Reservation { relay: false, ..place }));
            }
            // What a linked seat says itself is more recent.
            Announcement::Swap(place)
                if electorate.own() == Some(place.seat) || electorate.voter(place.seat).is_some() => {}
            Announcement::Swap(place) => self.record_swap(cx, None, id, &place),
        }
        None
    }

    fn record_waiting(
        &mut self,
        cx: &Context,
        seat: Seat,
        link: Option<LinkId>,
        id: &KeyId,
        oldest: Option<Arrival>,
    ) {
        self.remove(cx, id, &|rival| rival.seat == seat);
        if let Some(contender) = oldest.map(Contender::Put) {
            self.add(cx, id, Rival { seat, link, contender, swap: None, turn_ends: cx.now, idle: None });
        }
    }

    /// `link` is `None` if another seat has passed the announcement on.
    fn record_swap(&mut self, cx: &Context, link: Option<LinkId>, id: &KeyId, place: &Reservation) {
        let (seat, swap) = (place.seat, SwapId::from(place.swap));
        if place.is_withdrawal() {
            return self.remove(cx, id, &|rival| {
                rival.seat == seat && rival.swap.is_some_and(|own| own.shares_lane(swap))
            });
        }
        self.remove(cx, id, &|rival| rival.seat == seat);
        let rival = Rival {
            seat,
            link: link.filter(|_| !place.relay),
            contender: Contender::Swap(place.number),
            swap: Some(swap),
            turn_ends: cx.after(Duration::from_millis(place.patience_ms).min(MAX_TURN)),
            idle: None,
        };
        self.add(cx, id, rival);
    }

    fn add(&mut self, cx: &Context, id: &KeyId, rival: Rival) {
        if self.by_key.len() / 4 < cx.settings.max_requests {
            self.by_key.entry(id.clone()).or_default().push(rival);
        }
    }

    fn remove(&mut self, cx: &Context, id: &KeyId, is_over: &dyn Fn(&Rival) -> bool) {
        let retention = RETENTION.max(cx.recent_pace().saturating_mul(RETENTION_PACES));
        let is_recent = |rival: &Rival| cx.now < rival.turn_ends.saturating_add(retention);
        if self.next_sweep <= cx.now {
            self.next_sweep = cx.after(RETENTION);
            self.by_key.retain(|_, rivals| {
                rivals.retain(is_recent);
                !rivals.is_empty()
            });
        }
        if let Some(rivals) = self.by_key.get_mut(id) {
            rivals.retain(|rival| is_recent(rival) && !is_over(rival));
            if rivals.is_empty() {
                self.by_key.remove(id);
            }
        }
    }

    /// The number of other seats that have a place at a key.
    pub(crate) fn count(&self, id: &KeyId) -> usize {
        self.by_key.get(id).map_or(0, Vec::len)
    }

    /// Whether a seat has a place at a key.
    pub(crate) fn includes(&self, id: &KeyId, seat: Seat) -> bool {
        self.by_key.get(id).is_some_and(|rivals| rivals.iter().any(|rival| rival.seat == seat))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_key.is_empty()
    }

    /// The latest time among a key's places, or `None` if it has none. Drops those that have won or lost their link.
    pub(super) fn latest(&mut self, cx: &Context, electorate: &Electorate, key: KeyState<'_>) -> Option<u64> {
        self.by_key.get(key.id)?;
        let winner = key.learned.map(|entry| SwapId::from(entry.writer()));
        self.remove(cx, key.id, &|rival| {
            rival.link.is_some_and(|link| electorate.voter(rival.seat) != Some(link))
                || winner.zip(rival.swap).is_some_and(|(winner, swap)| winner.has_reached(swap))
        });
        self.by_key.get(key.id)?.iter().map(|rival| rival.contender.time()).max()
    }

    /// Removes the place that another seat has for an earlier try of this swap's lane, and returns its time.
    pub(super) fn take_place(&mut self, cx: &Context, id: &KeyId, swap: SwapId) -> Option<u64> {
        let is_earlier = |rival: &Rival| rival.swap.is_some_and(|theirs| swap.has_reached(theirs));
        let time = self.by_key.get(id)?.iter().find(|rival| is_earlier(rival))?.contender.time();
        self.remove(cx, id, &is_earlier);
        Some(time)
    }

    /// Whether another seat has a later swap of this lane, so that its client has moved there.
    pub(super) fn has_later(&self, id: &KeyId, swap: SwapId) -> bool {
        let mut swaps = self.by_key.get(id).into_iter().flatten().filter_map(|rival| rival.swap);
        swaps.any(|theirs| theirs.has_reached(swap.next()))
    }

    /// Until when `own` yields to older places, if it still does. `since` is when this seat began to yield, and is set
    /// if it does so now. A place whose time is up is forgotten.
    pub(super) fn yield_until(
        &mut self,
        cx: &Context,
        electorate: &Electorate,
        id: &KeyId,
        own: Contender,
        since: &mut Option<Duration>,
    ) -> Option<Duration> {
        let is_older = |rival: &Rival| own.yields_to(rival.contender);
        // The second in the queue cannot start before the turn of the first has ended.
        let turn_ends =
            self.by_key.get(id)?.iter().filter(|rival| is_older(rival)).map(|rival| rival.turn_ends).max()?;
        let start = turn_ends.max(*since.get_or_insert(cx.now));
        let end = |rival: &Rival| start.saturating_add(time_to_win(cx, electorate.voter(rival.seat)));
        self.remove(cx, id, &|rival| is_older(rival) && end(rival) <= cx.now);
        self.by_key.get(id)?.iter().filter(|rival| is_older(rival)).map(end).max()
    }

    /// Forgets the places that have had their time to win, because a withdrawal can be lost. `state` returns `None` for
    /// a key with requests at this seat, whose places expire in [`yield_until`](Self::yield_until).
    pub(crate) fn expire(
        &mut self,
        cx: &Context,
        electorate: &Electorate,
        state: &dyn Fn(&KeyId) -> Option<(KeyVersion, Occupancy)>,
    ) {
        self.by_key.retain(|id, rivals| {
            let (state, turn_ends) = (state(id), rivals.iter().map(|rival| rival.turn_ends).max());
            rivals.retain_mut(|rival| {
                let can_win = |(_, key): &_| *key == Occupancy::Vacant || rival.swap.is_some();
                rival.idle = state.filter(can_win).map(|(version, _)| {
                    rival.idle.filter(|(seen, _)| *seen == version).unwrap_or((version, cx.now))
                });
                rival.idle.is_none_or(|(_, since)| {
                    let start = since.max(turn_ends.unwrap_or(since));
                    cx.now < start.saturating_add(time_to_win(cx, electorate.voter(rival.seat)))
                })
            });
            !rivals.is_empty()
        });
    }

    /// For the model checker.
    pub(crate) fn digest(&self, hasher: &mut impl Hasher) {
        for (id, rivals) in self.by_key.iter() {
            rivals.iter().for_each(|rival| (id, rival.seat, rival.contender.time(), rival.swap).hash(hasher));
        }
    }
}

/// A seat has to learn that it is next, and may have to read and run both phases.
fn time_to_win(cx: &Context, link: Option<LinkId>) -> Duration {
    let is_slow = link.is_none_or(|link| cx.avoids(link));
    let round_trip = link.map_or_else(|| cx.probes.round_trip(), |link| cx.probes.round_trip_to(link));
    let margin = if is_slow { SLOW_SEAT_MARGIN } else { cx.settings.retry_after };
    round_trip.max(cx.recent_pace()).saturating_mul(6).saturating_add(margin)
}
