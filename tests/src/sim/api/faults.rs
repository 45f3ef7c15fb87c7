//! Transient faults, and the choice of those that last.

use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;

use paxoskv_core::wire::Message;
use paxoskv_core::{KeyId, SeatState};

use super::network::{Fault, Matcher, Trap};
use super::scenario::{Lasting, MS, SECOND};
use super::{Checked, Run};

impl Run {
    /// Each fault strikes at a random time, or as a node sends a certain message. Most replace the previous fault.
    pub(super) async fn transient_faults(self: &Rc<Self>) {
        for n in 0..self.scenario.faults {
            let node = self.next_victim(n).await;
            if self.chance(700) {
                self.heal();
            }
            self.strike(node).await;
        }
        if self.scenario.faults > 0 {
            self.pause(self.pick(&[20 * MS, SECOND, 3 * SECOND])).await;
        }
    }

    async fn next_victim(&self, n: u64) -> usize {
        let doomed = self.scenario.lasting.as_ref().and_then(|lasting| lasting.doomed);
        let only = doomed.filter(|_| self.chance(700));
        let anyone = only.unwrap_or_else(|| self.pick(&self.scenario.nodes().collect::<Vec<_>>()));
        if !self.scenario.is_early {
            self.pause(self.scenario.pause).await;
        }
        let (matches, limit): (Box<Matcher>, u64) = match self.below(if n == 0 { 4 } else { 6 }) {
            0 => return anyone,
            1 | 2 => (Box::new(|_, message| is_proposal(message)), SECOND),
            3 => (Box::new(|_, message| is_decision(message)), SECOND),
            _ if self.scenario.is_early => {
                (Box::new(|_, message| matches!(message, Message::Hello { .. })), SECOND)
            }
            _ => {
                let ends: Vec<KeyId> = self.oracle().sessions().map(|id| id.lease().end()).collect();
                let is_end =
                    move |message: &Message| message.register().is_some_and(|at| ends.contains(&at.id));
                (Box::new(move |_, message| is_proposal(message) && is_end(message)), 3 * SECOND)
            }
        };
        let matches =
            Box::new(move |from, message: &_| only.is_none_or(|only| only == from) && matches(from, message));
        self.network.borrow_mut().trap = Some(Trap { matches, lets_pass: self.chance(300), caught: None });
        let caught = poll_fn(|cx| {
            let mut network = self.network.borrow_mut();
            network.waiters.push(cx.waker().clone());
            network.trap.as_ref().and_then(|trap| trap.caught).map_or(Poll::Pending, Poll::Ready)
        });
        let caught = self.at_most(limit, caught).await;
        self.network.borrow_mut().trap = None;
        caught.unwrap_or(anyone)
    }

    async fn strike(self: &Rc<Self>, node: usize) {
        let isolation = [Fault::CannotSend(node), Fault::CannotReceive(node)];
        match self.below(8) {
            0..3 => {
                if self.chance(600) {
                    self.network.borrow_mut().disconnect(node);
                }
                self.inject(&isolation);
            }
            3..6 => {
                // The node persists votes that nobody else knows of.
                if self.chance(700) {
                    self.inject(&isolation);
                    self.pause(30 * MS).await;
                }
                self.crash(node);
                if self.chance(400) {
                    self.heal();
                }
            }
            _ => self.inject(&[self.any_fault(node)]),
        }
    }

    fn any_fault(&self, node: usize) -> Fault {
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
        self.network.borrow_mut().faults.extend(faults);
    }

    pub(super) fn heal(self: &Rc<Self>) {
        self.log(format_args!("all faults heal"));
        self.network.borrow_mut().heal();
        self.scenario.nodes().for_each(|node| self.start(node));
    }

    /// Repairs the working quorum and nothing else, and waits for the bootstrap.
    pub(super) async fn lasting_faults(self: &Rc<Self>, lasting: &Lasting) -> Checked {
        self.keep_only_quorum(lasting);
        let is_left_out = || lasting.quorum.iter().any(|seat| self.network.borrow().left_out.contains(seat));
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

    async fn until_seated(&self, node: usize) {
        while !self.at(node).status().await.is_ok_and(|status| {
            status.quorum
                && status.seats.iter().all(|seat| matches!(seat.state, SeatState::Own | SeatState::Connected))
        }) {
            self.clock.sleep(self.scenario.phase() + 50 * MS).await;
        }
    }

    fn keep_only_quorum(self: &Rc<Self>, lasting: &Lasting) {
        let works = |node: usize| node == 0 || lasting.quorum.contains(&node);
        let mut faults: Vec<Fault> = self.network.borrow().faults.iter().copied().collect();
        faults.retain(|fault| match *fault {
            Fault::Cut(from, to) => !works(from) || !works(to),
            Fault::CannotSend(node)
            | Fault::CannotReceive(node)
            | Fault::Lagging(node)
            | Fault::Frozen(node)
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
        self.network.borrow_mut().heal();
        self.network.borrow_mut().delays = lasting.delays;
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
