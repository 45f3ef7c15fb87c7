//! Frames, the greeting, and the messages that any greeted peer may send.

use std::time::Duration;

use super::misrouted;
use super::rest::is_routine;
use crate::codec::{Malformed, decode};
use crate::replica::Replica;
use crate::replica::client::{Request, Response};
use crate::replica::liveness::extension;
use crate::replica::peers::{GreetedAs, SeatAddresses};
use crate::replica::reconfig::bootstrap;
use crate::replica::runtime::{Event, Origin, PartHeader, Sender};
use crate::settings::MAX_FRAME;
use crate::transport::{CloseReason, LinkId};
use crate::types::{Bootstrap, Error, Seat};
use crate::wire::versions::{HAS_HELLO, versions_differ};
use crate::wire::{
    Beat, Hello, Message, Messages, Outcome, PROTOCOL, Source, Terms, outside, protocol_of, request_number,
};

impl Replica {
    /// Decodes and handles one message at a time, so that a frame takes no more memory than its largest message.
    pub(super) fn handle_frame(&mut self, link: LinkId, bytes: &[u8]) {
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
                Some(Err(malformed)) => return self.handle_malformed(link, bytes, &malformed),
            }
            self.process_events();
            if !self.peers.has(link) {
                return;
            }
        }
    }

    /// A frame that cannot be decoded is either the Hello of an unsupported version, or an error.
    fn handle_malformed(&mut self, link: LinkId, bytes: &[u8], malformed: &Malformed) {
        let decodable = u64::from(HAS_HELLO)..=u64::from(PROTOCOL);
        let Some(version) = protocol_of(bytes).filter(|version| !decodable.contains(version)) else {
            return self.close(link, CloseReason::Faulty(format!("sent {malformed}")));
        };
        let (cx, membership) = (&mut self.cx, &self.membership);
        if !self.peers.yield_to_newer(cx, membership, link, version) {
            let reason = versions_differ(version);
            tracing::info!(reason, "refused a peer");
            self.peers.refuse(cx, membership, link, reason);
        }
    }

    /// Whether the peer also speaks a newer version. If it sends a message that cannot be decoded here, the message
    /// counts as lost and the link stays up.
    fn is_newer(&self, link: LinkId) -> bool {
        self.peers.greeted_as(link).is_some_and(|peer| peer.newest > PROTOCOL)
    }

    fn close(&mut self, link: LinkId, reason: CloseReason) {
        self.peers.close(&mut self.cx, &self.membership, link, reason);
    }

    /// Checks the sender of a message against the [table](crate::wire::Source), and passes the message on.
    #[inline]
    fn handle_message(&mut self, link: LinkId, mut message: Message) {
        if !is_routine(&message) {
            self.record_activity();
        }
        match message.source() {
            Source::Anyone => self.handle_handshake(link, message),
            Source::Greeted => {
                if let Some(peer) = self.peers.greeted_as(link) {
                    self.handle_greeted(link, peer, message);
                }
            }
            Source::Store | Source::Seat | Source::SeatOfEpoch => {
                if let Some(seat) = self.authorised_seat(link, &message) {
                    self.handle_seat(Sender { seat, link: Some(link) }, &mut message);
                }
            }
        }
    }

    pub(super) fn handle_heartbeat(&mut self, link: LinkId, number: u64, relay: &[Seat]) {
        let Some(peer) = self.peers.greeted_as(link) else { return };
        let (cx, electorate) = (&mut self.cx, self.peers.electorate());
        let granted = extension::grant(cx, electorate, &mut self.registers, peer.incarnation, number);
        self.detector.handle_heartbeat(cx, electorate, link, granted, relay);
    }

    fn handle_handshake(&mut self, link: LinkId, message: Message) {
        let peer = self.peers.greeted_as(link);
        match message {
            Message::Hello { hello } => self.handle_hello(link, hello),
            Message::Refuse { reason } => self.handle_refusal(link, peer, reason, false),
            Message::Removed { reason } => self.handle_refusal(link, peer, reason, true),
            Message::Runs { nonce, linked } => {
                self.peers.handle_runs(&mut self.cx, &mut self.membership, link, nonce, &linked);
                self.peers.admit_successors(&mut self.cx, &mut self.membership);
            }
            Message::Challenge { .. } if peer.is_none() => {}
            Message::Challenge { successor } => {
                self.peers.handle_challenge(&mut self.cx, &self.membership, link, successor);
            }
            Message::Copied { mut conflict } => {
                // A later opening has set a fence here, so the rival may lack its votes.
                let rival = conflict.rival.claim;
                conflict.stops_both |= rival.opening < self.registers.fences.of(rival.seat)
                    && self.membership.holds(self.cx.rules, rival.seat, rival.store);
                self.peers.handle_conflict(&mut self.cx, &self.membership, link, conflict);
            }
            outside!(handshake) => misrouted(),
        }
    }

    fn handle_hello(&mut self, link: LinkId, hello: Hello) {
        let cx = &mut self.cx;
        if let Some(theirs) = hello.foreign_version()
            && self.peers.yield_to_newer(cx, &self.membership, link, theirs.into())
        {
            return;
        }
        if self.peers.refuses_store(cx, &self.membership, &hello) {
            // The peer has to learn who holds its seat, or it would retry for ever.
            bootstrap::send_rosters(&mut cx.outbox, &self.membership, self.registers.records(), link, &hello);
        }
        self.peers.greet(cx, &mut self.membership, link, hello);
    }

    /// A peer refuses this node. With `as_removed`, it also says that nobody needs this store after its removal.
    fn handle_refusal(&mut self, link: LinkId, peer: Option<GreetedAs>, reason: String, as_removed: bool) {
        let by_cluster = peer.is_some_and(|peer| peer.is_in_cluster);
        self.close(link, CloseReason::Refused(reason.clone()));
        if as_removed && self.membership.roster().has_removed(self.cx.me.store) {
            return self.cx.emit(Event::Refused(Error::Removed { why: reason }));
        }
        self.peers.refused_by(&self.cx, &self.membership, reason, by_cluster);
    }

    fn handle_greeted(&mut self, link: LinkId, peer: GreetedAs, message: Message) {
        let cx = &mut self.cx;
        match message {
            Message::Goodbye {} => {
                self.close(link, CloseReason::Faulty("the peer has left".into()));
                self.cx.emit(Event::Left(peer.incarnation));
            }
            Message::Voting { votes } => self.peers.record_voting(cx, link, votes),
            Message::Heartbeat { number, relay } => {
                if !relay.is_empty() || !self.collect_heartbeat(link, number) {
                    self.handle_heartbeat(link, number, &relay);
                }
            }
            Message::HeartbeatAck { number, seat, terms } => {
                self.handle_ack(link, Beat::from_wire(number), seat, terms)
            }
            Message::Ping { number, learned } => {
                self.send_pong(link, number);
                if self.stall.is_withdrawn() {
                    // It falls behind, so observers and other seats should avoid it like one that catches up.
                    return self.cx.outbox.send(&[link], &Message::Copying {});
                }
                self.peers.send_catching_up(&mut self.cx, &self.membership, link);
                self.consider_catch_up(link, learned);
            }
            Message::Pong { number } => self.handle_pong(link, number),
            Message::Probe {} if !self.peers.electorate().may_vote() => {}
            Message::Probe {} => cx.probes.request(),
            Message::Receiving {} => cx.probes.record_progress(cx.now, link),
            Message::Quotas { quotas, size } => self.quota_handler().handle_quotas(link, &quotas, size),
            Message::Limits { limits } => self.handle_limits(link, *limits),
            Message::Paths { direct, relayed } => self.peers.record_paths(link, direct, relayed),
            Message::Isolated {} => self.handle_isolated(link),
            Message::Addresses { claim, revision, addresses } => {
                self.peers.record_addresses(
                    cx,
                    &self.membership,
                    link,
                    SeatAddresses { claim, revision, addresses },
                );
            }
            Message::Request { op: crate::wire::Op::LeaveNotice {}, .. } if self.peers.is_in_room() => {
                self.room_handler().record_notice(link)
            }
            Message::Request { number, op, patience } => {
                let timeout = patience.map(Duration::from_millis);
                self.handle_request(Request { origin: Origin::Observer(link, number), op, timeout });
            }
            Message::Cancel { number } => {
                let origin = Origin::Observer(link, number);
                self.requests.cancel(cx, &mut self.registers, &mut self.watches, origin);
                self.mailboxes.cancel(cx, origin);
            }
            Message::Held { number } => self.remote.handle_held(cx, link, number),
            Message::Response { number, outcome } => self.handle_response(link, number, outcome),
            Message::Part { of, length, at, bytes } => {
                self.handle_part(link, PartHeader { of, length, at }, &bytes)
            }
            Message::Copying {} => self.handle_catching_up(link),
            Message::CopyAge { age } => self.room_handler().record_copy_age(link, age),
            outside!(peer) => misrouted(),
        }
    }

    fn handle_ack(&mut self, link: LinkId, beat: Beat, seat: Seat, terms: Terms) {
        let cx = &mut self.cx;
        match beat {
            Beat::Echo(echo) => self.record_echo(echo, seat),
            Beat::Sessions(number) if self.peers.is_trusted_seat(cx, &self.membership, link) => {
                self.sessions.record_route(cx, self.peers.electorate(), link, number, seat);
                self.sessions.handle_ack(cx, number, seat, terms);
            }
            Beat::Sessions(_) => {}
        }
    }

    fn handle_catching_up(&mut self, link: LinkId) {
        self.cx.record_catching_up(link);
        if self.forwards_calls() {
            self.remote.avoid_catching_up(&mut self.cx, &self.peers, link);
        } else if let Some(seat) = self.peers.held_seat(self.cx.rules, &self.membership, link) {
            // That seat drops what is forwarded to it, so this one proposes it itself.
            self.registers.attempts.home_lost(&self.registers.table.records, seat);
        }
    }

    fn handle_response(&mut self, link: LinkId, number: u64, outcome: Outcome) {
        let cx = &mut self.cx;
        cx.probes.record_progress(cx.now, link);
        self.mailboxes.handle_response(cx, &self.peers, link, number, &outcome);
        let is_from_cluster = self.peers.is_trusted_seat(cx, &self.membership, link);
        let response = Response { link, number, outcome, is_from_cluster };
        self.remote.handle_response(cx, self.peers.electorate(), response);
    }

    /// The seat for which a peer may send this message, if any. A peer has none before its Hello is accepted.
    fn authorised_seat(&self, link: LinkId, message: &Message) -> Option<Seat> {
        let held = self.peers.held_seat(self.cx.rules, &self.membership, link);
        // When a room's only seat moves, its previous holder is the only source of decisions.
        let is_decision = || matches!(message, Message::Chosen { .. } | Message::Stale { .. });
        let may_inherit = self.cx.rules.learn_from_predecessor();
        if held.is_some() && (held != self.cx.me.seat || may_inherit && is_decision()) {
            return held;
        }
        // Until there is a roster, a store speaks for the seat that it claims, but only about the bootstrap.
        let queried = message.replies_to().and_then(|query| self.registers.attempts.queried(query.number));
        let queried = queried.and_then(|slot| self.registers.records().id(slot));
        let id = message.register().map(|register| &register.id).or(queried);
        let seat = match id {
            Some(id) => self.peers.seat_for_key(&self.cx, &self.membership, link, id),
            None => held,
        };
        let needs_no_seat = match message {
            _ if self.freshness.is_gathered(&self.catch_up, link, message) => true,
            Message::Chosen { .. } => id.is_some_and(Bootstrap::decides_seats),
            _ => message.source() == Source::Store,
        };
        seat.or_else(|| self.peers.claimed_seat_in_cluster(&self.membership, link).filter(|_| needs_no_seat))
    }

    /// A peer's ping has the number of its last change.
    fn consider_catch_up(&mut self, link: LinkId, learned: u64) {
        let (cx, membership) = (&mut self.cx, &self.membership);
        if let Some(peer) = self.peers.hello(link)
            && let Some(claim) = peer.claim
            && (membership.is_member(&cx.me) || membership.waits(cx.rules, &cx.me))
            && self.peers.held_seat(cx.rules, membership, link).is_some()
            && !bootstrap::is_far_behind(membership, peer)
        {
            if !self.peers.abstains(link) {
                self.catch_up.record_voter(cx, &mut self.store, claim.store, learned);
            }
            self.catch_up.pull_if_behind(cx, &self.store, link, claim, learned);
        }
    }

    /// Adds a part to a long message, and handles the message once it is complete.
    fn handle_part(&mut self, link: LinkId, header: PartHeader, bytes: &[u8]) {
        self.acknowledge_part(link);
        if header.length > self.peers.message_limit(&self.cx, link) as u64
            && header.length <= MAX_FRAME as u64
        {
            return self.discard_part(link, header, bytes);
        }
        let why = match self.peers.record_part(&self.cx, link, header, bytes) {
            Ok(None) => return,
            Ok(Some(whole)) => match decode(&whole) {
                Ok(Message::Part { .. }) => "sent a part of a part".into(),
                Ok(message) => return self.handle_message(link, message),
                Err(_) if self.is_newer(link) => return,
                Err(malformed) => format!("sent {malformed}"),
            },
            Err(why) => why,
        };
        self.close(link, CloseReason::Faulty(why));
    }

    /// An observer with higher limits has sent more than this node keeps. The link stays up, and a request fails at its
    /// first part.
    fn discard_part(&mut self, link: LinkId, header: PartHeader, bytes: &[u8]) {
        if header.at == 0
            && let Some(number) = request_number(bytes)
        {
            let (size, limit) = (header.length, self.cx.settings.max_value as u64);
            let outcome = Outcome::Failed { error: Error::TooLarge { what: "request".into(), size, limit } };
            self.cx.outbox.send(&[link], &Message::Response { number, outcome });
        }
    }
}
