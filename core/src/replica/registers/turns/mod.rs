//! Turns for the clients that swap one key (`docs/internals/protocol.md#turns`).
//!
//! As in Lamport's bakery, a client that has to wait draws a number, and each seat holds back its own clients while it
//! knows of a lower one. That only delays requests, so seats need not agree on the line.
//!
//! 1. A client is its lane. It is expected to retry if it sends **Update**, the swap of `set` and `update`, or has
//!    followed a loss with a swap of a later revision. It has 2 s for that, or 5 s if it has not read the key again.
//! 2. When such a client's swap is stale or has to wait, its seat sends Queued with the next number. From the third
//!    loss in a row, the other seats relay that around broken links.
//! 3. While a lower number is in line, each seat proposes no swap of its own clients. It also holds back the answers to
//!    those that retry promptly, so that each computes one value per turn. Renewals and recovery are exempt.
//! 4. A turn ends when a revision of its lane is learned. It expires after 20 ms, four round trips and twice the time
//!    that the client last took to retry. That last part is at most 250 ms. Both constants grow with each loss in a
//!    row. An Update's limit is twice its time once two tries have confirmed that. A lost link ends a turn of over 5 s,
//!    once per call. JavaScript keeps the turn of a slow function with a **keepalive** each second: a swap of revision
//!    2^53 - 2, which loses and gets at least 3 s.
//! 5. An expiry takes all clients of that seat out of the line, so a failure costs one turn. They keep their numbers.
//! 6. A lane also queues when two entries in a row end before its swaps. During a turn, seats propose only the puts
//!    from that client's link.
//! 7. A seat passes on the entry with which its client has used a turn, for seats that are cut off from the home seat.

mod departures;
mod vacancy;

use std::hash::{Hash, Hasher};
use std::time::Duration;

use super::attempt::{Attempt, Goal, Stage};
use super::swap::{Fate, Swap};
use super::table::Records;
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Origin, Slot};
use crate::settings::millis;
use crate::sorted::Map;
use crate::transport::LinkId;
use crate::types::{Generation, KeyId, Seat, Stamp, SwapId};
use crate::wire::{Message, Reservation};

/// Milliseconds. All times here are far from overflowing.
type Millis = u64;

/// The part of a turn that covers jitter. It doubles with every second loss in a row.
const SLACK: Millis = 20;

/// The limit on the part of a turn that covers the client's round trip. It doubles with each loss in a row.
const ALLOWANCE: Millis = 250;

const MAX_LOSSES: u8 = 8;

/// A plain swap counts as a retry if it follows the loss within this time.
const RETRY_WITHIN: Millis = 2_000;

/// The limit for one that has not read the key again, and on its allowance. A client that only swaps now and then must
/// not make the others time out.
const COMPUTE_WITHIN: Millis = 5_000;

/// The answer to a plain swap waits for its turn only if the client has retried within this time.
const PROMPT: Millis = 50;

/// How long a seat remembers a client, at least.
const MEMORY: Millis = 120_000;

/// The same for a client that is in line, or computes an update. No turn is longer.
const DAY: Millis = 86_400_000;

/// The least allowance after a keepalive. Clients send one each second.
const KEEPALIVE: Millis = 3_000;

const MAX_CLIENTS: usize = 1_024;
const MAX_KEYS: usize = 4_096;

/// The line of each key on which swaps have recently lost. A stale slot only causes a needless delay.
#[derive(Clone, Default)]
pub(crate) struct Turns {
    lines: Map<Slot, Line>,
    pruned: Millis,
}

#[derive(Clone, Default)]
struct Line {
    /// Sorted by lane.
    clients: Vec<Client>,
    /// The highest number seen.
    last: u64,
    /// The swap whose client has the turn, and when the turn ends.
    turn: Option<(SwapId, Millis)>,
}

/// A lane that has lost or waited.
#[derive(Clone)]
struct Client {
    /// The last swap for which it queued, or else its first loser.
    swap: SwapId,
    /// 0 once it has used or missed its turn.
    number: u64,
    /// The seat at which it waits, or `None` if it is not in line.
    seat: Option<Seat>,
    /// The length of its turn.
    patience: Millis,
    /// When it last queued, or was answered.
    seen: Millis,
    /// If its last swap lost here: its ID, the revision that it expected, and the highest that the answer can have had.
    stale: Option<(SwapId, u64, u64)>,
    /// How long it took to retry after its last loss, or `None` if it did not.
    round_trip: Option<Millis>,
    /// The same for the loss before. One late swap may be new work or a hiccup, so a long turn needs two.
    previous_trip: Option<Millis>,
    /// Consecutive losses.
    losses: u8,
    /// The last generation that ended before its swap, since it last won.
    outlived: Option<Generation>,
    /// Its observer's link, if it waits at this seat.
    link: Option<LinkId>,
    /// Whether it last queued for a set at this seat.
    is_set: bool,
    /// Whether its last loser was an Update or a keepalive.
    persists: bool,
    /// Whether a lost link has cost it a turn, since it last won.
    was_unlinked: bool,
}

impl Line {
    fn index_of(&self, swap: SwapId) -> usize {
        self.clients.partition_point(|client| client.swap < swap && !client.swap.shares_lane(swap))
    }

    fn find(&mut self, swap: SwapId) -> Option<&mut Client> {
        let index = self.index_of(swap);
        self.clients.get_mut(index).filter(|client| client.swap.shares_lane(swap))
    }

    /// Finds or adds a lane. Returns `None` if the line is full of waiting clients.
    fn enter(&mut self, swap: SwapId, now: Millis) -> Option<&mut Client> {
        if self.find(swap).is_none() {
            if self.clients.len() >= MAX_CLIENTS {
                self.clients.remove(self.clients.iter().position(|client| client.seat.is_none())?);
            }
            let (seat, stale, round_trip) = (None, None, None);
            self.clients.insert(
                self.index_of(swap),
                Client {
                    swap,
                    number: 0,
                    seat,
                    patience: 0,
                    seen: now,
                    stale,
                    round_trip,
                    previous_trip: None,
                    losses: 0,
                    outlived: None,
                    link: None,
                    is_set: false,
                    persists: false,
                    was_unlinked: false,
                },
            );
        }
        let client = self.find(swap)?;
        client.seen = now;
        Some(client)
    }

    fn queue(&mut self, now: Millis, reservation: &Reservation) {
        let swap = reservation.swap.into();
        self.last = self.last.max(reservation.number);
        if let Some(client) = self.enter(swap, now).filter(|client| client.swap <= swap) {
            (client.swap, client.number, client.seat) = (swap, reservation.number, Some(reservation.seat));
            let before = std::mem::replace(&mut client.patience, reservation.patience_ms.min(DAY));
            if client.patience > before.max(COMPUTE_WITHIN) {
                self.turn.take_if(|(holder, _)| *holder == swap);
            }
        }
        self.advance(now);
    }

    /// Starts the next turn if the last one is over. Returns the number and the swap of the client that has it.
    fn advance(&mut self, now: Millis) -> Option<(u64, SwapId)> {
        loop {
            let waiting = self.clients.iter_mut().filter(|client| client.seat.is_some());
            let turn = self.turn.take();
            let first = waiting.min_by_key(|client| (client.number, client.swap))?;
            let end =
                turn.filter(|(swap, _)| *swap == first.swap).map_or(now + first.patience, |(_, end)| end);
            if now < end {
                self.turn = Some((first.swap, end));
                return Some((first.number, first.swap));
            }
            // A failed seat or node must cost only one turn. Its other clients keep their numbers if they return.
            first.number = 0;
            let seat = first.seat;
            self.clients
                .iter_mut()
                .filter(|client| client.seat == seat)
                .for_each(|client| client.seat = None);
        }
    }

    fn record_win(&mut self, writer: SwapId) -> Option<Seat> {
        let client = self.find(writer).filter(|client| client.swap <= writer)?;
        (client.swap, client.number, client.losses, client.outlived) = (writer.next(), 0, 0, None);
        client.was_unlinked = false;
        client.seat.take()
    }

    /// Gives a new swap its client's number, or the next one.
    fn admit(&mut self, cx: &Context, swap: &mut Swap) {
        swap.standing.number = self.last.saturating_add(1);
        let Some(client) = self.find(swap.request.into()) else { return };
        if let Some((loser, stale, told)) = client.stale.take()
            && !swap.is_keepalive()
            // A repetition of the loser says nothing about the client's speed.
            && (swap.fate, swap.expected.revision) != (Fate::Unknown, stale)
        {
            let took = millis(cx.now).saturating_sub(client.seen);
            let limit = rounds(cx)
                + match (swap.expected.revision <= told, client.persists) {
                    // A gap in the lane's numbers marks a new call, whose idle time is no computation.
                    (true, true) if loser.next() == SwapId::from(swap.request) => DAY,
                    (true, false) => COMPUTE_WITHIN,
                    _ => RETRY_WITHIN,
                };
            let is_retry = (client.persists || swap.expected.revision > stale) && took < limit;
            client.previous_trip = client.round_trip;
            (client.round_trip, client.losses) =
                (is_retry.then_some(took), MAX_LOSSES.min(client.losses + 1));
        }
        if client.number > 0 {
            swap.standing.number = client.number;
        }
    }

    /// Holds a stale set that has no place in line, if an earlier set at this seat can carry it.
    fn boards(&mut self, seat: Seat, swap: &mut Swap) -> bool {
        let carries = |client: &Client| {
            client.is_set && client.seat == Some(seat) && client.number <= swap.standing.number
        };
        let boards = swap.is_set()
            && swap.spare == Some(0)
            && swap.fate != Fate::Unknown
            && self.find(swap.request.into()).is_none_or(|client| client.seat.is_none())
            && self.clients.iter().any(carries);
        swap.standing.held_until = self.turn.filter(|_| boards).map(|(_, end)| Duration::from_millis(end));
        swap.standing.is_passenger = swap.is_held();
        swap.is_held()
    }

    /// The reservation with which a swap queues, if its client is expected to retry.
    fn reserve(&mut self, cx: &Context, seat: Seat, swap: &Swap) -> Option<Reservation> {
        let client = self.find(swap.request.into());
        let (last, previous, losses) =
            client.map_or((None, None, 0), |client| (client.round_trip, client.previous_trip, client.losses));
        let allowance = if swap.persists() {
            let confirmed = previous.filter(|_| losses > 1).unwrap_or(0);
            let least = if swap.is_update { 0 } else { KEEPALIVE };
            (2 * last.unwrap_or(0)).min((ALLOWANCE << losses).max(2 * confirmed)).max(least)
        } else {
            (2 * last.min(previous.or(last))?).min(ALLOWANCE << losses).min(COMPUTE_WITHIN)
        };
        Some(Reservation {
            number: swap.standing.number,
            swap: swap.request,
            seat,
            patience_ms: (SLACK << (losses / 2)) + allowance + rounds(cx),
            relay: losses > 2,
        })
    }
}

impl Turns {
    fn open(&mut self, slot: Slot, now: Millis) -> &mut Line {
        if self.lines.len() > MAX_KEYS {
            self.lines.clear();
        }
        if now > self.pruned + MEMORY {
            let before = std::mem::replace(&mut self.pruned, now);
            self.lines.retain(|_, line| {
                line.clients.retain(|client| {
                    let is_awaited = client.seat.is_some() || client.persists && client.stale.is_some();
                    client.seen + if is_awaited { DAY } else { 0 } >= before
                });
                !line.clients.is_empty()
            });
        }
        self.lines.entry(slot).or_default()
    }

    /// Ends the turn of the client whose revision this seat has learned. A put names no lane, but only the client
    /// that has the turn can have sent it. Returns the seat at which the client was in line.
    pub(crate) fn record_win(&mut self, cx: &Context, slot: Slot, stamp: Stamp) -> Option<Seat> {
        let line = self.lines.get_mut(&slot)?;
        let seat = line.record_win(
            line.turn.filter(|_| stamp.revision == 0).map_or(stamp.writer.into(), |(swap, _)| swap),
        );
        line.advance(millis(cx.now));
        seat
    }

    /// Puts another seat's client in line, unless its win has overtaken the announcement. Returns the key if its
    /// turn now ends earlier.
    pub(crate) fn handle_queued(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        records: &Records,
        id: &KeyId,
        reservation: Reservation,
    ) -> Option<Slot> {
        let swap = SwapId::from(reservation.swap);
        if let Some(slot) = records.find(id)
            && Some(reservation.seat) != electorate.own()
            && records.last_winner(&swap.row()) < Some(swap)
        {
            let line = self.open(slot, millis(cx.now));
            let before = line.turn.map(|(_, end)| end);
            line.queue(millis(cx.now), &reservation);
            if reservation.relay {
                announce(cx, electorate, id, Reservation { relay: false, ..reservation });
            }
            return (line.turn.map(|(_, end)| end) < before).then_some(slot);
        }
        None
    }

    /// Decides which of an attempt's swaps have to wait. Call this before proposing or answering any.
    pub(super) fn review(
        &mut self,
        cx: &mut Context,
        electorate: &Electorate,
        records: &Records,
        slot: Slot,
        attempt: &mut Attempt,
    ) {
        let (now, generation) = (millis(cx.now), attempt.generation);
        let mut first = None;
        for pending in &mut attempt.pending {
            let Goal::Swap(swap) = &mut pending.goal else { continue };
            swap.standing.is_passenger = false;
            if swap.standing.held_until.take().is_some() && matches!(attempt.stage, Stage::Waiting) {
                attempt.stage = Stage::Idle;
            }
            let entry = records.learned(slot, generation).filter(|entry| entry.is_mutable());
            let (Some(entry), Some(id), Some(seat)) = (entry, records.id(slot), electorate.own()) else {
                continue;
            };
            let (revision, own) = (entry.revision(), SwapId::from(swap.request));
            let is_stale = swap.expected.revision < revision || swap.is_keepalive();
            let competes = swap.expected.generation == generation
                && (is_stale || swap.expected.revision == revision)
                && swap.fate != Fate::Chosen
                && pending.origin != Origin::Cluster
                && !id.is_system();
            if !competes || !is_stale && !self.lines.contains_key(&slot) || !cx.rules.swaps_take_turns() {
                continue;
            }
            let line = self.open(slot, now);
            if swap.standing.number == 0 {
                line.admit(cx, swap);
            }
            first = first.or_else(|| line.advance(now));
            if is_stale && line.boards(seat, swap) {
                continue;
            }
            let is_behind =
                first.is_some_and(|first| !first.1.shares_lane(own) && first < (swap.standing.number, own));
            if !is_behind && std::mem::take(&mut swap.standing.is_capped) {
                swap.standing.is_announced = false;
            }
            if (is_stale || is_behind)
                && !std::mem::replace(&mut swap.standing.is_announced, true)
                && let Some(mut reservation) = line.reserve(cx, seat, swap)
            {
                swap.standing.is_capped = is_behind && cap(cx, &mut reservation);
                line.queue(now, &reservation);
                announce(cx, electorate, id, reservation);
                first = None;
                if let Some(client) = line.find(own) {
                    (client.link, client.is_set) = (link_of(pending.origin), swap.is_set());
                }
            }
            let end = line.turn.filter(|_| is_behind).map(|(_, end)| Duration::from_millis(end));
            if !is_stale {
                swap.standing.held_until = end;
            } else if let Some(client) = line.enter(own, now) {
                // An answer before its turn would be outdated by then.
                client.persists = swap.persists();
                let is_prompt = client.persists || client.round_trip < Some(PROMPT + rounds(cx));
                swap.standing.held_until =
                    end.filter(|_| is_prompt && client.seat.is_some() && swap.fate != Fate::Unknown);
                client.stale =
                    swap.standing.held_until.is_none().then_some((own, swap.expected.revision, revision));
            }
        }
    }

    /// For the model checker.
    pub(super) fn digest(&self, slot: Slot, hasher: &mut impl Hasher) {
        let clients = self.lines.get(&slot).into_iter().flat_map(|line| &line.clients);
        for client in clients.filter(|client| client.seat.is_some()) {
            (client.swap, client.number).hash(hasher);
        }
    }
}

/// Shortens the turn of a client that still waits, and may be cancelled. Returns whether it needs more.
fn cap(cx: &Context, reservation: &mut Reservation) -> bool {
    let needed = reservation.patience_ms;
    reservation.patience_ms = needed.min(COMPUTE_WITHIN + rounds(cx));
    reservation.patience_ms < needed
}

fn link_of(origin: Origin) -> Option<LinkId> {
    if let Origin::Observer(link, _) = origin { Some(link) } else { None }
}

/// The time for a seat to learn a revision, read it, and get the next one chosen and announced.
fn rounds(cx: &Context) -> Millis {
    4 * millis(cx.recent_pace().max(cx.probes.round_trip())).min(MEMORY)
}

fn announce(cx: &mut Context, electorate: &Electorate, id: &KeyId, reservation: Reservation) {
    cx.outbox.send(electorate.others(id), &Message::Queued { id: id.clone(), reservation });
}
