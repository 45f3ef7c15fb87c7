//! Any message that a node can say, for property tests of the codec and for hostile frames.
//!
//! Large and much-used strategies are boxed, or unoptimised builds would overflow the stack.
#![allow(clippy::unwrap_used)]

mod digests;
mod scans;
mod shared_votes;
mod swaps;

use paxoskv_core::paxos::{AcceptorState, QueryId};
use paxoskv_core::storage::Capacity;
use paxoskv_core::wire::{
    Change, Claim, Conflict, Cursor, Decision, EndedLeases, Hello, Limits, Listed, Mail, Message, Op,
    Outcome, PROTOCOL, Quota, Report, Run, Terms, Turn, Undecided, Version, write_frame,
};
use paxoskv_core::{
    Ballot, Bucket, ClusterId, Effect, Entry, Epoch, Error, Generation, Incarnation, Key, KeyId, Lease,
    NodeId, Opening, Register, RequestId, Round, SavedKey, Seat, SeatState, SeatStatus, SessionId, Status,
    StoreId, Value,
};
use proptest::arbitrary::any;
use proptest::collection::vec;
use proptest::option;
use proptest::strategy::{Just, Strategy};
use proptest::{prop_compose, prop_oneof};

/// Any message.
pub fn message() -> impl Strategy<Value = Message> {
    prop_oneof![
        links(),
        votes().boxed(),
        swaps::messages(),
        digests::messages(),
        scans::messages(),
        shared_votes::messages(),
        incarnations(),
        requests().boxed()
    ]
}

/// A frame's messages.
pub fn messages() -> impl Strategy<Value = Vec<Message>> {
    vec(message(), 0..5)
}

/// The first frame of a node that is of a cluster of three.
pub fn greeting(cluster: &str, node: NodeId, claim: Option<Claim>) -> Vec<u8> {
    let hello = Hello {
        protocol: PROTOCOL,
        newest: PROTOCOL,
        cluster: Some(cluster.to_owned()),
        cluster_size: Some(3),
        cluster_id: None,
        node,
        boot: 1,
        claim,
        epoch: Epoch(0),
    };
    write_frame(&[Message::Hello { hello }])
}

fn run() -> impl Strategy<Value = Run> {
    (claim(), number()).prop_map(|(claim, nonce)| Run { claim, nonce })
}

/// What nodes say about themselves.
fn links() -> impl Strategy<Value = Message> {
    prop_oneof![
        hello().prop_map(|hello| Message::Hello { hello }),
        text().prop_map(|reason| Message::Refuse { reason }),
        text().prop_map(|reason| Message::Removed { reason }),
        Just(Message::Goodbye {}),
        Just(Message::Copying {}),
        Just(Message::Probe {}),
        number().prop_map(|number| Message::Held { number }),
        Just(Message::Isolated {}),
        number().prop_map(|age| Message::CopyAge { age }),
        Just(Message::Receiving {}),
        (number(), vec(run(), 0..4)).prop_map(|(nonce, linked)| Message::Runs { nonce, linked }),
        run().prop_map(|successor| Message::Challenge { successor }),
        (run(), run(), any::<bool>()).prop_map(|(run, rival, stops_both)| Message::Copied {
            conflict: Conflict { run, rival, stops_both }
        }),
        any::<bool>().prop_map(|votes| Message::Voting { votes }),
        (number(), number()).prop_map(|(number, learned)| Message::Ping { number, learned }),
        number().prop_map(|number| Message::Pong { number }),
        (number(), vec(number(), 0..16), vec(text(), 0..3)).prop_map(|(bytes, settings, problems)| {
            let (configured_quota, capacity) = (Some(bytes), Some(Capacity::Disk { bytes }));
            Message::Limits { limits: Box::new(Limits { configured_quota, capacity, settings, problems }) }
        }),
        (vec(seat(), 0..4), vec(seat(), 0..4))
            .prop_map(|(direct, relayed)| Message::Paths { direct, relayed }),
        (claim(), number(), number())
            .prop_map(|(claim, bytes, size)| Message::Quotas { quotas: vec![Quota { claim, bytes }], size }),
        (claim(), number(), vec(text(), 0..4)).prop_map(|(claim, revision, addresses)| Message::Addresses {
            claim,
            revision,
            addresses
        }),
        (number(), number(), number(), vec(any::<u8>(), 0..40))
            .prop_map(|(of, length, at, bytes)| Message::Part { of, length, at, bytes: bytes.into() }),
    ]
}

/// What seats say of registers.
fn votes() -> impl Strategy<Value = Message> {
    prop_oneof![
        (query(), register(), ballot(), leases())
            .prop_map(|(query, register, ballot, asked)| Message::Prepare { query, register, ballot, asked }),
        (query(), held(), leases()).prop_map(|(query, state, ended)| Message::Promise {
            query,
            state,
            ended
        }),
        (query(), register(), ballot(), entry())
            .prop_map(|(query, register, ballot, entry)| Message::Accept { query, register, ballot, entry }),
        (query(), any::<bool>()).prop_map(|(query, flagged)| Message::Accepted { query, flagged }),
        (query(), ballot()).prop_map(|(query, promised)| Message::Rejected { query, promised }),
        (register(), generation()).prop_map(|(register, generation)| Message::Stale { register, generation }),
        (query(), number(), register(), leases()).prop_map(|(query, epoch, register, asked)| {
            Message::Read { query, epoch: Epoch(epoch), register, asked }
        }),
        (query(), held(), leases()).prop_map(|(query, state, ended)| Message::ReadReply {
            query,
            state,
            ended
        }),
        (register(), ballot(), any::<bool>()).prop_map(|(register, ballot, in_force)| Message::Decided {
            register,
            ballot,
            in_force
        }),
        query().prop_map(|query| Message::Fence { query }),
        (query(), number()).prop_map(|(query, learned)| Message::Fenced { query, learned }),
        (register(), entry()).prop_map(|(register, entry)| Message::Chosen { register, entry }),
        (register(), entry()).prop_map(|(register, entry)| Message::Forward { register, entry }),
        number().prop_map(|after| Message::Pull { after }),
        vec(register(), 0..4).prop_map(|registers| Message::Fetch { registers }),
        Just(Message::AskState {}),
        (number(), any::<u32>()).prop_map(|(number, part)| Message::AskStatePart { number, part }),
        (query(), 0..5_u32).prop_map(|(query, step)| Message::Pause { query, step }),
        (query(), number()).prop_map(|(query, learned)| Message::Bind { query, learned }),
        (query(), 0..5_u32, number()).prop_map(|(query, step, learned)| Message::Paused {
            query,
            step,
            learned
        }),
        (number(), any::<u32>(), any::<[bool; 2]>(), number(), vec(undecided(), 0..4)).prop_map(
            |(number, part, [more, votes], learned, undecided)| {
                let epoch = Epoch(learned / 2);
                Message::State { number, part, more, epoch, votes, learned, undecided }
            }
        ),
    ]
}

fn terms() -> impl Strategy<Value = Terms> {
    (number(), number(), number()).prop_map(|(epoch, quorum, suspend_after)| Terms {
        epoch: Epoch(epoch),
        quorum,
        suspend_after,
    })
}

/// Messages about incarnations: heartbeats, suspicion, clocks.
fn incarnations() -> impl Strategy<Value = Message> {
    prop_oneof![
        (number(), vec(seat(), 0..4)).prop_map(|(number, relay)| Message::Heartbeat { number, relay }),
        (number(), seat(), terms()).prop_map(|(number, seat, terms)| Message::HeartbeatAck {
            number,
            seat,
            terms
        }),
        (incarnation(), number())
            .prop_map(|(incarnation, number)| Message::RelayedHeartbeat { incarnation, number }),
        (incarnation(), number(), terms()).prop_map(|(incarnation, number, terms)| {
            Message::RelayedHeartbeatAck { incarnation, number, terms }
        }),
        incarnation().prop_map(|incarnation| Message::Left { incarnation }),
        (query(), incarnation())
            .prop_map(|(query, incarnation)| Message::SuspicionQuery { query, incarnation }),
        (query(), number()).prop_map(|(query, lost_for)| Message::SuspicionReply { query, lost_for }),
        query().prop_map(|query| Message::ClockQuery { query }),
        (query(), number()).prop_map(|(query, unix_ms)| Message::ClockReply { query, unix_ms }),
    ]
}

fn incarnation() -> impl Strategy<Value = Incarnation> {
    (any::<[u8; 16]>(), number()).prop_map(|(node, boot)| Incarnation { node: NodeId(node), boot })
}

fn version() -> impl Strategy<Value = Version> {
    (generation(), any::<bool>()).prop_map(|(generation, valued)| Version { generation, valued })
}

fn cursor() -> impl Strategy<Value = Cursor> {
    (incarnation(), number()).prop_map(|(incarnation, number)| Cursor { incarnation, number })
}

fn change() -> impl Strategy<Value = Change> {
    (key(), generation(), option::of(entry())).prop_map(|(key, generation, entry)| Change {
        key,
        generation,
        entry,
    })
}

/// What observers and seats say to each other.
fn requests() -> impl Strategy<Value = Message> {
    prop_oneof![
        (number(), op(), option::of(number())).prop_map(|(number, op, patience)| Message::Request {
            number,
            op,
            patience
        }),
        number().prop_map(|number| Message::Cancel { number }),
        (number(), outcome()).prop_map(|(number, outcome)| Message::Response { number, outcome }),
    ]
}

fn turn() -> impl Strategy<Value = Turn> {
    any::<bool>().prop_map(|first| if first { Turn::First } else { Turn::Last })
}

fn report() -> impl Strategy<Value = Report> {
    prop_oneof![
        Just(Report::Usage),
        Just(Report::VacantKeys),
        Just(Report::Findings),
        any::<bool>().prop_map(|compare| Report::Health { compare }),
        any::<[u8; 16]>().prop_map(|latch| Report::Claims { latch }),
    ]
}

fn op() -> impl Strategy<Value = Op> {
    prop_oneof![
        (key_id(), entry(), option::of(generation()), option::of(turn()))
            .prop_map(|(id, entry, within, turn)| Op::Put { id, entry, within, turn }),
        key_id().prop_map(|id| Op::Get { id }),
        key_id().prop_map(|id| Op::Peek { id }),
        report().prop_map(|report| Op::Report { report }),
        Just(Op::LeaveNotice {}),
        lease().prop_map(|lease| Op::End { lease }),
        (bucket(), text(), option::of(key())).prop_map(|(bucket, prefix, after)| Op::Keys {
            bucket,
            prefix,
            after
        }),
        Just(Op::Status {}),
        swaps::op(),
        Just(Op::Clock {}),
        any::<u32>().prop_map(|count| Op::Names { count }),
        (incarnation(), incarnation(), number(), value(), any::<[bool; 2]>()).prop_map(
            |(to, from, n, value, [asks, relay])| {
                let [to, from] = [to, from].map(|incarnation| SessionId { incarnation, n });
                Op::Send { mail: Mail { to, from, value, asks, relay } }
            }
        ),
        number().prop_map(|n| Op::Receive { n }),
        (number(), option::of(value())).prop_map(|(number, value)| Op::Answer { number, value }),
        (key_id(), version()).prop_map(|(id, after)| Op::Watch { id, after }),
        (option::of(number()), option::of(key_id())).prop_map(|(number, after)| Op::Backup { number, after }),
        (bucket(), text(), option::of(cursor())).prop_map(|(bucket, prefix, after)| Op::Changes {
            bucket,
            prefix,
            after
        }),
    ]
    .boxed()
}

fn outcome() -> impl Strategy<Value = Outcome> {
    prop_oneof![
        (entry(), generation(), any::<bool>()).prop_map(|(entry, generation, won)| Outcome::Value {
            entry,
            generation,
            won
        }),
        generation().prop_map(|generation| Outcome::Absent { generation }),
        (number(), vec(saved_key(), 0..4), any::<bool>()).prop_map(|(number, keys, more)| Outcome::Backup {
            number,
            keys,
            more
        }),
        (cursor(), vec(change(), 0..4), any::<bool>()).prop_map(|(cursor, items, more)| Outcome::Changes {
            cursor,
            items,
            more
        }),
        Just(Outcome::Ended {}),
        number().prop_map(|unix_ms| Outcome::Clock { unix_ms }),
        any::<[u8; 16]>().prop_map(|first| Outcome::Names { first }),
        Just(Outcome::Forgotten {}),
        generation().prop_map(|generation| Outcome::Erased { generation }),
        (entry(), any::<u16>()).prop_map(|(entry, spare)| Outcome::Offer { entry, spare }),
        (option::of(number()), incarnation(), value()).prop_map(|(number, incarnation, value)| {
            Outcome::Received { number, from: SessionId { incarnation, n: 1 }, value }
        }),
        option::of(value()).prop_map(|value| Outcome::Answered { value }),
        Just(Outcome::Unreachable {}),
        (vec(listed(), 0..4), any::<bool>()).prop_map(|(items, more)| Outcome::Keys { items, more }),
        status().prop_map(|status| Outcome::Status { status }),
        generation().prop_map(|generation| Outcome::Moved { generation }),
        error().prop_map(|error| Outcome::Failed { error }),
    ]
    .boxed()
}

fn error() -> impl Strategy<Value = Error> {
    prop_oneof![
        (number(), number(), number()).prop_map(|(connected, quorum, cluster_size)| Error::NoQuorum {
            connected,
            quorum,
            cluster_size,
            effect: Effect::Unknown,
            subject: paxoskv_core::Subject::default(),
        }),
        Just(Error::timeout(Effect::Unknown)),
        Just(Error::LeaseEnded),
        (text(), number(), number()).prop_map(|(what, size, limit)| Error::TooLarge { what, size, limit }),
        Just(Error::Closed),
        Just(Error::WriteOnce),
        text().prop_map(|why| Error::Unsupported { why }),
        text().prop_map(|why| Error::Storage { why }),
        text().prop_map(|why| Error::Refused { why }),
        text().prop_map(|why| Error::InvalidArgument { why }),
        number().prop_map(|limit| Error::Overloaded { limit }),
        (number(), number()).prop_map(|(size, quota)| Error::StoreFull { size, quota }),
    ]
}

fn held() -> impl Strategy<Value = AcceptorState> {
    prop_oneof![
        Just(AcceptorState::Empty {}),
        (ballot(), entry()).prop_map(|(ballot, entry)| AcceptorState::Accepted { ballot, entry }),
        entry().prop_map(|entry| AcceptorState::Learned { entry }),
        swaps::revising(),
    ]
}

fn lease() -> impl Strategy<Value = Lease> {
    prop_oneof![
        (id(), number(), number()).prop_map(|(node, boot, n)| Lease::Session { node: NodeId(node), boot, n }),
        (number(), id()).prop_map(|(unix_ms, nonce)| Lease::Deadline { unix_ms, nonce }),
        id().prop_map(|nonce| Lease::Latch { nonce }),
    ]
}

fn leases() -> impl Strategy<Value = Vec<Lease>> {
    vec(lease(), 0..3)
}

/// Any size of number is encoded in its own way.
fn number() -> impl Strategy<Value = u64> {
    prop_oneof![0..30_u64, any::<u8>().prop_map(u64::from), any::<u32>().prop_map(u64::from), any::<u64>()]
        .boxed()
}

fn text() -> impl Strategy<Value = String> {
    prop_oneof![any::<String>(), "[a-z0-9.:$/-]{0,40}".prop_map(String::from)].boxed()
}

/// Few are the same, so that some are.
fn id() -> impl Strategy<Value = [u8; 16]> {
    prop_oneof![(0..4_u8).prop_map(|n| [n; 16]), any::<[u8; 16]>()]
}

fn seat() -> impl Strategy<Value = Seat> {
    (1..=Seat::MAX).prop_map(|n| Seat::new(n).unwrap())
}

fn generation() -> impl Strategy<Value = Generation> {
    number().prop_map(Generation)
}

fn bucket() -> impl Strategy<Value = Bucket> {
    prop_oneof![Just(String::new()), "[a-z]{1,255}".prop_map(String::from)]
        .prop_map(|name| Bucket::new(&name).unwrap())
}

fn key() -> impl Strategy<Value = Key> {
    prop_oneof![
        any::<i64>().prop_map(|key| Key::new(&key).unwrap()),
        any::<f64>().prop_map(|key| Key::new(&key).unwrap()),
        text().prop_map(|key| Key::new(&key).unwrap()),
        (text(), number()).prop_map(|key| Key::new(&key).unwrap()),
        proptest::collection::btree_map(text(), option::of(any::<bool>()), 0..4)
            .prop_map(|key| Key::new(&key).unwrap()),
    ]
    .boxed()
}

fn value() -> impl Strategy<Value = Value> {
    prop_oneof![
        text().prop_map(|value| Value::new(&value).unwrap()),
        vec(number(), 0..100).prop_map(|value| Value::new(&value).unwrap()),
        any::<f32>().prop_map(|value| Value::new(&value).unwrap()),
    ]
    .boxed()
}

prop_compose! {
    fn key_id()(bucket in bucket(), key in key()) -> KeyId {
        KeyId::new(bucket, key)
    }
}

prop_compose! {
    fn register()(id in key_id(), generation in generation()) -> Register {
        Register { id, generation }
    }
}

prop_compose! {
    fn ballot()(epoch in number(), round in number(), seat in seat(), opening in number()) -> Ballot {
        Ballot { epoch: Epoch(epoch), round: Round(round), seat, opening: Opening(opening) }
    }
}

prop_compose! {
    fn ended()(register in register(), places in value()) -> EndedLeases {
        EndedLeases { page: register.id, places }
    }
}

prop_compose! {
    fn decision()(register in register(), bytes in any::<u32>()) -> Decision {
        Decision { register, bytes }
    }
}

prop_compose! {
    fn undecided()(register in register(), ballot in ballot(), entry in entry()) -> Undecided {
        Undecided { register, ballot, entry }
    }
}

prop_compose! {
    fn query()(opening in number(), number in number()) -> QueryId {
        QueryId { opening: Opening(opening), number }
    }
}

fn entry() -> impl Strategy<Value = Entry> {
    (value(), leases(), id().prop_map(RequestId), swaps::stamp())
        .prop_map(|(value, leases, request, stamp)| Entry { value, leases, request }.with_stamp(stamp))
        .boxed()
}

prop_compose! {
    fn listed()(key in key(), generation in generation(), entry in entry()) -> Listed {
        Listed { key, generation, entry }
    }
}

prop_compose! {
    fn saved_key()(id in key_id(), generation in generation(), entry in option::of(entry())) -> SavedKey {
        SavedKey { id, generation, entry }
    }
}

prop_compose! {
    fn claim()(seat in seat(), store in id(), opening in number()) -> Claim {
        Claim { seat, store: StoreId(store), opening: Opening(opening) }
    }
}

prop_compose! {
    fn hello()(
        (protocol, newest) in any::<(u32, u32)>(),
        cluster in option::of(text()),
        cluster_size in option::of(any::<u32>()),
        cluster_id in option::of(id()),
        node in id(),
        boot in number(),
        claim in option::of(claim()),
        epoch in number(),
    ) -> Hello {
        Hello {
            protocol,
            newest,
            cluster,
            cluster_size,
            cluster_id: cluster_id.map(ClusterId),
            node: NodeId(node),
            boot,
            claim,
            epoch: Epoch(epoch),
        }
    }
}

prop_compose! {
    fn status()(
        cluster in text(),
        cluster_size in any::<u32>(),
        quorum in any::<bool>(),
        epoch in number(),
        seats in vec(seat_status(), 0..6),
        observers in any::<u32>(),
    ) -> Status {
        let mut status = Status::new(cluster, cluster_size, seats);
        (status.quorum, status.epoch, status.observers) = (quorum, Epoch(epoch), observers);
        status
    }
}

fn seat_status() -> impl Strategy<Value = SeatStatus> {
    let state = prop_oneof![
        Just(SeatState::Own),
        Just(SeatState::Connected),
        Just(SeatState::Lost),
        Just(SeatState::Empty)
    ];
    (seat(), state, option::of(id()), option::of(number()), option::of(any::<u32>())).prop_map(
        |(seat, state, store, since, copied)| {
            let mut status = SeatStatus::new(seat, state);
            (status.store, status.since, status.copied) = (store.map(StoreId), since.map(Epoch), copied);
            status
        },
    )
}
