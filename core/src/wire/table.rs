//! Each message's handler, number, fields, sender and durability. A message without a row does not compile, and neither
//! does one that its handler does not name.
//!
//! A number and the order of its fields never change once they are released. The numbers 21, 60, 64 and 65 were in use,
//! and are reserved.

use super::Message;
use crate::codec::wire_enum;

/// From whom a message is accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Anyone,
    /// A peer whose Hello was accepted.
    Greeted,
    /// A store of this cluster. A spare catches up in advance, so that it can vote as soon as it gets a seat.
    Store,
    /// The store that holds a seat.
    Seat,
    /// Likewise, if it has the receiver's epoch.
    SeatOfEpoch,
}

/// When a message may leave its sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Departure {
    AtOnce,
    /// It says something about the sender's store, so the state behind it has to be durable.
    WhenDurable,
}

/// Defines the encoding, [`Message::source`], [`Message::departure`], and for each handler a pattern of its messages.
macro_rules! table {
    ($($handler:ident { $($number:literal => $name:ident { $($field:ident),* }: $source:ident, $departure:ident;)* })*) => {
        wire_enum!(Message, "a message" { $($($number => $name { $($field),* },)*)* });

        impl Message {
            pub(crate) fn source(&self) -> Source {
                match self {
                    $($(Self::$name { .. } => Source::$source,)*)*
                }
            }

            pub(crate) fn departure(&self) -> Departure {
                match self {
                    $($(Self::$name { .. } => Departure::$departure,)*)*
                }
            }
        }

        /// The messages of one handler, as a pattern.
        macro_rules! group {
            $(($handler) => { $(Message::$name { .. })|* };)*
        }
    };
}

table! {
    handshake {
        0 => Hello { hello }: Anyone, AtOnce;
        1 => Refuse { reason }: Anyone, AtOnce;
        7 => Removed { reason }: Anyone, AtOnce;
        210 => Runs { nonce, linked }: Anyone, AtOnce;
        211 => Challenge { successor }: Anyone, AtOnce;
        212 => Copied { conflict }: Anyone, AtOnce;
    }
    peer {
        2 => Goodbye {}: Greeted, AtOnce;
        3 => Ping { number, learned }: Greeted, AtOnce;
        4 => Pong { number }: Greeted, AtOnce;
        70 => Probe {}: Greeted, AtOnce;
        71 => Isolated {}: Greeted, AtOnce;
        72 => Receiving {}: Greeted, AtOnce;
        6 => Part { of, length, at, bytes }: Greeted, AtOnce;
        5 => Addresses { claim, revision, addresses }: Greeted, AtOnce;
        8 => Voting { votes }: Greeted, AtOnce;
        28 => Copying {}: Greeted, AtOnce;
        120 => Quotas { quotas, size }: Greeted, AtOnce;
        220 => Limits { limits }: Greeted, AtOnce;
        221 => Paths { direct, relayed }: Greeted, AtOnce;
        230 => CopyAge { age }: Greeted, AtOnce;
        40 => Heartbeat { number, relay }: Greeted, AtOnce;
        41 => HeartbeatAck { number, seat, terms }: Greeted, WhenDurable;
        30 => Request { number, op, patience }: Greeted, AtOnce;
        31 => Cancel { number }: Greeted, AtOnce;
        250 => Held { number }: Greeted, AtOnce;
        32 => Response { number, outcome }: Greeted, AtOnce;
    }
    register {
        10 => Prepare { query, register, ballot, asked }: SeatOfEpoch, AtOnce;
        61 => PrepareRevision { query, register, ballot, base }: SeatOfEpoch, AtOnce;
        12 => Accept { query, register, ballot, entry }: SeatOfEpoch, AtOnce;
        16 => Read { query, epoch, register, asked }: SeatOfEpoch, AtOnce;
        19 => Forward { register, entry }: Seat, AtOnce;
        190 => ShareVote { register, to }: Seat, AtOnce;
    }
    decision {
        23 => Decided { register, ballot, in_force }: Seat, AtOnce;
        62 => DecidedRevision { register, revision, ballot, in_force }: Seat, AtOnce;
        191 => Voted { register, revision, ballot, flagged }: Seat, WhenDurable;
        18 => Chosen { register, entry }: Seat, AtOnce;
        15 => Stale { register, generation }: Seat, AtOnce;
    }
    reply {
        11 => Promise { query, state, ended }: Seat, WhenDurable;
        13 => Accepted { query, flagged }: Seat, WhenDurable;
        14 => Rejected { query, promised }: Seat, AtOnce;
        17 => ReadReply { query, state, ended }: Seat, WhenDurable;
    }
    poll {
        50 => Pause { query, step }: SeatOfEpoch, AtOnce;
        52 => Bind { query, learned }: SeatOfEpoch, AtOnce;
        51 => Paused { query, step, learned }: Seat, WhenDurable;
        80 => Scan { query, session, after }: SeatOfEpoch, AtOnce;
        81 => Scanned { query, epoch, keys }: Seat, WhenDurable;
        130 => Sync { query }: SeatOfEpoch, AtOnce;
        131 => Synced { query, epoch, learned }: Seat, WhenDurable;
        200 => AskReport { query, after }: SeatOfEpoch, AtOnce;
        201 => Report { query, epoch, items, ended }: Seat, WhenDurable;
    }
    liveness {
        44 => Left { incarnation }: Seat, AtOnce;
        42 => RelayedHeartbeat { incarnation, number }: Seat, AtOnce;
        43 => RelayedHeartbeatAck { incarnation, number, terms }: Seat, WhenDurable;
        // The asking seat counts its own suspicion.
        45 => SuspicionQuery { query, incarnation }: SeatOfEpoch, WhenDurable;
        46 => SuspicionReply { query, lost_for }: Seat, WhenDurable;
        47 => ClockQuery { query }: SeatOfEpoch, AtOnce;
        48 => ClockReply { query, unix_ms }: Seat, AtOnce;
        245 => AskTimers { after }: Store, AtOnce;
        246 => Timers { clock, timers }: Seat, AtOnce;
    }
    transfer {
        20 => Pull { after }: Store, AtOnce;
        63 => RevisedPage { after, upto, more, items, ended, revisions }: Seat, WhenDurable;
        22 => Fetch { registers }: Store, AtOnce;
        24 => Fence { query }: SeatOfEpoch, AtOnce;
        25 => Fenced { query, learned }: Seat, WhenDurable;
        26 => AskState {}: Seat, AtOnce;
        29 => AskStatePart { number, part }: Seat, AtOnce;
        27 => State { number, part, more, epoch, votes, learned, undecided }: Seat, WhenDurable;
        140 => Compare { pass, after, upto }: Seat, AtOnce;
        141 => Digests { page }: Seat, WhenDurable;
    }
    queue {
        180 => Waiting { id, oldest }: Seat, AtOnce;
        181 => RelayedWaiting { seat, id, oldest }: Seat, AtOnce;
        170 => Queued { id, reservation }: Seat, AtOnce;
    }
}

/// The messages of the other handlers. With this pattern in place of `_`, a handler has to name each of its own.
macro_rules! outside {
    (@ $($other:ident)*) => { $($crate::wire::group!($other))|* };
    (handshake) => { outside!(@ peer register decision reply poll liveness transfer queue) };
    (peer) => { outside!(@ handshake register decision reply poll liveness transfer queue) };
    (register) => { outside!(@ handshake peer decision reply poll liveness transfer queue) };
    (decision) => { outside!(@ handshake peer register reply poll liveness transfer queue) };
    (reply) => { outside!(@ handshake peer register decision poll liveness transfer queue) };
    (poll) => { outside!(@ handshake peer register decision reply liveness transfer queue) };
    (liveness) => { outside!(@ handshake peer register decision reply poll transfer queue) };
    (transfer) => { outside!(@ handshake peer register decision reply poll liveness queue) };
    (queue) => { outside!(@ handshake peer register decision reply poll liveness transfer) };
}

pub(crate) use {group, outside};
