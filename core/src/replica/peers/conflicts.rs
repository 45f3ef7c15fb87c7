//! Stops processes that run on copies of one store.
//!
//! Any notice can be lost. So the other seats remember a conflict and repeat it, and a process whose rival has to stop
//! too stays until a peer confirms it. A conflict names runs, so it does not affect a later start.
// See `docs/internals/protocol.md#copied-stores`.

use tracing::warn;

use super::{Membership, Peers};
use crate::replica::runtime::{Context, Event, Outbox};
use crate::transport::{CloseReason, LinkId};
use crate::types::Seat;
use crate::wire::{Conflict, Message, Run};

/// The most conflicts that a seat remembers.
const MAX_CONFLICTS: usize = 64;

/// The most that it sends on a new link. Two full lists that differ would evict and return their entries for ever.
const MAX_SHARED: usize = 4;

pub(super) fn runs_twice(seat: Seat) -> String {
    format!("{seat} is running twice: its data directory was copied")
}

/// The error of a process that stops. It cannot know which directory is the original, so it never advises deleting one.
pub(crate) fn copy_advice(seat: Seat, has_voted: bool) -> String {
    let state = match has_voted {
        true => "Each copy may lack votes of the other, so",
        false => "This process has not voted: if the original still runs, leave this one stopped. Otherwise",
    };
    let without_quorum = match cfg!(target_family = "wasm") {
        // The CLI cannot read the stores of JavaScript.
        true => "restart only the copy that has served clients, and run `paxoskv check`",
        false => "stop all nodes and run `paxoskv restore --from-stores` on their directories",
    };
    format!(
        "{}. {state} stop both, run `paxoskv replace {}`, and start one node with an empty data directory. Without a \
         quorum, {without_quorum}",
        runs_twice(seat),
        seat.get()
    )
}

/// Makes this node [resign](Peers::resign) after the next batch. If its store was not copied but taken over, as happens
/// between tabs, that batch fails first.
pub(super) fn give_way(outbox: &mut Outbox, me: Run, rival: Run, stops_both: bool) {
    // Its rival may be accepted while that batch hangs.
    outbox.set_exclusive(false);
    outbox.hold(Event::Outranked(Conflict { run: me, rival, stops_both }));
}

impl Peers {
    pub(super) fn send_conflict(&self, cx: &mut Context, link: LinkId, conflict: Conflict) {
        if self.reporter(cx, link).is_some() {
            cx.outbox.send(&[link], &Message::Copied { conflict });
        }
    }

    /// Whether a peer runs on the copied store.
    fn is_party(&self, cx: &Context, link: LinkId, conflict: &Conflict) -> bool {
        self.reporter(cx, link).is_some_and(|claim| claim.store == conflict.run.claim.store)
    }

    pub(crate) fn handle_conflict(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        link: LinkId,
        mut conflict: Conflict,
    ) {
        let (Some(sender), Some(me)) = (self.reporter(cx, link), self.own_run(&cx.me)) else { return };
        if let Some(own) = self.resigned {
            if conflict.stops(&own.run) && conflict.stops(&own.rival) {
                cx.emit(Event::Copied);
            }
            return;
        }
        let is_party = self.is_party(cx, link, &conflict);
        if !is_party && self.hello(link).is_none() {
            return; // The sender may be a copy of another seat.
        }
        let is_own = conflict.run.claim.store == me.claim.store;
        if is_own && !conflict.stops(&me) {
            return;
        }
        if is_party && conflict.stops_both {
            self.send_conflict(cx, link, conflict);
        }
        if !is_own {
            self.record_conflict(cx, membership, conflict);
        } else if conflict.stops_both {
            cx.emit(Event::Copied);
        } else {
            conflict.stops_both = self.was_accepted_by(sender);
            self.resign(cx, membership, conflict);
        }
    }

    /// Remembers a conflict, passes it on if it is new, and drops the peers that it stops.
    pub(super) fn record_conflict(
        &mut self,
        cx: &mut Context,
        membership: &Membership,
        mut conflict: Conflict,
    ) {
        // A peer that this seat has accepted may have voted.
        conflict.stops_both |= self.greeted().any(|(_, _, hello)| hello.claim == Some(conflict.run.claim));
        if !self.remember(conflict) {
            return;
        }
        let reason = runs_twice(conflict.run.claim.seat);
        // Otherwise this may be old news for a seat that has just started.
        if conflict.stops_both
            || self.links.keys().any(|link| self.reporter(cx, *link) == Some(conflict.run.claim))
        {
            log_refusal(conflict.run);
        }
        for link in self.links() {
            let (is_party, is_greeted) = (self.is_party(cx, link, &conflict), self.hello(link).is_some());
            if is_party || is_greeted {
                self.send_conflict(cx, link, conflict);
            }
            // If the notice is lost, the peer dials again and gets another.
            if is_party && is_greeted && conflict.stops_both {
                self.close(cx, membership, link, CloseReason::Faulty(reason.clone()));
            }
        }
    }

    /// Returns whether the conflict is new.
    pub(super) fn remember(&mut self, conflict: Conflict) -> bool {
        if self.conflicts.contains(&conflict) {
            return false;
        }
        if self.conflicts.len() == MAX_CONFLICTS {
            self.conflicts.remove(0);
        }
        self.conflicts.push(conflict);
        true
    }

    /// Sends a new peer the conflicts whose rival goes on. The peer may be the only seat that has accepted the stopped
    /// run, and so the only one to know that the rival has to stop too.
    pub(super) fn share_conflicts(&self, cx: &mut Context, link: LinkId) {
        for conflict in self.conflicts.iter().rev().take(MAX_SHARED) {
            let rival = conflict.rival;
            let is_running =
                self.own_run(&cx.me) == Some(rival) || self.known_runs().any(|run| *run == rival);
            // The rival's next start can have the claim of the stopped run, and must not be taken for it.
            let has_restarted = self.known_opening(rival.claim.store) > Some(rival.claim.opening);
            if !conflict.stops_both && is_running && !has_restarted {
                self.send_conflict(cx, link, *conflict);
            }
        }
    }

    /// Repeats the conflicts that a peer's report shows it to have missed. Returns whether the report must be ignored.
    pub(super) fn enforce_conflicts(
        &self,
        cx: &mut Context,
        link: LinkId,
        peer: Run,
        linked: &[Run],
    ) -> bool {
        if self.resigned.is_some() {
            return true;
        }
        let (me, mut is_stopped) = (self.own_run(&cx.me), false);
        // This process may itself be the copy, so its refutations do not overrule a report.
        for conflict in self.conflicts.iter().filter(|conflict| Some(conflict.rival) != me) {
            is_stopped |= conflict.stops(&peer);
            let reports_stopped = self.hello(link).is_some() && linked.iter().any(|run| conflict.stops(run));
            if conflict.stops(&peer) || reports_stopped {
                self.send_conflict(cx, link, *conflict);
            }
        }
        is_stopped
    }

    /// Ends this process's part in the cluster. If its rival has to stop too, the links stay up for that notice alone.
    pub(crate) fn resign(&mut self, cx: &mut Context, membership: &Membership, mut conflict: Conflict) {
        if self.resigned.is_some() {
            return;
        }
        conflict.stops_both |= cx.outbox.has_voted();
        if !conflict.stops_both {
            return cx.emit(Event::Copied);
        }
        log_refusal(conflict.rival);
        (self.resigned, cx.counters.is_copied) = (Some(conflict), true);
        self.repeat_resignation(cx);
        // The only seat would go on deciding without its links.
        if self.electorate.quorum() == 1 {
            return cx.emit(Event::Copied);
        }
        for name in self.greeted_links() {
            let Some(link) = self.links.get_mut(&name) else { continue };
            (link.deferred, link.report) = (link.hello.take(), None);
            cx.emit(Event::LinkLost(name, link.deferred.clone(), cx.now));
        }
        self.review(cx, membership);
    }

    pub(super) fn repeat_resignation(&self, cx: &mut Context) {
        if let Some(conflict) = self.resigned {
            self.links.keys().for_each(|link| self.send_conflict(cx, *link, conflict));
        }
    }
}

pub(super) fn log_refusal(run: Run) {
    warn!(reason = runs_twice(run.claim.seat), "refused a peer");
}
