//! What comes in, handed to the machine that handles it; who may say what is checked here, once.

use std::time::Duration;

use crate::codec::decode;
use crate::paxos::QueryId;
use crate::replica::client::{self, status};
use crate::replica::durability::catch_up;
use crate::replica::liveness::failure_detector;
use crate::replica::peers::GreetedAs;
use crate::replica::reconfig::{Part, bootstrap, transfer};
use crate::replica::registers::{Query, Reply};
use crate::replica::runtime::Sender;
use crate::replica::runtime::{Event, Origin, Slot};
use crate::replica::{Replica, compat};
use crate::transport::{CloseReason, LinkId};
use crate::types::{Bootstrap, Error, Seat, is_page};
use crate::wire::{Message, Messages, OLDEST_PROTOCOL, Op, Outcome, PROTOCOL, protocol_of};

impl Replica {
    /// A frame came in. Its messages are read one by one, so that it takes no more memory than one of them.
    pub(crate) fn handle_frame(&mut self, link: LinkId, bytes: &[u8]) {
        match self.peers.record_frame(&self.cx, link, bytes.len()) {
            None => return,
            Some(Ok(())) => {}
            Some(Err(why)) => return self.close(link, CloseReason::Faulty(why)),
        }
        let mut messages = Messages::new(bytes);
        loop {
            match messages.next() {
                None => return,
                Some(Ok(message)) => self.handle_message(link, message),
                Some(Err(_)) if self.is_newer(link) && messages.skip_unknown() => {}
                Some(Err(malformed)) => {
                    let known = u64::from(OLDEST_PROTOCOL)..=u64::from(PROTOCOL);
                    let version = protocol_of(bytes).filter(|version| !known.contains(version));
                    return match version {
                        Some(version) => {
                            let (cx, membership) = (&mut self.cx, &self.membership);
                            if !self.peers.yield_to_newer(cx, membership, link, version) {
                                let reason = compat::versions_differ(version);
                                tracing::info!(reason, "refused a peer");
                                self.peers.refuse(cx, membership, link, reason);
                            }
                        }
                        None => self.close(link, CloseReason::Faulty(format!("sent {malformed}"))),
                    };
                }
            }
            self.settle();
            if !self.peers.has(link) {
                return;
            }
        }
    }

    /// Whether the peer speaks a version that this release does not know. It should keep to the common one. A message of it that cannot
    /// be read here counts as lost, which any message may be, and the link stays.
    fn is_newer(&self, link: LinkId) -> bool {
        self.peers.greeted_as(link).is_some_and(|peer| peer.newest > PROTOCOL)
    }

    pub(crate) fn close(&mut self, link: LinkId, reason: CloseReason) {
        self.peers.close(&mut self.cx, &self.membership, link, reason);
    }

    /// A peer's message.
    pub(crate) fn handle_message(&mut self, link: LinkId, message: Message) {
        match (message, self.peers.greeted_as(link)) {
            (Message::Hello { hello }, _) => {
                if let Some(theirs) = hello.foreign_version(self.cx.settings.oldest_protocol())
                    && self.peers.yield_to_newer(&mut self.cx, &self.membership, link, theirs.into())
                {
                    return;
                }
                if self.peers.refuses_store(&self.cx, &self.membership, &hello)
                    && self.cx.rules.rosters_before_refusals()
                {
                    // It has to hear who sits there, or it would try again for ever.
                    bootstrap::teach(
                        &mut self.cx,
                        &self.membership,
                        self.registers.records(),
                        (link, &hello),
                    );
                }
                self.peers.greet(&mut self.cx, &mut self.membership, link, hello);
            }
            (Message::Refuse { reason }, peer) => {
                let says_removed = peer.is_none_or(|peer| peer.newest >= compat::HAS_REMOVED);
                self.handle_refusal(link, peer, reason, !says_removed);
            }
            (Message::Removed { reason }, peer) => self.handle_refusal(link, peer, reason, true),
            (message, Some(peer)) => self.handle_greeted(link, peer, message),
            // A peer that has not introduced itself says nothing.
            (_, None) => {}
        }
    }

    /// A peer will not talk to this node; `is_useless` says that nobody would, if this store was taken out of its seat.
    fn handle_refusal(&mut self, link: LinkId, peer: Option<GreetedAs>, reason: String, is_useless: bool) {
        let by_cluster = peer.is_some_and(|peer| peer.is_in_cluster);
        self.close(link, CloseReason::Refused(reason.clone()));
        if is_useless && self.membership.roster().has_removed(self.cx.me.store) {
            return self.cx.emit(Event::Refused(Error::Removed { why: reason }));
        }
        self.peers.refused_by(&self.cx, &self.membership, reason, by_cluster);
    }

    /// The message of a peer that has introduced itself.
    fn handle_greeted(&mut self, link: LinkId, peer: GreetedAs, message: Message) {
        let asks_seats = self.asks_seats();
        let cx = &mut self.cx;
        if let Message::Copying {} = message {
            cx.record_copying(link);
            self.peers.record_copying(cx, link);
        }
        match message {
            Message::Goodbye {} => {
                self.close(link, CloseReason::Faulty("the peer has left".into()));
                self.cx.emit(Event::Left(peer.incarnation));
            }
            Message::Voting { votes } => self.peers.record_voting(cx, link, votes),
            Message::Heartbeat { number, relay } => {
                let from = (link, peer.incarnation);
                self.detector.handle_heartbeat(cx, self.peers.electorate(), from, number, &relay);
            }
            Message::HeartbeatAck { number, seat, terms } => {
                if self.peers.counts(cx, &self.membership, link) {
                    self.sessions.handle_ack(cx, number, seat, terms);
                }
            }
            Message::Ping { number, learned } => {
                cx.outbox.send(&[link], &Message::Pong { number });
                self.say_copying(link);
                self.consider_catch_up(link, learned);
            }
            Message::Addresses { claim, revision, addresses } => {
                let version = (claim, revision);
                self.peers.record_addresses(cx, &self.membership, link, version, addresses);
            }
            Message::Request { number, op, patience } => {
                let patience = patience.map(Duration::from_millis);
                self.handle_request(Origin::Observer(link, number), op, patience);
            }
            Message::Cancel { number } => {
                let (origin, watches) = (Origin::Observer(link, number), &mut self.watches);
                self.requests.cancel(cx, &mut self.registers, watches, origin);
                self.mailboxes.cancel(cx, origin);
            }
            Message::Response { number, outcome } => {
                self.mailboxes.handle_response(cx, &self.peers, (link, number), &outcome);
                let from = (link, self.peers.counts(cx, &self.membership, link));
                self.remote.handle_response(cx, self.peers.electorate(), from, number, outcome);
            }
            Message::Copying {} if asks_seats => self.remote.ask_quicker(cx, &self.peers, link),
            Message::Part { of, length, at, bytes } => self.handle_part(link, (of, length, at), &bytes),
            // A peer may say any number, and harms nobody but itself.
            Message::Pong { number } => {
                self.peers.record_answer(cx, link, Duration::from_millis(number));
                self.mailboxes.pacing.handle_pong(cx, link);
            }
            Message::Hello { .. } | Message::Refuse { .. } | Message::Removed { .. } => {}
            message => {
                if let Some(seat) = self.seat_behind(link, &message) {
                    self.handle_seat(Sender { seat, link: Some(link) }, message);
                }
            }
        }
    }

    /// The seat for which a peer may send this message, if any.
    fn seat_behind(&self, link: LinkId, message: &Message) -> Option<Seat> {
        // Before there is a roster stores speak for the seats that they claim, and of the bootstrap alone.
        let asked = message.replies_to().and_then(|query| self.registers.attempts.queried(query.number));
        let asked = asked.and_then(|slot| self.registers.records().id(slot));
        let id = message.register().map(|register| &register.id).or(asked);
        let seat = match id {
            Some(id) => self.peers.speaks_for(&self.cx, &self.membership, link, id),
            None => self.peers.seated(&self.cx, &self.membership, link),
        };
        let needs_no_seat = match message {
            Message::Chosen { .. } => id.is_some_and(Bootstrap::decides_seats),
            // A node that waits for a seat copies what is decided, so that it can vote at once.
            Message::Pull { .. } | Message::Fetch { .. } => true,
            _ => false,
        };
        seat.or_else(|| self.peers.knows_roster(&self.membership, link).filter(|_| needs_no_seat))
    }

    /// A peer has said how much it has learned.
    fn consider_catch_up(&mut self, link: LinkId, learned: u64) {
        let (cx, membership) = (&mut self.cx, &self.membership);
        if let Some(peer) = self.peers.hello(link)
            && let Some(claim) = peer.claim
            && (membership.is_member(&cx.me) || membership.waits(cx.rules, &cx.me))
            && self.peers.seated(cx, membership, link).is_some()
            && !bootstrap::is_far_behind(membership, peer)
        {
            self.catch_up.consider(cx, &self.store, link, claim, learned);
        }
    }

    /// A part of a long message, which is handled once it is whole.
    fn handle_part(&mut self, link: LinkId, place: (u64, u64, u64), bytes: &[u8]) {
        let is_newer = self.is_newer(link);
        let message = self.peers.record_part(&self.cx, link, place, bytes).and_then(|whole| {
            let message =
                whole.map(|bytes| decode(&bytes)).filter(|read| read.is_ok() || !is_newer).transpose();
            message.map_err(|malformed| format!("sent {malformed}"))
        });
        match message {
            Ok(None) => {}
            Ok(Some(Message::Part { .. })) => {
                self.close(link, CloseReason::Faulty("sent a part of a part".into()));
            }
            Ok(Some(message)) => self.handle_message(link, message),
            Err(why) => self.close(link, CloseReason::Faulty(why)),
        }
    }

    /// What only a seat may say.
    pub(crate) fn handle_seat(&mut self, from: Sender, message: Message) {
        if self.cx.me.seat.is_none() {
            return; // It has no acceptor, and learns nothing.
        }
        if message.is_query()
            && from.link.is_some_and(|link| !self.peers.is_in_epoch(&self.cx, &self.membership, link))
        {
            return; // One of the two has yet to hear of the latest roster.
        }
        let Some(message) = self.pause.keep(&self.cx, from, message) else { return };
        if let Some(id) = message.register().map(|register| &register.id) {
            if is_page(id) {
                return; // Each store has its own.
            }
            let slot = self.registers.table.records.open(id);
            // Facts need no vote of this store.
            let is_fact =
                matches!(message, Message::Chosen { .. } | Message::Stale { .. } | Message::Decided { .. });
            if is_fact || self.peers.electorate().votes_on(id) {
                self.handle_register(slot, from, message);
            } else if let (Message::Forward { .. }, Some(link)) = (&message, from.link) {
                self.say_copying(link);
            }
            self.registers.table.records.close(slot);
        } else if let Some(query) = message.replies_to() {
            if let Some(slot) = self.registers.attempts.queried(query.number)
                && query.opening == self.cx.me.opening
            {
                self.handle_reply(Reply { from: from.seat, query, slot }, message);
            }
        } else if let Some(message) = self.handle_pause(from, message)
            && let Some(link) = from.link
        {
            self.handle_other(link, from, message);
        }
    }

    /// A message about a register, from a seat or from this one.
    fn handle_register(&mut self, slot: Slot, from: Sender, message: Message) {
        let (cx, registers) = (&mut self.cx, &mut self.registers);
        let (epoch, id) = (self.membership.epoch(), message.register().map(|register| &register.id));
        let of = match &message {
            Message::Prepare { ballot, .. } | Message::Accept { ballot, .. } if ballot.seat != from.seat => {
                return;
            }
            Message::Prepare { ballot, .. } | Message::Accept { ballot, .. } => Some(ballot.epoch),
            Message::Read { epoch, .. } => Some(*epoch),
            _ => None,
        };
        if let Some(of) = of {
            // The roster that follows an epoch is decided by the seats of that epoch.
            let ends = id.and_then(Bootstrap::ends_epoch);
            if of != epoch && cx.rules.epochs_match() || ends.is_some_and(|ends| ends != epoch) {
                return;
            }
        }
        if let Message::Prepare { register, .. }
        | Message::Accept { register, .. }
        | Message::Read { register, .. }
        | Message::Forward { register, .. } = &message
        {
            let generation = registers.records().lifted(slot, register.generation);
            if generation > register.generation {
                return from.reply(cx, Message::Stale { register: register.clone(), generation });
            }
        }
        match message {
            Message::Prepare { query, register, ballot, asked } => {
                registers.acceptor(cx).handle_prepare(
                    Query { from, id: query, register, slot },
                    ballot,
                    &asked,
                );
            }
            Message::Accept { query, register, ballot, entry } => {
                // Of a roster that was proposed once and given up, too few stores may be left.
                if Bootstrap::ends_epoch(&register.id).is_some()
                    && !self.peers.are_there(cx, &self.membership, &entry.value)
                {
                    return;
                }
                registers.acceptor(cx).handle_accept(
                    Query { from, id: query, register, slot },
                    ballot,
                    entry,
                );
            }
            Message::Read { query, register, asked, .. } => {
                registers.acceptor(cx).handle_read(Query { from, id: query, register, slot }, &asked);
            }
            Message::Forward { register, entry } => {
                registers.acceptor(cx).handle_forward(from, slot, register, entry);
            }
            Message::Decided { register, ballot, in_force } => {
                registers.learner(cx).handle_decided(from, slot, register, ballot, in_force);
            }
            Message::Stale { register, generation } => {
                registers.learner(cx).handle_stale(slot, register.generation, generation);
                self.catch_up.record_known(cx, &mut self.store, &register);
            }
            Message::Chosen { register, entry } => {
                registers.learner(cx).learn(slot, register.generation, entry);
                self.catch_up.record_known(cx, &mut self.store, &register);
            }
            _ => {}
        }
    }

    /// Says to a peer that this seat does not vote yet, if that is so, and the peer knows the message.
    fn say_copying(&mut self, link: LinkId) {
        let knows = self.peers.greeted_as(link).is_some_and(|peer| peer.newest >= compat::HAS_COPYING);
        if knows && self.membership.copies(&self.cx.me) {
            self.cx.outbox.send(&[link], &Message::Copying {});
        }
    }

    /// An acceptor's reply to a query about a key.
    fn handle_reply(&mut self, reply: Reply, message: Message) {
        let (cx, electorate, registers) = (&mut self.cx, self.peers.electorate(), &mut self.registers);
        match message {
            Message::Promise { state, ended, .. } => {
                registers.replies(cx, electorate).handle_promise(reply, state, ended);
            }
            Message::Accepted { flagged, .. } => {
                registers.replies(cx, electorate).handle_accepted(reply, flagged);
            }
            Message::Rejected { promised, .. } => {
                registers.replies(cx, electorate).handle_rejected(reply, promised);
            }
            Message::ReadReply { state, ended, .. } => {
                registers.replies(cx, electorate).handle_read_reply(reply, state, ended);
            }
            _ => {}
        }
    }

    /// What another seat says that is about no one key.
    fn handle_other(&mut self, link: LinkId, from: Sender, message: Message) {
        let (cx, electorate, registers) = (&mut self.cx, self.peers.electorate(), &mut self.registers);
        let seat = from.seat;
        match message {
            Message::Left { incarnation } => {
                self.detector.record_left(cx, electorate, registers, &self.watches, incarnation);
            }
            Message::RelayedHeartbeat { incarnation, number } => {
                self.detector.handle_relayed(cx, electorate, link, incarnation, number);
            }
            Message::RelayedHeartbeatAck { incarnation, number, terms } => {
                failure_detector::handle_relayed_ack(cx, &self.peers, seat, incarnation, (number, terms));
            }
            Message::SuspicionQuery { query, incarnation } => {
                self.detector.handle_query(cx, electorate, link, query, incarnation);
            }
            Message::SuspicionReply { query, lost_for } => {
                self.detector.handle_reply(cx, electorate, registers, seat, (query, lost_for));
            }
            Message::ClockQuery { query } if electorate.may_vote() => {
                let unix_ms = cx.unix_ms();
                cx.outbox.send(&[link], &Message::ClockReply { query, unix_ms });
            }
            Message::ClockReply { query, unix_ms } => {
                self.detector.handle_clock_reply(cx, electorate, registers, seat, (query, unix_ms));
            }
            Message::AskState {} => self.send_state(link, None),
            Message::AskStatePart { number, part } => {
                self.send_state(link, Some(Part { number, index: part }));
            }
            Message::State { number, part, more, epoch, votes, learned, undecided } => {
                self.handle_state(
                    link,
                    transfer::Head { number, part, more, epoch, votes, learned },
                    undecided,
                );
            }
            Message::Pull { after } if electorate.is_bootstrapped() => {
                let copied = catch_up::handle_pull(cx, &mut registers.table, link, after);
                self.peers.record_copied(link, copied);
            }
            Message::LearnedPage { after, upto, more, items, ended } => {
                if cx.rules.catch_up_with_ends() {
                    registers.learner(cx).merge_ended(&ended);
                }
                self.sessions.check_ends(cx, registers.records());
                self.catch_up.handle_page(
                    cx,
                    (&mut self.store, registers.records()),
                    link,
                    (after, upto, more),
                    items,
                );
            }
            Message::Fetch { registers: wanted } if electorate.is_bootstrapped() => {
                catch_up::handle_fetch(cx, registers.records(), link, wanted);
            }
            // This seat proposes by itself what it has forwarded there.
            Message::Copying {} => registers.attempts.home_lost(&registers.table.records, seat),
            Message::Fence { query } if electorate.may_vote() => {
                registers.acceptor(cx).handle_fence(from, query)
            }
            Message::Fenced { query, learned } => self.handle_fenced(from, query, learned),
            _ => {}
        }
    }

    /// A seat has fenced off earlier openings of this store.
    fn handle_fenced(&mut self, from: Sender, query: QueryId, learned: u64) {
        let Some((link, claim)) = from.link.and_then(|link| Some((link, self.peers.hello(link)?.claim?)))
        else {
            return;
        };
        self.round_zero.record(&self.cx, from.seat, claim.store, query, learned);
        self.catch_up.consider(&mut self.cx, &self.store, link, claim, learned);
    }

    /// A call of the own handle, or a request of an observer.
    pub(crate) fn handle_request(&mut self, origin: Origin, op: Op, timeout: Option<Duration>) {
        let Some(op) = self.handle_mail(origin, op, timeout) else { return };
        let cx = &mut self.cx;
        if matches!(op, Op::Status {}) && cx.me.seat.is_some() {
            let status = status::current(cx, &self.membership, &self.peers);
            return client::respond(cx, origin, Outcome::Status { status });
        }
        if matches!(origin, Origin::Observer(..)) && self.membership.waits(cx.rules, &cx.me) {
            let why = "this node waits for its seat, so it cannot answer requests: ask another".into();
            return client::respond(cx, origin, Outcome::Failed { error: Error::Refused { why } });
        }
        if let Origin::Observer(link, _) = origin
            && !client::is_local(&op)
        {
            self.say_copying(link);
        }
        let cx = &mut self.cx;
        if let Op::Backup { number: Some(number), after } = &op {
            let page = self.backups.page(cx, *number, after.as_ref());
            return client::respond(cx, origin, page);
        }
        let known = (&mut self.registers, &mut self.watches);
        self.requests.request(cx, self.peers.electorate(), known, origin, op, timeout);
    }
}
