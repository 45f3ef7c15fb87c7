//! The time from which a duration counts.
//!
//! A deadline expires once a quorum's clocks have passed it. So a duration counts from the latest clock of some quorum:
//! every quorum that can expire it then includes a clock that has run for the whole duration.
// See `docs/internals/protocol.md#deadlines`.

use std::time::Duration;

use tracing::{info, warn};

use crate::paxos::QueryId;
use crate::replica::peers::Electorate;
use crate::replica::runtime::{Context, Origin};
use crate::replica::time::constants::clock::TOLERANCE;
use crate::settings::millis;
use crate::sorted::Gather;
use crate::timer::Moment;
use crate::transport::LinkId;
use crate::types::{Counters, Seat};
use crate::wire::Message;

/// Readings of the linked voters' wall clocks, which are refreshed with each ping.
#[derive(Clone, Default)]
pub(crate) struct QuorumClock {
    voters: Vec<Voter>,
    /// When a waiting request may cause the next refresh.
    retry_at: Duration,
    /// The requests that wait for the readings of a quorum.
    pub(super) waiting: Vec<Origin>,
}

#[derive(Clone)]
struct Voter {
    link: LinkId,
    /// The unanswered query, and when it was first sent. It is repeated unchanged, so that a slow reply still counts.
    query: Option<(QueryId, Moment)>,
    reading: Option<Reading>,
    /// The uncertainty of its last reply, which is about a round trip.
    uncertainty: Duration,
    /// Whether its skew has been logged.
    is_skewed: bool,
}

/// A peer's clock showed `unix` at some time between `asked` and the steady time `answered`.
#[derive(Clone, Copy)]
struct Reading {
    unix: Duration,
    asked: Moment,
    answered: Duration,
}

impl Reading {
    /// The earliest and the latest time that the peer's clock can show now.
    fn bounds(self, cx: &Context) -> (Duration, Duration) {
        // The steady clock may stop while the machine sleeps.
        let longest = cx.now.saturating_sub(self.asked.steady).max(cx.unix.saturating_sub(self.asked.unix));
        let shortest = cx.now.saturating_sub(self.answered);
        // The peer has rounded its time down.
        let rounding = Duration::from_millis(1);
        (self.unix.saturating_add(shortest), self.unix.saturating_add(longest).saturating_add(rounding))
    }

    /// The least by which the peer's clock differs from the local one.
    fn skew(self, cx: &Context) -> Duration {
        let (earliest, latest) = self.bounds(cx);
        earliest.saturating_sub(cx.unix).max(cx.unix.saturating_sub(latest))
    }

    /// The local time if the reading agrees with it, so that latency does not move the deadlines of a healthy cluster.
    fn estimate(self, cx: &Context) -> Duration {
        let (earliest, latest) = self.bounds(cx);
        let agrees = (earliest..=latest).contains(&cx.unix) && latest <= cx.unix.saturating_add(TOLERANCE);
        if agrees { cx.unix } else { latest }
    }
}

impl Voter {
    fn send_query(&mut self, cx: &mut Context) {
        let now = Moment { steady: cx.now, unix: cx.unix };
        let (query, _) = *self.query.get_or_insert_with(|| (cx.next_query(), now));
        cx.outbox.send(&[self.link], &Message::ClockQuery { query });
    }
}

impl QuorumClock {
    /// Queries all voters.
    pub(crate) fn refresh(&mut self, cx: &mut Context, electorate: &Electorate) {
        self.retry_at = cx.after(cx.settings.retry_after);
        self.voters.retain(|voter| electorate.voter_links().contains(&voter.link));
        self.voters.iter_mut().for_each(|voter| voter.send_query(cx));
        self.query_new_voters(cx, electorate);
        let skews = self.voters.iter().filter_map(|voter| Some(voter.reading?.skew(cx)));
        cx.counters.clock_skew = skews.max().unwrap_or_default();
    }

    /// Queries the voters before the next ping, because a request waits.
    pub(super) fn hurry(&mut self, cx: &mut Context, electorate: &Electorate) {
        if cx.now > self.retry_at {
            self.refresh(cx, electorate)
        } else {
            self.query_new_voters(cx, electorate)
        }
    }

    fn query_new_voters(&mut self, cx: &mut Context, electorate: &Electorate) {
        // Voters answer only a seat that has named its cluster.
        if electorate.own().is_none() || !electorate.is_cluster_id_durable() {
            return;
        }
        for &link in electorate.voter_links() {
            if self.voters.iter().all(|voter| voter.link != link) {
                let mut voter =
                    Voter { link, query: None, reading: None, uncertainty: Duration::ZERO, is_skewed: false };
                voter.send_query(cx);
                self.voters.push(voter);
            }
        }
    }

    /// Records a reply. Returns false if it answers a query of another component.
    pub(crate) fn record(&mut self, cx: &mut Context, seat: Seat, query: QueryId, unix_ms: u64) -> bool {
        for voter in &mut self.voters {
            let Some((_, asked)) = voter.query.take_if(|(sent, _)| *sent == query) else { continue };
            let reading = Reading { unix: Duration::from_millis(unix_ms), asked, answered: cx.now };
            let (earliest, latest) = reading.bounds(cx);
            let usual = std::mem::replace(&mut voter.uncertainty, latest.saturating_sub(earliest));
            if voter.uncertainty > usual.saturating_mul(2).max(TOLERANCE) {
                // The query may have gone unanswered for days, as a spare's does, and keys would last that much longer.
                voter.send_query(cx);
                return true;
            }
            let skew = reading.skew(cx);
            let is_skewed = skew > Counters::MAX_CLOCK_SKEW;
            if is_skewed && !voter.is_skewed {
                let side = if reading.unix > cx.unix { "ahead of" } else { "behind" };
                warn!(
                    "the clock of {seat} is {} s {side} this node's, so keys can expire at the wrong time: \
                     synchronise both with a time server",
                    skew.as_secs()
                );
            } else if voter.is_skewed && !is_skewed {
                info!("the clock of {seat} no longer differs measurably from this node's");
            }
            (voter.reading, voter.is_skewed) = (Some(reading), is_skewed);
            cx.counters.clock_skew = cx.counters.clock_skew.max(skew);
            return true;
        }
        false
    }

    /// The earliest Unix time, in milliseconds, that the clocks of a quorum have not passed. A single fast clock counts
    /// only if there is no quorum without it.
    pub(super) fn now(&self, cx: &Context, electorate: &Electorate) -> Option<u64> {
        let needed = if cx.rules.durations_count_from_quorum() { electorate.quorum() } else { 1 };
        let linked = self.voters.iter().filter(|voter| electorate.voter_links().contains(&voter.link));
        let others = linked.filter_map(|voter| Some(millis(voter.reading?.estimate(cx))));
        let times: Vec<u64> = others.chain([cx.unix_ms()]).gather();
        times
            .iter()
            .copied()
            .filter(|time| times.iter().filter(|other| *other <= time).count() >= needed)
            .min()
    }
}
