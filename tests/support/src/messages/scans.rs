//! The messages of listings, scans and syncs.

use paxoskv_core::wire::{Message, Op, Outcome, Reported, TtlTimer};
use paxoskv_core::{Epoch, SessionId};
use proptest::arbitrary::any;
use proptest::collection::vec;
use proptest::strategy::Strategy;
use proptest::{option, prop_oneof};

use super::{bucket, incarnation, key, key_id, listed, number, query, register, text};

pub(super) fn messages() -> impl Strategy<Value = Message> {
    let session = || (incarnation(), number()).prop_map(|(incarnation, n)| SessionId { incarnation, n });
    let reported = (register(), number()).prop_map(|(register, revision)| Reported { register, revision });
    let list = (bucket(), text(), option::of(key()), option::of(incarnation()), any::<bool>())
        .prop_map(|(bucket, prefix, after, synced, waits)| Op::List { bucket, prefix, after, synced, waits });
    let range = (bucket(), key(), key(), any::<bool>()).prop_map(|(bucket, first, last, syncs)| Op::Range {
        bucket,
        first,
        last,
        syncs,
    });
    let list = prop_oneof![list, range];
    let page = (vec(listed(), 0..4), any::<bool>(), incarnation())
        .prop_map(|(items, more, synced)| Outcome::List { items, more, synced });
    let arrival = (super::generation(), number())
        .prop_map(|(before, time)| paxoskv_core::wire::Arrival { before, time });
    let timer = (session(), number(), number()).prop_map(|(session, revision, at)| TtlTimer {
        session,
        revision,
        at,
    });
    prop_oneof![
        option::of(session()).prop_map(|after| Message::AskTimers { after }),
        (number(), vec(timer, 0..4)).prop_map(|(clock, timers)| Message::Timers { clock, timers }),
        (option::of(super::seat()), super::key_id(), option::of(arrival)).prop_map(|(seat, id, oldest)| {
            match seat {
                Some(seat) => Message::RelayedWaiting { seat, id, oldest },
                None => Message::Waiting { id, oldest },
            }
        }),
        query().prop_map(|query| Message::Sync { query }),
        (query(), number().prop_map(Epoch), number()).prop_map(|(query, epoch, learned)| Message::Synced {
            query,
            epoch,
            learned
        }),
        (query(), number()).prop_map(|(query, after)| Message::AskReport { query, after }),
        (query(), number().prop_map(Epoch), vec(reported, 0..4))
            .prop_map(|(query, epoch, items)| Message::Report { query, epoch, items, ended: Vec::new() }),
        (number(), list).prop_map(|(number, op)| Message::Request { number, op, patience: None }),
        (number(), page).prop_map(|(number, outcome)| Message::Response { number, outcome }),
        (query(), session(), option::of(key_id())).prop_map(|(query, session, after)| Message::Scan {
            query,
            session,
            after
        }),
        (query(), number().prop_map(Epoch), vec(key_id(), 0..4))
            .prop_map(|(query, epoch, keys)| Message::Scanned { query, epoch, keys }),
        (number(), session(), option::of(key_id())).prop_map(|(number, session, after)| {
            Message::Request { number, op: Op::Attached { session, after }, patience: None }
        }),
        (number(), vec(key_id(), 0..4), any::<bool>()).prop_map(|(number, keys, more)| {
            Message::Response { number, outcome: Outcome::Attached { keys, more } }
        }),
    ]
    .boxed()
}
