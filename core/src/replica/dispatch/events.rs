//! Events and timers, handed to the machines that they are for.

use crate::replica::Replica;
use crate::replica::reconfig::bootstrap;
use crate::replica::registers::Goal;
use crate::replica::runtime::Sender;
use crate::replica::runtime::{Event, Origin, Output, Slot, Timer};
use crate::transport::LinkId;
use crate::types::{Bootstrap, Entry, Error, Generation, Lease, Register};
use crate::wire::{Hello, Message, Op, Version};

impl Replica {
    /// Does what is due.
    pub(crate) fn handle_timer(&mut self, timer: Timer) {
        match timer {
            Timer::Ping => {
                let learned = self.registers.table.journal.last_batched();
                self.peers.ping(&mut self.cx, &self.membership, learned);
                self.consider_seats();
                self.waiting.consider(&mut self.cx, &self.membership, &self.peers);
                self.takeover.ask(&mut self.cx, &self.membership, &self.peers);
                self.snapshots.expire(&self.cx);
                self.mailboxes.pacing.tick(&mut self.cx);
                self.round_zero.ask(&mut self.cx, self.peers.electorate());
                self.peers.check_refusal(&mut self.cx, &self.membership);
                self.backups.tick(&mut self.cx, self.peers.electorate(), &self.requests);
                self.compact();
                let waiting = self.pause.tick(&self.cx, &mut self.registers);
                self.go_on(waiting);
            }
            Timer::Call(call) => {
                self.time_out(Origin::Own(call));
                self.remote.time_out(&mut self.cx, self.peers.electorate(), call);
            }
            Timer::Observed(link, number) => self.time_out(Origin::Observer(link, number)),
            Timer::CheckLeases => {
                let (electorate, registers) = (self.peers.electorate(), &mut self.registers);
                self.detector.check_all(&mut self.cx, electorate, registers, &self.watches);
            }
            Timer::AskAnother(call) => {
                self.remote.ask_another(&mut self.cx, self.peers.electorate(), call);
                self.mailboxes.try_again(&mut self.cx, &self.peers, call);
            }
            Timer::Again(call) => self.remote.call_again(&mut self.cx, self.peers.electorate(), call),
            Timer::Heartbeat => self.sessions.heartbeat_due(&mut self.cx, self.peers.electorate()),
            Timer::Suspend => self.sessions.check_suspension(&mut self.cx),
            Timer::OpenSession(n) => self.sessions.time_out(&mut self.cx, self.peers.electorate(), n),
        }
    }

    fn time_out(&mut self, origin: Origin) {
        let (electorate, registers) = (self.peers.electorate(), &mut self.registers);
        self.requests.time_out(&mut self.cx, electorate, registers, &mut self.watches, origin);
        self.mailboxes.time_out(&mut self.cx, origin);
    }

    /// Carries out an event.
    pub(crate) fn handle_event(&mut self, event: Event) {
        match event {
            Event::ToSelf(Message::HeartbeatAck { number, seat, terms }) => {
                self.sessions.handle_ack(&mut self.cx, number, seat, terms);
            }
            Event::ToSelf(Message::State { epoch, votes, .. }) => {
                self.takeover.persisted(&self.cx, epoch, votes);
            }
            Event::ToSelf(message) => {
                if let Some(seat) = self.cx.me.seat {
                    self.handle_seat(Sender { seat, link: None }, message);
                }
            }
            Event::Answer(origin, outcome) => self.requests.answer(&mut self.cx, origin, outcome),
            Event::BackupWanted(origin) => self.backups.want(&mut self.cx, self.peers.electorate(), origin),
            Event::Learned(slot, generation) => self.handle_learned(slot, generation),
            Event::Accepted(leases) => {
                let (electorate, registers) = (self.peers.electorate(), &mut self.registers);
                self.detector.check_owners(&mut self.cx, electorate, registers, &self.watches, &leases);
            }
            Event::Linked(link, hello) => self.handle_linked(link, &hello),
            Event::LinkLost(link, hello) => self.handle_link_lost(link, hello.as_ref()),
            Event::TeachRoster(link) => {
                if let Some(hello) = self.peers.hello(link) {
                    bootstrap::teach(&mut self.cx, &self.membership, self.registers.records(), (link, hello));
                }
                // A seat that was in no cluster yet has ignored the heartbeats of sessions that wait to be opened.
                self.sessions.seat_linked(&mut self.cx, self.peers.electorate());
            }
            Event::Left(incarnation) => {
                if self.cx.me.seat.is_some() {
                    // The other seats are told, which may have had no link to it, and before they are asked whether they
                    // suspect it.
                    let electorate = self.peers.electorate();
                    self.cx.outbox.send(electorate.claimant_links(), &Message::Left { incarnation });
                    let (cx, registers) = (&mut self.cx, &mut self.registers);
                    self.detector.record_left(cx, electorate, registers, &self.watches, incarnation);
                }
            }
            Event::Reviewed => {
                self.consider_seats();
                self.remote.ask_seats(&mut self.cx, self.peers.electorate());
            }
            Event::Refused(error) => self.refused(&error),
            Event::SessionOpened(session) => {
                // A seat learns of all ends; a node without one asks to be notified.
                if self.asks_seats() {
                    let op = Op::Watch { id: session.lease().end(), after: Version::default() };
                    self.remote.call_for_itself(&mut self.cx, self.peers.electorate(), op);
                }
            }
            Event::SessionClosed(session) => self.end_session(session.lease()),
            Event::SessionEnded(n) => self.sessions.record_end(n),
        }
    }

    /// A key's entry of a generation was learned.
    fn handle_learned(&mut self, slot: Slot, generation: Generation) {
        let Some(id) = self
            .registers
            .records()
            .id(slot)
            .filter(|id| self.catch_up.is_busy() || Bootstrap::decides_seats(id))
        else {
            return;
        };
        let register = Register { id: id.clone(), generation };
        let cx = &mut self.cx;
        self.catch_up.record_known(cx, &mut self.store, &register);
        let Some(entry) = self.registers.records().learned(slot, generation).cloned() else { return };
        if !Bootstrap::decides_seats(&register.id) {
            return;
        }
        let (membership, peers, registers) = (&mut self.membership, &mut self.peers, &mut self.registers);
        let before = membership.epoch();
        if bootstrap::learned(cx, membership, peers, registers, (&register, &entry)) {
            registers.table.records.resize(membership.seats());
            peers.review(cx, membership);
            registers.wake_all();
            if membership.epoch() != before {
                self.seal();
            }
        }
    }

    /// A peer has introduced itself and is welcome.
    fn handle_linked(&mut self, link: LinkId, hello: &Hello) {
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        self.detector.linked(cx, hello.incarnation());
        let Some(claim) = hello.claim else { return };
        bootstrap::teach(cx, &self.membership, self.registers.records(), (link, hello));
        if electorate.own() != Some(claim.seat) {
            self.registers.attempts.resend_to(cx, self.registers.records(), link);
        }
        self.round_zero.ask(cx, electorate);
        self.sessions.seat_linked(cx, electorate);
    }

    /// A link is down: what depends on it ends with it.
    fn handle_link_lost(&mut self, link: LinkId, hello: Option<&Hello>) {
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        if let Some(hello) = hello {
            self.detector.unlinked(cx, hello.incarnation());
        }
        self.requests.drop_observer(cx, &mut self.registers, &mut self.watches, link);
        self.remote.ask_elsewhere(cx, electorate, link);
        self.mailboxes.link_lost(cx, link);
        self.catch_up.link_lost(link, hello.and_then(|hello| hello.claim).map(|claim| claim.store));
        self.takeover.link_lost(link);
        self.snapshots.forget(link);
        let Some(hello) = hello else { return };
        let Some(claim) = hello.claim else { return };
        // The same start of that node may have another link. A later start knows nothing of what was asked of this one.
        let now = electorate.voter(claim.seat).and_then(|link| self.peers.hello(link));
        if now.is_none_or(|now| now.incarnation() != hello.incarnation()) {
            self.registers.attempts.home_lost(&self.registers.table.records, claim.seat);
        }
    }

    /// Proposes what is missing of the roster.
    pub(crate) fn consider_seats(&mut self) {
        let (cx, membership, peers) = (&mut self.cx, &self.membership, &self.peers);
        if peers.electorate().may_vote() {
            bootstrap::fill_seats(cx, membership, peers, &mut self.registers);
        } else {
            self.gathering.consider(cx, membership, peers, &mut self.registers);
        }
    }

    /// Every seat that could be reached has refused this node. With a store that was taken out of its seat it is of no use
    /// to others either.
    fn refused(&mut self, error: &Error) {
        match self.membership.roster().has_removed(self.cx.me.store) {
            true => self.stop(error.clone()),
            false => self.fail_all(error),
        }
        self.cx.outbox.output(Output::Refused(error.clone()));
    }

    /// Ends a session of this node, on nobody's behalf.
    fn end_session(&mut self, lease: Lease) {
        let asks_seats = self.asks_seats();
        let cx = &mut self.cx;
        if asks_seats {
            return self.remote.call_for_itself(cx, self.peers.electorate(), Op::End { lease });
        }
        self.registers.submit(cx, &lease.end(), Origin::Cluster, Goal::End(Entry::of_end()));
    }
}
