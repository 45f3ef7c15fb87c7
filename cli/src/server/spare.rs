//! Runs a spare: a node that waits for a seat beyond the cluster's size.
//!
//! A spare can also get an existing seat. `paxoskv replace SEAT --with` gives it the seat of a lost store, and with
//! `--auto-replace` it stands in for an absent one.

use std::future::pending;
use std::time::Duration;

use futures::StreamExt;
use paxoskv::admin::{Seat, SeatState, SeatStatus, Status};
use paxoskv::storage::Aside;
use paxoskv::{NativeNode, Secret};
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{info, warn};

use super::hang_probe::is_hung;
use super::launch::{banner, start_as, wait};
use crate::args::NodeArgs;
use crate::failure::{Exit, Failure};
use crate::system::signals;

/// How long a restart is retried, and the delay between attempts.
const RESTART_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// How often to probe a hung node.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

/// No link comes up if a round trip takes longer.
const MAX_ROUND_TRIP: Duration = Duration::from_secs(20);

/// A spare starts to stand in after the `--auto-replace` time divided by this. The seats then wait the full time.
const STAND_IN_DIVISOR: u32 = 10;
/// It gives up after this multiple of the `--auto-replace` time.
const GIVE_UP_FACTOR: u32 = 4;

/// Why a spare restarts. A node cannot change its seat while it runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Move {
    /// It was given this seat.
    Given(Seat),
    /// The store in this seat is absent.
    StandIn(Seat),
    /// The absent store was not removed, so the node becomes a spare again.
    Back,
}

struct Spare {
    own: Seat,
    /// The seat whose store this node stands in for.
    stands_in: Option<Seat>,
    /// The last seat that it stood in for. Lost seats are tried in turn, because one may be unreachable only from this
    /// node.
    last: Option<Seat>,
    auto_replace: Option<Duration>,
}

/// Whether a previous store in the node's directory was removed from its seat. If so, the node is always a spare.
pub(super) fn is_successor(node: &NativeNode) -> bool {
    node.folder().is_some_and(|folder| Aside::TakenOut.folder(folder).exists())
}

/// Runs a spare until it stops.
pub(super) async fn serve(
    mut node: NativeNode,
    args: &NodeArgs,
    secret: &Option<Secret>,
) -> Result<Exit, Failure> {
    let mut signals = signals::listen()?;
    let Some(own) = node.seat() else { return Err(Failure::error("a spare needs a seat number")) };
    let mut spare = Spare { own, stands_in: None, last: None, auto_replace: args.common.auto_replace };
    loop {
        info!("{}", banner(&node, args));
        spare.stands_in = match wait(&node, &mut signals, spare.next_move(&node)).await {
            Ok(None) => return Ok(Exit::Done),
            Ok(Some(Move::Given(seat))) => {
                info!("this node was given {seat}; restarting in that seat");
                None
            }
            Ok(Some(Move::StandIn(seat))) => {
                info!("{seat} is lost; restarting to take it over if it stays lost");
                spare.last = Some(seat);
                Some(seat)
            }
            Ok(Some(Move::Back)) => None,
            Err(failure) if spare.stands_in.is_some() && failure.code == "Refused" => {
                info!("this node is a spare again: {}", failure.message);
                None
            }
            Err(failure) => return Err(failure),
        };
        // The store records which seat it holds.
        node = restart(args, secret, own.get(), spare.stands_in).await?;
    }
}

/// Restarts a node that has just stopped, retrying until its ports are free.
pub(super) async fn restart(
    args: &NodeArgs,
    secret: &Option<Secret>,
    seat: u8,
    stands_in: Option<Seat>,
) -> Result<NativeNode, Failure> {
    let deadline = Instant::now() + RESTART_TIMEOUT;
    loop {
        match start_as(args, secret, seat, stands_in).await {
            Err(_) if Instant::now() < deadline => sleep(RETRY_DELAY).await,
            started => return started,
        }
    }
}

impl Spare {
    /// Waits until the node has to restart.
    async fn next_move(&self, node: &NativeNode) -> Move {
        let mut statuses = node.cluster().statuses();
        let mut due: Option<(Move, Instant)> = None;
        let (mut epoch, mut warned) = (None, None);
        loop {
            let is_due = async {
                match due {
                    Some((next, at)) => {
                        sleep_until(at).await;
                        if let Move::StandIn(seat) = next {
                            wait_while_hung(node, seat, &mut warned).await;
                        }
                        next
                    }
                    None => pending().await,
                }
            };
            let status = tokio::select! {
                status = statuses.next() => status,
                next = is_due => return next,
            };
            let Some(status) = status else { return pending().await };
            if epoch.replace(status.epoch) != Some(status.epoch) {
                // A new node passes through old rosters, whose stores may be long gone.
                due.take_if(|(next, _)| matches!(next, Move::StandIn(_)));
            }
            // Keep the original deadline while the planned move is unchanged.
            due = self.plan(&status).map(|(next, after)| match due {
                Some((before, at)) if before == next => (next, at),
                _ => (next, Instant::now() + after),
            });
        }
    }

    /// The next move and its delay, assuming that the status does not change.
    fn plan(&self, status: &Status) -> Option<(Move, Duration)> {
        if has_seat(status) {
            return None;
        }
        if let Some(seat) = given_seat(status, self.stands_in.unwrap_or(self.own)) {
            return Some((Move::Given(seat), Duration::ZERO));
        }
        let time = self.auto_replace?;
        if self.stands_in.is_some() {
            return Some((Move::Back, time * GIVE_UP_FACTOR));
        }
        let after = |seat: &SeatStatus| match (seat.state, seat.store) {
            (SeatState::Lost, _) => Some(time / STAND_IN_DIVISOR),
            // An operator may be about to start a node in this seat.
            (SeatState::Empty, None) => Some(time),
            _ => None,
        };
        let lost = status.seats.iter().filter_map(|seat| Some((seat.seat, after(seat)?)));
        let next = lost.clone().find(|(seat, _)| Some(*seat) > self.last).or_else(|| lost.clone().next());
        let others_are_up = status.up() >= status.needed();
        next.filter(|_| others_are_up).map(|(seat, after)| (Move::StandIn(seat), after))
    }
}

/// Waits while the node in a lost seat is hung rather than dead. `warned` is the last seat that was logged.
async fn wait_while_hung(node: &NativeNode, seat: Seat, warned: &mut Option<Seat>) {
    let Some(status) = node.cluster().statuses().next().await else { return };
    let holds = |of: &&SeatStatus| of.seat == seat && of.state == SeatState::Lost;
    let Some(store) = status.seats.iter().find(holds).and_then(|of| of.store) else { return };
    while is_hung(&node.cluster().addresses(store).await, round_trip(node).await).await {
        if warned.replace(seat) != Some(seat) {
            warn!(
                "the node in {seat} is hung and keeps its seat; kill its process, or run `paxoskv replace {}`",
                seat.get()
            );
        }
        sleep(PROBE_INTERVAL).await;
    }
}

/// Times a local get, which a spare sends to a seat.
async fn round_trip(node: &NativeNode) -> Duration {
    let started = tokio::time::Instant::now();
    let answer = node.cluster().get("").local().timeout(MAX_ROUND_TRIP).await;
    answer.map_or(Duration::ZERO, |_| started.elapsed())
}

/// The seat that the node was given instead of `waits_for`, if any.
fn given_seat(status: &Status, waits_for: Seat) -> Option<Seat> {
    let is_own = |seat: &&SeatStatus| seat.state == SeatState::Waiting && seat.seat == waits_for;
    let store = status.seats.iter().find(is_own)?.store;
    let holds = |seat: &&SeatStatus| seat.state != SeatState::Waiting && seat.store == store;
    status.seats.iter().find(holds).map(|seat| seat.seat)
}

/// Whether the node holds a seat; another spare may then be waiting under its old number. An empty seat with a store is
/// the node's own, before it can vote.
fn has_seat(status: &Status) -> bool {
    status.seats.iter().any(|seat| match seat.state {
        SeatState::Own => true,
        state => state == SeatState::Empty && seat.store.is_some(),
    })
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn stands_in_for_lost_seats_in_turn() {
        let seat = |n| Seat::new(n).unwrap();
        let status = |states: [SeatState; 3]| {
            Status::new("", 3, (1..).zip(states).map(|(n, state)| SeatStatus::new(seat(n), state)).collect())
        };
        let next = |states, last, stands_in| {
            let auto_replace = Some(Duration::from_secs(10));
            Spare { own: seat(4), stands_in, last, auto_replace }.plan(&status(states))
        };
        let [up, lost, empty] = [SeatState::Connected, SeatState::Lost, SeatState::Empty];
        let stands_in = |n, seconds| Some((Move::StandIn(seat(n)), Duration::from_secs(seconds)));
        assert_eq!(next([up, up, up], None, None), None);
        assert_eq!(next([up, lost, up], None, None), stands_in(2, 1));
        assert_eq!(next([up, lost, up], Some(seat(2)), None), stands_in(2, 1));
        assert_eq!(next([up, empty, up], None, None), stands_in(2, 10));
        assert_eq!(next([up, lost, lost], None, None), None, "the others are not a quorum");
        assert_eq!(next([up, lost, up], None, Some(seat(2))), Some((Move::Back, Duration::from_secs(40))));
        assert_eq!(next([up, lost, SeatState::Own], None, None), None, "it has a seat");
    }
}
