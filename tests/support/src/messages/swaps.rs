//! The messages, operations and states that only swaps use.

use paxoskv_core::paxos::AcceptorState;
use paxoskv_core::wire::{Message, Op, Reservation};
use paxoskv_core::{KeyVersion, RequestId, Stamp};
use proptest::arbitrary::any;
use proptest::collection::vec;
use proptest::strategy::Strategy;
use proptest::{option, prop_oneof};

use super::{ballot, decision, ended, entry, generation, id, key_id, number, query, register, value};

pub(super) fn messages() -> impl Strategy<Value = Message> {
    let lists = (vec(decision(), 0..4), vec(ended(), 0..4), vec(number(), 0..4));
    prop_oneof![
        (key_id(), reservation()).prop_map(|(id, reservation)| Message::Queued { id, reservation }),
        (query(), register(), ballot(), entry()).prop_map(|(query, register, ballot, base)| {
            Message::PrepareRevision { query, register, ballot, base }
        }),
        (register(), number(), ballot(), any::<bool>()).prop_map(|(register, revision, ballot, in_force)| {
            Message::DecidedRevision { register, revision, ballot, in_force }
        }),
        (number(), number(), any::<bool>(), lists).prop_map(
            |(after, upto, more, (items, ended, revisions))| Message::RevisedPage {
                after,
                upto,
                more,
                items,
                ended,
                revisions
            }
        ),
    ]
    .boxed()
}

pub(super) fn op() -> impl Strategy<Value = Op> {
    prop_oneof![
        (key_id(), version(), option::of(value()), id().prop_map(RequestId), any::<bool>()).prop_map(
            |(id, expected, value, request, is_retry)| Op::Swap { id, expected, value, request, is_retry }
        ),
        (key_id(), version(), value(), id().prop_map(RequestId), any::<(bool, u16, u16)>()).prop_map(
            |(id, expected, value, request, (is_retry, skipped, spare))| Op::Set {
                id,
                expected,
                value,
                request,
                is_retry,
                skipped,
                spare
            }
        ),
        (key_id(), version(), value(), id().prop_map(RequestId), any::<(bool, u16)>()).prop_map(
            |(id, expected, value, request, (is_retry, skipped))| Op::Update {
                id,
                expected,
                value,
                request,
                is_retry,
                skipped
            }
        ),
        (key_id(), version()).prop_map(|(id, after)| Op::WatchRevision { id, after }),
    ]
}

pub(super) fn revising() -> impl Strategy<Value = AcceptorState> {
    (entry(), ballot(), entry())
        .prop_map(|(entry, ballot, next)| AcceptorState::Revising {
            entry: Box::new(entry),
            ballot,
            next: Box::new(next),
        })
        .boxed()
}

pub(super) fn stamp() -> impl Strategy<Value = Option<Stamp>> {
    let fields = (number(), id().prop_map(RequestId), any::<bool>());
    option::of(fields.prop_map(|(revision, writer, is_tombstone)| Stamp { revision, writer, is_tombstone }))
        .boxed()
}

fn reservation() -> impl Strategy<Value = Reservation> {
    (number(), id().prop_map(RequestId), ballot(), number(), any::<bool>()).prop_map(
        |(number, swap, ballot, patience_ms, relay)| Reservation {
            number,
            swap,
            seat: ballot.seat,
            patience_ms,
            relay,
        },
    )
}

fn version() -> impl Strategy<Value = KeyVersion> {
    (generation(), number()).prop_map(|(generation, revision)| KeyVersion { generation, revision })
}
