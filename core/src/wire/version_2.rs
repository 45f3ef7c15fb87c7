//! Version 2 of the protocol, the last one without rosters (`docs/internals/formats.md`).
//!
//! Most messages are as they are today. A node of that version closes the link at any message that it does not know.

use super::{Hello, Message, OLDEST_PROTOCOL, Op, Outcome, Terms, Turn};
use crate::codec::{Malformed, Reader, Wire, Writer};
use crate::types::{Bootstrap, ENDS, Entry, Epoch, SeatState, SeatStatus, Status};

/// The version's number.
pub(crate) const VERSION: u64 = 2;

/// The one epoch that it knows.
const FIRST: Epoch = Epoch(0);

// The numbers of the messages, and of the outcome, whose fields differ.
const HELLO: u64 = 0;
const READ: u64 = 16;
const LEARNED_PAGE: u64 = 21;
const RESPONSE: u64 = 32;
const HEARTBEAT_ACK: u64 = 41;
const RELAYED_HEARTBEAT_ACK: u64 = 43;
const STATUS: u64 = 4;

/// Writes an array of these items.
macro_rules! array {
    ($w:ident: $($item:expr),*) => {{
        $w.array([$(stringify!($item)),*].len());
        $($item.write($w);)*
    }};
}

/// Writes a message. Returns whether that version has it; else nothing is written.
pub(crate) fn write(message: &Message, w: &mut Writer) -> bool {
    match message {
        // The receiver would vote on a roster as on any key.
        _ if message.register().is_some_and(|of| Bootstrap::ends_epoch(&of.id).is_some()) => return false,
        Message::Hello { hello } if hello.epoch == FIRST => array!(w: HELLO, Older(hello.clone())),
        Message::Read { query, epoch: FIRST, register, asked } => array!(w: READ, query, register, asked),
        Message::LearnedPage { after, upto, more, items, ended } if ended.is_empty() => {
            array!(w: LEARNED_PAGE, after, upto, more, items);
        }
        // The receiver would count an acknowledgement of a later epoch towards a quorum of the first.
        Message::HeartbeatAck { number, seat, terms } if terms.epoch == FIRST => {
            array!(w: HEARTBEAT_ACK, number, seat, terms.suspend_after);
        }
        Message::RelayedHeartbeatAck { incarnation, number, terms } if terms.epoch == FIRST => {
            array!(w: RELAYED_HEARTBEAT_ACK, incarnation, number, terms.suspend_after);
        }
        Message::Response { number, outcome: Outcome::Status { status } } => {
            w.array(3);
            RESPONSE.write(w);
            number.write(w);
            write_status(status, w);
        }
        Message::Hello { .. }
        | Message::Read { .. }
        | Message::LearnedPage { .. }
        | Message::HeartbeatAck { .. }
        | Message::RelayedHeartbeatAck { .. }
        | Message::Request { .. }
        | Message::Removed { .. }
        | Message::Voting { .. }
        | Message::AskState {}
        | Message::AskStatePart { .. }
        | Message::State { .. }
        | Message::Copying {}
        | Message::Pause { .. }
        | Message::Paused { .. }
        | Message::Bind { .. } => return false,
        same => same.write(w),
    }
    true
}

fn write_status(Status { cluster, cluster_size, quorum, epoch, seats, observers }: &Status, w: &mut Writer) {
    let seats: Vec<&SeatStatus> = seats.iter().filter(|of| of.state != SeatState::Waiting).collect();
    w.array(2);
    STATUS.write(w);
    w.array(6);
    cluster.write(w);
    cluster_size.write(w);
    quorum.write(w);
    epoch.write(w);
    w.array(seats.len());
    seats.into_iter().for_each(|of| array!(w: of.seat, of.state));
    observers.write(w);
}

/// Reads a message, in a cluster where so many seats are a quorum.
pub(crate) fn read(r: &mut Reader<'_>, quorum: u64) -> Result<Message, Malformed> {
    let terms = |suspend_after| Terms { epoch: FIRST, quorum, suspend_after };
    let start = r.clone();
    Ok(match (r.array()?, r.uint()?) {
        (2, HELLO) => Message::Hello { hello: Older::read(r)?.0 },
        (4, READ) => Message::Read { query: next(r)?, epoch: FIRST, register: next(r)?, asked: next(r)? },
        (5, LEARNED_PAGE) => {
            let (after, upto, more, items) = (next(r)?, next(r)?, next(r)?, next(r)?);
            Message::LearnedPage { after, upto, more, items, ended: Vec::new() }
        }
        (4, HEARTBEAT_ACK) => {
            Message::HeartbeatAck { number: next(r)?, seat: next(r)?, terms: terms(next(r)?) }
        }
        (4, RELAYED_HEARTBEAT_ACK) => {
            Message::RelayedHeartbeatAck { incarnation: next(r)?, number: next(r)?, terms: terms(next(r)?) }
        }
        _ => {
            *r = start;
            as_meant(next(r)?)
        }
    })
}

fn next<T: Wire>(r: &mut Reader<'_>) -> Result<T, Malformed> {
    T::read(r)
}

/// A message that has today's fields, with their meaning of then.
fn as_meant(mut message: Message) -> Message {
    match &mut message {
        // In the place of the turn stands whether the put waits.
        Message::Request { op: Op::Put { turn, .. }, .. } => {
            *turn = (*turn == Some(Turn::First)).then_some(Turn::Last);
        }
        // Each proposer of an end had a request id of its own.
        Message::Accept { register, entry, .. }
        | Message::Forward { register, entry }
        | Message::Chosen { register, entry }
            if register.id.is_in(ENDS) =>
        {
            *entry = Entry::of_end();
        }
        _ => {}
    }
    message
}

/// A Hello, which names one version. Its sender counts as one of the oldest version that is spoken otherwise.
struct Older(Hello);

impl Wire for Older {
    fn write(&self, w: &mut Writer) {
        let Hello { cluster, cluster_size, cluster_id, node, boot, claim, epoch, .. } = &self.0;
        array!(w: VERSION, cluster, cluster_size, cluster_id, node, boot, claim, epoch);
    }

    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.array_of(8)?;
        if r.uint()? != VERSION {
            return Err(r.malformed("the version of its first Hello"));
        }
        Ok(Self(Hello {
            protocol: OLDEST_PROTOCOL,
            newest: OLDEST_PROTOCOL,
            cluster: next(r)?,
            cluster_size: next(r)?,
            cluster_id: next(r)?,
            node: next(r)?,
            boot: next(r)?,
            claim: next(r)?,
            epoch: next(r)?,
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{Generation, Lease, NextRoster, Register, RequestId, Seat};

    #[test]
    fn only_heartbeats_of_the_first_epoch_are_acknowledged() {
        let ack = |epoch| {
            let terms = Terms { epoch: Epoch(epoch), quorum: 2, suspend_after: 9 };
            Message::HeartbeatAck { number: 1, seat: Seat::new(3).unwrap(), terms }
        };
        let mut w = Writer::new();
        assert!(!write(&ack(1), &mut w) && write(&ack(0), &mut w));
        assert_eq!(w.written(), [0x84, 0x18, 41, 1, 3, 9]);
        assert_eq!(read(&mut Reader::new(w.written()), 2), Ok(ack(0)));
    }

    #[test]
    fn nothing_is_said_of_rosters() {
        let register = Register { id: NextRoster::register(FIRST), generation: Generation(0) };
        assert!(!write(&Message::Forward { register, entry: Entry::of_end() }, &mut Writer::new()));
    }

    #[test]
    fn the_entry_of_an_end_loses_its_request_id() {
        let register = Register { id: Lease::Latch { nonce: [1; 16] }.end(), generation: Generation(0) };
        let chosen = |entry| Message::Chosen { register: register.clone(), entry };
        let theirs = Entry { request: RequestId([7; 16]), ..Entry::of_end() };
        assert_eq!(as_meant(chosen(theirs)), chosen(Entry::of_end()));
    }
}
