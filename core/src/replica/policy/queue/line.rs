//! The queue of one key at one seat. It lasts as long as the key has requests or a turn.

use std::time::Duration;

use super::losses::{Loss, Tries};
use super::rivals::Contender;
use super::{KeyState, Queues, Request, SLACK, Standing, Wish, round_trips};
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Origin};
use crate::replica::time::constants::line::NOTICE_INTERVAL;
use crate::settings::millis;
use crate::transport::LinkId;
use crate::types::{Generation, KeyVersion, RequestId, SwapId};
use crate::wire::{self, Announcement, Arrival, Reservation, SwapKind};

/// Requests that more generations than this have overtaken queue like those for a lock, whatever their key.
const MAX_MOVES: u8 = 2;

/// The lowest bits of an arrival's time are its seat, so no two seats give out the same time.
const SEAT_BITS: u32 = 8;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Line {
    /// The key's version at the last review.
    version: Option<KeyVersion>,
    /// How often its generation has changed.
    moves: u8,
    /// The latest time of any arrival, or 0 while no request has needed one.
    last_time: u64,
    /// When this seat first yielded to another at this version.
    yielded_at: Option<Duration>,
    /// When the wait of the held requests ends, at the latest.
    until: Option<Duration>,
    /// When observers are next told that their requests are held.
    notice_at: Option<Duration>,
    /// Whether the key has changed since they were last told.
    has_advanced: bool,
    turn: Option<Box<Turn>>,
    /// The turn that an observer has used for a swap which has yet to win.
    used_turn: Option<Box<Turn>>,
    announced: Option<Box<Announced>>,
}

/// The place of a call that has been told of its loss, until its next try arrives.
#[derive(Clone)]
struct Turn {
    place: SwapPlace,
    origin: Origin,
    /// When its loss was answered.
    since: Duration,
    /// The most that round trips add to it. A plain swap's client may not return, and has shown how fast it would.
    max_wait: Duration,
    /// The put with which its node is trying to create the key, whose entry has ended.
    put: Option<RequestId>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct SwapPlace {
    arrival: Arrival,
    swap: SwapId,
    outlasts_links: bool,
    /// The time that its client has for its own work, once it has the turn.
    allowance: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Announced {
    /// With the time from which it is repeated.
    Waiting(Arrival, Duration),
    Swap(SwapPlace),
}

impl Line {
    /// Whether any request has had to queue. Most keys never have one that does.
    pub(crate) fn is_active(&self) -> bool {
        self.last_time > 0
    }

    /// When to review the line again, if a request is held or a client has the turn.
    pub(crate) fn until(&self) -> Option<Duration> {
        self.until
    }

    pub(crate) fn has_turn(&self) -> bool {
        self.turn.is_some()
    }

    /// Whether to tell observers now that their requests are held. A line that neither advances nor waits for a
    /// limited time may be stuck, and its requests should then try another seat.
    pub(crate) fn take_notice(&mut self, cx: &Context) -> bool {
        let next = cx.after(NOTICE_INTERVAL);
        let is_due =
            *self.notice_at.get_or_insert(next) <= cx.now && (self.has_advanced || self.until.is_some());
        if is_due {
            (self.notice_at, self.has_advanced) = (Some(next), false);
        }
        is_due && !cx.probes.is_isolated()
    }

    /// The place that the other seats were last told of.
    pub(crate) fn announcement(&self, cx: &Context) -> Option<Announcement> {
        match *self.announced.as_deref()? {
            Announced::Waiting(arrival, _) => Some(Announcement::Waiting(Some(arrival))),
            Announced::Swap(place) => place.reservation(cx).map(Announcement::Swap),
        }
    }

    /// Ends the turn of a request that was cancelled before its answer.
    pub(crate) fn cancel(&mut self, origin: Origin) {
        self.turn.take_if(|turn| turn.origin == origin);
        self.used_turn.take_if(|turn| turn.origin == origin);
    }

    /// Ends the turn of an observer's client.
    pub(crate) fn link_lost(&mut self, link: LinkId) {
        self.turn.take_if(|turn| link_of(turn.origin) == Some(link) && !turn.place.outlasts_links);
        self.used_turn.take_if(|turn| link_of(turn.origin) == Some(link));
    }

    /// Gives places to the requests that need one. Call this before [`review`](Self::review).
    pub(crate) fn admit(
        &mut self,
        cx: &Context,
        electorate: &Electorate,
        queues: &mut Queues,
        key: KeyState<'_>,
        requests: &mut [impl Request],
    ) {
        self.follow(cx, queues, key);
        let latest = queues.rivals.latest(cx, electorate, key);
        let mut is_busy = key.id.is_claim() || self.moves > MAX_MOVES || latest.is_some() || self.has_turn();
        let mut needs_place = false;
        for request in requests.iter_mut().filter(|request| request.origin() != Origin::Cluster) {
            let wish = request.wish(key);
            if matches!(wish, Wish::Read) {
                continue;
            }
            if request.place().arrival.is_none() {
                self.resume(cx, queues, key, wish, request);
            }
            let place = request.place_mut();
            if matches!(wish, Wish::Swap { kind: SwapKind::Plain, standing: Standing::Replaced, .. })
                && place.tries.gives_way()
            {
                place.arrival = None;
            }
            is_busy |= wish.is_queued_swap(place.tries) && (wish.has_lost() || place.arrival.is_some());
            needs_place |= wish.needs_place();
        }
        if !is_busy && !needs_place {
            return;
        }
        for request in requests.iter_mut().filter(|request| request.origin() != Origin::Cluster) {
            let wish = request.wish(key);
            if request.place().arrival.is_none() && (is_busy || wish.needs_place()) {
                request.place_mut().arrival = Some(self.next_arrival(cx, key, wish, latest.unwrap_or(0)));
            }
        }
    }

    /// Follows the key to its current version, and ends a turn that is used up.
    fn follow(&mut self, cx: &Context, queues: &mut Queues, key: KeyState<'_>) {
        if let Some(before) = self.version.replace(key.version).filter(|before| *before != key.version) {
            (self.yielded_at, self.has_advanced) = (None, true);
            self.moves = self.moves.saturating_add((before.generation != key.version.generation).into());
        }
        let created_by = key.learned.map(|entry| entry.request);
        if let Some(turn) = self.turn.take_if(|turn| turn.put.is_some() && turn.put == created_by) {
            queues.losses.forget(turn.place.swap);
        }
        self.turn.take_if(|turn| turn.end(cx) <= cx.now || queues.rivals.has_later(key.id, turn.place.swap));
    }

    /// Gives the next try of a call the place of its last one.
    fn resume(
        &mut self,
        cx: &Context,
        queues: &mut Queues,
        key: KeyState<'_>,
        wish: Wish,
        request: &mut impl Request,
    ) {
        let origin = request.origin();
        let (link, place) = (link_of(origin), request.place_mut());
        match wish {
            Wish::Swap { id, kind, expected, .. } => {
                if let Some((arrival, tries)) = queues.losses.resume(cx, key.id, id, kind, expected) {
                    (place.arrival, place.tries) = (Some(arrival), tries);
                }
                if let Some(mut turn) = self.turn.take_if(|turn| turn.place.swap.shares_lane(id)) {
                    turn.place = SwapPlace::new(turn.place.arrival, id, place.tries, Duration::ZERO);
                    turn.origin = origin;
                    self.used_turn = link.and(Some(turn));
                } else {
                    place.tries.renew_turn();
                }
                // An observer that has moved to this seat keeps its place.
                if let Some(time) = queues.rivals.take_place(cx, key.id, id) {
                    let time = place.arrival.map_or(time, |own| own.time.min(time));
                    place.arrival = Some(Arrival { before: key.version.generation.next(), time });
                }
                self.last_time = self.last_time.max(place.arrival.map_or(0, |arrival| arrival.time.max(1)));
            }
            // A put names no lane, so any from that node counts.
            Wish::Put { request, turn: None } => {
                if let Some(turn) = self.turn.as_mut().filter(|turn| link_of(turn.origin) == link) {
                    (place.arrival, turn.put) = (Some(turn.place.arrival), Some(request));
                }
            }
            Wish::Put { .. } | Wish::Read => {}
        }
    }

    /// The wall clock, unless a known place is later. So a slow clock cannot put its seat's requests first.
    fn next_arrival(&mut self, cx: &Context, key: KeyState<'_>, wish: Wish, latest_rival: u64) -> Arrival {
        let after = (self.last_time.max(latest_rival) >> SEAT_BITS).saturating_add(1);
        let seat = cx.me.seat.map_or(0, |seat| u64::from(seat.get()));
        self.last_time = (millis(cx.unix) << SEAT_BITS).max(after) << SEAT_BITS | seat;
        let before = match wish {
            Wish::Put { turn: Some(wire::Turn::First), .. } => Generation(0),
            _ => Generation(key.version.generation.0.saturating_add(1)),
        };
        Arrival { before, time: self.last_time }
    }

    /// Decides which requests are held, and gives the turn to a loser that is not. Returns what to tell the other
    /// seats.
    pub(crate) fn review(
        &mut self,
        cx: &Context,
        electorate: &Electorate,
        queues: &mut Queues,
        key: KeyState<'_>,
        requests: &mut [impl Request],
    ) -> [Option<Announcement>; 2] {
        self.until = None;
        requests.iter_mut().for_each(|request| request.place_mut().is_held = false);
        let first_swap = self.order_swaps(cx, electorate, queues, key, requests);
        if key.learned.is_none() && cx.rules.seats_take_turns() {
            self.order_puts(cx, electorate, queues, key, requests, first_swap);
        }
        // The pace may recover before then, and shorten the wait.
        let until = self.until.max(self.turn.as_ref().map(|turn| turn.end(cx)));
        self.until = until.map(|until| until.min(cx.after(cx.settings.retry_after.min(NOTICE_INTERVAL))));
        debug_assert!(
            self.until.is_some()
                || requests.iter().any(|request| !request.place().is_held)
                || requests.is_empty(),
            "a request is held only for another, or until a time"
        );
        debug_assert!(
            !requests
                .iter()
                .any(|request| request.place().is_held && matches!(request.wish(key), Wish::Read)),
            "reads are never held"
        );
        let oldest = match first_swap {
            Some(swap) => Some(Announced::Swap(swap)),
            None => self.oldest_waiting(cx, key, requests),
        };
        self.announce(cx, oldest.filter(|_| electorate.has_quorum()))
    }

    /// Holds all queued swaps but the oldest, and that too if another seat has an older one. Returns the oldest place.
    fn order_swaps(
        &mut self,
        cx: &Context,
        electorate: &Electorate,
        queues: &mut Queues,
        key: KeyState<'_>,
        requests: &mut [impl Request],
    ) -> Option<SwapPlace> {
        self.wait_for_winner(cx, queues, key, requests);
        let mut first = self.turn.as_ref().map(|turn| turn.place);
        for request in requests.iter() {
            let (wish, place) = (request.wish(key), request.place());
            if let (Wish::Swap { id, .. }, Some(arrival)) = (wish, place.arrival)
                && wish.is_queued_swap(place.tries)
                && first.is_none_or(|first| arrival.time < first.arrival.time)
            {
                first = Some(SwapPlace::new(arrival, id, place.tries, Duration::ZERO));
            }
        }
        if let Some(own) = first.map(|first| Contender::Swap(first.arrival.time)) {
            self.until = queues.rivals.yield_until(cx, electorate, key.id, own, &mut self.yielded_at);
        }
        for request in requests {
            let (wish, origin, place) = (request.wish(key), request.origin(), request.place_mut());
            let (Wish::Swap { id, kind, expected, standing }, Some(arrival)) = (wish, place.arrival) else {
                continue;
            };
            let (tries, is_queued) = (place.tries, wish.is_queued_swap(place.tries));
            let is_next = self.until.is_none() && first.is_some_and(|first| first.arrival == arrival);
            place.is_held =
                is_queued && !is_next && !matches!(standing, Standing::Ahead | Standing::Uncertain);
            if wish.has_lost() && !place.is_held {
                let (key, told) = (key.id.clone(), key.version);
                queues.losses.record(Loss {
                    key,
                    swap: id,
                    kind,
                    expected,
                    told,
                    at: cx.now,
                    arrival,
                    tries,
                });
                if is_queued && is_next {
                    let place = SwapPlace::new(arrival, id, tries, tries.allowance(kind));
                    let is_plain = (kind, standing) == (SwapKind::Plain, Standing::Replaced);
                    let max_wait = if is_plain { 2 * tries.last_took() + SLACK } else { Duration::MAX };
                    self.turn = Some(Box::new(Turn { place, origin, since: cx.now, max_wait, put: None }));
                    first = Some(place);
                }
            }
        }
        first
    }

    /// Extends an observer's turn while the news of its win travels, if its only rival is this node, which would
    /// otherwise write twice before the observer has queued again. A plain swap reads after a loss, so it has no lead.
    fn wait_for_winner(
        &mut self,
        cx: &Context,
        queues: &Queues,
        key: KeyState<'_>,
        requests: &[impl Request],
    ) {
        let winner = key.learned.map(|entry| SwapId::from(entry.writer()));
        if let Some(mut turn) = self.used_turn.take_if(|turn| Some(turn.place.swap) == winner)
            && let [rival] = requests
            && link_of(rival.origin()).is_none()
            && matches!(rival.wish(key), Wish::Swap { kind, .. } if kind != SwapKind::Plain)
            && queues.rivals.count(key.id) == 0
        {
            (turn.since, turn.max_wait) = (cx.now, cx.probes.round_trip().min(cx.recent_pace()) / 2);
            self.turn.get_or_insert(turn);
        }
    }

    /// At a vacant key, holds all puts but the oldest, and that too if any other request is older.
    fn order_puts(
        &mut self,
        cx: &Context,
        electorate: &Electorate,
        queues: &mut Queues,
        key: KeyState<'_>,
        requests: &mut [impl Request],
        first_swap: Option<SwapPlace>,
    ) {
        let mut first: Option<(usize, Option<Arrival>)> = None;
        for (index, request) in requests.iter_mut().enumerate() {
            if matches!(request.wish(key), Wish::Put { .. }) {
                let place = request.place_mut();
                place.is_held = true;
                first = first.filter(|(_, first)| *first <= place.arrival).or(Some((index, place.arrival)));
            }
        }
        let Some((index, arrival)) = first else { return };
        let mut is_behind = false;
        if let Some(arrival) = arrival {
            let swap = first_swap.map(|swap| swap.arrival);
            let own =
                if swap == Some(arrival) { Contender::Swap(arrival.time) } else { Contender::Put(arrival) };
            let until = queues.rivals.yield_until(cx, electorate, key.id, own, &mut self.yielded_at);
            let is_older_read = |other: &_| {
                let other_arrival = Request::place(other).arrival;
                matches!(Request::wish(other, key), Wish::Read)
                    && other_arrival.is_some_and(|other| other < arrival)
            };
            self.until = self.until.max(until);
            is_behind = until.is_some()
                || swap.is_some_and(|swap| swap.time < arrival.time)
                || requests.iter().any(is_older_read);
        }
        requests[index].place_mut().is_held = is_behind;
    }

    /// The oldest arrival, if that request has had to wait or a generation has overtaken it.
    fn oldest_waiting(
        &self,
        cx: &Context,
        key: KeyState<'_>,
        requests: &[impl Request],
    ) -> Option<Announced> {
        let waits_for_end = |request| matches!(Request::wish(request, key), Wish::Put { turn: Some(_), .. });
        let waits = self.yielded_at.is_some() || key.learned.is_some() && requests.iter().any(waits_for_end);
        let oldest = requests.iter().filter_map(|request| request.place().arrival).min()?;
        ((waits || oldest.before <= key.version.generation) && cx.rules.seats_take_turns())
            .then(|| Announced::Waiting(oldest, cx.after(cx.settings.retry_after)))
    }

    /// The withdrawal of a swap's place, and the oldest place, if those are news.
    fn announce(&mut self, cx: &Context, oldest: Option<Announced>) -> [Option<Announcement>; 2] {
        let before = self.announced.as_deref().copied();
        let is_known = match (before, oldest) {
            (Some(Announced::Waiting(before, repeat_at)), Some(Announced::Waiting(oldest, _))) => {
                before == oldest && cx.now < repeat_at
            }
            _ => before == oldest,
        };
        if is_known {
            return [None, None];
        }
        self.announced = oldest.map(Box::new);
        let withdrawal = match (before, oldest) {
            (Some(Announced::Swap(before)), Some(Announced::Swap(new))) if before.arrival == new.arrival => {
                None
            }
            (Some(Announced::Swap(before)), _) => before.reservation(cx).map(Reservation::withdrawn),
            _ => None,
        };
        let is_last = oldest.is_none() && withdrawal.is_none();
        let news = if is_last { Some(Announcement::Waiting(None)) } else { self.announcement(cx) };
        [withdrawal.map(Announcement::Swap), news]
    }
}

impl Turn {
    fn end(&self, cx: &Context) -> Duration {
        self.since.saturating_add(self.place.allowance).saturating_add(round_trips(cx).min(self.max_wait))
    }
}

impl SwapPlace {
    /// An allowance within the slack counts as none, so that the start of a short turn needs no announcement.
    fn new(arrival: Arrival, swap: SwapId, tries: Tries, allowance: Duration) -> Self {
        let allowance = if allowance < SLACK { Duration::ZERO } else { allowance };
        Self { arrival, swap, outlasts_links: tries.outlasts_links(), allowance }
    }

    fn reservation(self, cx: &Context) -> Option<Reservation> {
        Some(Reservation {
            number: self.arrival.time,
            swap: self.swap.into(),
            seat: cx.me.seat?,
            patience_ms: millis(self.allowance.saturating_add(round_trips(cx))),
            relay: self.outlasts_links,
        })
    }
}

/// The observer that has sent a request, or `None` for this node's own.
fn link_of(origin: Origin) -> Option<LinkId> {
    if let Origin::Observer(link, _) = origin { Some(link) } else { None }
}
