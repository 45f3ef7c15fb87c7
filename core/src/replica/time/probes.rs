//! Which seats are too slow to wait for.
//!
//! A late request proves nothing about its seat: the disks may be busy, or the key contended. So it only starts a
//! *probe*, a ping to every seat. A seat is slow if it stays silent well after a quorum has answered.
//!
//! This affects only where requests are executed. Neither agreement nor sessions depend on it.
//!
//! 1. A request that has waited 20 ms, plus a round trip at an observer, starts a **probe**: a Ping to every seat. That
//!    repeats whenever its age has grown by half. An observer adds Probe, which makes the seats probe too.
//! 2. A seat is **slow** if a quorum has answered and it stays silent for a grace period. That starts after the last
//!    answer, and after the seat's usual round-trip time. General overload or distance therefore makes no seat slow.
//! 3. The grace period is three timer steps of 8 ms, or longer ones when answers take longer. A pause of the probing
//!    node uses up only one. Replies, Parts and their acknowledgement, Receiving, extend it, because pings queue behind
//!    them. If the node itself or a whole quorum is over 50 ms late, no seat is judged for four times as long, up to 4
//!    s. A seat with hundreds of queries in flight waits up to twice as long for the first answer.
//! 4. A seat without answers from a quorum sends Isolated, and the peers that still reach it treat it as slow. It
//!    delays the first ballot for an observer by a round trip and `backoff`, so as not to outbid the observer's next
//!    seat.
//! 5. Requests leave a slow seat at once, and new ones avoid it. A seat runs both phases itself. An observer cancels
//!    its request and sends it to the next seat, at most once for each other seat.
//! 6. A seat stays slow for 250 ms, and then until it answers a ping in time. This limits the load that hedging can
//!    add.
//! 7. If a quorum's replies leave a read or a ballot open, the other acceptors get only 5 ms more than a backoff. An
//!    outbid proposer waits another round trip, so that its rival can finish.
//! 8. A home seat passes a rival's decision on to the seats that forwarded entries, which may be cut off from that
//!    rival.
//! 9. A seat that has voted for a slow seat's revision finishes it without reading first.
//!
//! Observers hedge puts, swaps, gets and lease ends. A waiting put or a value above 16 KiB moves only in its first
//! second, because it would lose its place or its progress. A new link has no usual round-trip time until its first
//! Pong, so a distant seat can count as slow once. A probe has one grace period, so a long transfer to one seat
//! postpones the verdict on another.
//!
//! Any request that needs a quorum leaves a seat that has been sending Isolated for a second, or has not learned of the
//! bootstrap, even if the only alternative is a slow seat. A seat with a hung disk still answers pings, so a seat also
//! sends Isolated to observers once no quorum has acknowledged an echo for 5 s plus four recent reply times.
//!
//! A seat that receives hundreds of messages during a probe gives the quorum at least 64 ms beyond its distance, and
//! likewise a seat whose last ping was late already.
// See `docs/internals/protocol.md#slow-seats`.

use std::time::Duration;

use super::constants::Micros;
use super::constants::distance::WORTHWHILE;
use super::constants::probes::{
    BACKLOG_GRACE, HOLD, MAX_RESPITE, MAX_STEP, MIN_INTERVAL, MIN_STEP, OVERLOAD, PER_ATTEMPT, PROBE_AFTER,
    QUEUED, STRANDED_AFTER, UNKNOWN_ROUND_TRIP,
};
use super::distance::Distance;
use crate::rules::Rules;
use crate::transport::LinkId;

/// A silent seat's grace period is this many timer steps, so that a pause of this node uses up only one of them.
const STEPS: u32 = 3;

/// The most attempts that add to a probe's delay.
const MAX_ATTEMPTS: usize = 320;

/// A seat that receives this many messages during a probe has a backlog: the answers queue behind them.
const BACKLOG: u32 = 256;

/// Saturates far enough below the maximum that the sums in this module cannot overflow.
fn micros(time: Duration) -> Micros {
    time.as_secs().min(1 << 40) * 1_000_000 + u64::from(time.subsec_micros())
}

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct Probes {
    rules: Rules,
    seats: Vec<Probed>,
    /// How many seats must answer before the others count as slow.
    witnesses: usize,
    /// Whether this node executes requests itself.
    is_voter: bool,
    /// When the last probe started.
    started: Micros,
    /// The number of messages about registers that have arrived since then.
    received: u32,
    /// The grace period of the probe in progress. A probe lasts until enough seats have answered.
    grace: Option<Grace>,
    /// The end of the current step or, between probes, when to look for late requests.
    due: Option<Micros>,
    /// Whether to probe even without a late request.
    is_requested: bool,
    /// Whether a grace period has passed without enough answers, and they have not arrived since.
    lacks_answers: bool,
    /// The time of this cycle's first input. No ping leaves before the cycle ends.
    cycle_started: Option<Micros>,
    /// When this process last resumed from a pause.
    resumed: Micros,
    /// No grace period ends before this time.
    respite_until: Micros,
}

/// A linked seat.
#[derive(Clone, Copy)]
struct Probed {
    link: LinkId,
    /// The usual round-trip time. It falls at once but rises slowly, so that a stall does not pass for distance.
    round_trip: Option<Micros>,
    /// The round-trip time of the last ping, or 0.
    latest: Micros,
    distance: Distance,
    /// Whether it has yet to answer the last probe.
    is_silent: bool,
    /// When it was last found to be slow, for as long as it is.
    slow_since: Option<Micros>,
    /// The times of its first and last report of isolation, for as long as one follows each pong.
    isolated: Option<(Micros, Micros)>,
    /// Whether such a report has followed the last pong.
    has_reported: bool,
    /// Whether it has yet to learn of the bootstrap.
    is_outside: bool,
}

impl Probed {
    fn is_awaited(&self) -> bool {
        self.is_silent && self.slow_since.is_none()
    }
}

#[derive(Clone, Copy)]
struct Grace {
    step: Micros,
    steps_left: u32,
}

/// What the node has to do about probes.
pub(crate) enum ProbeTask {
    /// Call [`Probes::review`] for each waiting request, and then [`Probes::start_if_due`].
    Review,
    /// Move the requests that wait for slow seats.
    Hedge,
    /// Notify the peers that this seat cannot reach a quorum.
    ReportIsolation,
}

impl Probes {
    pub(crate) fn new(rules: Rules) -> Self {
        Self { rules, ..Self::default() }
    }

    /// Sets the seats to probe. If they have changed, the probe in progress starts again.
    pub(crate) fn set_seats(&mut self, now: Duration, links: &[LinkId], witnesses: usize, is_voter: bool) {
        let mut has_changed = (links.len(), witnesses) != (self.seats.len(), self.witnesses);
        let mut seats = Vec::new();
        for &link in links {
            let known = self.seat(link).copied();
            has_changed |= known.is_none();
            seats.push(known.unwrap_or(Probed {
                link,
                round_trip: None,
                latest: 0,
                distance: Distance::UNKNOWN,
                is_silent: false,
                slow_since: None,
                isolated: None,
                has_reported: false,
                is_outside: false,
            }));
        }
        (self.seats, self.witnesses, self.is_voter) = (seats, witnesses, is_voter);
        if has_changed {
            // A seat needs the round-trip times to notice its own isolation.
            self.is_requested |= self.grace.take().is_some() || is_voter;
            self.lacks_answers &= witnesses > 0;
            self.due = None;
            self.schedule(micros(now) + MIN_INTERVAL);
        }
    }

    fn seat(&mut self, link: LinkId) -> Option<&mut Probed> {
        self.seats.iter_mut().find(|seat| seat.link == link)
    }

    pub(crate) fn has_seat(&self, link: LinkId) -> bool {
        self.seats.iter().any(|seat| seat.link == link)
    }

    pub(crate) fn is_slow(&self, link: LinkId) -> bool {
        self.seats.iter().any(|seat| seat.link == link && seat.slow_since.is_some())
    }

    /// Whether a seat answers but has lastingly no quorum. Even a slow seat is a better choice.
    pub(crate) fn is_stranded(&self, link: LinkId) -> bool {
        let is_lasting = |seat: &Probed| {
            let least = STRANDED_AFTER.max(2 * seat.round_trip.unwrap_or(0));
            seat.isolated.is_some_and(|(first, last)| last >= first + least)
        };
        self.seats.iter().any(|seat| seat.link == link && (seat.is_outside || is_lasting(seat)))
    }

    pub(crate) fn mark_outside(&mut self, is_outside: impl Fn(LinkId) -> bool) {
        self.seats.iter_mut().for_each(|seat| seat.is_outside = is_outside(seat.link));
    }

    /// Whether this is a seat that cannot reach a quorum.
    pub(crate) fn is_isolated(&self) -> bool {
        self.is_voter && (self.lacks_answers || self.seats.len() < self.witnesses)
    }

    /// The usual round-trip time to the farthest seat that is not slow.
    pub(crate) fn round_trip(&self) -> Duration {
        Duration::from_micros(self.farthest())
    }

    /// The usual round-trip time to one seat.
    pub(crate) fn round_trip_to(&self, link: LinkId) -> Duration {
        let seat = self.seats.iter().find(|seat| seat.link == link);
        Duration::from_micros(seat.and_then(|seat| seat.round_trip).unwrap_or(0))
    }

    /// The time within which enough seats for a quorum have answered their last pings.
    pub(crate) fn quorum_round_trip(&self) -> Duration {
        Duration::from_micros(self.nearest_quorum(|seat| seat.latest))
    }

    /// The distance of the nearest quorum, if it is known and that quorum is not local.
    pub(crate) fn quorum_distance(&self) -> Option<Duration> {
        let time = self.nearest_quorum(|seat| seat.distance.time);
        (WORTHWHILE..Distance::UNKNOWN.time).contains(&time).then_some(Duration::from_micros(time))
    }

    fn nearest_quorum(&self, time: fn(&Probed) -> Micros) -> Micros {
        let times = self.seats.iter().map(time);
        let needed = self.needed();
        let is_enough = |time: &Micros| times.clone().filter(|other| other <= time).count() >= needed;
        times.clone().filter(is_enough).min().unwrap_or(0)
    }

    fn distance(&self, link: LinkId) -> Micros {
        self.seats.iter().find(|seat| seat.link == link).map_or(0, |seat| seat.distance.time)
    }

    /// Whether a seat is known to be so far away that a round trip costs more than a few messages.
    pub(crate) fn is_distant(&self, link: LinkId) -> bool {
        (WORTHWHILE..Distance::UNKNOWN.time).contains(&self.distance(link))
    }

    /// Whether one round trip to a seat takes clearly longer than two to the nearest healthy quorum or, for a node
    /// without a vote, to the nearest healthy seat.
    pub(crate) fn is_detour(&self, link: LinkId) -> bool {
        let far = self.distance(link);
        let is_near = |seat: &&Probed| seat.slow_since.is_none() && 2 * seat.distance.time + WORTHWHILE < far;
        far > WORTHWHILE && self.seats.iter().filter(is_near).count() >= self.needed()
    }

    /// How many other seats this node needs for a request.
    fn needed(&self) -> usize {
        if self.is_voter { self.witnesses } else { 1 }
    }

    #[cfg(feature = "broken-rules")]
    pub(crate) fn assume_distant(&mut self) {
        self.seats.iter_mut().for_each(|seat| seat.distance.time = WORTHWHILE);
    }

    fn farthest(&self) -> Micros {
        let usable = self.seats.iter().filter(|seat| seat.slow_since.is_none());
        usable.fold(0, |longest, seat| longest.max(seat.round_trip.unwrap_or(0)))
    }

    pub(crate) fn due(&self) -> Option<Duration> {
        self.due.map(Duration::from_micros)
    }

    fn schedule(&mut self, at: Micros) {
        // An observer with one seat has no alternative to it.
        if self.grace.is_none() && self.seats.len() + usize::from(self.is_voter) > 1 {
            self.due = Some(at.max(self.started + MIN_INTERVAL).min(self.due.unwrap_or(Micros::MAX)));
        }
    }

    /// Schedules a probe for a request that has waited for other seats since `since`: when it becomes late, and each
    /// time that its age has grown by half.
    pub(crate) fn review(&mut self, since: Duration) {
        // A seat probes earlier, so that it has its result by the time an observer's hedged request arrives.
        let network = if self.is_voter { 0 } else { self.farthest() };
        let since = micros(since);
        self.schedule(since + (PROBE_AFTER + network).max(self.started.saturating_sub(since) * 3 / 2));
    }

    /// Schedules a probe as soon as possible.
    pub(crate) fn request(&mut self) {
        self.is_requested = true;
        self.schedule(0);
    }

    pub(crate) fn record_resumed(&mut self, now: Duration) {
        self.resumed = micros(now);
    }

    pub(crate) fn record_message(&mut self) {
        self.received = self.received.saturating_add(1);
    }

    pub(crate) fn end_cycle(&mut self) {
        self.cycle_started = None;
    }

    fn record_delay(&mut self, now: Micros, delay: Micros) {
        if delay > OVERLOAD {
            self.respite_until = self.respite_until.max(now + (4 * delay).min(MAX_RESPITE));
        }
    }

    /// Advances the timer, if it has expired.
    pub(crate) fn take_due(&mut self, now: Duration) -> Option<ProbeTask> {
        let now = micros(now);
        let cycle_started = *self.cycle_started.get_or_insert(now);
        let due = self.due.take_if(|due| *due <= now)?;
        // Between probes, the timer can be set to a time in the past.
        let expected = if self.grace.is_some() { due } else { now };
        self.record_delay(now, now - expected.min(cycle_started));
        let Some(grace) = &mut self.grace else {
            if self.is_requested {
                self.schedule(0);
            }
            return Some(ProbeTask::Review);
        };
        if grace.steps_left > 1 {
            grace.steps_left -= 1;
            self.due = Some(now + grace.step);
            return None;
        }
        if now < self.respite_until {
            self.due = Some(now + grace.step);
            return None;
        }
        let lacks_witnesses = !self.has_witnesses();
        let was_late = |seat: &Probed| seat.is_awaited() && seat.latest > seat.distance.time + QUEUED;
        let backlog_until = self.started + self.quorum_distance().map_or(0, micros) + BACKLOG_GRACE;
        if self.received >= BACKLOG
            && now < backlog_until
            && (lacks_witnesses || self.seats.iter().any(was_late))
        {
            self.due = Some(backlog_until);
            return None;
        }
        if lacks_witnesses {
            self.lacks_answers = true;
            return self.is_isolated().then_some(ProbeTask::ReportIsolation);
        }
        for seat in self.seats.iter_mut().filter(|seat| seat.is_silent) {
            seat.slow_since = Some(now);
        }
        self.finish(now);
        Some(ProbeTask::Hedge)
    }

    /// Starts a probe if one is due. The caller must then ping the seats. The pings queue behind the queries of
    /// `attempts`, so a burst of those would look like isolation.
    pub(crate) fn start_if_due(&mut self, now: Duration, attempts: usize) -> bool {
        let now = micros(now);
        let is_due = self.due.is_some_and(|due| due <= now);
        if is_due {
            (self.started, self.is_requested, self.received) = (now, false, 0);
            self.seats.iter_mut().for_each(|seat| seat.is_silent = true);
            self.record_delay(now, micros(self.quorum_round_trip()).saturating_sub(self.farthest()));
            self.restart_grace(now, attempts.min(MAX_ATTEMPTS) as Micros * PER_ATTEMPT);
        }
        is_due
    }

    fn has_witnesses(&self) -> bool {
        self.seats.iter().filter(|seat| !seat.is_silent).count() >= self.witnesses
    }

    /// Gives the silent seats a full grace period, from now or from when their answers normally arrive. It is longer
    /// if the last answer was `late`, because queues of different lengths are then likely.
    fn restart_grace(&mut self, now: Micros, late: Micros) {
        let has_witnesses = self.has_witnesses();
        self.lacks_answers &= !has_witnesses;
        let unknown = if has_witnesses { 0 } else { UNKNOWN_ROUND_TRIP };
        // Seats that report isolation still answer. Unless they are awaited, distant ones keep each other isolated.
        let is_witness = |seat: &Probed| seat.is_silent && seat.isolated.is_some() && !has_witnesses;
        let awaited = self.seats.iter().filter(|seat| seat.is_awaited() || is_witness(seat));
        let usual = awaited.map(|seat| seat.round_trip.unwrap_or(unknown)).max();
        if usual.is_none() && has_witnesses {
            return self.finish(now);
        }
        let took = usual.filter(|_| self.rules.distant_is_not_slow()).unwrap_or(0).max(now - self.started);
        let step = (MIN_STEP + took / 32 + late / 4).min(MAX_STEP);
        (self.grace, self.due) = (Some(Grace { step, steps_left: STEPS }), Some(self.started + took + step));
    }

    fn finish(&mut self, now: Micros) {
        (self.grace, self.due) = (None, None);
        self.schedule(now);
    }

    /// Records the answer to any ping, whose time `sent` is rounded down to milliseconds. Returns whether that ping was
    /// the last probe.
    pub(crate) fn record_pong(&mut self, now: Duration, link: LinkId, sent: Duration) -> bool {
        let (at, sent, started) = (micros(now), micros(sent), self.started - self.started % 1_000);
        let latest = at.saturating_sub(sent.max(self.resumed));
        let Some(seat) = self.seat(link) else { return false };
        if !std::mem::take(&mut seat.has_reported) {
            seat.isolated = None;
        }
        let took = at.saturating_sub(sent);
        let usual = seat.round_trip.map_or(took, |usual| took.min(usual + usual / 8 + 2_000));
        (seat.round_trip, seat.latest) = (Some(usual), latest);
        seat.distance.record(at, took);
        seat.slow_since.take_if(|since| at >= *since + HOLD && took <= usual + usual / 8 + PROBE_AFTER);
        if sent >= started && std::mem::take(&mut seat.is_silent) && self.grace.is_some() {
            if self.seats.iter().filter(|seat| !seat.is_silent).count() == self.witnesses {
                self.record_delay(at, took - usual);
            }
            self.restart_grace(at, took - usual);
        }
        sent == started
    }

    /// Extends the grace period for a seat that is working through the messages ahead of the probe or its answer.
    pub(crate) fn record_progress(&mut self, now: Duration, link: LinkId) {
        if let Some(grace) = &mut self.grace
            && self.seats.iter().any(|seat| seat.link == link && seat.is_awaited())
            && self.due <= Some(micros(now) + grace.step)
        {
            grace.steps_left = 2 * STEPS;
        }
    }

    /// Records a seat's report that it cannot reach a quorum. Returns whether the sender is a seat.
    pub(crate) fn record_isolated(&mut self, now: Duration, link: LinkId) -> bool {
        let (now, Some(seat)) = (micros(now), self.seat(link)) else { return false };
        seat.isolated = Some((seat.isolated.map_or(now, |(first, _)| first), now));
        (seat.slow_since, seat.has_reported) = (Some(now), true);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distant_seats_that_report_isolation_do_not_isolate_this_one() {
        let (mut probes, links, ms) = (Probes::default(), [LinkId(1), LinkId(2)], Duration::from_millis);
        probes.set_seats(ms(0), &links, 1, true);
        for link in links {
            probes.record_pong(ms(40), link, ms(0));
            probes.record_isolated(ms(40), link);
        }
        assert!(probes.start_if_due(ms(40), 0));
        for now in 40..120 {
            probes.take_due(ms(now));
            probes.end_cycle();
            assert!(now > 80 || !probes.is_isolated(), "the answers are not due at {now} ms");
        }
        assert!(probes.is_isolated());
    }
}
