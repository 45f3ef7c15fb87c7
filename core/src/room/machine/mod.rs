//! A device's seating decisions. A wrong one costs only time, because the cluster decides who holds a seat.
//!
//! | The store | While the device stays (`staying`) | Once it leaves (`leaving`) |
//! |---|---|---|
//! | has no seat | Stand by; fill an empty seat; replace an absent store | Stop, unless it has just been seated |
//! | holds a seat | Grow the room; shrink it if nobody replaces an absent store | Hand over, or else shrink |
//! | was given another seat | Restart there | The same |
//! | was removed | Serve its state until it receives Removed | The same, within a time limit |

mod leaving;
mod staying;
#[cfg(test)]
mod tests;

use super::absence::Absence;
use super::company::Company;
use super::{Millis, seats};
use crate::types::{Epoch, Gathered, NextRoster, Seat, Status, StoreId, StoreStatus};

/// The time between steps while somebody waits for the outcome, while a seat is absent, and otherwise.
const BUSY: Millis = 50;
const ALERT: Millis = 100;
const IDLE: Millis = 1_000;

/// A longer gap between two steps means that the device was asleep.
const MAX_GAP: Millis = 3_000;

/// The timeout of a proposal. It grows by this much with each failure in a row.
const TIMEOUT: Millis = 1_000;

/// The time allowed for a proposal that was made just before a device returned.
const IN_FLIGHT: Millis = 300;

/// A device's options.
#[derive(Clone, Copy, Debug, Default)]
pub struct Policy {
    /// How long a seat's device may be absent. With `None`, this device succeeds nobody in a room of three seats.
    pub replace_after: Option<Millis>,
    /// How long it may be absent before the room shrinks for lack of a successor.
    pub shrink_after: Option<Millis>,
    /// Whether the room goes back to one seat when there is no successor. All devices agree on this.
    pub shrink: bool,
    /// The interval at which standbys copy.
    pub heartbeat: Millis,
}

/// The host's state at a step.
#[derive(Clone, Copy, Debug, Default)]
pub struct Host {
    /// The steady clock.
    pub now: Millis,
    /// Whether the application is waiting for [`Summary::has_arrived`].
    pub is_joining: bool,
    /// Whether the application has left, and with it the device's observer.
    pub is_leaving: bool,
    /// Whether signalling has failed, so that a node that restarted would find no peers.
    pub is_offline: bool,
    /// Whether the application has asked to replace [`Summary::absent`] now.
    pub is_urged: bool,
    /// Whether the application is waiting for [`Summary::gathered`], to recover a room without a quorum.
    pub wants_copy: bool,
    /// How many of the observers that are linked to the host's node are known never to take a seat.
    pub spectators: u32,
}

/// What the host does next. It first stops its node, unless it is to wait. A node may also end by itself: if that is
/// with [`Error::Removed`](crate::Error::Removed), the host empties the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Wait for this long, or until a reply arrives or a node's status changes.
    Wait(Millis),
    /// Start a spare for seat 1 without links, which reveals what the store knows.
    Inspect,
    /// Start a spare for this seat.
    Start(Seat),
    /// Start an observer.
    Observe,
    /// Run no node.
    Stop,
    /// The device has left.
    Finish,
}

/// What the host's API needs to know.
#[derive(Clone, Copy, Debug, Default)]
pub struct Summary {
    /// The device's store, once it has been read.
    pub store: Option<StoreId>,
    /// Whether the room may need that store: it has a seat, is handing one over, or may just have got one.
    pub holds_seat: bool,
    /// Whether a new room can start from that store.
    pub has_copy: bool,
    /// Whether the device keeps its seat, or stays without one, until another comes or goes.
    pub has_arrived: bool,
    /// The store of the seat that is absent.
    pub absent: Option<StoreId>,
    /// When the device's data was last known to be current, in milliseconds since 1970.
    pub current_at: Option<u64>,
    /// The progress of [`Host::wants_copy`].
    pub gathered: Gathered,
}

pub(super) enum Decision {
    Act(Action),
    /// Ask a seat for its status.
    Ask,
    /// Propose the roster that follows `epoch`, or without one, find out whether any does.
    Decide {
        epoch: Epoch,
        next: Option<NextRoster>,
        timeout: Millis,
    },
}

/// What the host runs.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Node {
    #[default]
    None,
    Unlinked,
    Linked,
    Observer,
}

/// One kind of request, of which one is in flight at a time.
#[derive(Default)]
struct Request {
    is_pending: bool,
    sent_at: Option<Millis>,
}

impl Request {
    fn start(&mut self, now: Millis, interval: Millis) -> bool {
        let is_due = !self.is_pending && self.sent_at.is_none_or(|at| now >= at + interval);
        if is_due {
            *self = Self { is_pending: true, sent_at: Some(now) };
        }
        is_due
    }
}

#[derive(Default)]
pub(super) struct Machine {
    policy: Policy,
    host: Host,
    node: Node,
    /// The latest report of a node on the store.
    own: Option<StoreStatus>,
    /// A seat's latest status, and whether it has yet to be counted towards an absence.
    remote: Option<Status>,
    is_remote_new: bool,
    /// The seat that a roster has given to the store, which the store itself may not have learned.
    given: Option<Seat>,
    /// Whether a node has ended while the store had a seat.
    has_lost_seat: bool,
    absence: Absence,
    company: Company,
    asking: Request,
    deciding: Request,
    /// Consecutive proposals that have timed out.
    failures: u64,
    /// Whether a quorum has confirmed, since the node started, that no roster follows the one that it was asked about.
    is_roster_confirmed: bool,
    /// When the device joined or last woke.
    present_since: Option<Millis>,
    /// When the room was last seen to have all its standbys.
    full_at: Option<Millis>,
    /// When the store last learned a roster.
    changed_at: Option<Millis>,
    /// When the linked node was started. Its links take a while.
    started_at: Option<Millis>,
    /// The same, if the store already had a seat when it was opened.
    resumed_at: Option<Millis>,
    /// When such a store first had a quorum.
    met_quorum_at: Option<Millis>,
    /// When the node last had a link to another store.
    linked_at: Option<Millis>,
    /// The latest [`StoreStatus::current_at`] of any node on the store.
    current_at: Option<u64>,
    departure: Departure,
}

#[derive(Default)]
struct Departure {
    /// When the device began to leave, and when the hand-over last made progress.
    started_at: Millis,
    progress_at: Millis,
    /// The sum of the other stores' catch-up percentages.
    copied: u32,
}

impl Machine {
    pub(super) fn new(policy: Policy) -> Self {
        Self { policy, ..Self::default() }
    }

    pub(super) fn is_observing(&self) -> bool {
        self.node == Node::Observer
    }

    /// The time since the device began to leave. It is 0 only if the device stays.
    pub(super) fn leaving_for(&self, host: Host) -> Millis {
        let since = if self.host.is_leaving { self.departure.started_at } else { host.now };
        host.now.saturating_sub(since).max(host.is_leaving.into())
    }

    /// Ends a [`Decision::Ask`].
    pub(super) fn answered(&mut self, status: Option<Status>) {
        (self.remote, self.is_remote_new, self.asking.is_pending) = (status, true, false);
    }

    /// Ends a [`Decision::Decide`] with whether a roster follows its epoch, or `None` if it failed.
    pub(super) fn decided(&mut self, has_next: Option<bool>) {
        self.deciding.is_pending = false;
        self.failures = if has_next.is_some() { 0 } else { self.failures + 1 };
        self.is_roster_confirmed = has_next == Some(false);
    }

    /// `report` comes from the node on the store, if one runs. Any action but waiting cancels the pending requests.
    pub(super) fn step(&mut self, host: Host, report: Option<StoreStatus>) -> Decision {
        self.record_time(host);
        self.record_report(report);
        let Some(own) = self.own.take() else { return self.switch(Action::Inspect) };
        let remote = self.remote.take().filter(|status| status.epoch >= own.status.epoch);
        let decision = self.decide(&own, remote.as_ref()).unwrap_or_else(|| self.wait(&own));
        self.own = Some(own);
        match decision {
            Decision::Act(action) if !matches!(action, Action::Wait(_)) => self.switch(action),
            decision => {
                self.remote = remote;
                decision
            }
        }
    }

    fn record_time(&mut self, host: Host) {
        if self.present_since.is_none() || host.now > self.host.now + MAX_GAP {
            (self.present_since, self.remote) = (Some(host.now), None);
            self.absence.restart();
            let slept = host.now.saturating_sub(self.host.now + IDLE);
            self.departure.started_at += slept;
            self.departure.progress_at += slept;
            self.linked_at = self.linked_at.map(|at| at + slept);
            self.company.discount_sleep(slept);
        }
        if !self.host.is_leaving {
            (self.departure.started_at, self.departure.progress_at) = (host.now, host.now);
        }
        self.host = host;
    }

    fn record_report(&mut self, report: Option<StoreStatus>) {
        let Some(report) = report else {
            if matches!(self.node, Node::Linked | Node::Unlinked) {
                // The node has ended by itself, and the store may have been emptied.
                self.has_lost_seat |= self.given.is_some();
                (self.own, self.given) = (None, None);
            }
            return;
        };
        if self.node == Node::None {
            self.node = Node::Linked; // The host has started the node that creates the room.
        }
        if self.own.as_ref().is_some_and(|own| own.status.epoch < report.status.epoch) {
            (self.changed_at, self.departure.progress_at) = (Some(self.host.now), self.host.now);
        }
        if report.status.up() > 1 || seats::standbys(&report.status).next().is_some() {
            self.linked_at = Some(self.host.now);
        }
        self.current_at = self.current_at.max(report.current_at);
        self.absence.record_links(&report.status);
        self.company.record(&report, self.host.now);
        self.own = Some(report);
    }

    fn switch(&mut self, action: Action) -> Decision {
        self.resumed_at = (self.node == Node::Unlinked && self.given.is_some()).then_some(self.host.now);
        self.node = match action {
            Action::Inspect => Node::Unlinked,
            Action::Start(_) => Node::Linked,
            Action::Observe => Node::Observer,
            _ => Node::None,
        };
        self.started_at = Some(self.host.now);
        (self.asking, self.deciding, self.remote, self.is_roster_confirmed) = Default::default();
        Decision::Act(action)
    }

    /// `None` means to wait.
    fn decide(&mut self, own: &StoreStatus, remote: Option<&Status>) -> Option<Decision> {
        let held = seats::seat_of(&own.status, own.store);
        // A removed store runs too, because its successor may still need its votes.
        self.given = held.or(own.is_removed.then_some(own.seat)).or(self.given);
        self.given = self.given.or_else(|| seats::seat_of(remote?, own.store));
        if self.host.is_leaving && self.is_out_of_time(own) {
            return Some(Decision::Act(Action::Finish));
        }
        match self.given {
            Some(seat) if self.node != Node::Linked || seat != own.seat => {
                Some(Decision::Act(Action::Start(seat)))
            }
            Some(_) if held.is_none() => None,
            Some(_) if self.host.is_leaving => self.hand_over(own),
            Some(_) if self.host.is_joining && own.status.quorum && self.is_seat_in_doubt() => {
                self.confirm_seat(&own.status)
            }
            Some(_) => self.resize(own),
            None if self.host.is_leaving => self.withdraw(own, remote),
            None if self.node == Node::Unlinked => Some(Decision::Act(Action::Stop)),
            None if self.host.wants_copy && self.node == Node::None => {
                // The devices that are left may be unable to report a current status.
                let seat = staying::next_in_line(remote.unwrap_or(&own.status))?;
                Some(Decision::Act(Action::Start(seat)))
            }
            None => self.seek_seat(own, remote?),
        }
    }

    /// A store that comes with a seat may have lost it while the device was away.
    fn is_seat_in_doubt(&self) -> bool {
        self.resumed_at.is_some() && !self.is_roster_confirmed
    }

    fn confirm_seat(&mut self, status: &Status) -> Option<Decision> {
        let met_at = *self.met_quorum_at.get_or_insert(self.host.now);
        let may_be_shrinking =
            self.policy.shrink && status.cluster_size > 1 && self.host.now < met_at + IN_FLIGHT;
        if may_be_shrinking { None } else { self.propose(status, None) }
    }

    /// A shrink that has cost this device its seat has also emptied a third device's store, which is about to return.
    fn expects_growth(&self, own: &Status, remote: &Status) -> bool {
        let tabs = own.observers.max(remote.observers).saturating_sub(self.host.spectators);
        self.has_lost_seat && remote.cluster_size == 1 && tabs >= u32::from(seats::SEATS)
    }

    fn wait(&mut self, own: &StoreStatus) -> Decision {
        // A node does not announce how far its standbys have caught up.
        let is_growing = self.given.is_some() && seats::can_grow(&own.status);
        let is_alert =
            self.given.is_none() && self.node == Node::Linked && seats::lost(&own.status).is_some();
        let interval = match self.host {
            host if host.is_joining || host.is_leaving || host.is_urged || host.wants_copy || is_growing => {
                BUSY
            }
            _ if is_alert => ALERT,
            _ => IDLE,
        };
        if self.given.is_none() && self.asking.start(self.host.now, interval) {
            return Decision::Ask;
        }
        Decision::Act(Action::Wait(interval))
    }

    /// A roster that was built from an outdated status loses, because it is proposed for that status's epoch.
    fn propose(&mut self, status: &Status, next: Option<NextRoster>) -> Option<Decision> {
        let timeout = TIMEOUT * (self.failures + 1);
        self.deciding.start(self.host.now, BUSY).then_some(Decision::Decide {
            epoch: status.epoch,
            next,
            timeout,
        })
    }

    pub(super) fn summary(&self) -> Summary {
        let Some(own) = &self.own else { return Summary::default() };
        // A guest must appear in the status first, so that the later of two always sees that the room can grow.
        let stays_without_seat = self.remote.as_ref().is_some_and(|status| {
            let stands_by = own.has_copy && seats::standby(status, own.store).is_some();
            status.quorum
                && self.given.is_none()
                && !seats::can_grow(status)
                && !self.expects_growth(&own.status, status)
                && (stands_by || self.node == Node::None)
        });
        let keeps_seat = seats::seat_of(&own.status, own.store).is_some() && !self.is_seat_in_doubt();
        Summary {
            store: Some(own.store),
            holds_seat: self.given.is_some() || self.is_observing(),
            has_copy: own.has_copy,
            has_arrived: keeps_seat || stays_without_seat,
            absent: self.absence.store(),
            current_at: self.current_at,
            gathered: own.gathered,
        }
    }
}
