//! A node that waits for a seat which the cluster does not have. It may get another one: `paxoskv replace SEAT --with` gives it that of
//! a lost store, and with `--auto-replace` it stands in for a store that is away.

use std::future::pending;
use std::time::Duration;

use futures::StreamExt;
use paxoskv::storage::Aside;
use paxoskv::{NativeNode, Seat, SeatState, SeatStatus, Secret, Status};
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{info, warn};

use super::hang_probe::hangs;
use super::launch::{introduction, start_as, wait};
use crate::cli::args::NodeArgs;
use crate::cli::failure::{Exit, Failure};
use crate::cli::system::signals;

/// How long a spare tries to start anew, and how long it waits in between.
const PATIENCE: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(100);

/// How often a spare looks whether a node still hangs.
const LOOK: Duration = Duration::from_secs(2);

/// A spare begins to stand in after a tenth of the time of `--auto-replace`. The seats then wait for the whole time.
const EARLY: u32 = 10;
/// It gives up after so many times that time.
const LATE: u32 = 4;

/// The reason why a spare starts anew: a node sits in one seat from its start to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Move {
    /// It was given this seat.
    Given(Seat),
    /// The store in this seat is away.
    StandIn(Seat),
    /// That store has not been taken out.
    Back,
}

struct Spare {
    own: Seat,
    /// The seat whose store this node stands in for.
    stands_in: Option<Seat>,
    /// The last seat that it stood in for. Where several are lost they take turns, since this node may not reach one that others do.
    last: Option<Seat>,
    auto_replace: Option<Duration>,
}

/// Whether an earlier store in the node's folder was taken out of its seat. That makes the node a spare, whatever it was told.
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
    let Some(own) = node.seat() else { return Err(Failure::error("a spare waits for a seat")) };
    let mut spare = Spare { own, stands_in: None, last: None, auto_replace: args.auto_replace };
    loop {
        info!("{}", introduction(&node, args));
        spare.stands_in = match wait(&node, &mut signals, spare.next_move(&node)).await {
            Ok(None) => return Ok(Exit::Done),
            Ok(Some(Move::Given(seat))) => {
                info!("this node was given {seat}, and starts anew there");
                None
            }
            Ok(Some(Move::StandIn(seat))) => {
                info!("{seat} is lost: this node starts anew, and gets that seat if it stays lost");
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
        // Its store knows which seat it has.
        node = start_anew(args, secret, own.get(), spare.stands_in).await?;
    }
}

/// Starts a node that has just stopped. It may take a moment until its ports are free.
pub(super) async fn start_anew(
    args: &NodeArgs,
    secret: &Option<Secret>,
    seat: u8,
    stands_in: Option<Seat>,
) -> Result<NativeNode, Failure> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match start_as(args, secret, seat, stands_in).await {
            Err(_) if Instant::now() < deadline => sleep(PAUSE).await,
            started => return started,
        }
    }
}

impl Spare {
    /// Waits until the node has to start anew.
    async fn next_move(&self, node: &NativeNode) -> Move {
        let mut statuses = node.cluster().statuses();
        let mut due: Option<(Move, Instant)> = None;
        let (mut epoch, mut is_told) = (None, None);
        loop {
            let is_due = async {
                match due {
                    Some((next, at)) => {
                        sleep_until(at).await;
                        if let Move::StandIn(seat) = next {
                            while_it_hangs(node, seat, &mut is_told).await;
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
            // The time counts from when that was so first.
            due = self.plan(&status).map(|(next, after)| match due {
                Some((before, at)) if before == next => (next, at),
                _ => (next, Instant::now() + after),
            });
        }
    }

    /// The reason why the node will start anew if the cluster stays like this, and after which time.
    fn plan(&self, status: &Status) -> Option<(Move, Duration)> {
        if sits(status) {
            return None;
        }
        if let Some(seat) = given_seat(status, self.stands_in.unwrap_or(self.own)) {
            return Some((Move::Given(seat), Duration::ZERO));
        }
        let time = self.auto_replace?;
        if self.stands_in.is_some() {
            return Some((Move::Back, time * LATE));
        }
        let after = |seat: &SeatStatus| match (seat.state, seat.store) {
            (SeatState::Lost, _) => Some(time / EARLY),
            // Somebody may be about to start a node there.
            (SeatState::Empty, None) => Some(time),
            _ => None,
        };
        let lost = status.seats.iter().filter_map(|seat| Some((seat.seat, after(seat)?)));
        let next = lost.clone().find(|(seat, _)| Some(*seat) > self.last).or_else(|| lost.clone().next());
        let others_are_up = status.up() >= status.needed();
        next.filter(|_| others_are_up).map(|(seat, after)| (Move::StandIn(seat), after))
    }
}

/// Waits for as long as the node in a lost seat merely hangs. `is_told` is the seat of which that was logged last.
async fn while_it_hangs(node: &NativeNode, seat: Seat, is_told: &mut Option<Seat>) {
    let Some(status) = node.cluster().statuses().next().await else { return };
    let holds = |of: &&SeatStatus| of.seat == seat && of.state == SeatState::Lost;
    let Some(store) = status.seats.iter().find(holds).and_then(|of| of.store) else { return };
    while hangs(&node.cluster().addresses(store).await).await {
        if is_told.replace(seat) != Some(seat) {
            warn!(
                "the node in {seat} hangs, and keeps its seat: end its process, or say `paxoskv replace {}`",
                seat.get()
            );
        }
        sleep(LOOK).await;
    }
}

/// The seat that the node is given instead of the one that it waits for.
fn given_seat(status: &Status, waits_for: Seat) -> Option<Seat> {
    let is_own = |seat: &&SeatStatus| seat.state == SeatState::Waiting && seat.seat == waits_for;
    let store = status.seats.iter().find(is_own)?.store;
    let holds = |seat: &&SeatStatus| seat.state != SeatState::Waiting && seat.store == store;
    status.seats.iter().find(holds).map(|seat| seat.seat)
}

/// Whether the node has a seat. Once it sits, another one may wait for its old seat. An empty seat with a store is the node's own before
/// it votes.
fn sits(status: &Status) -> bool {
    status.seats.iter().any(|seat| match seat.state {
        SeatState::Own => true,
        state => state == SeatState::Empty && seat.store.is_some(),
    })
}

#[cfg(test)]
mod tests {
    use paxoskv::Epoch;

    use super::*;

    #[test]
    fn a_spare_stands_in_for_lost_seats_in_turns() {
        let seat = |n| Seat::new(n).unwrap();
        let status = |states: [SeatState; 3]| Status {
            cluster: String::new(),
            cluster_size: 3,
            quorum: false,
            epoch: Epoch(0),
            seats: (1..)
                .zip(states)
                .map(|(n, state)| SeatStatus { seat: seat(n), state, store: None, since: None, copied: None })
                .collect(),
            observers: 0,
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
        assert_eq!(next([up, lost, lost], None, None), None, "the others are no quorum");
        assert_eq!(next([up, lost, up], None, Some(seat(2))), Some((Move::Back, Duration::from_secs(40))));
        assert_eq!(next([up, lost, SeatState::Own], None, None), None, "it sits");
    }
}
