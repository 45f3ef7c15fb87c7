//! Transient faults, and the choice of those that last.

use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Poll, Waker};

use futures::future::join_all;
use paxoskv_core::wire::Message;
use paxoskv_core::{KeyId, SeatState};

use super::network::{Fault, Trap};
use super::scenario::{Lasting, MS, Pattern, SECOND};
use super::{Checked, Run};

/// What a node is sending when a fault strikes it.
#[derive(Clone, Copy)]
enum Step {
    Anything,
    Proposal,
    Decision,
    /// A proposal to end a session.
    SessionEnd,
}

impl Run {
    pub(super) async fn transient_faults(self: &Rc<Self>) {
        if self.scenario.faults == 0 {
            return;
        }
        let doomed = self.scenario.lasting.as_ref().and_then(|lasting| lasting.doomed);
        match self.scenario.pattern {
            Pattern::Independent => {
                for _ in 0..self.scenario.faults {
                    self.dice.fork(self.independent_fault(doomed)).await;
                }
            }
            Pattern::CrashLoop => self.crash_loop(doomed).await,
            Pattern::FalseSuspicion(owner) => self.false_suspicion(owner).await,
        }
        self.pause(self.pick(&[20 * MS, SECOND, 3 * SECOND])).await;
    }

    /// Most faults replace the previous one.
    async fn independent_fault(self: &Rc<Self>, doomed: Option<usize>) {
        let step =
            self.pick(&[Step::Anything, Step::Proposal, Step::Proposal, Step::Decision, Step::SessionEnd]);
        let node = self.catch(step, doomed.filter(|_| self.chance(500))).await;
        if self.chance(700) {
            self.heal();
        }
        match self.below(3) {
            0 => self.isolate(node),
            1 => self.crash_soon(node).await,
            _ => self.inject(&[self.any_fault(node)]),
        }
    }

    async fn crash_loop(self: &Rc<Self>, mut victim: Option<usize>) {
        let step = self.pick(&[Step::Proposal, Step::Decision]);
        for _ in 0..self.scenario.faults {
            self.heal();
            let node = self.catch(step, victim).await;
            self.crash_soon(node).await;
            victim = Some(node);
        }
    }

    async fn false_suspicion(self: &Rc<Self>, owner: usize) {
        self.pause(SECOND).await;
        self.isolate(owner);
        let proposer = self.catch(Step::SessionEnd, None).await;
        self.heal();
        self.isolate(proposer);
        self.pause(2 * SECOND).await;
        self.heal();
        self.inject(&[self.pick(&[Fault::Cut(proposer, owner), self.any_fault(owner)])]);
    }

    /// Waits a limited time for a node to reach `step`, and returns that node or else any.
    async fn catch(&self, step: Step, only: Option<usize>) -> usize {
        if !self.scenario.is_early {
            self.pause(self.scenario.pause).await;
        }
        let ends: Vec<KeyId> = self.oracle().sessions().map(|id| id.lease().end()).collect();
        let matches = Box::new(move |from, message: &Message| {
            let is_end = || message.register().is_some_and(|register| ends.contains(&register.id));
            only.is_none_or(|only| only == from)
                && match step {
                    Step::Anything => true,
                    Step::Proposal => is_proposal(message),
                    Step::Decision => is_decision(message),
                    Step::SessionEnd => is_proposal(message) && is_end(),
                }
        });
        self.conditions().trap = Some(Trap { matches, lets_pass: self.chance(300), caught: None });
        let caught = poll_fn(|cx| {
            let mut conditions = self.conditions();
            conditions.waiters.push(cx.waker().clone());
            conditions.trap.as_ref().and_then(|trap| trap.caught).map_or(Poll::Pending, Poll::Ready)
        });
        let caught =
            self.at_most(if let Step::SessionEnd = step { 3 * SECOND } else { SECOND }, caught).await;
        self.conditions().trap = None;
        // Drawn in any case, so that later faults do not depend on whether the trap has caught a node.
        let any = self.pick(&self.scenario.nodes().collect::<Vec<_>>());
        caught.or(only).unwrap_or(any)
    }

    /// Its peers notice either at once, or through a timeout.
    fn isolate(&self, node: usize) {
        if self.chance(600) {
            self.disconnect(node);
        }
        self.inject(&[Fault::CannotSend(node), Fault::CannotReceive(node)]);
    }

    /// The node usually has time to persist votes that nobody else knows of.
    pub(super) async fn crash_soon(&self, node: usize) {
        if self.chance(700) {
            self.isolate(node);
            self.pause(30 * MS).await;
        }
        self.crash(node);
    }

    pub(super) fn any_fault(&self, node: usize) -> Fault {
        let peer = self.pick(&self.scenario.nodes().filter(|peer| *peer != node).collect::<Vec<_>>());
        self.pick(&[
            Fault::Cut(node, peer),
            Fault::Cut(peer, node),
            Fault::CannotSend(node),
            Fault::CannotReceive(node),
            Fault::Lagging(node),
            Fault::Frozen(node),
            Fault::HungDisk(node),
        ])
    }

    pub(super) fn inject(&self, faults: &[Fault]) {
        self.log(format_args!("faults: {faults:?}"));
        self.conditions().faults.extend(faults);
        let nodes = 0..=self.scenario.visitor();
        for (from, to) in nodes.clone().flat_map(|from| nodes.clone().map(move |to| (from, to))) {
            if self.conditions().is_cut(from, to) {
                self.network.cut(&from.to_string(), &to.to_string());
            }
        }
    }

    /// Ends faults that do not cut links.
    pub(super) fn lift(&self, faults: &[Fault]) {
        self.log(format_args!("faults end: {faults:?}"));
        self.conditions().faults.retain(|fault| !faults.contains(fault));
        self.conditions().waiters.drain(..).for_each(Waker::wake);
    }

    fn clear_faults(&self) {
        // The network releases what its cuts have stalled. The faults are still in force, so that is lost.
        self.network.heal();
        self.conditions().faults.clear();
        self.conditions().waiters.drain(..).for_each(Waker::wake);
    }

    pub(super) fn heal(self: &Rc<Self>) {
        self.log(format_args!("all faults heal"));
        self.scenario.nodes().for_each(|node| self.start(node));
        self.clear_faults();
    }

    /// Repairs the working quorum and nothing else, and waits for the bootstrap.
    pub(super) async fn lasting_faults(self: &Rc<Self>, lasting: &Lasting) -> Checked {
        self.keep_only_quorum(lasting);
        let is_left_out = || lasting.quorum.iter().any(|seat| self.conditions().left_out.contains(seat));
        let has_formed = self.until(|| is_left_out() || self.at(lasting.quorum[0]).id().is_some());
        self.bounded("the bootstrap", 0, has_formed).await?;
        if is_left_out() {
            // Only a quorum of the founders can fill an empty seat, so the chosen seats are not a quorum yet.
            self.heal();
            for node in &lasting.quorum {
                self.bounded("filling a seat", 0, self.until_seated(*node)).await?;
            }
            self.keep_only_quorum(lasting);
        }
        Ok(())
    }

    /// Waits until every seat votes and has links to all the others.
    pub(super) async fn until_linked(&self) -> Checked {
        let seats = join_all((1..=self.scenario.seats).map(|seat| self.until_seated(seat)));
        self.bounded("the links between seats", 0, seats).await.map(drop)
    }

    async fn until_seated(&self, node: usize) {
        while !self.at(node).status().await.is_ok_and(|status| {
            status.quorum
                && status.seats.iter().all(|seat| matches!(seat.state, SeatState::Own | SeatState::Connected))
        }) {
            self.clock.sleep_micros(self.scenario.phase() + 50 * MS).await;
        }
    }

    fn keep_only_quorum(self: &Rc<Self>, lasting: &Lasting) {
        let works = |node: usize| node == 0 || lasting.quorum.contains(&node);
        let mut faults: Vec<Fault> = self.conditions().faults.iter().copied().collect();
        faults.retain(|fault| match *fault {
            Fault::Cut(from, to) | Fault::Slower(from, to) => !works(from) || !works(to),
            Fault::CannotSend(node)
            | Fault::CannotReceive(node)
            | Fault::Lagging(node)
            | Fault::Frozen(node)
            | Fault::Distant(node)
            | Fault::HungDisk(node) => !works(node),
        });
        for node in self.scenario.nodes() {
            if works(node) {
                self.start(node);
            } else if lasting.doomed == Some(node) || self.chance(200) {
                self.crash(node);
            } else {
                faults.extend((0..=self.below(2)).map(|_| self.any_fault(node)));
            }
        }
        let spokes = if lasting.is_star { &lasting.quorum[1..] } else { &[] };
        for from in spokes {
            faults.extend(spokes.iter().filter(|to| *to != from).map(|to| Fault::Cut(*from, *to)));
        }
        self.log(format_args!("only the following faults last"));
        self.clear_faults();
        self.conditions().delays = lasting.delays;
        self.inject(&faults);
    }
}

fn is_proposal(message: &Message) -> bool {
    use Message::{Accept, Forward, Prepare, PrepareRevision};
    matches!(message, Prepare { .. } | PrepareRevision { .. } | Accept { .. } | Forward { .. })
}

fn is_decision(message: &Message) -> bool {
    matches!(message, Message::Decided { .. } | Message::DecidedRevision { .. } | Message::Chosen { .. })
}
